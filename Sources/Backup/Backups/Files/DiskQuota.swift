package import Platform
internal import Synchronization

/// Limits the disk space of warm replicas and WAL spools where several namespaces share a controller.
///
/// Ephemeral storage and the persistent volume are counted separately, and each namespace may use a share of each. Replicas stop
/// at three quarters of a limit, so that they never pause archiving. For example, with 20 GiB and a share of 50%, a replica
/// grows until its namespace uses 7.5 GiB or all use 15 GiB, and a spool until they use 10 GiB or 20 GiB.
package final class DiskQuota: Sendable {
    package struct Limits: Sendable, Hashable {
        /// The most bytes on ephemeral storage, for all namespaces together.
        package var ephemeralBytes: Int64
        /// The percentage of `ephemeralBytes`, and of the persistent volume, that one namespace may use.
        package var namespacePercent: Int

        package init(ephemeralBytes: Int64, namespacePercent: Int) {
            self.ephemeralBytes = ephemeralBytes
            self.namespacePercent = namespacePercent
        }
    }

    package enum Use: Sendable {
        case replica, spool
    }

    /// A directory whose files count against a quota.
    package struct Account: Sendable, Hashable {
        fileprivate let quota: DiskQuota
        fileprivate let directory: String
        fileprivate let namespace: String
        fileprivate let use: Use
        fileprivate let isEphemeral: Bool

        /// Why the directory may not grow by `count` bytes, as a sentence without its full stop; nil if it may. Blocks.
        package func shortage(writing count: Int64) -> String? { self.quota.shortage(writing: count, in: self) }

        package static func == (lhs: Account, rhs: Account) -> Bool {
            lhs.quota === rhs.quota && lhs.directory == rhs.directory && lhs.namespace == rhs.namespace
        }

        package func hash(into hasher: inout Hasher) { hasher.combine(self.directory) }
    }

    private struct Entry {
        let namespace: String
        let isEphemeral: Bool
        let use: Use
        var bytes: Int64 = 0
        /// By the clock's uptime; nil if it has not been measured.
        var measuredAt: Duration?
    }

    /// For how long the size of a directory counts in the checks of the others.
    private static let lifetime = Duration.seconds(5)

    private let limits: Limits
    private let isEphemeral: @Sendable (_ path: String) -> Bool
    private let disk: any Disk
    private let clock: any WallClock
    private let volume: FreeSpaceReserve.Volume
    /// By directory.
    private let entries = Mutex<[String: Entry]>([:])

    package init(
        _ limits: Limits, disk: any Disk, clock: any WallClock,
        volume: @escaping FreeSpaceReserve.Volume = { volumeBytes(at: $0) },
        isEphemeral: @escaping @Sendable (_ path: String) -> Bool
    ) {
        self.limits = limits
        self.isEphemeral = isEphemeral
        self.disk = disk
        self.clock = clock
        self.volume = volume
    }

    /// Counts a directory from now on, for as long as it exists. It does not block.
    package func account(for use: Use, in directory: String, of namespace: String) -> Account {
        let account = Account(
            quota: self, directory: directory, namespace: namespace, use: use, isEphemeral: self.isEphemeral(directory))
        self.entries.withLock { entries in
            if entries[directory] == nil {
                entries[directory] = Entry(namespace: namespace, isEphemeral: account.isEphemeral, use: use)
            }
        }
        return account
    }

    private func shortage(writing count: Int64, in account: Account) -> String? {
        let entries = self.usage(beside: account)
        let total = entries.reduce(0) { $0 + $1.bytes }
        let volume = self.volume(account.directory)
        var size = account.isEphemeral ? self.limits.ephemeralBytes : volume?.total ?? .max
        var cause = "see the chart's \(account.isEphemeral ? "diskQuota" : "diskQuota and backupVolume")"
        // By default, the kubelet evicts pods when less than a tenth of the node's disk is free.
        if account.isEphemeral, let volume, volume.free - volume.total / 10 < size - total {
            size = max(0, total + volume.free - volume.total / 10)
            cause = "the node's disk is nearly full"
        }
        if account.use == .replica { size -= size / 4 }
        let share = Int64(clamping: Int128(size) * Int128(self.limits.namespacePercent) / 100)
        /// Replicas beyond their limit, as from before there was one, take no space from spools.
        func bytes(of entries: [Entry], limit: Int64) -> Int64 {
            let replicas = entries.filter { $0.use == .replica }.reduce(0) { $0 + $1.bytes }
            let excess = account.use == .spool ? max(0, replicas - (limit - limit / 4)) : 0
            return entries.reduce(0) { $0 + $1.bytes } - excess
        }
        let own = bytes(of: entries.filter { $0.namespace == account.namespace }, limit: share)
        let all = bytes(of: entries, limit: size)
        let (users, used, limit) =
            count > share - own ? ("namespace \(account.namespace) uses", own, share) : ("all namespaces use", all, size)
        guard count > limit - used else { return nil }
        let needed = count > 1 << 20 ? "\(((count - 1) >> 20) + 1) MiB are needed, " : ""
        return "\(needed)\(users) \(used >> 20) MiB of the operator's \(account.isEphemeral ? "ephemeral storage" : "volume"), "
            + "and \(account.use == .replica ? "replicas" : "spools") stop at \(limit >> 20) MiB (\(cause))"
    }

    /// The directories on an account's kind of storage, with their sizes.
    private func usage(beside account: Account) -> [Entry] {
        var entries = self.entries.withLock { $0 }.filter { $0.value.isEphemeral == account.isEphemeral }
        entries[
            account.directory, default: Entry(namespace: account.namespace, isEphemeral: account.isEphemeral, use: account.use)
        ]
        .measuredAt = nil
        let now = self.clock.uptime()
        for (directory, entry) in entries where entry.measuredAt.map({ now - $0 >= Self.lifetime }) ?? true {
            var measured: Entry? = entry
            measured?.measuredAt = now
            // A directory that cannot be read keeps its last size.
            do {
                if let bytes = try self.bytes(at: directory) { measured?.bytes = bytes } else { measured = nil }
            } catch {}
            entries[directory] = measured
            self.entries.withLock { [measured] in $0[directory] = measured }
        }
        return Array(entries.values)
    }

    /// Nil if nothing is at the path. Of a replica and its replacement in `next`, the larger counts, so that one which fits can
    /// be rebuilt.
    private func bytes(at path: String) throws(DiskError) -> Int64? {
        guard let info = try self.disk.stat(path) else { return nil }
        guard info.isDirectory else { return info.size }
        var total: Int64 = 0
        for name in try self.disk.list(path) where name != "next" { total += try self.bytes(at: "\(path)/\(name)") ?? 0 }
        return max(total, try self.bytes(at: "\(path)/next") ?? 0)
    }
}
