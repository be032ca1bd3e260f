/// What a new controller needs to take a cluster over, kept beside the cluster's snapshots. The file is hidden, so that
/// versions which do not know it pass over it.
public struct RecordFile: Sendable {
    static let name = ".cluster.json"
    /// The largest size, in bytes.
    private static let limit = 16 << 20

    private let files: any BackupFiles
    private let path: String

    /// - Parameter folder: Where the cluster's snapshots are: empty, or a name that ends with `/`.
    public init(_ files: any BackupFiles, in folder: String = "") {
        self.files = files
        self.path = folder + Self.name
    }

    public var uri: String { "\(self.files.uri)/\(self.path)" }

    /// Blocks. Nil where there is none.
    public func read() throws(BackupError) -> [UInt8]? {
        guard let file = try self.files.stat(self.path) else { return nil }
        return try self.files.read(self.path, at: 0, count: min(Int(clamping: file.size), Self.limit))
    }

    /// Blocks.
    func write(_ record: [UInt8], unless isLater: (_ found: [UInt8]) -> Bool) throws(BackupError) {
        let found = try self.read()
        guard found != record, found.map(isLater) != true else { return }
        try self.files.put(self.path, record, if: .always)
    }

    /// Removes it if it is of the cluster with this uid. Blocks.
    func remove(of uid: String) throws(BackupError) {
        guard !uid.isEmpty, let record = try self.read() else { return }
        if String(decoding: record, as: UTF8.self).contains("\"\(uid)\"") { try self.files.remove([self.path]) }
    }
}
