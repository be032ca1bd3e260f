internal import ClusterState
internal import Logging
internal import Operator
internal import Platform
internal import Resources

/// The spec files as they are on the disk, read again when they change.
struct SpecFolder {
    private struct Scan {
        /// Nil while the file cannot be read: then it is tried again.
        var info: FileInfo?
        /// How the file was when it was looked at, whether it could be read or not.
        var seen: FileInfo
        /// The same for two names of one file.
        var target: String
        var reading: ManifestReading
    }

    private let sources: [String]
    private let disk: any Disk
    private let log: Logger
    private var looks: [String: Scan] = [:]
    /// Files that changed a moment ago: half of one may be written yet.
    private var fresh: [String: FileInfo] = [:]
    /// Files that were not there at the last look: an editor may be about to put them back.
    private var missing: Set<String> = []
    private var absent: Set<String> = []
    private var hasChanged = false

    /// Larger files are refused.
    static let sizeLimit: Int64 = 4 << 20
    /// A file is read once it is this old, or did not change between two looks.
    static let settling: Duration = .milliseconds(400)

    init(_ sources: [String], disk: any Disk, log: Logger) {
        self.sources = sources
        self.disk = disk
        self.log = log
    }

    /// What the files say, in the order of their names.
    var documents: [ManifestDocument] {
        var targets: Set<String> = []
        return self.looks.sorted { $0.key < $1.key }.flatMap { _, look in
            targets.insert(look.target).inserted ? look.reading.documents : []
        }
    }

    /// By file, errors that may be about any object that it held.
    var unplaced: [String: [SpecError]] {
        self.looks.mapValues(\.reading.unplaced).filter { !$0.value.isEmpty }
    }

    /// False while a file is missing that may come back: one that gets another name is neither gone nor there twice.
    var isSettled: Bool { self.missing.isEmpty }

    /// Reads what changed since the last look.
    /// - Returns: Whether something did.
    mutating func look(now: Timestamp) -> Bool {
        let paths = self.files()
        let gone = Set(self.looks.keys).subtracting(paths)
        for path in gone.intersection(self.missing).sorted() {
            self.looks[path] = nil
            self.hasChanged = true
            self.log.warning("\(path) was deleted; its resources are kept until you run quorate delete")
        }
        for path in paths { self.read(path, now: now) }
        self.missing = gone.subtracting(self.missing)
        guard self.isSettled, self.hasChanged else { return false }
        self.hasChanged = false
        return true
    }

    /// What the files say now, without waiting for them to settle. Files that cannot be read are left out.
    func currentDocuments() -> [ManifestDocument] {
        self.sources.flatMap { (try? self.files(in: $0)) ?? [] }.flatMap { path in
            (try? self.bytes(of: path)).map { Manifest.read($0, file: path).documents } ?? []
        }
    }

    /// The files that are not as they were at the last look: changed, new or gone. Looking for them changes nothing.
    func unread() -> [String] {
        let paths = Set(self.sources.flatMap { (try? self.files(in: $0)) ?? [] })
        let gone = self.looks.keys.filter { !paths.contains($0) }
        let changed = paths.filter { path in
            guard let info = try? self.disk.stat(path) else { return false }
            return self.looks[path]?.seen != info
        }
        return (gone + changed).sorted()
    }

    private mutating func read(_ path: String, now: Timestamp) {
        guard let info = try? self.disk.stat(path), self.looks[path]?.info != info else { return }
        if now - info.modified < Self.settling, self.fresh[path] != info {
            self.fresh[path] = info
            return
        }
        self.fresh[path] = nil
        let before = self.looks[path]
        do {
            let reading = Manifest.read(try self.bytes(of: path), file: path)
            guard try self.disk.stat(path) == info else { return }
            self.looks[path] = Scan(info: info, seen: info, target: ClusterPaths.canonical(path), reading: reading)
            for warning in reading.warnings { self.log.warning("\(warning)") }
        } catch {
            var reading = ManifestReading()
            reading.unplaced = [SpecError(file: path, line: 0, column: 0, path: "", message: "cannot be read: \(error)")]
            reading.errors = reading.unplaced
            self.looks[path] = Scan(info: nil, seen: info, target: path, reading: reading)
        }
        let errors = self.looks[path]?.reading.errors ?? []
        if before?.info == nil, before != nil, before?.reading.errors == errors { return }
        for error in errors { self.log.error("\(error)", metadata: ["reason": "SpecRejected"]) }
        self.hasChanged = true
    }

    private func bytes(of path: String) throws -> [UInt8] {
        let file = try self.disk.open(path, .read)
        defer { try? file.close() }
        let size = try file.size()
        guard size <= Self.sizeLimit else {
            throw DiskError(operation: "read", path: path, code: 0, reason: "larger than \(Self.sizeLimit >> 20) MiB")
        }
        return try file.read(at: 0, count: Int(size))
    }

    /// The files there are.
    private mutating func files() -> [String] {
        var files: [String] = []
        for source in self.sources {
            do {
                guard let found = try self.files(in: source) else {
                    self.miss(source, "no such file or directory")
                    continue
                }
                files += found
                self.absent.remove(source)
            } catch {
                self.miss(source, "\(error)")
            }
        }
        return files
    }

    /// The spec files of a source; nil where it is not there.
    private func files(in source: String) throws(DiskError) -> [String]? {
        guard let info = try self.disk.stat(source) else { return nil }
        guard info.isDirectory else { return [source] }
        return try self.disk.list(source).filter(Manifest.isSpecFile).map {
            source.hasSuffix("/") ? source + $0 : "\(source)/\($0)"
        }
    }

    private mutating func miss(_ source: String, _ why: String) {
        if self.absent.insert(source).inserted { self.log.error("\(source): \(why)") }
    }
}
