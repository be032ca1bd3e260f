package import Platform

/// The files that a spec file or directory stands for. The controller and the commands share it, so they read the same files.
///
/// Symbolic links are followed. Hidden entries are skipped, such as `.git` and the `..data` of a ConfigMap volume.
package struct SpecListing {
    /// Paths, depth first and by name.
    package private(set) var files: [String] = []
    /// The directories that were listed; empty if the source is not a directory.
    package private(set) var directories: [String] = []
    /// The subdirectories that were skipped because the listing is not recursive.
    private var skipped: [String: FileInfo] = [:]
    /// Why directories could not be listed.
    package private(set) var errors: [DiskError] = []

    private let disk: any Disk
    private let isRecursive: Bool
    private var remainingEntries: Int
    private var visited: Set<FileInfo> = []

    /// Larger files are refused, in bytes.
    private static let sizeLimit: Int64 = 4 << 20
    /// Larger files are searched before they are parsed, in bytes. Smaller ones are parsed, to recognize a mistyped spec.
    private static let largeFileSize: Int64 = 128 << 10
    /// These mark a backup store or a member's directory, which have many JSON files and may be next to the specs.
    private static let dataMarkers: Set = [".cluster.json", ".owners.json", "place.json"]

    /// - Parameter maxEntries: The listing ends after this many directory entries.
    package init(_ source: String, isRecursive: Bool, disk: any Disk, maxEntries: Int = .max) {
        self.disk = disk
        self.isRecursive = isRecursive
        self.remainingEntries = maxEntries
        if let info = try? disk.stat(source), info.isDirectory {
            self.add(directory: source, info)
        } else {
            self.files = [source]
        }
    }

    private mutating func add(directory: String, _ info: FileInfo) {
        // A link may lead to a directory that was already listed, such as a parent.
        guard info.inode == 0 || self.visited.insert(info).inserted else { return }
        let names: [String]
        do { names = try self.disk.list(directory) } catch { return self.errors.append(error) }
        guard self.directories.isEmpty || Self.dataMarkers.isDisjoint(with: names) else { return }
        self.directories.append(directory)
        for name in names where !name.hasPrefix(".") && self.remainingEntries > 0 {
            self.remainingEntries -= 1
            let path = directory.hasSuffix("/") ? directory + name : "\(directory)/\(name)"
            if let info = try? self.disk.stat(path), info.isDirectory {
                if self.isRecursive { self.add(directory: path, info) } else { self.skipped[path] = info }
            } else if Manifest.isSpecFile(name) {
                self.files.append(path)
            }
        }
    }

    /// The skipped subdirectories of all sources, except those in which another source was named.
    package static func skipped(in listings: [SpecListing]) -> [String: FileInfo] {
        let read = listings.flatMap { $0.directories.isEmpty ? $0.files : $0.directories }
        let all = Dictionary(listings.flatMap { $0.skipped.map { ($0.key, $0.value) } }) { first, _ in first }
        return all.filter { path, _ in !read.contains { "\($0)/".hasPrefix("\(path)/") } }
    }

    /// The reading of a large file that names none of Quorate's kinds, such as another tool's data; nil for any other file.
    /// Searching it takes a fraction of the time and memory that parsing would, and works beyond the size limit of a spec.
    package static func skippingLargeFile(_ path: String, disk: any Disk) -> ManifestReading? {
        guard let size = try? disk.stat(path)?.size, size > self.largeFileSize, let file = try? disk.open(path, .read) else {
            return nil
        }
        defer { try? file.close() }
        // The chunks overlap by more than the longest name takes in UTF-16.
        for offset in stride(from: 0, to: size, by: Int(self.largeFileSize)) {
            guard let chunk = try? file.read(at: offset, count: Int(self.largeFileSize) + 64),
                !ForeignDocuments.mentionsSpec(chunk)
            else { return nil }
        }
        var reading = ManifestReading()
        reading.foreign = [SpecError(file: path, line: 0, column: 0, path: "", message: "has no apiVersion or kind of Quorate")]
        return reading
    }

    /// Whether a file has no size. That includes a named pipe, whose opening would block until something writes to it.
    package static func isEmpty(_ path: String, disk: any Disk) -> Bool { (try? disk.stat(path))?.size == 0 }

    /// The contents of a spec file.
    package static func bytes(of path: String, disk: any Disk) throws(DiskError) -> [UInt8] {
        guard !self.isEmpty(path, disk: disk) else { return [] }
        let file = try disk.open(path, .read)
        defer { try? file.close() }
        let size = try file.size()
        guard size <= self.sizeLimit else {
            throw DiskError(operation: "read", path: path, code: 0, reason: "larger than \(self.sizeLimit >> 20) MiB")
        }
        return try file.read(at: 0, count: Int(size))
    }

    /// Whether a spec is among the first thousand entries below a directory.
    package static func hasSpecs(below directory: String, disk: any Disk) -> Bool {
        guard let names = try? disk.list(directory), self.dataMarkers.isDisjoint(with: names) else { return false }
        return SpecListing(directory, isRecursive: true, disk: disk, maxEntries: 1000).files.contains { path in
            guard let bytes = try? self.bytes(of: path, disk: disk), ForeignDocuments.mentionsSpec(bytes) else { return false }
            return !Manifest.read(bytes, file: path).documents.isEmpty
        }
    }

    /// The warning about skipped subdirectories that have specs; nil if there are none.
    package static func warning(skipping directories: [String]) -> String? {
        guard !directories.isEmpty else { return nil }
        let more = directories.count > 5 ? " and \(directories.count - 5) more" : ""
        let names = directories.sorted().prefix(5).joined(separator: ", ")
        return "subdirectories with specs are skipped: \(names)\(more); add --recursive to read them"
    }
}
