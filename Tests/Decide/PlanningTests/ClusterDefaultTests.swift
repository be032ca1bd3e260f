import Backups
import Platform
import Resources
import Runtimes
import Testing

@testable import ClusterState
@testable import Planning
@testable import PlanningTestSupport

@Suite("New clusters get the defaults, and older ones and their successors keep what they had")
struct ClusterDefaultTests {
    /// How a cluster gets the data of an earlier one.
    enum Origin: CaseIterable { case auto, bootstrapRestore, request, retainedData }

    /// A cluster of one, on a network address, whose spec does not mention TLS.
    static func play(_ name: String = "orders", _ change: (inout EtcdClusterSpec) -> Void = { _ in }) -> Play {
        Play(name, replicas: 1) {
            $0.runtime.process.host = "192.0.2.10"
            $0.backup = BackupSpec.onRequest
            change(&$0)
        }
    }

    /// A running cluster with a snapshot.
    /// - Parameter isOld: Whether an earlier version created it.
    static func running(isOld: Bool) -> Play {
        var play = Self.play()
        if isOld { play.cluster.status.defaults = [] }
        #expect(play.runInForce { $0.isSettled })
        play.model.put()
        play.requestSnapshot("last")
        #expect(play.runInForce { $0.requests.snapshots.isEmpty })
        if isOld { play.cluster.status.defaults = nil }
        return play
    }

    static func successor(of old: Play, _ origin: Origin, name: String = "orders") -> Play {
        let source = RestoreSource(from: old.model.snapshots.last?.uri)
        var play = Self.play(name) { spec in
            spec.bootstrap = BootstrapSpec()
            if origin == .auto { spec.bootstrap?.mode = .auto }
            if origin == .bootstrapRestore { spec.bootstrap?.restore = source }
        }
        play.now = old.now + .seconds(3600)
        play.cluster.metadata.creationTimestamp = play.now
        play.model.snapshots = old.model.snapshots
        if origin == .retainedData {
            play.model = old.model
            play.model.change("orders-1") { $0.pid = nil }
        }
        if origin == .request {
            // As `quorate restore` names it. An approved request from a manifest is refused until the cluster has data.
            let metadata = ObjectMeta(name: "\(name)-\(play.now.namePart)")
            var restore = EtcdRestore(metadata: metadata, spec: EtcdRestoreSpec(clusterRef: name))
            restore.metadata.creationTimestamp = play.now
            (restore.spec.source, restore.spec.approved) = (source, true)
            play.requests.restores = [restore]
        }
        return play
    }

    private static func clients(of play: Play) -> [MemberSecurity.Clients] {
        play.input.observed.processes.map { $0.security?.clients ?? .clearText }
    }

    @Test(arguments: [("192.0.2.10", MemberSecurity.Clients.tls), ("127.0.0.1", .clearText), ("localhost", .clearText)])
    func aNewClusterHasTLSUnlessItIsOnLoopback(host: String, expected: MemberSecurity.Clients) {
        var play = Self.play { $0.runtime.process.host = host }
        let plan = Planner.plan(play.input)
        #expect(plan.steps.contains { $0.action.hasPrefix("IssueCertificates") } == (expected == .tls))
        #expect(play.runInForce { $0.isSettled })
        #expect(Self.clients(of: play) == [expected] && !play.actionNames.contains("Restart"))
        #expect(play.cluster.declared.spec.tls == nil)
    }

    @Test func everyRuntimeHasTheDefault() {
        var cluster = Play().cluster
        cluster.spec.runtime.hosts = HostsSpec()
        #expect(cluster.effective.spec.tls == TLSSpec(), "whatever the status says")
        cluster.spec.runtime.hosts = nil
        cluster.spec.runtime.kubernetes = KubernetesRuntimeSpec()
        cluster.status.defaults = [.tls]
        #expect(cluster.effective.spec.tls == TLSSpec())
        cluster.spec.external = ExternalSpec.blank
        #expect(cluster.effective.spec.tls == nil)
    }

    @Test func allowClearTextAdmitsPlaintext() {
        var play = Self.play { spec in
            spec.tls = TLSSpec()
            spec.tls?.allowClearText = true
        }
        #expect(play.runInForce { $0.isSettled })
        #expect(Self.clients(of: play) == [.either])
    }

