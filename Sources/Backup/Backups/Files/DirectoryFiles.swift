internal import Glibc
package import Platform
internal import Synchronization

/// The files of a backup store in a directory of this machine. Several processes may use one.
///
/// A small file is written as `.NAME.tmp` and then renamed, a large one as `.NAME.partial` (without its `.snapshot`). Whoever
/// writes such a file holds a lock on it: one without a lock is what a dead writer has left.
///
/// `.NAME.tmp` may also be put by that name. Then it is locked from there on, until `NAME` is put or `.NAME.tmp` is removed,
/// and shows that its writer lives.
package struct DirectoryFiles: BackupFiles {
    /// Absolute.
    let path: String
    let disk: any Disk
    private let free: @Sendable (_ path: String) -> Int64?
    private let held = HeldFiles()
    /// If set, nothing is written while the store is not there, and a store that the cluster does not know cannot be listed.
    package var expected: StoreDirectory?
    /// The space that snapshots and the WAL leave free.
    package var reserve: FreeSpaceReserve

    /// - Parameters:
    ///   - path: Created with the first file. A relative path starts at the current directory.
    ///   - freeBytes: The free bytes at a path; nil where that is not known.
    package init(
        path: String, disk: any Disk, freeBytes: @escaping @Sendable (_ path: String) -> Int64? = Platform.freeBytes(at:)
    ) {
        self.path = SnapshotLocation.absolute(path)
        self.disk = disk
        self.free = freeBytes
        self.reserve = .store(freeBytes: freeBytes)
    }

    package var uri: String { SnapshotLocation(path: self.path).uri }

    package func freeBytes() -> Int64? { self.free(self.path) }

    // MARK: Reading

    package func list(_ prefix: String) throws(BackupError) -> [BackupFile] {
        var files: [BackupFile] = []
        var folders = [FileName(prefix).folder]
        while let folder = folders.popLast() {
            for entry in try self.entries(folder) {
                if entry.name.hasSuffix("/") {
                    if entry.name.hasPrefix(prefix) { folders.append(entry.name) }
                } else if entry.name.hasPrefix(prefix) {
                    files.append(entry)
                }
            }
        }
        return files.sorted { $0.name.utf8.lexicographicallyPrecedes($1.name.utf8) }
    }

    package func entries(_ folder: String) throws(BackupError) -> [BackupFile] {
        guard folder.isEmpty, let expected, !expected.isKnown else { return try self.contents(of: folder) }
        // The volume may be mounted or unmounted between any two calls.
        try expected.requirePresence(on: self.disk)
        let entries = try self.contents(of: folder)
        if entries.isEmpty { try expected.requirePresence(on: self.disk) }
        return entries
    }

    private func contents(of folder: String) throws(BackupError) -> [BackupFile] {
        try self.reporting { () throws(DiskError) in
            let directory = self.path(folder)
            guard try self.disk.stat(directory)?.isDirectory == true else { return [] }
            let leaves: [String]
            do throws(DiskError) { leaves = try self.disk.list(directory) } catch {
                guard error.code == ENOENT else { throw error }
                return []
            }
            var entries: [BackupFile] = []
            // A removal takes the manifest first. Whoever asks for the snapshot before it finds both, or no manifest.
            for leaf in leaves.reversed() {
                do throws(DiskError) {
                    // Nil: removed since it was listed.
                    guard let info = try self.disk.stat("\(directory)/\(leaf)") else { continue }
                    entries.append(BackupFile(name: "\(folder)\(leaf)\(info.isDirectory ? "/" : "")", info))
                } catch {
                    entries.append(BackupFile(name: "\(folder)\(leaf)", size: 0, modified: Timestamp(seconds: 0), tag: ""))
                }
            }
            return entries.reversed()
        }
    }

    package func stat(_ name: String) throws(BackupError) -> BackupFile? {
        try self.reporting { () throws(DiskError) in try self.info(name) }
    }

    private func info(_ name: String) throws(DiskError) -> BackupFile? {
        guard let info = try self.disk.stat(self.path(name)), !info.isDirectory else { return nil }
        return BackupFile(name: name, info)
    }

    package func read(_ name: String, at offset: Int64, count: Int) throws(BackupError) -> [UInt8] {
        try self.reporting { () throws(DiskError) in
            let file = try self.disk.open(self.path(name), .read)
            defer { try? file.close() }
            return try file.read(at: offset, count: Int(min(Int64(count), max(0, file.size() - offset))))
        }
    }

    // MARK: Small files

    @discardableResult
    package func put(_ name: String, _ bytes: [UInt8], if condition: PutCondition) throws(BackupError) -> BackupFile {
        let place = try FileName(checking: name)
        if place.isHeld { return try self.hold(place, bytes, condition) }
        if place.isArchivedWAL { try self.reserve.requireSpace(for: Int64(bytes.count), inStore: self.path) }
        let staged = self.path(place.staged)
        let mine = self.held.take(staged)
        guard let file = try self.file(of: mine, staged, attempts: 200) else {
            throw BackupError(.conflict, "\(self.path(name)): is being written by another writer")
        }
        do {
            if mine?.bytes != bytes { try self.write(bytes, to: file) }
            let written = try self.rename(place, condition)
            try? file.close()
            return written
        } catch {
            if mine != nil {
                // It speaks for its writer until that removes it.
                self.held.keep(file, bytes, at: staged)
            } else {
                try? self.disk.remove(staged)
                try? file.close()
            }
            throw error
        }
    }

    /// Gives a file that was written and locked its name. A crash leaves either the old file or the new one, whole.
    private func rename(_ place: FileName, _ condition: PutCondition) throws(BackupError) -> BackupFile {
        let path = self.path(place.name)
        let present = try self.stat(place.name)
        switch condition {
        case .always: break
        case .absent:
            guard present == nil else { throw BackupError(.conflict, "\(path): already exists") }
        case .unchanged(let tag):
            guard present?.tag == tag else { throw BackupError(.conflict, "\(path): was changed by another writer") }
        }
        return try self.reporting { () throws(DiskError) in
            try self.disk.rename(self.path(place.staged), to: path)
            try self.disk.syncDirectory(self.path(place.folder))
            return try self.written(place.name)
        }
    }

    private func hold(_ place: FileName, _ bytes: [UInt8], _ condition: PutCondition) throws(BackupError) -> BackupFile {
        let path = self.path(place.name)
        let mine = self.held.take(path)
        guard mine == nil || condition != .absent else {
            mine.map { self.held.keep($0.file, $0.bytes, at: path) }
            throw BackupError(.conflict, "\(path): already exists")
        }
        guard let file = try self.file(of: mine, path, attempts: 20) else {
            throw BackupError(.conflict, "\(path): is being written by another writer")
        }
        do throws(BackupError) {
            try self.write(bytes, to: file)
            let written = try self.reporting { () throws(DiskError) in
                if mine == nil { try self.disk.syncDirectory(self.path(place.folder)) }
                return try self.written(place.name)
            }
            self.held.keep(file, bytes, at: path)
            return written
        } catch {
            if mine != nil {
                self.held.keep(file, [], at: path)
            } else {
                try? self.disk.remove(path)
                try? file.close()
            }
            throw error
        }
    }

    private func write(_ bytes: [UInt8], to file: any DiskFile) throws(BackupError) {
        try self.reporting { () throws(DiskError) in
            try file.truncate(to: 0)
            try file.write(bytes, at: 0)
            try file.sync()
        }
    }

    private func written(_ name: String) throws(DiskError) -> BackupFile {
        // Removed by another since: there is nothing to compare with any more.
        try self.info(name) ?? BackupFile(name: name, size: 0, modified: Timestamp(seconds: 0), tag: "")
    }

    private func file(of mine: HeldFiles.Held?, _ path: String, attempts: Int) throws(BackupError) -> (any DiskFile)? {
        if let mine { return mine.file }
        return try self.lock(path, attempts: attempts)
    }

    /// Opens a hidden file and locks it; nil where another has it. Who sweeps has it for a moment only: it is tried again.
    private func lock(_ path: String, attempts: Int) throws(BackupError) -> (any DiskFile)? {
        try self.expected?.requirePresence(on: self.disk)
        return try self.reporting { () throws(DiskError) in
            let folder = String(path[..<(path.lastIndex(of: "/") ?? path.endIndex)])
            if try self.disk.stat(folder) == nil { try self.disk.makeDirectory(folder) }
            for attempt in 1...attempts {
                let before = try self.disk.stat(path)?.inode
                let file = try self.disk.open(path, .create)
                let opened = try self.disk.stat(path)?.inode
                // Whoever had the lock may have given the file its name: then it is not ours to write to.
                if before == nil || before == opened, try file.tryLock(), let opened,
                    try self.disk.stat(path)?.inode == opened
                {
                    return file
                }
                try? file.close()
                if attempt < attempts { usleep(5_000) }
            }
            return nil
        }
    }

    // MARK: Large files

    package func upload(_ name: String) throws(BackupError) -> any BackupUpload {
        let place = try FileName(checking: name)
        guard let file = try self.lock(self.path(place.partial), attempts: 3) else {
            throw BackupError(.refused, "\(name): is being written by another writer")
        }
        do throws(DiskError) {
            try file.truncate(to: 0)
        } catch {
            try? self.disk.remove(self.path(place.partial))
            try? file.close()
            throw BackupError(wrapping: error)
        }
        return DirectoryUpload(place, self, file)
    }

    // MARK: Removal

    package func remove(_ names: [String]) throws(BackupError) {
        for name in names {
            let place = try FileName(checking: name)
            // The lock goes after the file, so that no other process finds it unlocked.
            let mine = self.held.take(self.path(name))
            defer { try? mine?.file.close() }
            try self.reporting { () throws(DiskError) in
                guard try self.disk.stat(self.path(name)) != nil else { return }
                try self.disk.remove(self.path(name))
                try self.disk.syncDirectory(self.path(place.folder))
            }
            // As in a bucket, a folder of pieces goes with its last file. This fails while it has others.
            if place.folder.hasSuffix("\(SnapshotDirectory.piecesSuffix)/") { try? self.disk.remove(self.path(place.folder)) }
        }
    }

    package func sweep() throws(BackupError) {
        let names = try self.entries("").map(\.name)
        for name in names where name.hasPrefix(".") && (name.hasSuffix(".partial") || name.hasSuffix(".tmp")) {
            // The staged manifest speaks for a snapshot, too, and goes after it.
            if name.hasSuffix("\(SnapshotDirectory.manifestSuffix).tmp") { continue }
            try self.ifLeft(name) { () throws(BackupError) in try self.reporting(self.removal(of: name)) }
        }
    }

    package func removeLeftovers(_ files: [BackupFile], of mark: BackupFile, newest: Timestamp) throws(BackupError) {
        try self.ifLeft(mark.name) { () throws(BackupError) in
            try self.remove(files.map(\.name))
            try self.reporting(self.removal(of: mark.name))
        }
    }

    package func retire(_ folder: String) throws(BackupError) {
        let place = try FileName(checking: String(folder.dropLast()))
        try self.reporting { () throws(DiskError) in
            try self.disk.rename(self.path(place.name), to: self.path("\(place.folder)\(place.removed)"))
            try self.disk.syncDirectory(self.path(place.folder))
        }
    }

    private func removal(of name: String) -> () throws(DiskError) -> Void {
        { () throws(DiskError) in try self.disk.remove(self.path(name)) }
    }

    /// Locks a hidden file that no writer has locked, and then acts.
    private func ifLeft(_ name: String, _ act: () throws(BackupError) -> Void) throws(BackupError) {
        let path = self.path(name)
        let file = try self.reporting { () throws(DiskError) -> (any DiskFile)? in
            let file: any DiskFile
            do throws(DiskError) {
                file = try self.disk.open(path, .readWrite)
            } catch {
                // Another has removed it, or given it its name.
                if try self.disk.stat(path) == nil { return nil }
                throw error
            }
            // One that has got its name since it was opened is nobody's leftover.
            if try file.tryLock(), try self.disk.stat(path) != nil { return file }
            try? file.close()
            return nil
        }
        guard let file else { return }
        defer { try? file.close() }
        try act()
    }

    // MARK: Paths

    func path(_ name: String) -> String {
        name.isEmpty ? self.path : "\(self.path)/\(name.hasSuffix("/") ? String(name.dropLast()) : name)"
    }

    func reporting<Value>(_ work: () throws(DiskError) -> Value) throws(BackupError) -> Value {
        do throws(DiskError) {
            return try work()
        } catch {
            throw BackupError(wrapping: error)
        }
    }
}

