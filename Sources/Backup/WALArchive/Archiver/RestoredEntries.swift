internal import Backups
internal import EtcdFiles
internal import EtcdWire
package import Platform

/// The last entries of a cluster that a restore has replaced, which its WAL archive may lack.
///
/// For example, the archive ends at entry 180 when quorum is lost. A survivor also has 181 to 183, and does not know whether
/// they were committed. The restore keeps them. With them in the archive, the backups reach the point that the new timeline
/// begins with. They are marked, because a majority that was cut off may have committed others in their place.
package struct RestoredEntries: Sendable, Hashable {
    /// The vote in the hard state after them. It says that the archive's entries are committed only up to that commit index.
    package static let vote = UInt64.max
    /// They are held in memory. An archive that lacks more was failing, and is left as it is.
    static let maxBytes = 64 << 20

    let point: RestoredPoint
    /// The WAL directories of the stopped members.
    let logs: [String]

    package init(through point: RestoredPoint, in logs: [String]) {
        self.point = point
        self.logs = logs
    }

    /// The entries from an archive's end to the point. Blocks.
    /// - Returns: None unless a readable log has both of those, with their terms. It then has exactly what was restored.
    func read(after end: LogPosition, of clusterID: UInt64, disk: any Disk) -> [RaftEntry] {
        guard String(clusterID, radix: 16) == self.point.timelineID, end.index < self.point.entry else { return [] }
        for log in self.logs {
            if let entries = try? self.read(log, after: end, of: clusterID, disk) { return entries }
        }
        return []
    }

    private func read(_ log: String, after end: LogPosition, of clusterID: UInt64, _ disk: any Disk) throws -> [RaftEntry]? {
        // It begins one entry earlier, so that the term of the archive's last one is compared.
        var follower = try LogFollower(log, after: max(end.index, 1) - 1, disk: disk)
        var pending = CommittedEntries(after: end)
        var entries: [RaftEntry] = []
        var bytes = 0
        while case let records = try follower.poll(), !records.isEmpty {
            for case .entry(let entry) in records where entry.index > end.index { bytes += entry.data.count }
            guard bytes <= Self.maxBytes else { return nil }
            entries += try pending.add(records)
        }
        entries += try pending.add([], committed: self.point.entry)
        entries.removeAll { $0.index > self.point.entry }
        guard follower.metadata?.clusterID == clusterID, entries.last?.index == self.point.entry,
            entries.last?.term == self.point.term
        else { return nil }
        return entries
    }
}
