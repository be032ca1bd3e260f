internal import EtcdWire
package import Platform

/// What a member's database held when its WAL began. Entry 1 alone does not tell: a restore writes a new WAL beside a full
/// database.
///
/// Every cluster begins with one entry of term 1 for each member. `etcdutl`, `etcdctl` and Quorate follow these with a snapshot
/// record, so that the member starts from its database. In a new cluster, a leader's entry follows them instead.
package enum LogOrigin: Sendable, Hashable {
    /// The WAL has entry 1, and begins as that of a new cluster does.
    case newCluster
    /// The cluster was restored. Its data up to this entry was never in a WAL.
    case restore(through: UInt64)
    /// The WAL lacks its first entries, or continues from a leader's snapshot.
    case unknown

    /// Finds the origin in the first records of a WAL.
    package struct Scanner: Sendable {
        /// Nil while there were no entries but changes of members.
        package private(set) var origin: LogOrigin?
        private var lastIndex: UInt64 = 0

        package init() {}

        package mutating func add(_ item: LogItem) {
            guard self.origin == nil else { return }
            switch item.kind {
            case .entry(let entry) where entry.index > self.lastIndex + 1: self.origin = .unknown
            case .entry(let entry) where entry.kind == .normal: self.origin = .newCluster
            case .entry(let entry): self.lastIndex = entry.index
            case .snapshot(let snapshot) where snapshot.index > 0:
                let isRestore = snapshot.index == self.lastIndex && snapshot.term <= 1
                self.origin = isRestore ? .restore(through: snapshot.index) : .unknown
            default: break
            }
        }
    }

    /// Reads only the first records. Nil if the WAL has no entries but changes of members.
    package static func read(
        _ directory: String, disk: any Disk, configuration: WALConfiguration = .init()
    ) throws(WALError) -> LogOrigin? {
        var scanner = Scanner()
        try LogReader.forEach(directory, disk: disk, configuration: configuration) { item in
            scanner.add(item)
            return scanner.origin == nil
        }
        return scanner.origin
    }

    /// Refuses to replay a restored member's WAL from entry 1, which would leave out the restored data.
    /// - Parameter start: The snapshot after which the WAL is about to be read.
    package static func requireWholeHistory(
        _ directory: String, after start: UInt64, disk: any Disk, configuration: WALConfiguration
    ) throws(WALError) {
        guard start == 0, case .restore(let index)? = try self.read(directory, disk: disk, configuration: configuration) else {
            return
        }
        throw WALError(
            .corrupt, directory,
            "the cluster began with a restore, so the WAL lacks the data up to entry \(index), and the database or the .snap "
                + "file of that entry is missing or damaged; replace the member, or restore it from a snapshot")
    }
}
