internal import Platform
internal import Resources

// Too many elections, and members that do not keep up.

extension TroubleKind {
    static let leaderUnstable = TroubleKind(
        .leaderUnstable,
        read: { history in history.leaderChanges(over: .seconds(900)) },
        judge: { view in
            let elections = view.input.elections
            guard elections >= (view.wasTrue ? 2 : TroubleInput.maxElections) else { return nil }
            // Those tell of the elections that they cause.
            if Self.causes.contains(where: { $0.detect(view.input) != nil }) || Self.overloaded.detect(view.input) != nil {
                return nil
            }
            return FoundTrouble(
                reason: "FrequentElections",
                message: "The leader changed \(MetricText.whole(elections)) times in 15 minutes, and neither the "
                    + "disks nor the network are slow. Members may lack CPU, or are being restarted. Check their "
                    + "logs"
                    + (view.input.cluster.mode.allows(.logs) ? ": \(view.input.cluster.howTo(.readLogs))" : ""),
                members: [], value: elections)
        })

    static let overloaded = TroubleKind(
        .overloaded,
        read: { history in
            let readings = OverloadSign.all.map { $0.read(history) }
            return readings.first(where: \.isHeld) ?? readings.first { $0 == .early } ?? .missing
        },
        judge: { view in
            var found: FoundTrouble?
            for strain in OverloadSign.all where found == nil {
                let strained = view.values(strain.read).filter { $0.value >= strain.limit * view.margin }
                guard let worst = strained.worst else { continue }
                found = FoundTrouble(
                    reason: strain.reason, message: strain.message(worst.member, MetricText.whole(worst.value)),
                    members: strained.names, value: worst.value)
            }
            guard let found else { return nil }
            // Then it is told of by what causes it.
            if Self.causes.contains(where: { $0.detect(view.input) != nil }) { return nil }
            guard found.reason == OverloadSign.failedProposals else { return found.withElections(view.input) }
            // Writes fail while there is no leader, whatever clients ask for.
            let isLeaderless = view.input.elections >= TroubleInput.maxElections || view.input.lacksQuorum
            return isLeaderless && !view.wasTrue ? nil : found
        })

    /// What makes members lose their leader, or fall behind.
    private static let causes: [TroubleKind] = [.slowLog, .slowNetwork, .slowCommits]
}

/// A sign that a member does not keep up.
private struct OverloadSign: Sendable {
    var reason: ConditionReason
    /// In a minute, but for what waits.
    var limit: Double
    var read: @Sendable (MetricsHistory) -> Reading
    var message: @Sendable (_ member: String, _ count: String) -> String

    static let failedProposals: ConditionReason = "FailedProposals"

    static let all = [
        // One a second. A few are late on every busy machine, and followers wait for ten.
        OverloadSign(
            reason: "LateHeartbeats", limit: 60, read: { history in history.rate { $0.lateHeartbeats } },
            message: {
                "\($0) sends \($1) late heartbeats a minute although its disk is fast, so it lacks CPU. Run top on "
                    + "its host, and give the members more CPU"
            }),
        // Five a second, as in etcd's own alert.
        OverloadSign(
            reason: Self.failedProposals, limit: 300, read: { history in history.rate { $0.failedProposals } },
            message: {
                "\($1) writes a minute fail on \($0), because the cluster is overloaded. Reduce concurrent writes, "
                    + "and check the member's log"
            }),
        OverloadSign(
            reason: "PendingProposals", limit: 1000, read: { history in history.level { $0.pendingProposals } },
            message: {
                "\($1) writes are constantly pending on \($0), because the cluster is overloaded. Reduce "
                    + "concurrent writes, or give the members more CPU and faster disks"
            }),
        OverloadSign(
            reason: "SlowApplies", limit: 30, read: { history in history.rate { $0.slowApplies } },
            message: {
                "\($1) requests a minute take longer than 100 ms to apply on \($0). The usual causes are large "
                    + "ranges or transactions, and a lack of CPU. Its log names the requests; make clients paginate"
            }),
    ]
}

extension TroubleInput {
    /// Four within 15 minutes, as in etcd's own alert; fewer are no accident either while they go on.
    static let maxElections = 4.0

    /// How often the leader changed within 15 minutes, other than by the controller's transfers.
    var elections: Double {
        let counts = self.current.map { _, history -> Double in
            guard case .held(_, let high) = history.leaderChanges(over: .seconds(900), except: self.leaderTransfers) else {
                return 0
            }
            return high
        }
        return counts.max() ?? 0
    }

    /// Whether there is no quorum, or was none a few minutes ago.
    fileprivate var lacksQuorum: Bool {
        guard let quorate = self.cluster.status.conditions[.quorate] else { return false }
        return quorate.status != .true || self.now - quorate.lastTransitionTime < .seconds(300)
    }
}

extension FoundTrouble {
    /// The same with what it does to the cluster, where it makes it lose its leader.
    func withElections(_ input: TroubleInput) -> FoundTrouble {
        let elections = input.elections
        guard elections >= TroubleInput.maxElections else { return self }
        var found = self
        found.message =
            "The leader changed \(MetricText.whole(elections)) times in 15 minutes. The likely cause: \(self.message)"
        return found
    }
}

extension MetricsHistory {
    /// How often a member saw the leader change. The first leader after its start is none that changed.
    fileprivate func leaderChanges(over span: Duration, except transfers: [Timestamp] = []) -> Reading {
        let known = self.known(\.leaderChanges)
        guard let last = known.last else { return .missing }
        guard known.count > 1 else { return .early }
        var changes = 0.0
        for (before, after) in zip(known, known.dropFirst()) where last.time - before.time <= span {
            changes += max(0, after.value - max(1, before.value))
        }
        let start = known.first { last.time - $0.time <= span }?.time ?? last.time
        changes = max(0, changes - Double(transfers.count { $0 >= start }))
        return .held(low: changes, high: changes)
    }
}
