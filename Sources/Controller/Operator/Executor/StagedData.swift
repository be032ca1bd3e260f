internal import Backups
internal import Platform
internal import Recovery
internal import Runtimes

/// The database of a restore, built in full before any member is stopped. It lies in `.restore` of the cluster's data directory
/// until the first member has it. Every call blocks.
struct StagedData {
    /// After how many bytes ``move(_:progress:)`` frees what it has copied.
    private static let truncationStep: Int64 = 16 << 20

    private let parent: String
    private let directory: String
    private let disk: any Disk
    /// A cancelled build may still be running when the next one starts, so each has a work directory of its own.
    private let workName = "work-\(String(UInt64.random(in: .min ... .max), radix: 16))"

    init(_ cluster: RuntimeConfiguration, disk: any Disk) {
        self.parent = cluster.dataDirectory
        self.directory = "\(cluster.dataDirectory)/.restore"
        self.disk = disk
    }

    /// Where a database is built.
    var workDirectory: String { "\(self.directory)/\(self.workName)" }

    /// Refuses if a database of this size would fill the disk, which members may use too.
    func requireSpace(for sizeBytes: Int64) throws(RecoveryError) {
        guard let shortage = FreeSpaceReserve.standard.shortage(writing: sizeBytes, at: self.parent) else { return }
        throw RecoveryError(.refused, self.parent, "a copy of the database needs more space: \(shortage)")
    }

    /// Whether a preview may keep a database of this size: its approval makes a copy, and members need space too.
    func canKeepPreview(of sizeBytes: Int64) -> Bool {
        FreeSpaceReserve.standard.shortage(writing: 2 * sizeBytes, at: self.parent) == nil
    }

    /// Moves a database that has no name into the work directory. It is copied from its end, and truncated on the way, so
    /// the two files together take no more space than one.
    /// - Returns: Its new path.
    func move(_ source: any DiskFile, progress: ProgressReport) throws -> String {
        let (path, size) = ("\(self.workDirectory)/db", try source.size())
        try self.disk.makeDirectory(self.workDirectory)
        let file = try self.disk.open(path, .createNew)
        for offset in stride(from: 0, to: size, by: 1 << 20).reversed() {
            try file.write(try source.read(at: offset, count: 1 << 20), at: offset)
            if offset.isMultiple(of: Self.truncationStep) { try source.truncate(to: offset) }
            progress(RecoveryProgress(.copying, path, done: size - offset, total: size))
        }
        try file.close()
        return path
    }

    /// Keeps a database that was built in the work directory, durably, in place of any other.
    func keep(_ database: String, as name: String) throws(DiskError) {
        let file = try self.disk.open(database, .readWrite)
        try file.sync()
        try file.close()
        try self.disk.rename(database, to: "\(self.directory)/\(name)")
        try self.disk.syncDirectory(self.directory)
        try self.remove { $0 != name }
    }

    /// Nil if it is gone, as after the operator's pod was replaced.
    func path(of name: String?) throws(DiskError) -> String? {
        guard let name, try self.disk.stat("\(self.directory)/\(name)") != nil else { return nil }
        return "\(self.directory)/\(name)"
    }

    /// Removes what was built in the work directory. A database that is kept stays.
    func removeWork() throws(DiskError) {
        try self.remove { $0.hasPrefix(self.workName) }
    }

    /// Removes what builds that were cancelled or interrupted have left.
    func removeAbandonedWork() throws(DiskError) {
        try self.remove { $0.hasPrefix("work") }
    }

    func removeAll() throws(DiskError) {
        try self.remove { _ in true }
    }

    private func remove(where isRemoved: (String) -> Bool) throws(DiskError) {
        guard try self.disk.stat(self.directory) != nil else { return }
        let names = try self.disk.list(self.directory)
        for name in names where isRemoved(name) { try self.disk.removeTree("\(self.directory)/\(name)") }
        if names.allSatisfy(isRemoved) { try self.disk.remove(self.directory) }
    }
}
