internal import EtcdWire
internal import Platform
internal import Resources

/// One step while it is played.
struct DrillStep: Sendable {
    let scenario: DrillScenario
    let stage: any DrillStage
    let journal: DrillJournal
    let clients: DrillClients
    let clock: any WallClock
    /// The drill's own keys begin with it.
    let prefix: String
    /// How long the cluster may take to recover before the drill gives up.
    let timeout: Duration
    let isCopy: Bool
    /// The size of the cluster before the drill. A live scale-down returns to it.
    let originalReplicas: Int

    /// What a scenario did.
    struct Course {
        var summary: String
        /// When the first fault or change was made.
        var start: Duration
        /// The longest recovery, when there were several; nil when one did not come.
        var recovery: Duration?
    }

    func play() async throws -> DrillStepReport {
        let course =
            switch self.scenario {
            case .scaleUp: try await self.scale(by: 2)
            case .scaleDown: try await self.scale(by: self.isCopy ? -2 : self.originalReplicas - self.cluster.spec.replicas)
            case .memberLoss: try await self.loseMembers()
            case .leaderLoss: try await self.loseLeader()
            case .diskLoss: try await self.loseDisk()
            case .quorumLoss: try await self.loseQuorum()
            case .restore: try await self.undoMistake()
            case .fullDisk: try await self.fillDisk()
            case .slowDisk: try await self.slowDisk()
            case .upgrade: try await self.changeEngine()
            case .defragment: try await self.defragment()
            case .promotion: try await self.switchSites()
            }
        return DrillStepReport(
            scenario: self.scenario, summary: course.summary, start: course.start, end: self.clients.elapsed,
            recovery: course.recovery)
    }

    var cluster: EtcdCluster { self.journal.cluster }

    /// In no order but with the leader first.
    var leaderFirst: [MemberStatus] {
        let members = self.cluster.status.members
        return members.filter { $0.role == "Leader" } + members.filter { $0.role != "Leader" }
    }

    /// Does something to the cluster, and waits until it has recovered.
    ///
    /// - Parameters:
    ///   - text: What is done, in a sentence.
    ///   - isDone: Whether the effect has come and is over. The controller's status alone may be from before.
    /// - Returns: When it was done, and how long the recovery took; nil when it did not come.
    func disturb(
        _ kind: DrillMark.Kind, _ text: String, by disturbance: () async throws -> Void,
        until isDone: (EtcdCluster) async -> Bool
    ) async throws -> Course {
        let start = self.journal.mark(kind, text)
        try await disturbance()
        while self.clients.elapsed - start < self.timeout {
            let cluster = self.cluster
            if cluster.isSettled, await isDone(cluster) {
                let recovery = self.clients.elapsed - start
                self.journal.mark(.recovered, "The cluster has recovered: all members are ready.")
                return Course(summary: text, start: start, recovery: recovery)
            }
            try await self.clock.sleep(for: .milliseconds(50))
        }
        self.journal.mark(.note, "The cluster did not recover: \(self.cluster.obstacles).")
        return Course(summary: text, start: start, recovery: nil)
    }

    func connect(timeout: Duration = .seconds(5)) -> any EtcdConnection {
        self.stage.connector.connect(to: self.cluster.voterEndpoints, timeout: timeout)
    }
}

extension EtcdCluster {
    /// Whether none of these processes runs any more, and each of the members does.
    func hasRestarted(_ members: [MemberStatus]) -> Bool {
        members.allSatisfy { old in
            self.status.members.contains { $0.name == old.name && $0.pid != nil && $0.pid != old.pid }
        }
    }
}
