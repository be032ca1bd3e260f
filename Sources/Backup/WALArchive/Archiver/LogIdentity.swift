internal import EtcdWire
public import Platform
internal import WriteAheadLog

/// Whose a log is.
public enum LogIdentity {
    /// The id of the cluster that a member's data directory is of, hexadecimal; nil where no log there tells it. Every segment
    /// begins with it, so that neither damage nor a missing one hides it.
    public static func clusterID(ofData directory: String, _ disk: any Disk) -> String? {
        self.clusterID(ofLog: "\(directory)/member/wal", disk).map { String($0, radix: 16) }
    }

    /// The same of a directory of segments.
    public static func clusterID(ofLog log: String, _ disk: any Disk) -> UInt64? {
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
}
