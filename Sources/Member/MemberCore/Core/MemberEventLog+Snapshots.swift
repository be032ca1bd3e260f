/// A series of failed snapshot transfers. The first is logged at once, the next after a minute, later ones more rarely.
struct SnapshotFailures: Sendable {
    private(set) var count = 0
    private var last: Duration
    private var schedule: Lasting

    /// A failure after a longer pause starts a new series. This is longer than the longest delay between two attempts.
    private static let maximumPause = Duration.seconds(900)

    init(at uptime: Duration) {
        self.last = uptime
        self.schedule = Lasting(since: uptime, timeout: .zero)
    }

    func isOngoing(at uptime: Duration) -> Bool { uptime - self.last <= Self.maximumPause }

    /// Counts a failure.
    /// - Returns: Whether to log it.
    mutating func add(at uptime: Duration) -> Bool {
        if !self.isOngoing(at: uptime) { self = SnapshotFailures(at: uptime) }
        self.count += 1
        self.last = uptime
        return self.schedule.isDue(at: uptime)
    }

    /// For the log line; empty after the first failure.
    var summary: String { self.count > 1 ? " (\(self.count) attempts in a row have failed)" : "" }
}

/// Snapshot transfers to and from peers.
extension MemberEventLog {
    mutating func beganSnapshot(_ id: UInt64, _ bytes: Int64, at uptime: Duration) -> [MemberLogLine] {
        self.snapshots[id] = (uptime, bytes)
        // Only the outcome of a retry is logged.
        if self.sendFailures[id]?.isOngoing(at: uptime) == true { return [] }
        return [
            MemberLogLine(
                .info, "sending database snapshot to \(self.name(of: id)), which is far behind: \(bytes.inMegabytes)",
                self.fields(of: id).merging(["bytes": "\(bytes)"]) { $1 })
        ]
    }

    mutating func sentSnapshot(_ id: UInt64, at uptime: Duration) -> [MemberLogLine] {
        self.sendFailures[id] = nil
        guard let snapshot = self.snapshots.removeValue(forKey: id) else { return [] }
        let took = uptime - snapshot.began
        return [
            MemberLogLine(
                .info, "sent database snapshot to \(self.name(of: id)): \(snapshot.bytes.inMegabytes) in \(took.forPeople)",
                self.fields(of: id).merging(["bytes": "\(snapshot.bytes)", "took": took.inField]) { $1 })
        ]
    }

    mutating func failedToSendSnapshot(_ id: UInt64, _ reason: String, at uptime: Duration) -> [MemberLogLine] {
        guard let snapshot = self.snapshots.removeValue(forKey: id) else { return [] }
        var failures = self.sendFailures[id] ?? SnapshotFailures(at: uptime)
        defer { self.sendFailures[id] = failures }
        guard failures.add(at: uptime) else { return [] }
        let took = uptime - snapshot.began
        let fields = ["bytes": "\(snapshot.bytes)", "took": took.inField, "error": reason, "count": "\(failures.count)"]
        return [
            MemberLogLine(
                .warning,
                "failed to send database snapshot to \(self.name(of: id)), after \(took.forPeople): \(reason); "
                    + "it will be retried\(failures.summary)",
                self.fields(of: id).merging(fields) { $1 })
        ]
    }

    mutating func receivedSnapshot(_ id: UInt64, _ bytes: Int64, _ took: Duration) -> [MemberLogLine] {
        self.receiveFailures = nil
        return [
            MemberLogLine(
                .info, "received database snapshot from \(self.name(of: id)): \(bytes.inMegabytes) in \(took.forPeople)",
                self.fields(of: id).merging(["bytes": "\(bytes)", "took": took.inField]) { $1 })
        ]
    }

    mutating func failedToReceiveSnapshot(_ id: UInt64, _ reason: String, at uptime: Duration) -> [MemberLogLine] {
        var failures = self.receiveFailures ?? SnapshotFailures(at: uptime)
        defer { self.receiveFailures = failures }
        guard failures.add(at: uptime) else { return [] }
        return [
            MemberLogLine(
                .warning,
                "failed to receive database snapshot from \(id == 0 ? "a peer" : self.name(of: id)): \(reason); "
                    + "the leader will retry\(failures.summary)",
                self.fields(of: id).merging(["error": reason, "count": "\(failures.count)"]) { $1 })
        ]
    }
}
