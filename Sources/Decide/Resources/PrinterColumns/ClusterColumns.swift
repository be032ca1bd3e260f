extension EtcdCluster: ShownResource {
    package static let rows: [Row<EtcdCluster>] = [
        Row("Name", "The cluster's name.") { cluster, _ in .word(cluster.metadata.name) },
        Row(
            "Ready", "Ready members, out of the desired number.",
            printed: PrinterColumn("integer", ".status.readyReplicas")
        ) { cluster, _ in
            let (ready, wanted) = (cluster.status.readyReplicas, cluster.desiredReplicas)
            return .word("\(ready)/\(wanted)", ready == wanted ? nil : .notice)
        },
        Row(
            "Quorate", "Whether the cluster has quorum.",
            printed: PrinterColumn("string", #".status.conditions[?(@.type=="\#(ConditionKind.quorate)")].status"#)
        ) { cluster, _ in
            let status = cluster.status.conditions[.quorate]?.status ?? .unknown
            return .word(status.rawValue, status == .true ? nil : status == .false ? .bad : .notice)
        },
        Row("Leader", "The current leader.", printed: PrinterColumn("string", ".status.leader")) { cluster, _ in
            .text(cluster.status.leader)
        },
        Row(
            "Revision", "The highest revision observed.",
            printed: PrinterColumn("integer", ".status.revision")
        ) { cluster, _ in
            .text(cluster.status.revision > 0 ? String(cluster.status.revision) : nil)
        },
        Row(
            "DB Size", "Size of the largest member's database.", printed: PrinterColumn("integer", ".status.members[0].dbSize")
        ) { cluster, _ in
            .size(cluster.status.members.map(\.dbSize).max() ?? 0)
        },
        Row(
            "Last Snapshot", "The age of the last complete snapshot.",
            printed: PrinterColumn("date", ".status.backup.lastSnapshot.takenAt")
        ) { cluster, _ in
            .age(cluster.status.backup.lastSnapshot?.takenAt)
        },
        Row("Phase", "What the cluster is doing.", printed: PrinterColumn("string", ".status.phase")) { cluster, _ in
            // One that was deleted a moment ago is shown so before the controller has seen it.
            let phase = cluster.metadata.deletionTimestamp == nil ? cluster.status.phase : .deleting
            return .word(phase.rawValue, phase.tone)
        },
        Row("Age", "The object's age.", printed: PrinterColumn("date", ".metadata.creationTimestamp")) { cluster, _ in
            .age(cluster.metadata.creationTimestamp)
        },
        // Kubernetes cannot compute the column Trouble, and shows these two instead.
        Row(
            "Backups", "Whether backups are working.", commands: .never, api: .never,
            printed: PrinterColumn("string", #".status.conditions[?(@.type=="\#(ConditionKind.backupReady)")].status"#)
        ) { cluster, _ in
            .text(cluster.status.conditions[.backupReady]?.status.rawValue)
        },
        Row(
            "Backup Finding", "The most severe finding about backups, their copies and their verification.", commands: .never,
            api: .never,
            printed: PrinterColumn("string", ".status.backup.findings[0].reason")
        ) { cluster, _ in
            .text(cluster.status.backup.findings.first?.reason.rawValue)
        },
        Row(
            "Synced", "Whether it matches its spec file, or how it differs.", api: .never,
            where: { $0.synced?.status == .false }
        ) { cluster, _ in
            guard let condition = cluster.synced else { return .text(nil) }
            if condition.status == .true { return .word("True") }
            return .word(condition.reason.rawValue, condition.reason == .differs ? .notice : .bad)
        },
        Row("Engine", "The engine that its members run.", commands: .wide, api: .wide) { cluster, _ in
            .word(cluster.engineDescription)
        },
        Row("Cluster ID", "The etcd cluster ID.", commands: .wide, api: .wide) { cluster, _ in
            .text(cluster.status.clusterID)
        },
        Row("Synced", "Whether it matches its spec file, in one word.", commands: .never, api: .wide) { cluster, _ in
            .text(cluster.synced?.reason.rawValue)
        },
        Row("Endpoints", "Its members' client URLs.", commands: .wide, api: .wide) { cluster, _ in
            .filled(cluster.status.members.map(\.endpoint).filter { !$0.isEmpty }.joined(separator: ","))
        },
        Row("Doing", "The operation in progress, or what blocks it.", commands: .wide, api: .never) { cluster, _ in
            .text(cluster.doing)
        },
        // The last one, and empty where all is well: who reads the others by their place still finds them.
        Row("Trouble", "The most urgent problem. Empty if there is none.") { cluster, now in
            let troubles = cluster.troubles(at: now)
            guard let first = troubles.first else { return .word("") }
            // A cause comes before its effects, which may be more severe.
            return .word(first.what, troubles.contains(where: \.isGrave) ? .bad : .notice)
        },
    ]

    private var synced: Condition? { self.status.conditions[.synced] }

    /// The change in flight, or else what keeps one from happening, in one line.
    package var doing: String? {
        if let operation = self.status.operation { return "\(operation.type.rawValue): \(operation.step)" }
        return self.status.blocked.first.map { "blocked: \($0.action): \($0.reason)" }
            ?? self.status.jobs.first.map { "\($0.type.rawValue): \($0.target)" }
    }
}

extension MemberStatus {
    package static let rows: [Row<MemberStatus>] = [
        Row("Member", "Its name.") { member, _ in .word(member.name) },
        // Of no interest where all are on the controller's machine.
        Row("Host", "The host that it runs on.", where: { !$0.host.isEmpty }) { member, _ in .filled(member.host) },
        Row("Role", "Leader, follower or learner.") { member, _ in .filled(member.role) },
        Row("State", "Its state.") { member, _ in .word(member.state.rawValue, member.state.tone) },
        Row("Engine", "Its engine and etcd version.") { member, _ in
            .filled([member.engine, member.version].filter { !$0.isEmpty }.joined(separator: " "))
        },
        Row("DB Size", "Size of its database.") { member, _ in .size(member.dbSize) },
        Row("In Use", "How much of its database is in use.") { member, _ in .size(member.dbSizeInUse) },
        Row("Raft Index", "The index of its last Raft entry.") { member, _ in
            .text(member.raftIndex > 0 ? String(member.raftIndex) : nil)
        },
        Row("Endpoint", "Its client URL.") { member, _ in .filled(member.endpoint) },
        Row("ID", "Its member ID.", commands: .wide) { member, _ in .filled(member.id) },
        Row("PID", "Its process ID.", commands: .wide) { member, _ in .text(member.pid.map { String($0) }) },
    ]
}

extension ClusterPhase {
    package var tone: Tone {
        switch self {
        case .running: .good
        case .pending, .creating, .scaling, .degraded, .recovering, .paused, .deleting, .hibernating, .hibernated, .standby:
            .notice
        case .quorumLost, .noSpace: .bad
        }
    }
}

extension MemberState {
    package var tone: Tone {
        switch self {
        case .ready: .good
        case .starting, .learner, .removing, .stopped, .unknown: .notice
        case .unhealthy: .bad
        }
    }
}