/// A file's name, and the hidden ones under which it is written.
package struct FileName: Sendable, Hashable {
    var name: String
    /// Empty, or with a `/` at its end.
    package var folder: String
    package var leaf: String

    package init(_ name: String) {
        let start = name.utf8.lastIndex(of: UInt8(ascii: "/")).map { name.utf8.index(after: $0) } ?? name.startIndex
        self.name = name
        self.folder = String(name[..<start])
        self.leaf = String(name[start...])
    }

    package init(checking name: String) throws(BackupError) {
        let parts = name.utf8.split(separator: UInt8(ascii: "/"), omittingEmptySubsequences: false)
        let isSound = parts.allSatisfy { !$0.isEmpty && !$0.elementsEqual(".".utf8) && !$0.elementsEqual("..".utf8) }
        guard isSound, !name.utf8.contains(0) else {
            throw BackupError(.refused, "\"\(name)\" names no file of a backup store: use parts between single /")
        }
        self.init(name)
    }

    /// A small file until it gets its name.
    var staged: String { "\(self.folder)\(self.leaf.hasPrefix(".") ? "" : ".")\(self.leaf).tmp" }

    /// A large file until it gets its name.
    var partial: String {
        let isSnapshot = self.leaf.hasSuffix(SnapshotDirectory.snapshotSuffix)
        return "\(self.folder).\(self.leaf.dropLast(isSnapshot ? SnapshotDirectory.snapshotSuffix.count : 0)).partial"
    }

    /// The mark of a folder that is being removed, and in a directory its name from then on.
    package var removed: String { ".\(self.leaf)\(Self.removedSuffix)" }

    private static let removedSuffix = ".removed"

    /// The folder that this is the mark of; nil where it is none.
    package var retired: String? {
        guard self.leaf.hasPrefix("."), self.leaf.hasSuffix(Self.removedSuffix) else { return nil }
        let name = self.leaf.dropFirst().dropLast(Self.removedSuffix.count)
        return name.isEmpty ? nil : String(name)
    }

    /// Whether it is a WAL segment of a store, or a piece of one. The other small files are exempt from the reserve, because
    /// removing backups writes some of them.
    var isArchivedWAL: Bool {
        self.name.hasPrefix(SnapshotDirectory.archiveName)
            && (self.leaf.hasSuffix(".wal") || self.folder.hasSuffix("\(SnapshotDirectory.piecesSuffix)/"))
    }

    /// Whether it is the staged form of another.
    var isHeld: Bool { self.leaf.hasPrefix(".") && self.leaf.hasSuffix(".tmp") }
}

