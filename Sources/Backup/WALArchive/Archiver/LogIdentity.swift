internal import EtcdFiles
internal import EtcdWire
package import Platform

/// Whose a log is.
package enum LogIdentity {
    /// The id of the cluster that a member's data directory is of, hexadecimal; nil where no log there tells it. Every segment
    /// begins with it, so that neither damage nor a missing one hides it.
    package static func clusterID(ofData directory: String, _ disk: any Disk) -> String? {
        self.clusterID(ofLog: "\(directory)/member/wal", disk).map { String($0, radix: 16) }
    }

    /// The same of a directory of segments.
    package static func clusterID(ofLog log: String, _ disk: any Disk) -> UInt64? {
        for segment in ((try? LogReader.segments(log, disk: disk)) ?? []).reversed() {
            var cursor = LogReader.cursor(log, segments: [segment], disk: disk)
            while let item = try? cursor.next() {
                guard case .metadata(let bytes) = item.kind else { continue }
                if let metadata = try? WALMetadata(decoding: bytes) { return metadata.clusterID }
                break
            }
        }
        return nil
    }

    /// The highest Raft index in the last segment of a stopped member's WAL, committed or not, up to any damage; nil if
    /// the file cannot be read.
    package static func lastIndex(ofLog log: String, _ disk: any Disk) -> UInt64? {
        guard let segment = (try? LogReader.segments(log, disk: disk))?.last else { return nil }
        // A segment is named after the index of its first entry.
        var last = max(segment.index, 1) - 1
        var cursor = LogReader.cursor(log, segments: [segment], disk: disk)
        do throws(WALError) {
            while let item = try cursor.next() {
                if case .entry(let entry) = item.kind { last = max(last, entry.index) }
                if case .snapshot(let snapshot) = item.kind { last = max(last, snapshot.index) }
            }
        } catch {
            return nil
        }
        return last
    }
}
