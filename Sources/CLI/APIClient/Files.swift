internal import Backups
package import Domain
internal import Glibc
internal import Platform
package import Resources

/// Files that a person names on the command line.
package enum Files {
    /// A file stands for itself, a directory for the specs in it, by name: the same that `quorate run` reads there.
    package static func expand(_ path: String) throws(CommandError) -> [String] {
        guard path != "-", let directory = unsafe opendir(path) else { return [path] }
        defer { unsafe closedir(directory) }
        var names: [String] = []
        while let entry = unsafe readdir(directory) {
            let name = unsafe withUnsafePointer(to: &entry.pointee.d_name) { pointer in
                unsafe pointer.withMemoryRebound(to: CChar.self, capacity: 256) { unsafe String(cString: $0) }
            }
            if Manifest.isSpecFile(name) { names.append(name) }
        }
        guard !names.isEmpty else { throw CommandError(.usage, "\(path): no .yaml, .yml or .json file in this directory") }
        return names.sorted().map { path.hasSuffix("/") ? path + $0 : "\(path)/\($0)" }
    }

    /// The path that a `file://` URI names, as the controller and the commands print it; of an `s3://` URI itself, which
    /// ``backupDisk()`` reads. Any other text stays.
    package static func local(_ text: String) throws(CommandError) -> String {
        do throws(BackupError) {
            if SnapshotLocation.isInBucket(text) { return try SnapshotLocation.inBucket(text) }
            return text.lowercased().hasPrefix("file://") ? try SnapshotLocation.parse(text).path : text
        } catch {
            throw CommandError(.usage, error.message)
        }
    }
}

/// What stands in the files named on the command line. A file with an error gives none of its objects; the others do. An object
/// that stands in two files is an error, and neither gives it.
package struct ManifestFiles {
    package var objects: [any NamedObject] = []
    package var documents: [ManifestDocument] = []
    /// Each with file, line and column.
    package var errors: [String] = []
    package var warnings: [String] = []
    /// How many files were read.
    package var count = 0
    /// The files without content, such as those with only comments.
    package var emptyFiles: [String] = []

    /// - Parameter knowsZone: Whether there is a time zone of that name; nil when it is not to be looked at.
    package static func read(_ paths: [String], knowsZone: ((String) -> Bool)? = nil) -> ManifestFiles {
        var read = ManifestFiles()
        var seen: Set<String> = []
        for path in paths {
            do throws(CommandError) {
                for file in try Files.expand(path) where seen.insert(file == "-" ? file : absolutePath(file)).inserted {
                    read.count += 1
                    let name = file == "-" ? "<stdin>" : file
                    try Codec.manifest(InputFile.read(file), file: name, knowsZone: knowsZone, into: &read)
                }
            } catch {
                read.errors.append(error.message)
            }
        }
        // An empty file among others may be a placeholder, or a spec that is commented out.
        if read.emptyFiles.count == read.count {
            read.errors += read.emptyFiles.map { "\($0): contains no objects; expected apiVersion, kind, metadata and spec" }
        } else {
            read.warnings += read.emptyFiles.map { "\($0): contains no objects, and is skipped" }
        }
        let collisions = Manifest.collisions(read.documents)
        read.errors += collisions.map(\.error.description)
        let refused = Set(collisions.map(\.identity))
        read.objects.removeAll { refused.contains($0.identity) }
        return read
    }
}

extension ManifestFiles {
    /// The objects, with this namespace where their file names none.
    package func objects(in namespace: String?) -> [any NamedObject] {
        guard let namespace else { return self.objects }
        let placed = Set(self.documents.filter { $0.lines["metadata.namespace"] != nil }.map(\.identity))
        return self.objects.map { object in
            guard !placed.contains(object.identity) else { return object }
            var object = object
            object.metadata.namespace = namespace
            return object
        }
    }
}

extension NamedObject {
    package var identity: ResourceIdentity {
        ResourceIdentity(kind: Self.kind, namespace: self.metadata.namespace, name: self.metadata.name)
    }
}