    @Test("A status without the list changes no member", arguments: [true, false])
    func statusWithoutDefaults(isOld: Bool) {
        var play = Self.running(isOld: isOld)
        play.cluster.status.defaults = nil
        play.actions = []
        let end = play.now + .seconds(30)
        #expect(play.runInForce { $0.now > end })
        #expect(play.status.defaults == (isOld ? [] : [.tls]))
        #expect(Self.clients(of: play) == [isOld ? .clearText : .tls] && !play.actionNames.contains("Restart"))
    }

    @Test("A CRD that drops the list never lets a new cluster start in plaintext")
    func outdatedDefinition() {
        var play = Self.play()
        for _ in 0..<20 {
            play.cluster = play.cluster.effective
            play.step()
            play.cluster = play.cluster.declared
            play.cluster.status.defaults = nil
        }
        #expect(play.actions.isEmpty && play.status.blocked.contains { $0.unblockedWhen.contains("CRD") })
        #expect(play.runInForce { $0.isSettled })
        #expect(Self.clients(of: play) == [.tls])
    }

    @Test func retainedDataWithoutBackupsMustStillBeEncrypted() {
        var play = Self.successor(of: Self.running(isOld: false), .retainedData)
        play.model.snapshots = []
        #expect(play.runInForce { $0.isSettled })
        #expect(play.status.applies(.encryption))
    }

    @Test("The same manifest gives clients the cluster that they had", arguments: Origin.allCases, [true, false])
    func successor(origin: Origin, isOld: Bool) {
        var play = Self.successor(of: Self.running(isOld: isOld), origin)
        #expect(play.runInForce { $0.isSettled && $0.requests.restores.isEmpty })
        #expect((play.status.lastRestore == nil) == (origin == .retainedData))
        #expect(Self.clients(of: play) == [isOld ? .clearText : .tls])
        #expect(play.status.applies(.tls) == !isOld)
        var inPods = play.cluster
        inPods.spec.runtime.kubernetes = KubernetesRuntimeSpec()
        #expect(ClusterPaths(inPods).cluster.admitsOwnNamespace == (isOld ? nil : true))
        #expect(!isOld || !play.actionNames.contains("MakeAuthority"), "a recovery would need its key")
        #expect(play.status.maintenance.keepRemoved.inForce == (isOld ? nil : .seconds(7 * 86_400)))
    }

    private static var withoutCA: TLSSpec {
        var tls = TLSSpec()
        tls.client = CertificateFiles(certFile: "/c/a.crt", keyFile: "/c/a.key", caFile: nil)
        return tls
    }

    @Test func aNewClusterWaitsForTheCAOfItsOwnCertificates() {
        var play = Self.play { $0.tls = Self.withoutCA }
        play.step(for: .seconds(30))
        #expect(play.model.nodes.isEmpty && play.status.blocked.contains { $0.reason.hasPrefix("spec.tls.client.caFile") })
        play.cluster.spec.tls?.client?.caFile = "/c/ca.crt"
        #expect(play.runInForce { $0.isSettled })
    }

    @Test("An older cluster whose certificates have no CA comes back", arguments: Origin.allCases)
    func successorWithoutCA(origin: Origin) {
        var old = Self.running(isOld: true)
        old.cluster.spec.tls = Self.withoutCA
        #expect(old.runInForce { $0.isSettled && Self.clients(of: $0) == [.tls] })
        var play = Self.successor(of: old, origin)
        play.cluster.spec.tls = Self.withoutCA
        #expect(play.runInForce { $0.isSettled && $0.requests.restores.isEmpty })
        #expect(!play.status.applies(.tls), "or its next restore would wait")
    }

    @Test func aCloneUnderAnotherNameIsNew() {
        var play = Self.successor(of: Self.running(isOld: true), .bootstrapRestore, name: "staging")
        #expect(play.runInForce { $0.isSettled })
        #expect(play.status.lastRestore != nil && Self.clients(of: play) == [.tls])
    }

