internal import ClusterState
internal import Controller
internal import Logging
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

    /// A file that has changed, and whose writer may not have finished.
    private struct PendingFile {
        var info: FileInfo
        /// The uptime at which the first unread change was seen.
        var since: Duration
        /// The uptime at which `info` was first seen.
        var unchangedSince: Duration
        var isOverdue = false
    }

    private let sources: [String]
    private let isRecursive: Bool
    private let writers: any FileWriters
    private let disk: any Disk
    private let log: Logger
    private var looks: [String: Scan] = [:]
    private var pending: [String: PendingFile] = [:]
    /// Files that were not there at the last look: an editor may be about to put them back.
    private var missing: Set<String> = []
    /// The errors of the last listing, which have been logged.
    private var listingErrors: Set<String> = []
    /// Skipped subdirectories as they were when they were searched for specs, and those in which some were found.
    private var searched: [String: FileInfo] = [:]
    private var skippedWithSpecs: Set<String> = []
    private var hasChanged = false

    /// How long a closed file must be unchanged, since a script may open it again to append.
    static let settling: Duration = .milliseconds(400)
    /// How long a file must be unchanged if it is not known whether it has a writer.
    static let unknownWriterDelay: Duration = .seconds(10)
    /// How long a file may be pending before that is reported.
    static let overdueAfter: Duration = .seconds(15)

    init(_ sources: [String], isRecursive: Bool, writers: any FileWriters, disk: any Disk, log: Logger) {
        self.sources = sources
        self.isRecursive = isRecursive
        self.writers = writers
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

    /// Why it is not known whether a file still has an object that it had; nil if it does not have it.
    func errors(of path: String) -> [SpecError]? {
        guard let reading = self.looks[path]?.reading else { return nil }
        // A spec can be damaged so badly that it looks like another tool's file.
        let errors = reading.unplaced + (reading.documents.isEmpty ? reading.foreign : [])
        return errors.isEmpty ? nil : errors
    }

    /// The files that wait for their writers, sorted.
    var pendingFiles: [String] { self.pending.keys.sorted() }

    /// Whether an object that was last seen in a file may be in a pending one: in the same, or in one that it has just moved to.
    func mayBePending(lastSeenIn path: String) -> Bool {
        self.pending[path] != nil || self.pending.values.contains { !$0.isOverdue }
    }

    /// Nil unless the file has been pending for ``overdueAfter``.
    func writerProblem(of path: String) -> SpecFileNote.Problem? {
        guard self.pending[path]?.isOverdue == true else { return nil }
        return SpecFileNote.Problem(
            reason: .beingWritten,
            message: "\(path) is still being written after \(Self.overdueAfter.components.seconds) s, and is not read until "
                + "its writer closes it. To find the writer: fuser -v \(shellQuoted(path))")
    }

    /// False while a file is missing that may come back: one that gets another name is neither gone nor there twice.
    var isSettled: Bool { self.missing.isEmpty }

    /// Reads what changed since the last look.
    /// - Returns: Whether something did.
    mutating func look(now: Timestamp, uptime: Duration) -> Bool {
        let listings = self.listings()
        self.writers.watch(Set(listings.flatMap(\.directories)))
        let (files, errors) = self.files(in: listings)
        for error in errors.subtracting(self.listingErrors).sorted() { self.log.error("\(error)") }
        self.listingErrors = errors
        let paths = files.keys
        let gone = Set(self.looks.keys).subtracting(paths)
        for path in gone.intersection(self.missing).sorted() {
            self.hasChanged = true
            guard self.looks.removeValue(forKey: path)?.reading.documents.isEmpty == false else { continue }
            self.searched = [:]
            self.log.warning("\(path) was deleted or moved; its resources are kept until you run quorate delete")
        }
        for path in self.pending.keys where files[path] == nil { self.endWait(for: path) }
        for (path, info) in files.sorted(by: { $0.key < $1.key }) { self.read(path, info, now: now, uptime: uptime) }
        self.reportSkipped(in: listings, now: now)
        self.missing = gone.subtracting(self.missing)
        guard self.isSettled, self.hasChanged else { return false }
        self.hasChanged = false
        return true
    }

    /// What the files say now, without waiting for them to settle. Files that cannot be read are left out.
    func currentDocuments() -> [ManifestDocument] {
        self.listings().flatMap(\.files).flatMap { (try? self.parse($0))?.documents ?? [] }
    }

    /// The files that are not as they were at the last look: changed, new or gone. Looking for them changes nothing.
    func unread() -> [String] {
        let files = self.files(in: self.listings()).files
        return Set(files.keys).union(self.looks.keys).filter { files[$0] != self.looks[$0]?.seen }.sorted()
    }

    /// Whether the writer of a changed file has finished. Until then the file is pending, and its earlier contents apply.
    private mutating func isComplete(_ path: String, _ info: FileInfo, now: Timestamp, uptime: Duration) -> Bool {
        var file = self.pending[path] ?? PendingFile(info: info, since: uptime, unchangedSince: uptime)
        if file.info != info { file.unchangedSince = uptime }
        file.info = info
        // The modification time may be in the future.
        let quiet = max(now - info.modified, uptime - file.unchangedSince)
        let state = self.writers.state(of: path)
        let delay = state == .closed ? Self.settling : Self.unknownWriterDelay
        if state != .open, quiet >= delay || self.looks[path]?.seen == info { return true }
        self.pending[path] = file
        if !file.isOverdue, uptime - file.since >= Self.overdueAfter {
            self.pending[path]?.isOverdue = true
            self.hasChanged = true
            if let problem = self.writerProblem(of: path) { self.log.warning("\(problem.message)") }
        }
        return false
    }

    private mutating func endWait(for path: String) {
        if self.pending.removeValue(forKey: path) != nil { self.hasChanged = true }
    }

    private mutating func read(_ path: String, _ info: FileInfo, now: Timestamp, uptime: Duration) {
        guard self.looks[path]?.info != info else { return self.endWait(for: path) }
        guard self.isComplete(path, info, now: now, uptime: uptime) else { return }
        let before = self.looks[path]
        do {
            let reading = try self.parse(path)
            // Another writer may have started since the check.
            guard try self.disk.stat(path) == info else { return }
            self.looks[path] = Scan(info: info, seen: info, target: ClusterPaths.canonical(path), reading: reading)
            for warning in reading.warnings { self.log.warning("\(warning)") }
            if let note = reading.foreignNote, note != before?.reading.foreignNote { self.log.info("\(note)") }
        } catch {
            var reading = ManifestReading()
            reading.unplaced = [SpecError(file: path, line: 0, column: 0, path: "", message: "cannot be read: \(error)")]
            reading.errors = reading.unplaced
            self.looks[path] = Scan(info: nil, seen: info, target: path, reading: reading)
        }
        self.endWait(for: path)
        let errors = self.looks[path]?.reading.errors ?? []
        if before?.info == nil, before != nil, before?.reading.errors == errors { return }
        for error in errors { self.log.error("\(error)", metadata: ["reason": "SpecRejected"]) }
        self.hasChanged = true
    }

    private func parse(_ path: String) throws -> ManifestReading {
        let skipsForeign = !self.sources.contains(path)
        if skipsForeign, let skipped = SpecListing.skippingLargeFile(path, disk: self.disk) { return skipped }
        return Manifest.read(try SpecListing.bytes(of: path, disk: self.disk), file: path, skipsForeign: skipsForeign)
    }

    private func listings() -> [SpecListing] {
        self.sources.map { SpecListing($0, isRecursive: self.isRecursive, disk: self.disk) }
    }

    /// The listed files that exist, and errors for the others, such as a link whose target is gone.
    private func files(in listings: [SpecListing]) -> (files: [String: FileInfo], errors: Set<String>) {
        var files: [String: FileInfo] = [:]
        var errors = Set(listings.flatMap(\.errors).map(\.description))
        for path in listings.flatMap(\.files) {
            do {
                files[path] = try self.disk.stat(path)
                if files[path] == nil { errors.insert("\(path): no such file or directory") }
            } catch {
                errors.insert("\(error)")
            }
        }
        return (files, errors)
    }

    /// Warns once about each skipped subdirectory that has specs. One is searched again when it changes, or a spec disappears.
    private mutating func reportSkipped(in listings: [SpecListing], now: Timestamp) {
        let skipped = SpecListing.skipped(in: listings)
        self.skippedWithSpecs.formIntersection(skipped.keys)
        let changed = skipped.keys.filter { self.searched[$0] != skipped[$0] && !self.skippedWithSpecs.contains($0) }
        let found = changed.filter { SpecListing.hasSpecs(below: $0, disk: self.disk) }
        // A directory that has just changed may still be filling.
        self.searched = skipped.filter { !(Duration.zero..<Duration.seconds(2)).contains(now - $0.value.modified) }
        self.skippedWithSpecs.formUnion(found)
        if let warning = SpecListing.warning(skipping: found) { self.log.warning("\(warning)") }
    }
}
