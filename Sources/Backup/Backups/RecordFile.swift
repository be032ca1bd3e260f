internal import Platform

/// What a new controller needs to take a cluster over, kept beside the cluster's snapshots. The file is hidden, so that
/// versions which do not know it pass over it.
///
/// The first cluster in a store has `.cluster.json`. Every other one has `.cluster.UID.json`: no cluster overwrites another's
/// record, which may be the only way back to a lost cluster.
package struct RecordFile: Sendable {
    private static let firstName = ".cluster.json"
    /// The largest size, in bytes.
    private static let limit = 16 << 20

    package let uri: String
    package let bytes: [UInt8]

    /// The cluster and term that the record is of; nil if it is damaged.
    var entry: StoreOwners.Entry? { (try? Node.read(json: self.bytes)).flatMap { StoreOwners.Entry($0) } }

    /// Whether a file name, without its folder, is that of a record.
    package static func isRecord(_ name: some StringProtocol) -> Bool { name.hasPrefix(".cluster.") && name.hasSuffix(".json") }

    /// The record of the cluster with this uid; nil if the store has none, or it is damaged. Blocks.
    package static func record(of uid: String, in files: any BackupFiles) throws(BackupError) -> RecordFile? {
        try self.locate(uid, in: files).found.flatMap { $0.entry?.uid == uid ? $0 : nil }
    }

    /// The records in one folder of a store. Blocks.
    /// - Parameter folder: Where the snapshots are: empty, or a name that ends with `/`.
    package static func all(in files: any BackupFiles, folder: String = "") throws(BackupError) -> [RecordFile] {
        var records: [RecordFile] = []
        for file in try files.entries(folder) where self.isRecord(file.name.dropFirst(folder.count)) {
            if let record = try self.read(file.name, in: files) { records.append(record) }
        }
        return records
    }

    private static func read(_ name: String, in files: any BackupFiles) throws(BackupError) -> RecordFile? {
        guard try files.stat(name) != nil else { return nil }
        return RecordFile(uri: "\(files.uri)/\(name)", bytes: try files.read(name, at: 0, count: self.limit))
    }

    /// The name of a cluster's record, and the record if there is one already.
    private static func locate(
        _ uid: String, in files: any BackupFiles
    ) throws(BackupError) -> (name: String, found: RecordFile?) {
        let own = ".cluster.\(uid.filter { $0.isASCII && ($0.isLetter || $0.isNumber || $0 == "-") }).json"
        if let found = try self.read(own, in: files) { return (own, found) }
        let first = try self.read(self.firstName, in: files)
        return first == nil || first?.entry?.uid == uid ? (self.firstName, first) : (own, nil)
    }

    /// Writes a cluster's record, unless the one in the store has a later term. Blocks.
    static func write(_ record: [UInt8], of writer: StoreWriter, to files: any BackupFiles) throws(BackupError) {
        let (name, found) = try self.locate(writer.uid, in: files)
        guard found?.bytes != record, found?.entry?.term ?? 0 <= writer.term else { return }
        try files.put(name, record, if: found == nil ? .absent : .always)
    }

    /// Removes the record of the cluster with this uid. Blocks.
    static func remove(of uid: String, from files: any BackupFiles) throws(BackupError) {
        let (name, found) = try self.locate(uid, in: files)
        if found != nil { try files.remove([name]) }
    }
}
