internal import Backups
internal import ClusterState
package import EtcdWire
internal import Platform
internal import Runtimes
internal import StateStore
internal import Synchronization

/// Reads `/metrics` of members.
package protocol MetricsReader: Sendable {
    /// The text at a member's client URL; nil where it gives none. Ends soon after its task is cancelled.
    func metrics(at endpoint: String, as credentials: ClientCredentials?) async -> [UInt8]?
}

/// Scrapes the metrics of a cluster's members in the background. Neither the reconciler nor another member waits for a slow one.
final class MetricsPoller: Sendable {
    /// How long an answer counts.
    static let interval: Duration = .seconds(15)
    /// How long a member may take to answer.
    static let timeout: Duration = .seconds(5)

    private struct Sample {
        var metrics: MemberMetrics
        /// The wall time at uptime zero. It changes when the clock is set.
        var origin: Timestamp
    }

    private let reader: (any MetricsReader)?
    private let workers: WorkerGroup
    /// By the member's name.
    private let tasks = Mutex<[String: PeriodicTask<NoInput, Sample?>]>([:])

    /// - Parameter reader: Nil to scrape nothing. Then only the disk space that hosts report is known.
    init(_ reader: (any MetricsReader)?, _ workers: WorkerGroup) {
        self.reader = reader
        self.workers = workers
    }

    /// The last metrics of these members, by name, with their times by the clock as it is now.
    func latest(of members: [ObservedMember]) -> [String: MemberMetrics] {
        let (origin, names) = (self.workers.clock.now() - self.workers.clock.uptime(), Set(members.map(\.name)))
        return self.tasks.withLock { $0 }.filter { names.contains($0.key) }.compactMapValues { task in
            guard var sample = task.output ?? nil else { return nil }
            sample.metrics.time = sample.metrics.time + (origin - sample.origin)
            return sample.metrics
        }
    }

    /// Starts the scrapes that are due, and drops the metrics of other members.
    /// - Parameter budget: Is told when the WAL syncs of a member have become slow.
    func scrape(
        _ members: [ObservedMember], backingOff budget: IOBudget? = nil,
        _ credentials: (_ endpoint: String) -> ClientCredentials?
    ) async {
        let tasks = self.tasks.withLock { tasks in
            tasks = Dictionary(members.map { ($0.name, tasks[$0.name] ?? PeriodicTask(in: self.workers)) }) { $1 }
            return tasks
        }
        let (now, uptime) = (self.workers.clock.now(), self.workers.clock.uptime())
        // What is known of an unreachable host is from before.
        for member in members where member.process?.isUnreachable != true {
            let credentials = credentials(member.endpoint)
            await tasks[member.name]?.startIfDue(for: NoInput()) { last in
                let metrics = await self.metrics(of: member, as: credentials, at: now)
                if let before = last??.metrics.logSyncs, metrics?.logSyncs?.hasSlowedDown(since: before) == true {
                    budget?.backOff()
                }
                return (metrics.map { Sample(metrics: $0, origin: now - uptime) } ?? last ?? nil, .every(Self.interval))
            }
        }
    }

    private func metrics(
        of member: ObservedMember, as credentials: ClientCredentials?, at time: Timestamp
    ) async -> MemberMetrics? {
        let scraped = await self.read(member, as: credentials).map { MemberMetrics(metrics: $0, at: time) }
        guard let space = member.process?.space else { return scraped }
        var metrics = scraped ?? MemberMetrics(time: time)
        metrics.logBytes = Double(space.logBytes)
        metrics.diskFreeBytes = Double(space.freeBytes)
        metrics.diskBytes = Double(space.totalBytes)
        return metrics
    }

    private func read(_ member: ObservedMember, as credentials: ClientCredentials?) async -> [UInt8]? {
        guard let reader, !member.isStopped else { return nil }
        return await withTaskGroup(of: [UInt8]?.self) { group in
            group.addTask { await reader.metrics(at: member.endpoint, as: credentials) }
            group.addTask {
                try? await self.workers.clock.sleep(for: Self.timeout)
                return nil
            }
            defer { group.cancelAll() }
            return await group.next() ?? nil
        }
    }
}

extension Distribution {
    /// Whether the latest syncs took twice as long as the earlier ones on average, and over 10 ms, etcd's guideline.
    func hasSlowedDown(since earlier: Distribution) -> Bool {
        guard let recent = self.since(earlier)?.mean, let usual = earlier.mean else { return false }
        return recent > max(0.01, 2 * usual)
    }
}
