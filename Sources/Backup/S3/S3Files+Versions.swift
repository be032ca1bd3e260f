package import Backups
internal import Platform
internal import Synchronization

/// One version of an object, or a delete marker.
struct ObjectVersion: Sendable {
    /// With the store's exact time. A delete marker has no size and no tag.
    var file: BackupFile
    var id: String
    var isDeleteMarker: Bool
    /// Whether ``id`` is a generation of Google Cloud Storage, which has no delete markers.
    var isGeneration: Bool
    /// When a generation was deleted or replaced.
    fileprivate var deletedAt: Timestamp?

    /// Nil for an element that lacks a field.
    fileprivate init?(_ element: XMLElement) {
        self.isDeleteMarker = element.name == "DeleteMarker"
        guard let key = element["Key"], let id = element["VersionId"] ?? element["Generation"],
            let modified = element["LastModified"].flatMap({ Timestamp(rfc3339: $0) }),
            let size = self.isDeleteMarker ? 0 : element["Size"].flatMap({ Int64($0) }), size >= 0
        else { return nil }
        self.file = BackupFile(name: key, size: size, modified: modified, tag: unquoted(element["ETag"] ?? ""))
        self.id = id
        self.isGeneration = element["VersionId"] == nil
        self.deletedAt = element["DeletedTime"].flatMap { Timestamp(rfc3339: $0) }
    }

    /// The generations of one object as S3 would list them: newest first, with a delete marker for each deletion.
    fileprivate static func history(of generations: [ObjectVersion]) -> [ObjectVersion] {
        var history: [ObjectVersion] = []
        for version in generations.sorted(by: { ($0.file.modified, $0.id) > ($1.file.modified, $1.id) }) {
            // The two times of a replacement are not documented to be equal.
            if let time = version.deletedAt, history.last.map({ $0.file.modified - time > .seconds(1) }) ?? true {
                var marker = version
                marker.isDeleteMarker = true
                marker.file = BackupFile(name: version.file.name, size: 0, modified: time, tag: "")
                history.append(marker)
            }
            history.append(version)
        }
        return history
    }
}

extension S3Files {
    /// Lists the versions that are directly in a folder, with `ListObjectVersions`. Those of a file come newest first.
    ///
    /// Folders are listed one by one, so that the pieces of closed WAL segments can be left out. A busy cluster leaves almost
    /// a million versions of them a month.
    /// - Returns: The folders in it.
    func versions(in folder: String, visit: (ObjectVersion) -> Void) throws(BackupError) -> [String] {
        var request = S3Request(method: "GET", key: "", right: "s3:ListBucketVersions", root: "ListVersionsResult")
        let query = [("versions", ""), ("prefix", self.client.place.key(folder)), ("delimiter", "/")]
        var (folders, marker) = (Set<String>(), ["", ""])
        // Those of the last object, which may continue on the next page.
        var generations: [ObjectVersion] = []
        func flush() {
            ObjectVersion.history(of: generations).forEach(visit)
            generations = []
        }
        request.query = query
        while true {
            let response = try self.client.call(request, accepting: [S3Response.broken])
            // Google Cloud Storage uses the root of a plain listing, and so does a store that ignores `versions`.
            let hasPlainRoot = response.document?.name == "ListBucketResult"
            guard let page = response.document, response.code.isEmpty || hasPlainRoot else {
                throw self.client.error(request, response, .unavailable)
            }
            guard page["Contents"] == nil else { throw BackupError(.refused, at: self.uri, "the store does not list versions") }
            for element in page.children where ["Version", "DeleteMarker"].contains(element.name) {
                guard var version = ObjectVersion(element) else { throw self.client.error(request, response, .unavailable) }
                guard let file = self.ours([version.file]).first else { continue }
                version.file = file
                if generations.last?.file.name != file.name { flush() }
                if version.isGeneration { generations.append(version) } else { visit(version) }
            }
            let start = self.client.place.key("")
            for name in page.all("CommonPrefixes").flatMap({ $0.all("Prefix") }).map(\.text) where name.hasPrefix(start) {
                let own = String(name.dropFirst(start.count))
                if own.hasPrefix(folder), own != folder, isFileName(String(own.dropLast())) { folders.insert(own) }
            }
            guard page["IsTruncated"] == "true" else {
                flush()
                return folders.sorted()
            }
            let names: [(parameter: String, element: String)] =
                hasPlainRoot
                ? [("marker", "NextMarker"), ("generation-marker", "NextGenerationMarker")]
                : [("key-marker", "NextKeyMarker"), ("version-id-marker", "NextVersionIdMarker")]
            let next = names.map { page[$0.element] ?? "" }
            guard next != marker, !next[0].isEmpty else {
                throw BackupError(.unavailable, at: self.uri, "LIST of versions: the store keeps returning the same page")
            }
            marker = next
            request.query = query + zip(names.map(\.parameter), next).filter { !$0.1.isEmpty }
        }
    }

    /// The WAL segment whose pieces a folder has; nil for any other folder.
    static func segment(ofFolder folder: String) -> String? {
        let suffix = "\(SnapshotDirectory.piecesSuffix)/"
        return folder.hasSuffix(suffix) ? String(folder.dropLast(suffix.count)) : nil
    }
}

