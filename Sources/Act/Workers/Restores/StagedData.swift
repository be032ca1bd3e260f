internal import Backups
internal import ClusterState
internal import FoundationEssentials
internal import Glibc
package import Platform
internal import Recovery
package import Runtimes
internal import Synchronization

/// The database of a preview or restore, in `.restore` of the cluster's data directory. Every call blocks.
///
/// It is built once, and then only renamed:
///
/// | Name | State |
/// | --- | --- |
/// | `work-*` | Being written, without syncs. Never read after a crash |
/// | `preview-NAME` | Complete, and waiting for approval |
/// | `NAME`, `NAME.json` | Approved, with its ``Record`` |
/// | `key-index` | The key index of the last build. It goes with the last database |
/// | `NAME.part/` | The first member's data directory, until the runtime has it |
package struct StagedData {
    /// What a restore must know of its database after a crash. Earlier versions wrote none.
    struct Record: Codable {
        var survivors: SurvivorLogs?
        /// Stored before the database gets its new identity, so that another attempt does not bump the revision again.
        var result: RestoredData?
        /// Stored with `result`; nil if the database cannot be made again from backups.
        var point: RestoredPoint?
    }

    private static let previewPrefix = "preview-"
    /// The work directories of the builds that are running in this process, cancelled or not.
    private static let activeWork = Mutex<Set<String>>([])

    private let parent: String
    private let directory: String
    private let disk: any Disk
    /// A cancelled build may still be running when the next one starts, so each has a work directory of its own.
    private let workName = "work-\(String(UInt64.random(in: .min ... .max), radix: 16))"

    package init(_ cluster: RuntimeConfiguration, disk: any Disk) {
        self.parent = cluster.dataDirectory
        self.directory = "\(cluster.dataDirectory)/.restore"
        self.disk = disk
    }

    /// Where a database is built.
    var workDirectory: String { "\(self.directory)/\(self.workName)" }

    var indexCache: String { InPlaceRestore.indexCache(in: self.directory) }

    /// Until ``endWork()``, no other instance lists or removes the work directory.
    func beginWork() { Self.activeWork.withLock { _ = $0.insert(self.workName) } }
    func endWork() { Self.activeWork.withLock { _ = $0.remove(self.workName) } }

    private func isOthersWork(_ name: String) -> Bool {
        Self.activeWork.withLock { $0.contains { $0 != self.workName && name.hasPrefix($0) } }
    }

    /// Refuses if a database of this size would fill the disk, which members may use too.
    func requireSpace(for sizeBytes: Int64) throws(RecoveryError) {
        guard let shortage = FreeSpaceReserve.standard.shortage(writing: sizeBytes, at: self.parent) else { return }
        throw RecoveryError(.refused, self.parent, "a copy of the database needs more space: \(shortage)")
    }

    /// Keeps the database of a preview, unless the members would be short of space. It is synced now, so that the approval
    /// need not wait for that.
    /// - Returns: Its name; nil if it was not kept.
    func keepPreview(_ database: String, as name: String) throws -> String? {
        let size = try self.disk.stat(database)?.size ?? 0
        guard FreeSpaceReserve.standard.shortage(writing: size, at: self.parent) == nil else { return nil }
        try BuiltDatabase(path: database).keep(at: self.location(of: Self.previewPrefix + name), disk: self.disk)
        return Self.previewPrefix + name
    }

    /// Keeps the database of a restore, durably, in place of any other.
    func keep(_ database: String, as name: String, survivors: SurvivorLogs?) throws {
        try BuiltDatabase(path: database).keep(at: self.location(of: name), disk: self.disk)
        try self.remove { $0 != name && self.location(of: $0) != self.indexCache }
        if survivors?.fingerprints?.isEmpty == false { try self.write(Record(survivors: survivors), of: name) }
    }

    func location(of name: String) -> String { "\(self.directory)/\(name)" }

    /// Empty if there is none, or it is damaged.
    func record(of name: String) throws(DiskError) -> Record {
        let bytes = try self.disk.contents(of: self.location(of: "\(name).json"), limit: 16 << 20)
        return bytes.flatMap { try? JSONDecoder().decode(Record.self, from: Data($0)) } ?? Record()
    }

    func write(_ record: Record, of name: String) throws {
        let encoder = JSONEncoder()
        encoder.outputFormatting = .sortedKeys
        try self.disk.replace(self.location(of: "\(name).json"), with: Array(try encoder.encode(record)))
    }

    /// Whether a staged directory can be renamed to a path, which must not exist. Device numbers would not tell: a rename
    /// also fails between two mounts of one file system.
    func canRename(to path: String) throws(DiskError) -> Bool {
        try self.disk.open(self.workDirectory, .createNew).close()
        do throws(DiskError) { try self.disk.rename(self.workDirectory, to: path) } catch {
            guard error.code == EXDEV else { throw error }
            return false
        }
        try self.disk.remove(path)
        return true
    }

    /// Copies a file or directory to another file system, without syncs.
    func copy(_ source: String, to path: String, progress: ProgressReport?) throws(DiskError) {
        if try self.disk.stat(source)?.isDirectory == true {
            try self.disk.makeDirectory(path)
            for name in try self.disk.list(source) {
                try self.copy("\(source)/\(name)", to: "\(path)/\(name)", progress: progress)
            }
            return
        }
        let (original, copy) = (try self.disk.open(source, .read), try self.disk.open(path, .createNew))
        let size = try original.size()
        for offset in stride(from: 0, to: size, by: 1 << 20) {
            try copy.write(try original.read(at: offset, count: 1 << 20), at: offset)
            progress?(RecoveryProgress(.copying, source, done: min(size, offset + 1 << 20), total: size))
        }
        try original.close()
        try copy.close()
    }

    package func names() throws(DiskError) -> [String] {
        try self.disk.stat(self.directory) == nil ? [] : self.disk.list(self.directory).filter { !self.isOthersWork($0) }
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

    func removePreviews() throws(DiskError) {
        try self.remove { $0.hasPrefix(Self.previewPrefix) }
    }

    func removeAll() throws(DiskError) {
        // After a crash, a directory that has become a member's must not reappear here.
        if try self.disk.stat(self.directory) != nil { try self.disk.syncDirectory(self.directory) }
        try self.remove { _ in true }
    }

    private func remove(where isRemoved: (String) -> Bool) throws(DiskError) {
        guard try self.disk.stat(self.directory) != nil else { return }
        let names = try self.disk.list(self.directory)
        var removed = names.filter { isRemoved($0) && !self.isOthersWork($0) }
        if names.allSatisfy({ removed.contains($0) || self.location(of: $0) == self.indexCache }) { removed = names }
        for name in removed { try self.disk.removeTree("\(self.directory)/\(name)") }
        if removed.count == names.count { try self.disk.remove(self.directory) }
    }
}
