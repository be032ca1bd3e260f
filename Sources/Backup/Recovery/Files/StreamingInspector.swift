package import Backups
internal import EtcdFiles
internal import EtcdWire
package import Platform

/// Makes the checks of ``SnapshotInspector`` on a snapshot while it is being uploaded. It keeps about 50 bytes for each row,
/// and no values of keys, so the snapshot is neither copied nor read back, and need not be decrypted.
package final class StreamingInspector: SnapshotScanner {
    private let outline: BoltOutline

    /// - Parameters:
    ///   - name: What errors call the snapshot.
    ///   - scratch: A directory of `disk`, for a file without a name.
    package convenience init(name: String, scratch: String, disk: any Disk) {
        self.init(BoltOutline(path: name, reduce: Self.reduce) { () throws(DiskError) in try disk.unnamedFile(in: scratch) })
    }

    init(_ outline: BoltOutline) {
        self.outline = outline
    }

    package func scan(_ bytes: [UInt8]) throws(BackupError) {
        do { try self.outline.append(bytes, isLast: false) } catch { throw BackupError(error) }
    }

    package func finish() throws(BackupError) -> SnapshotContents {
        defer { try? self.outline.close() }
        do { try self.outline.append([], isLast: true) } catch { throw BackupError(error) }
        return try SnapshotInspector.inspect(self.outline)
    }

    /// Reduces a row of bucket `key` to what ``KeyRows`` reads. A long key is replaced by a hash, which tells keys apart.
    static let reduce: BoltOutline.Reduce = { revision, value in
        guard (17...18).contains(revision.count), revision[revision.startIndex + 8] == UInt8(ascii: "_"), !value.isEmpty
        else { return nil }
        // A truncated varint, so that the row is still invalid if it turns out to be in use.
        guard var row = try? KeyRow(revision, value, at: 0, of: "") else { return [0xFF] }
        if row.key.count > 8 {
            let hash = row.key.hashValue
            row.key = ClusterIdentity.bigEndian(UInt64(truncatingIfNeeded: hash))[...]
        }
        var reduced: [UInt8] = row.key.isEmpty ? [] : [0x0A, UInt8(row.key.count)] + row.key
        if row.modRevision != 0 {
            reduced.append(0x18)
            var rest = UInt64(bitPattern: row.modRevision)
            while rest >= 0x80 {
                reduced.append(UInt8(truncatingIfNeeded: rest) | 0x80)
                rest >>= 7
            }
            reduced.append(UInt8(rest))
        }
        if row.version == 1 { reduced += [0x20, 1] }
        return reduced.isEmpty ? nil : reduced
    }
}
