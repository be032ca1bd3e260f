internal import Platform
internal import Resources
internal import Runtimes

/// Compares the stored status with the simulated machine after every turn, and records what has taken too long.
struct LivenessChecker {
    private enum Promise: Hashable {
        /// A member that has its data runs again.
        case restart(member: String)
        /// A due snapshot is started, or the status says why not.
        case snapshot
        /// The status does not claim a quorum that the members lack.
        case honestStatus

        var bound: Duration {
            switch self {
            case .restart: .seconds(10)
            case .snapshot: .seconds(20)
            // A call that was sent before the loss may take 7 s, and a silence of under 3 s is not reported.
            case .honestStatus: .seconds(15)
            }
        }
    }

    private(set) var violations: [String] = []
    /// Whether members may be started with a version that exits at once. Their restarts then back off.
    var hasBrokenEngine = false
    private var brokenSince: [Promise: Timestamp] = [:]
    private var reported: Set<Promise> = []

    mutating func memberKilled(_ member: String, at time: Timestamp) {
        self.brokenSince[.restart(member: member)] = self.brokenSince[.restart(member: member)] ?? time
    }

    mutating func restartTimers() { self.brokenSince = [:] }

    mutating func check(_ standing: ClusterStanding, _ cluster: EtcdCluster, now: Timestamp) {
        let broken = self.brokenPromises(standing, cluster.status, now: now)
        self.brokenSince = self.brokenSince.filter { broken.contains($0.key) }
        for promise in broken {
            let since = self.brokenSince[promise] ?? now
            self.brokenSince[promise] = since
            guard now - since > promise.bound, self.reported.insert(promise).inserted else { continue }
            let blocked = cluster.status.blocked.map { "\($0.action): \($0.reason)" }
            let operation = cluster.status.operation?.intent ?? "no operation"
            self.violations.append("\(promise) is overdue after \(promise.bound): \(operation), \(blocked)")
        }
    }

    private func brokenPromises(_ standing: ClusterStanding, _ status: EtcdClusterStatus, now: Timestamp) -> [Promise] {
        var broken: [Promise] = []
        for node in standing.nodes where !node.isRunning && node.data == .present && !self.hasBrokenEngine {
            let isRemoved = standing.agreements.contains { $0.removed.contains(node.memberID) }
            // With quorum, a member that is being removed need not run.
            let isLeaving = standing.quorate != nil && status.members.contains { $0.name == node.name && $0.state == .removing }
            if !isRemoved, !isLeaving { broken.append(.restart(member: node.name)) }
        }
        let isAvailable = status.conditions.has(.available, .true)
        if standing.quorate == nil, isAvailable || status.phase == .running { broken.append(.honestStatus) }
        let isDue = status.backup.nextScheduledTime.map { $0 <= now } ?? false
        let isExplained =
            status.jobs.contains { $0.type == .snapshot } || status.blocked.contains { ActionVerb(of: $0.action) == .snapshot }
        if standing.quorate != nil, isDue, !isExplained { broken.append(.snapshot) }
        return broken
    }
}
