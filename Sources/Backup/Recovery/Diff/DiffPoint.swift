internal import Backups
internal import Codecs
internal import EtcdFiles
internal import EtcdWire
internal import Platform

/// A moment of a source: `PATH`, or `PATH@REVISION`.
package struct DiffPoint: Sendable, Hashable, CustomStringConvertible {
    package var path: String
    /// Nil for all that the source holds.
    package var revision: Int64?
    /// The cluster whose backups are meant, if the path is a shared store.
    package var clusterName: String?

    package init(_ path: String, revision: Int64? = nil) {
        self.path = path
        self.revision = revision
    }

    /// Reads `PATH` or `PATH@REVISION`.
    package init(parsing text: String) {
        if let at = text.lastIndex(of: "@"), let revision = Int64(text[text.index(after: at)...]), revision > 0 {
            self.init(String(text[..<at]), revision: revision)
        } else {
            self.init(text)
        }
    }

    package var description: String { self.revision.map { "\(self.path)@\($0)" } ?? self.path }
}

/// What one key was at a moment.
package struct KeyState: Sendable, Hashable {
    package var createRevision: Int64
    package var modRevision: Int64
    package var version: Int64
    package var lease: Int64
    /// Bytes of the value.
    package var size: Int
    /// The first half of the value's SHA-256.
    var digest: [UInt64]
    /// The row's key.
    var row: [UInt8]
}

/// The keys of a range at a moment.
struct KeysAtPoint {
    var live: [[UInt8]: KeyState] = [:]
    /// The revision that deleted a key last, as far as the history goes back; also of keys that were written again since.
    var deleted: [[UInt8]: Int64] = [:]
}

extension PastState {
    /// The keys of a range. Memory grows with their number.
    func keys(in range: KeyRange, progress: ProgressReport?) throws(RecoveryError) -> KeysAtPoint {
        var keys = KeysAtPoint()
        var count = 0
        try self.scan { row, entry in
            count += 1
            if count % 16384 == 0 {
                progress?(RecoveryProgress(.walking, self.file.path, done: entry.offset, total: self.file.imageSize))
            }
            guard range.contains(row.key) else { return }
            let key = Array(row.key)
            if row.revision.isTombstone { keys.deleted[key] = row.revision.main }
            keys.live[key] = row.revision.isTombstone ? nil : Self.state(row, entry)
        }
        return keys
    }

    private static func state(_ row: KeyRow, _ entry: BoltEntry) -> KeyState {
        let value = (try? KeyValue(decoding: entry.value))?.value ?? []
        let digest = Array(SHA256.hash(value).prefix(16))
        return KeyState(
            createRevision: row.createRevision, modRevision: row.modRevision, version: row.version, lease: row.lease,
            size: value.count,
            digest: [0, 8].map { start in digest[start..<start + 8].reduce(0) { $0 << 8 | UInt64($1) } },
            row: Array(entry.key))
    }
}
