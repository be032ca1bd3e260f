import Platform
import Resources
import Testing

@Suite("What a person should act on")
struct TroubleTests {
    private static let now = Timestamp(seconds: 1_800_000_000)

    /// A cluster that runs, with backups, and with these conditions. The message of each is its reason.
    private static func cluster(_ conditions: [(String, Condition.Status, String)] = []) -> EtcdCluster {
        var cluster = EtcdCluster(metadata: ObjectMeta(name: "orders"), spec: EtcdClusterSpec())
        cluster.spec.backup = BackupSpec.onRequest
        cluster.status.phase = .running
        cluster.status.conditions = conditions.map { type, status, reason in
            Condition(
                type: type, status: status, reason: ConditionReason(reason), message: reason, observedGeneration: 1,
                lastTransitionTime: self.now - .seconds(3600))
        }
        return cluster
    }

    private static func blocked(_ action: String, _ reason: String, until: String, isTransient: Bool = false) -> BlockedAction {
        BlockedAction(
            action: action, reason: reason, since: self.now - .seconds(10), unblockedWhen: until, isTransient: isTransient)
    }

    @Test("Nothing is said of a cluster that is well, of a new one, or of a condition that nobody knows")
    func calm() {
        let well = Self.cluster([
            ("Available", .true, "QuorumAvailable"), ("Progressing", .false, "AsSpecified"), ("Degraded", .false, "Healthy"),
            ("BackupReady", .true, "SnapshotSucceeded"), ("Synced", .true, "AsFile"), ("UpdateAdvised", .true, "X"),
            ("AddedLater", .false, "X"), ("AllMembersUpdated", .false, "NotAllMembersUpdated"), ("Synced", .false, "Differs"),
        ])
        #expect(well.troubles.isEmpty && well.trouble(at: Self.now) == "")
        var new = Self.cluster([
            ("Available", .false, "Creating"), ("Quorate", .false, "Creating"), ("Degraded", .true, "TooFewMembers"),
            ("BackupReady", .false, "NoSnapshot"),
        ])
        new.status.phase = .creating
        #expect(new.troubles.isEmpty, "\(new.troubles)")
    }

    @Test(
        "Each trouble has a few words, and a command for this cluster where one helps",
        arguments: [
            ("Quorate", Condition.Status.false, "QuorumLost", "No quorum", "quorate restore orders"),
            ("Available", .false, "NoLeader", "Not available", "quorate logs orders"),
            ("Available", .unknown, "RuntimeUnreadable", "Cannot be observed", ""),
            ("AlarmsActive", .true, "NOSPACE of orders-1", "Database full", ""),
            ("AlarmsActive", .true, "CORRUPT of orders-1", "Data differs between members", "etcdctl alarm disarm"),
            ("DataLost", .true, "LastCopy", "Data on no disk", "quorate snapshot orders"),
            ("StatusStored", .false, "NoSpace", "Status may be stale", ""),
            ("Degraded", .true, "UnhealthyMembers", "Member down", "quorate logs orders"),
            ("Degraded", .true, "EngineMissing", "Controller error", "quorate plan orders"),
            ("BackupReady", .false, "SnapshotFailed", "Backups failing", "quorate snapshot orders"),
            ("BackupReady", .false, "NoSnapshot", "No snapshot", "quorate snapshot orders"),
            ("BackupReady", .false, "SnapshotOverdue", "Backups failing", "quorate plan orders"),
            ("BackupVerified", .false, "SnapshotDamaged", "Backup damaged", "quorate snapshot orders"),
            ("BackupVerified", .unknown, "NotProven", "Backup not verified", "on schedule."),
            ("BackupReady", .unknown, "StoreUnreadable", "Backups cannot be read", "quorate snapshot orders"),
            ("BackupReady", .unknown, "StoreFull", "Backups cannot be read", "--apply-retention"),
            ("Synced", .false, "SpecRejected", "Spec file refused", ""),
            ("Synced", .false, "SpecRefused", "Spec refused", "kubectl edit etcdcluster orders"),
            ("AllMembersUpdated", .false, "DowngradeRefused", "Change refused", ""),
            ("AllMembersUpdated", .false, "UpgradeRefused", "Change refused", ""),
        ])
    func words(type: String, status: Condition.Status, reason: String, what: String, command: String) {
        var cluster = Self.cluster([(type, status, reason)])
        cluster.status.alarms = ClusterAlarm.allCases.filter { reason.hasPrefix($0.rawValue) }
        #expect(cluster.trouble(at: Self.now) == what)
        #expect(cluster.troubles.first?.remedy.text.hasSuffix(command) == true, "\(cluster.troubles)")
    }

    @Test("A remedy has its command apart from its advice, and a blocked action has none")
    func commands() {
        var cluster = Self.cluster([("Quorate", .false, "QuorumLost")])
        cluster.status.blocked = [Self.blocked("Start", "it is paused", until: "you run: quorate resume orders")]
        #expect(cluster.troubles.map(\.remedy.command) == ["quorate restore orders", nil])
        #expect(cluster.troubles[0].remedy.text.hasSuffix("see what can be restored: quorate restore orders"))
        cluster.spec.external = ExternalSpec()
        #expect(cluster.troubles[0].remedy.command?.hasSuffix(" --help") == true)
    }