/// Locked files that were put by their hidden names.
private final class HeldFiles: Sendable {
    struct Held: Sendable {
        var file: any DiskFile
        var bytes: [UInt8]
    }

    private let files = Mutex<[String: Held]>([:])

    func take(_ path: String) -> Held? { self.files.withLock { $0.removeValue(forKey: path) } }

    func keep(_ file: any DiskFile, _ bytes: [UInt8], at path: String) {
        self.files.withLock { $0[path] = Held(file: file, bytes: bytes) }
    }
}

/// Writes a large file, which stays locked until it has its name.
private final class DirectoryUpload: BackupUpload {
    private struct State: Sendable {
        var file: (any DiskFile)?
        var size: Int64 = 0
    }

    private let place: FileName
    private let files: DirectoryFiles
    private let state: Mutex<State>

    init(_ place: FileName, _ files: DirectoryFiles, _ file: any DiskFile) {
        self.place = place
        self.files = files
        self.state = Mutex(State(file: file))
    }

    private var partial: String { self.files.path(self.place.partial) }

    func write(_ bytes: [UInt8]) throws(BackupError) {
        try self.files.reserve.requireSpace(for: Int64(bytes.count), inStore: self.files.path)
        let (file, offset) = try self.state.withLock { state throws(BackupError) in
            guard let file = state.file else { throw self.ended }
            defer { state.size += Int64(bytes.count) }
            return (file, state.size)
        }
        try self.files.reporting { () throws(DiskError) in try file.write(bytes, at: offset) }
    }