/// When a file that is never rewritten was created, and when it was deleted or overwritten.
private struct Lifetime {
    var createdAt: Timestamp
    var endedAt: Timestamp?

    /// - Parameter versions: Newest first. Nil if they are all delete markers.
    init?(_ versions: [ObjectVersion]) {
        let ordered = versions.reversed().enumerated().sorted { ($0.1.file.modified, $0.0) < ($1.1.file.modified, $1.0) }
        let written = ordered.map(\.element).drop(while: \.isDeleteMarker)
        guard let first = written.first else { return nil }
        self.createdAt = first.file.modified
        self.endedAt = written.first { $0.isDeleteMarker || $0.file.tag != first.file.tag }?.file.modified
    }
}

extension S3Files: VersionHistory {
    /// The loss began when the newest snapshot, or a WAL file after it, was first deleted or overwritten: retention never
    /// removes those. The result is the store after the last upload before that.
    package func earlierBackups(in folder: String) throws(BackupError) -> EarlierBackups? {
        do throws(BackupError) {
            return try self.findEarlierBackups(in: folder)
        } catch {
            guard error.code == .denied || error.code == .refused || error.code == .notFound else { throw error }
            return error.code == .denied ? try self.findDeleteMarker(in: folder) : nil
        }
    }

    /// Needs no permission for versions: the response for a missing object says whether a delete marker hides it.
    private func findDeleteMarker(in folder: String) throws(BackupError) -> EarlierBackups? {
        let request = S3Request(method: "GET", key: try self.key(folder + EarlierBackups.permanentFile), right: "s3:GetObject")
        let headers = try self.client.call(request, accepting: ["NoSuchKey"]).headers
        guard headers["x-amz-delete-marker"] == "true" else { return nil }
        return EarlierBackups(id: headers["x-amz-version-id"] ?? EarlierBackups.permanentFile, uri: nil)
    }

    package func versionListingFailure(of name: String) -> String? {
        let (last, now) = (self.versionProbe.withLock { $0 }, self.client.now)
        if let last, (.zero ..< .seconds(3600)).contains(now - last.time) { return last.failure }
        var failure: String?
        do throws(BackupError) { _ = try self.versions(in: name) { _ in } } catch {
            failure = error.code == .unavailable ? last?.failure : error.message
        }
        self.versionProbe.withLock { $0 = (now, failure) }
        return failure
    }

    private func findEarlierBackups(in folder: String) throws(BackupError) -> EarlierBackups? {
        let (suffix, snapshotSuffix) = (SnapshotDirectory.manifestSuffix, SnapshotDirectory.snapshotSuffix)
        let top = try self.lifetimes(in: folder) { $0.hasSuffix(suffix) || $0.hasSuffix(snapshotSuffix) }
        let manifests = top.files.filter { $0.key.hasSuffix(suffix) }
        guard let (name, manifest) = manifests.max(by: { ($0.value.createdAt, $0.key) < ($1.value.createdAt, $1.key) }) else {
            return nil
        }
        let snapshot = name.dropLast(suffix.count) + snapshotSuffix
        guard let lostAt = [manifest.endedAt, top.files[String(snapshot)]?.endedAt].compactMap(\.self).min() else { return nil }
        var later: [Lifetime] = []
        if top.folders.contains(folder + SnapshotDirectory.archiveName) {
            for archive in try self.versions(in: folder + SnapshotDirectory.archiveName, visit: { _ in }) {
                later += try self.walLifetimes(in: archive).filter { $0.createdAt >= manifest.createdAt }
            }
        }
        let end = (later.compactMap(\.endedAt) + [lostAt]).min() ?? lostAt
        var place = self.client.place
        place.prefix = String(place.key(folder).dropLast(place.key(folder).isEmpty ? 0 : 1))
        place.asOf = later.map(\.createdAt).filter { $0 < end }.max() ?? manifest.createdAt
        return EarlierBackups(id: FileName(String(snapshot)).leaf, uri: place.uri)
    }

    /// Of the closed segments of an archive, and of the pieces of those that were never closed.
    private func walLifetimes(in archive: String) throws(BackupError) -> [Lifetime] {
        let suffix = SnapshotDirectory.manifestSuffix
        let closed = try self.lifetimes(in: archive) { $0.hasSuffix(".wal") || $0.hasSuffix(suffix) }
        var lifetimes = Array(closed.files.values)
        let newest = closed.files.keys.filter { $0.hasSuffix(suffix) }.max() ?? ""
        for folder in closed.folders where Self.segment(ofFolder: folder).map({ $0 + suffix > newest }) == true {
            lifetimes += try self.lifetimes(in: folder) { _ in true }.files.values
        }
        return lifetimes
    }

    private func lifetimes(
        in folder: String, where isWanted: (String) -> Bool
    ) throws(BackupError) -> (files: [String: Lifetime], folders: [String]) {
        var versions: [String: [ObjectVersion]] = [:]
        let folders = try self.versions(in: folder) { version in
            if isWanted(version.file.name) { versions[version.file.name, default: []].append(version) }
        }
        return (versions.compactMapValues(Lifetime.init), folders)
    }
}
