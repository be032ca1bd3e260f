internal import Platform
internal import Resources
internal import StateStore
internal import Synchronization

/// Marks the status of a cluster as stale when no turn has refreshed it for half a minute, for example because the disk with
/// its members' data hangs. The next turn that completes replaces the mark.
final class StatusWatchdog: Sendable {
    private static let interval: Duration = .seconds(5)
    /// Checks are counted, not time, so that a controller that was suspended does not mark every cluster when it resumes.
    private static let checksUntilStale = 6

    /// The checks since the last refresh, by the cluster's key in the state store.
    private let checks = Mutex<[String: Int]>([:])

    /// Starts to watch a cluster, unless it is watched already.
    func watch(_ key: String) { self.checks.withLock { $0[key] = $0[key] ?? 0 } }
    func refreshed(_ key: String) { self.checks.withLock { $0[key] = 0 } }
    /// Does not count the time for which the next turn is meant to wait.
    /// - Parameter pause: Nil if the cluster gets no more turns.
    func expect(_ key: String, after pause: Duration?) {
        self.checks.withLock { if let pause { $0[key]? -= Int(pause / Self.interval) } else { $0[key] = nil } }
    }

    /// Runs until the task is cancelled.
    /// - Parameter onStale: Receives each cluster that was marked.
    func run(_ objects: ObjectStore, clock: any WallClock, onStale: (EtcdCluster) -> Void) async {
        while (try? await clock.sleep(for: Self.interval)) != nil {
            for cluster in await self.check(objects, now: clock.now()) { onStale(cluster) }
        }
    }

    /// - Returns: The clusters that this check marked.
    func check(_ objects: ObjectStore, now: Timestamp) async -> [EtcdCluster] {
        let stale = self.checks.withLock { checks in
            checks = checks.mapValues { $0 + 1 }
            return checks.filter { $0.value > Self.checksUntilStale }.keys.sorted()
        }
        var marked: [EtcdCluster] = []
        for key in stale {
            // What cannot be read or written now is tried again at the next check.
            guard var cluster = try? await objects.get(EtcdCluster.self, key: key), cluster.status.markStale(at: now),
                let stored = try? await objects.update(cluster)
            else { continue }
            marked.append(stored)
        }
        return marked
    }
}

extension EtcdClusterStatus {
    /// Withdraws every claim that the cluster is healthy. Known problems stay as they are.
    /// - Returns: Whether there was such a claim.
    fileprivate mutating func markStale(at now: Timestamp) -> Bool {
        let before = self
        let healthy: [ConditionKind?: Condition.Status] = [
            .available: .true, .quorate: .true, .allMembersReady: .true, .degraded: .false,
        ]
        for index in self.conditions.indices where healthy[self.conditions[index].kind] == self.conditions[index].status {
            self.conditions[index].status = .unknown
            self.conditions[index].reason = .statusStale
            self.conditions[index].message = "The controller has not been able to observe the cluster for over 30 s."
            self.conditions[index].lastTransitionTime = now
        }
        if self.phase == .running { self.phase = .degraded }
        return self != before
    }
}