    @Test(arguments: [true, false])
    func aStandbyFollowsItsSource(isOld: Bool) {
        var play = Self.play("elsewhere") { $0.standby = StandbySpec.blank }
        play.sites = ModelSites()
        play.sites?.source.snapshots = Self.running(isOld: isOld).model.snapshots
        #expect(play.runInForce { $0.status.phase == .standby })
        #expect((play.cluster.effective.spec.tls == nil) == isOld)
    }

    enum Reason: CaseIterable { case recipients, disabled, olderCluster, plaintextBackups }

    @Test("The first backup of Kubernetes' data waits until it is encrypted, or need not be", arguments: Reason.allCases)
    func encryption(reason: Reason) {
        var play = Play(replicas: 1) { spec in
            spec.backup = BackupSpec.onRequest
            spec.backup?.store.s3 = S3StoreSpec(bucket: "backups")
            spec.backup?.archive = ArchiveSpec()
        }
        var input = play.input
        input.observed.holdsKubernetesData = true
        play.cluster.status.holdsKubernetesData = decide(input).status.holdsKubernetesData
        play.requestSnapshot("first")
        play.step(for: .seconds(60))
        #expect(play.isSettled && play.model.snapshots.isEmpty && play.step().work.archive == .stop)
        #expect(play.status.conditions[.backupReady]?.reason == "EncryptionRequired")
        switch reason {
        case .recipients: play.cluster.spec.backup?.encryption = BackupEncryptionSpec(recipients: ["age1"])
        case .disabled: play.cluster.spec.backup?.disabled.insert(.encryption)
        case .olderCluster: play.cluster.status.defaults = nil
        case .plaintextBackups: play.model.snapshots = Self.running(isOld: false).model.snapshots
        }
        #expect(play.run { $0.model.snapshots.contains { $0.name == "first" } })
        #expect(play.step().work.archive != .stop)
    }

    @Test("Kubernetes' data that arrives after the first backup stops nothing, and is reported until the spec decides")
    func laterKubernetesData() {
        var play = Play(replicas: 1) { spec in
            spec.backup = BackupSpec.onRequest
            spec.backup?.store.s3 = S3StoreSpec(bucket: "backups")
        }
        play.requestSnapshot("first")
        #expect(play.run { $0.isSettled && $0.status.backup.lastSnapshot != nil })
        play.cluster.status.holdsKubernetesData = true
        play.requestSnapshot("second")
        #expect(play.run { $0.model.snapshots.count == 2 })
        #expect(play.status.backup.findings.map(\.reason) == ["EncryptionRequired"])
        play.cluster.spec.backup?.disabled.insert(.encryption)
        #expect(play.run { $0.status.backup.findings.isEmpty })
    }

    @Test func noFirstBackupWhileTheDataIsUnknown() {
        var play = Self.play { $0.runtime.process.host = "127.0.0.1" }
        #expect(play.run { $0.isSettled })
        play.requestSnapshot("first")
        var input = play.input
        input.observed.memberWAL = MemberWAL(dataDirectory: "/data", clientURL: "http://127.0.0.1:2379")
        input.cluster.spec.backup?.archive = ArchiveSpec()
        #expect(decide(input).action?.name == "TakeSnapshot" && decide(input).work.archive.hasSource)
        input.observed.holdsKubernetesData = nil
        #expect(decide(input).action == nil && !decide(input).work.archive.hasSource)
    }

    @Test func anAdoptedClusterKeepsPlaintext() {
        var play = Play.adopting(3) { $0.runtime.process.host = "192.0.2.10" }
        #expect(play.runInForce { Play.isAdopted($0) })
        play.cluster.spec.bootstrap = nil
        play.step()
        #expect(play.cluster.effective.spec.tls == nil && Self.clients(of: play).allSatisfy { $0 == .clearText })
    }
}

extension Play {
    /// As ``run(until:)``, with the spec in force in each turn, as the reconciler has it.
    mutating func runInForce(until isDone: (Play) -> Bool) -> Bool {
        for _ in 0..<300 where !isDone(self) {
            self.cluster = self.cluster.effective
            self.step()
            self.cluster = self.cluster.declared
        }
        return isDone(self)
    }
}