    func commit() throws(BackupError) -> BackupFile {
        guard let file = self.state.withLock({ $0.file }) else { throw self.ended }
        let path = self.files.path(self.place.name)
        let isFree = try self.files.reporting { () throws(DiskError) in
            try file.sync()
            return try self.files.disk.stat(path) == nil
        }
        guard isFree else { throw BackupError(.conflict, "\(path): already exists") }
        try self.files.reporting { () throws(DiskError) in try self.files.disk.rename(self.partial, to: path) }
        do throws(BackupError) {
            let written = try self.files.reporting { () throws(DiskError) in
                try self.files.disk.syncDirectory(self.files.path(self.place.folder))
                return try self.files.disk.stat(path)
            }
            guard let written else { throw BackupError(.conflict, "\(path): was removed by another writer") }
            self.state.withLock { $0.file = nil }
            try? file.close()
            return BackupFile(name: self.place.name, written)
        } catch {
            try? self.files.disk.remove(path)
            throw error
        }
    }

    func abandon() {
        let file = self.state.withLock { state in
            defer { state.file = nil }
            return state.file
        }
        guard let file else { return }
        // The lock goes last, so that no other process finds the file unlocked.
        try? self.files.disk.remove(self.partial)
        try? file.close()
    }

    private var ended: BackupError { BackupError(.refused, "\(self.place.name): was already finished or dropped") }
}

extension BackupFile {
    fileprivate init(name: String, _ info: FileInfo) {
        self.init(
            name: name, size: info.size, modified: info.modified,
            tag: "\(info.inode)-\(info.modified.nanoseconds)-\(info.size)")
    }
}