    @Test("A reason of another version is kept, and has the title of its condition")
    func unknownReason() throws {
        var cluster = Self.cluster([("BackupReady", .false, "AddedLater")])
        cluster.status.backup.findings = [BackupFinding(.critical, "AddedLater", "AddedLater", condition: .backupReady)]
        let read = try EtcdCluster(document: cluster.document, file: "")
        #expect(read.status.conditions == cluster.status.conditions)
        #expect(read.status.backup.findings == cluster.status.backup.findings)
        #expect(cluster.troubles.map(\.what) == ["Backups failing"])
    }

    @Test("The most urgent comes first, whatever the order of the conditions, and what two say is said once")
    func ranking() {
        var cluster = Self.cluster([
            ("Synced", .false, "SpecRejected"), ("BackupReady", .false, "SnapshotFailed"), ("Available", .false, "QuorumLost"),
            ("Quorate", .false, "QuorumLost"), ("ClusterIDMismatch", .true, "AnotherCluster"),
        ])
        cluster.status.blocked = [
            Self.blocked("Retention", "3 snapshots have no owner", until: "they are moved away")

        ]
        let troubles = cluster.troubles(at: Self.now)
        #expect(
            troubles.map(\.what) == [
                "Members of another cluster", "No quorum", "Backups failing", "Spec file refused",
                "Blocked: Retention",
            ])
        #expect(troubles.map(\.isGrave) == [true, true, true, false, false])
        #expect(troubles.map(\.urgency) == troubles.map(\.urgency).sorted())

    }

    @Test("A member that was down for 15 seconds is a trouble, and none before: the controller starts it again")
    func timeout() {
        var cluster = Self.cluster([("Degraded", .true, "UnhealthyMembers")])
        var member = MemberStatus(name: "orders-1")
        (member.state, member.unhealthySince) = (.unhealthy, Self.now - .seconds(14))
        cluster.status.members = [member]
        #expect(cluster.trouble(at: Self.now) == "")
        #expect(cluster.trouble(at: Self.now + .seconds(1)) == "Member down")
    }

    @Test("What is blocked is a trouble where it waits for a person; in the midst of a change only once it has lasted")
    func blocked() {
        var cluster = Self.cluster()
        cluster.status.blocked = [
            Self.blocked("Defragment orders-2", "not every member is healthy", until: "they are", isTransient: true),
            Self.blocked("Start orders-2", "it ended by itself", until: "it is started again after a pause", isTransient: true),
        ]
        #expect(cluster.troubles.isEmpty)
        cluster.status.blocked = [Self.blocked("Provision orders-4", "no machine is free", until: "another host joins")]
        #expect(cluster.trouble(at: Self.now) == "Blocked: Provision orders-4")
        cluster.status.operation = OperationStatus(type: .scaleUp, step: "Provision", startedAt: Self.now, intent: "")
        #expect(cluster.trouble(at: Self.now) == "")
        #expect(cluster.trouble(at: Self.now + .seconds(50)) == "Blocked: Provision orders-4")

        cluster.status.operation = nil
        cluster.spec.paused = true
        cluster.status.blocked = [Self.blocked("Everything", "spec.paused is true", until: "quorate resume orders")]
        #expect(cluster.troubles.isEmpty, "somebody wants it so")
    }

    @Test("A refused spec file shows at once, and no longer than its note: before the controller has looked")
    func specFile() {
        var cluster = Self.cluster([("Synced", .true, "AsFile")])
        var note = SpecFileNote(file: "/specs/o.yaml", line: 1, problem: .init(reason: "SpecRejected", message: "line 5"))
        cluster.metadata.annotations[SpecFileNote.annotation] = note.text
        #expect(cluster.troubles.map(\.what) == ["Spec file refused"] && cluster.troubles[0].message == "line 5")
        note.problem = nil
        cluster.metadata.annotations[SpecFileNote.annotation] = note.text
        cluster.status.conditions = Self.cluster([("Synced", .false, "SpecRejected")]).status.conditions
        #expect(cluster.troubles.isEmpty)
    }

    @Test("Members of a deleted cluster go, as they should; what keeps it from going is told")
    func deleted() {
        var cluster = Self.cluster([("Quorate", .false, "QuorumLost")])
        cluster.metadata.deletionTimestamp = Self.now
        cluster.status.operation = OperationStatus(type: .delete, step: "Snapshot", startedAt: Self.now, intent: "")
        #expect(cluster.troubles.isEmpty)
        cluster.status.blocked = [Self.blocked("Delete", "no quorum", until: "quorum is back, or deletionPolicy is Retain")]
        #expect(cluster.trouble(at: Self.now + .seconds(60)) == "Blocked: Delete")
    }
}
