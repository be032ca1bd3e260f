internal import ClusterState
public import EtcdAPI
internal import Platform
package import Runtimes
internal import Synchronization

/// Reads `/metrics` of members.
public protocol MetricsReader: Sendable {
    /// The text at a member's client URL; nil where it gives none. Ends soon after its task is cancelled.
    func metrics(at endpoint: String, as credentials: ClientCredentials?) async -> [UInt8]?
}

/// Scrapes members' metrics in the background. Neither the reconciler nor another member waits for a slow one.
package final class MetricsPoller: Sendable {
    /// How long an answer counts.
    package static let interval: Duration = .seconds(15)
    /// How long a member may take to answer.
    static let timeout: Duration = .seconds(5)

    private struct Seen {
        /// The uptime then.
        var askedAt: Duration
        var isOut = true
        var metrics: MemberMetrics?
        /// When the uptime began, by the clock that the figures have their time of.
        var origin: Timestamp

        /// With their time by the clock as it is now: it may have been set since.
        func metrics(since origin: Timestamp) -> MemberMetrics? {
            guard var metrics = self.metrics else { return nil }
            metrics.time = metrics.time + (origin - self.origin)
            return metrics
        }
    }

    let reader: (any MetricsReader)?
    private let clock: any WallClock
    /// By the cluster, and the member's name.
    private let seen = Mutex<[String: [String: Seen]]>([:])

    /// - Parameter reader: Nil where nobody is to be asked. Then only what machines tell of disks is known.
    init(_ reader: (any MetricsReader)?, _ clock: any WallClock) {
        self.reader = reader
        self.clock = clock
    }

    /// The last figures of members, by name. Has those asked whose figures are old.
    /// - Parameter credentials: What to show at a client URL.
    func look(
        at members: [ObservedMember], of place: RuntimeConfiguration, _ credentials: (_ endpoint: String) -> ClientCredentials?
    ) -> [String: MemberMetrics] {
        let (cluster, now, uptime) = (Self.key(place), self.clock.now(), self.clock.uptime())
        let names = Set(members.map(\.name))
        let due = self.seen.withLock { all in
            var seen = (all[cluster] ?? [:]).filter { names.contains($0.key) }
            let due = members.filter { member in
                // What is told of a machine that does not answer is from before.
                guard member.process?.isUnreachable != true else { return false }
                let last = seen[member.name]
                return last.map { !$0.isOut && uptime - $0.askedAt >= Self.interval } ?? true
            }
            for member in due {
                let before = seen[member.name]?.metrics(since: now - uptime)
                seen[member.name] = Seen(askedAt: uptime, metrics: before, origin: now - uptime)
            }
            all[cluster] = seen.isEmpty ? nil : seen
            return due
        }
        for member in due {
            let url = member.endpoint
            guard let reader = self.reader, !member.isStopped else {
                self.receive(nil, of: member, in: cluster, at: now, uptime)
                continue
            }
            let shown = credentials(url)
            Task {
                let text = await self.ask { await reader.metrics(at: url, as: shown) }
                self.receive(text, of: member, in: cluster, at: now, uptime)
            }
        }
        return self.seen.withLock { all in (all[cluster] ?? [:]).compactMapValues { $0.metrics(since: now - uptime) } }
    }

    package func forget(_ cluster: RuntimeConfiguration) {
        self.seen.withLock { $0[Self.key(cluster)] = nil }
    }

    private static func key(_ cluster: RuntimeConfiguration) -> String { "\(cluster.key)/\(cluster.uid)" }

    private func ask(_ read: @escaping @Sendable () async -> [UInt8]?) async -> [UInt8]? {
        let (clock, response) = (self.clock, Task { await read() })
        let alarm = Task {
            try? await clock.sleep(for: Self.timeout)
            response.cancel()
        }
        defer { alarm.cancel() }
        return await response.value
    }

    private func receive(
        _ text: [UInt8]?, of member: ObservedMember, in cluster: String, at time: Timestamp, _ uptime: Duration
    ) {
        var metrics = text.map { MemberMetrics(metrics: $0, at: time) }
        if let space = member.process?.space {
            var all = metrics ?? MemberMetrics(time: time)
            (all.logBytes, all.diskFreeBytes, all.diskBytes) = (
                Double(space.logBytes), Double(space.freeBytes), Double(space.totalBytes)
            )
            metrics = all
        }
        self.seen.withLock { all in
            // The member may be gone, or another cluster have its name.
            guard let seen = all[cluster]?[member.name], seen.isOut, seen.askedAt == uptime else { return }
            all[cluster]?[member.name]?.isOut = false
            if let metrics { all[cluster]?[member.name]?.metrics = metrics }
        }
    }
}
