internal import Backups
package import Platform
package import Resources

/// Files that a person names on the command line.
package enum Files {
    /// The path that a `file://` URI names, as the controller and the commands print it; of an `s3://` URI itself, which
    /// `BackupDisk` reads. Any other text stays.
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
    var emptyFiles: [String] = []
    /// How many files have only documents of other tools.
    var foreignCount = 0

    /// - Parameter knowsZone: Whether there is a time zone of that name; nil when it is not to be looked at.
    package static func read(
        _ paths: [String], isRecursive: Bool = false, knowsZone: ((String) -> Bool)? = nil
    ) -> ManifestFiles {
        var read = ManifestFiles()
        var seen: Set<String> = []
        let disk = RealDisk()
        let listings = paths.map { SpecListing($0, isRecursive: isRecursive, disk: disk) }
        for (path, listing) in zip(paths, listings) {
            read.errors += listing.errors.map(\.description)
            if listing.files.isEmpty, listing.errors.isEmpty {
                read.errors.append("\(path): no .yaml, .yml or .json file in this directory")
            }
            for file in listing.files where seen.insert(file == "-" ? file : absolutePath(file)).inserted {
                read.count += 1
                // Only a file that the user has named may be a pipe, or is certain to be meant as a spec.
                let isNamed = paths.contains(file)
                if !isNamed, let note = SpecListing.skippingLargeFile(file, disk: disk)?.foreignNote {
                    read.warnings.append(note)
                    read.foreignCount += 1
                    continue
                }
                do throws(CommandError) {
                    let bytes = !isNamed && SpecListing.isEmpty(file, disk: disk) ? [] : try InputFile.read(file)
                    Codec.manifest(
                        bytes, file: file == "-" ? "<stdin>" : file, skipsForeign: !isNamed, knowsZone: knowsZone, into: &read)
                } catch {
                    read.errors.append(error.message)
                }
            }
        }
        if read.foreignCount > 0, read.foreignCount + read.emptyFiles.count == read.count {
            read.errors.append("\(paths.joined(separator: ", ")): none of the files is a Quorate spec")
        }
        let skipped = SpecListing.skipped(in: listings).keys.filter { SpecListing.hasSpecs(below: $0, disk: disk) }
        if let warning = SpecListing.warning(skipping: skipped) { read.warnings.append(warning) }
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
