internal import Platform
package import Resources

/// What becomes of the flags of the members that an adoption replaces: each is carried over to the spec, or named.
package struct AdoptedSettings {
    package private(set) var options = EtcdOptions()
    package private(set) var compaction: CompactionSpec?
    /// The names of the flags that the spec does not get, sorted.
    package private(set) var dropped: [String] = []

    /// - Parameter members: The settings of each member whose flags could be read, by the flag's name.
    package init(_ members: [[String: String]]) {
        let mode = members.lazy.compactMap { $0["auto-compaction-mode"] }.first
        for name in Set(members.flatMap(\.keys)).sorted() {
            let values = members.compactMap { $0[name] }
            if !self.carry(name, values, compactionMode: mode) { self.dropped.append(name) }
        }
    }

    /// - Parameter values: Of the members that have the flag. Of limits the largest counts.
    /// - Returns: Whether nothing of the flag is lost.
    private mutating func carry(_ name: String, _ values: [String], compactionMode: String?) -> Bool {
        let largest = values.compactMap { Int64($0) }.filter { $0 > 0 }.max()
        switch name.trimmingPrefix("experimental-") {
        case "heartbeat-interval": if let largest { self.options.heartbeatInterval = .milliseconds(largest) }
        case "election-timeout": if let largest { self.options.electionTimeout = .milliseconds(largest) }
        // etcd's own default is ten times ours: it costs memory, and members may differ in it.
        case "snapshot-count": if let largest { self.options.snapshotCount = Int(clamping: largest) }
        case "max-request-bytes":
            guard let largest, (1024...50 << 20).contains(largest) else { return false }
            self.options.maxRequestBytes = largest
        case "max-txn-ops":
            guard let largest, largest <= 1_000_000 else { return false }
            self.options.maxTxnOps = Int(largest)
        case "watch-progress-notify-interval":
            let range = Duration.milliseconds(100)...Duration.seconds(86_400)
            guard let interval = values.compactMap({ goDuration($0) }).min(), range.contains(interval) else { return false }
            self.options.watchProgressNotifyInterval = .milliseconds(interval.nanoseconds / 1_000_000)
        case "auto-compaction-retention": return self.carryCompaction(values[0], mode: compactionMode)
        case "listen-client-http-urls", "wal-dir", "enable-v2": return values.allSatisfy { ["", "false"].contains($0) }
        default: return self.carryAsArgument(name, values)
        }
        return true
    }

    private mutating func carryCompaction(_ retention: String, mode: String?) -> Bool {
        guard retention != "0", !retention.isEmpty else { return true }
        if mode == "revision" {
            self.compaction = Int64(retention).flatMap { $0 > 0 ? .revision(retention: $0) : nil }
        } else {
            // A bare number counts hours.
            let time = goDuration(Int64(retention) == nil ? retention : retention + "h")
            let range = Duration.seconds(1)...Duration.seconds(86_400 * 3650)
            self.compaction = time.flatMap { range.contains($0) ? .periodic(retention: $0) : nil }
        }
        return self.compaction != nil
    }

    private mutating func carryAsArgument(_ name: String, _ values: [String]) -> Bool {
        let text = "--\(name)=\(values[0])"
        guard let argument = ExtraArgument(text) else { return false }
        // The controller has its own value for it.
        if argument.refusal != nil { return true }
        // etcd 3.7 would not start with an experimental flag.
        guard argument.isAllowedFromAPI, !name.hasPrefix("experimental-"), Set(values).count == 1 else { return false }
        self.options.extraArgs.append(text)
        return true
    }
}
