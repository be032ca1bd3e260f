internal import Platform

/// The files of a store of snapshots, and the rules by which they are whole. Every call blocks.
///
/// `NAME.snapshot` is the file as etcd's own tools read it, `NAME.manifest.json` describes it, and `chain.json` lists what was
/// removed on purpose. `.NAME.manifest.json.tmp` says that a snapshot is being written: it is there before the snapshot has its
/// name, and goes once the manifest has its own. `.NAME.owner` says which cluster owns a snapshot, and overrides its manifest,
/// which cannot change: the next manifest holds its hash. `.NAME.pin` keeps a snapshot from being removed. A
/// bucket may also have a ``SnapshotIndex``. Files with other names, such as `lost+found`, are no damage.
package struct SnapshotDirectory: Sendable {
    package static let snapshotSuffix = ".snapshot"
    package static let manifestSuffix = ".manifest.json"
    static let ownerSuffix = ".owner"
    static let pinSuffix = ".pin"
    static let chainName = "chain.json"
    /// The folder of the archived log. It holds no snapshots.
    package static let archiveName = "archive/"
    /// What the name of a folder with the pieces of a WAL segment ends with.
    package static let piecesSuffix = ".open"
    /// The largest size of a manifest, in bytes.
    static let maximumManifestSize: Int64 = 1 << 20
    /// How often a change is tried again because others have changed the store meanwhile.
    static let attempts = 20

    let files: any BackupFiles
    /// What the paths of its files begin with, for `disk` and for messages.
    let path: String
    let disk: any Disk
    let known: KnownManifests

    /// A manifest, and the SHA-256 of its file.
    struct Link: Sendable, Hashable {
        var manifest: SnapshotManifest
        var sha256: String
    }

    /// What the store holds.
    struct Catalog: Sendable {
        /// Every manifest that can be read, whether or not its snapshot is whole.
        var links: [String: Link] = [:]
        /// The names of all manifests.
        var manifests: Set<String> = []
        /// The names whose snapshot is whole, oldest first.
        var whole: [String] = []
        var damaged: [String: String] = [:]
        var unreadable: Set<String> = []
        var faultySnapshots: [String: String] = [:]
        var foreign: Set<String> = []
        var hibernatedClusters: Set<String> = []
        var siteClusters: Set<String> = []
        /// The storage classes of the snapshots in cold storage, by name.
        var cold: [String: String] = [:]
        /// Hashes of the manifests that were removed on purpose, by name.
        var pruned: Set<Pruned> = []
        /// The file that lists them.
        var chain: BackupFile?
        /// Snapshot files that no manifest describes.
        var orphans: [String: BackupFile] = [:]
        /// What says that a snapshot is being written, by the snapshot's name.
        var marks: [String: BackupFile] = [:]
        /// The snapshots that have an owner mark.
        var owned: Set<String> = []
        var pinned: Set<String> = []
        var retentionRecords: [String: RetentionRecord.Stored] = [:]
        var verifications: [String: VerificationRecord] = [:]
        /// When the newest file was written.
        var newest = Timestamp(nanoseconds: .min)
        /// Whether somebody changed the store while it was looked at.
        var isMoving = false

        var listing: SnapshotListing {
            var listing = SnapshotListing(snapshots: self.whole.compactMap { self.links[$0]?.manifest }, damaged: self.damaged)
            let unlisted = Set(self.links.keys).subtracting(self.whole).sorted().compactMap { self.links[$0]?.manifest }
            let divergences = Dictionary(grouping: unlisted.divergences, by: \.timelineID)
            for place in listing.snapshots.indices {
                let timeline = listing.snapshots[place].labels.clusterID
                listing.snapshots[place].inheritedDivergences = divergences[timeline] ?? []
                listing.snapshots[place].coldStorageClass = self.cold[listing.snapshots[place].name]
            }
            listing.unreadable = self.unreadable
            listing.faultySnapshots = self.faultySnapshots
            listing.foreign = self.foreign
            listing.hibernatedClusters = self.hibernatedClusters
            listing.siteClusters = self.siteClusters
            listing.pinned = self.pinned.intersection(self.whole)
            listing.brokenPins = self.pinned.subtracting(self.whole)
            listing.retentionRecords = self.retentionRecords.isEmpty ? nil : self.retentionRecords
            listing.verifications = self.verifications
            return listing
        }

        /// The newest manifest, which the next one will follow.
        var head: Link? {
            let followed = Set(self.links.values.map(\.manifest.previous))
            let last = self.links.values.filter { !followed.contains($0.sha256) }.map(\.manifest).oldestFirst.last
            return last.flatMap { self.links[$0.name] }
        }

        func wasPruned(_ name: String) -> Bool { self.pruned.contains { $0.name == name } }
    }

    /// A manifest that was removed on purpose.
    struct Pruned: Sendable, Hashable {
        var name: String
        var sha256: String
    }

    static func snapshot(_ name: String) -> String { "\(name)\(self.snapshotSuffix)" }
    static func manifest(_ name: String) -> String { "\(name)\(self.manifestSuffix)" }
    static func mark(_ name: String) -> String { ".\(name)\(self.manifestSuffix).tmp" }
    static func pin(_ name: String) -> String { ".\(name)\(self.pinSuffix)" }
    package static func pinnedName(_ file: String) -> String? { self.name(in: file, ".", self.pinSuffix) }
    static func owner(_ name: String) -> String { ".\(name)\(self.ownerSuffix)" }

    func path(_ file: String) -> String { "\(self.path)/\(file)" }
    func uri(_ name: String) -> String { "\(self.files.uri)/\(Self.snapshot(name))" }

    // MARK: Looking

    /// Lists the store, checks the size of every snapshot, and reads every manifest that is new or changed; see
    /// ``KnownManifests``.
    /// - Parameter readsAll: Whether manifests that look as before are read as well.
    func catalog(readsAll: Bool = false) throws(BackupError) -> Catalog {
        let before = readsAll ? KnownManifests.Directory() : self.known[self.path]
        var attempt = 1
        while true {
            let entries = try self.files.entries("").filter { $0.name != Self.archiveName }
            let files = Dictionary(entries.map { ($0.name, Self.identity($0)) }) { $1 }
            if let catalog = before.catalog, before.files == files { return catalog }
            // Only the first listing uses the index, so that it never hides damage that reading a manifest has found.
            let index = before.files.isEmpty && !readsAll ? SnapshotIndex(among: entries, of: self.files) : SnapshotIndex()
            let catalog = try self.catalog(of: entries, files, before, index)
            if catalog.isMoving, attempt < 3 {
                attempt += 1
                continue
            }
            // What was wrong may have been the disk's mood: it is looked at again.
            let isSound = catalog.damaged.isEmpty && !catalog.isMoving && !catalog.retentionRecords.values.contains(.unreadable)
            var known = KnownManifests.Directory(files: files, links: catalog.links, catalog: isSound ? catalog : nil)
            let added = catalog.links.filter { before.links[$0.key] != $0.value }.keys.compactMap { files[Self.manifest($0)] }
            known.unindexedCount = before.unindexedCount + added.count { index[$0] == nil }
            self.known.keep(known, at: self.path)
            return catalog
        }
    }

    /// What has to stay for a file to count as unchanged. Of one that is being written its name is all that counts.
    private static func identity(_ file: BackupFile) -> BackupFile {
        let isWritten = file.name.hasPrefix(".") && (file.name.hasSuffix(".partial") || file.name.hasSuffix(".tmp"))
        guard isWritten, !file.name.hasSuffix("\(Self.manifestSuffix).tmp") else { return file }
        return BackupFile(name: file.name, size: 0, modified: Timestamp(seconds: 0), tag: "")
    }

    private func catalog(
        of entries: [BackupFile], _ files: [String: BackupFile], _ before: KnownManifests.Directory, _ index: SnapshotIndex
    ) throws(BackupError) -> Catalog {
        var catalog = Catalog()
        catalog.manifests = Set(entries.compactMap { Self.name(in: $0.name, "", Self.manifestSuffix) })
        let links = try self.links(of: catalog.manifests.filter { !$0.hasPrefix(".") }.sorted(), files, before, index)
        for entry in entries {
            catalog.newest = max(catalog.newest, entry.modified)
            if entry.name.hasPrefix(".") {
                if let name = Self.name(in: entry.name, ".", "\(Self.manifestSuffix).tmp") { catalog.marks[name] = entry }
                if let name = Self.name(in: entry.name, ".", Self.ownerSuffix) { catalog.owned.insert(name) }
                if let name = Self.pinnedName(entry.name) { catalog.pinned.insert(name) }
                if let name = Self.name(in: entry.name, HibernationRecord.prefix, ".json") {
                    catalog.hibernatedClusters.insert(name)
                }
                if let name = Self.name(in: entry.name, SnapshotListing.sitePrefix, ".json") {
                    catalog.siteClusters.insert(name)
                }
                let isSame = !entry.tag.isEmpty && before.files[entry.name] == entry
                if let name = Self.name(in: entry.name, ".verification.", ".json") {
                    catalog.verifications[name] =
                        if isSame, let known = before.catalog?.verifications[name] { known } else {
                            try self.readVerification(of: name)
                        }
                }
                if let uid = Self.name(in: entry.name, RetentionRecord.prefix, RetentionRecord.suffix) {
                    catalog.retentionRecords[uid] =
                        if isSame, let known = before.catalog?.retentionRecords[uid] { known } else {
                            try self.readRetention(entry)
                        }
                }
            } else if entry.name == Self.chainName {
                try self.readChain(entry, into: &catalog)
            } else if let name = Self.name(in: entry.name, "", Self.manifestSuffix), let link = links[name] {
                try self.addManifest(name, link, files, to: &catalog)
            } else if let name = Self.name(in: entry.name, "", Self.snapshotSuffix) {
                if !catalog.manifests.contains(name) { catalog.orphans[name] = entry }
            } else {
                catalog.foreign.insert(entry.name.hasSuffix("/") ? String(entry.name.dropLast()) : entry.name)
            }
        }
        // A snapshot that is being written or removed is neither listed nor damaged.
        for name in catalog.orphans.keys.sorted() where catalog.marks[name] == nil && !catalog.wasPruned(name) {
            if try self.isOnItsWay(name) {
                catalog.isMoving = true
            } else {
                catalog.damaged[Self.snapshot(name)] = "it has no manifest, so it was not written by Quorate"
            }
        }
        try self.checkChain(&catalog)
        catalog.whole = catalog.whole.compactMap { catalog.links[$0]?.manifest }.oldestFirst.map(\.name)
        return catalog
    }

    private static func name(in file: String, _ prefix: String, _ suffix: String) -> String? {
        guard file.hasPrefix(prefix), file.hasSuffix(suffix), file.utf8.count >= prefix.utf8.count + suffix.utf8.count else {
            return nil
        }
        return String(file.dropFirst(prefix.count).dropLast(suffix.count))
    }

    /// Whether a snapshot without mark and manifest has got either since they were listed, or is gone. The mark is asked for
    /// first: it goes only once the manifest is there.
    private func isOnItsWay(_ name: String) throws(BackupError) -> Bool {
        for file in [Self.mark(name), Self.manifest(name)] where try self.isThere(file, ifUnknown: false) { return true }
        return try !self.isThere(Self.snapshot(name), ifUnknown: true)
    }

    /// A disk that does not tell is no reason to list nothing; a store that does not answer is.
    private func isThere(_ file: String, ifUnknown: Bool) throws(BackupError) -> Bool {
        do throws(BackupError) {
            return try self.files.stat(file) != nil
        } catch {
            if error.isPassing { throw error }
            return ifUnknown
        }
    }

    /// The manifests of snapshots, or why each cannot be read. Only those that are new or changed are read.
    private func links(
        of names: [String], _ files: [String: BackupFile], _ before: KnownManifests.Directory, _ index: SnapshotIndex
    ) throws(BackupError) -> [String: Result<Link, BackupError>] {
        var links: [String: Result<Link, BackupError>] = [:]
        for name in names {
            let (file, mark) = (Self.manifest(name), Self.owner(name))
            let isSame = files[file]?.tag != "" && files[file] == before.files[file] && files[mark] == before.files[mark]
            if isSame, let link = before.links[name] { links[name] = .success(link) }
        }
        let unknown = names.filter { links[$0] == nil }
        let read = try ConcurrentReads.map(unknown, in: self.path) { name throws(BackupError) -> Result<Link, BackupError> in
            do throws(BackupError) { return .success(try self.readLink(name, files, index)) } catch {
                if error.isPassing { throw error }
                return .failure(error)
            }
        }
        return links.merging(zip(unknown, read)) { $1 }
    }

    /// A damaged file is named, and the others are still listed.
    private func addManifest(
        _ name: String, _ read: Result<Link, BackupError>, _ files: [String: BackupFile], to catalog: inout Catalog
    ) throws(BackupError) {
        let file = Self.manifest(name)
        do throws(BackupError) {
            let link = try read.get()
            let manifest = link.manifest
            catalog.links[name] = link
            var snapshot = files[Self.snapshot(name)]
            if snapshot?.tag ?? "" == "" { snapshot = try self.files.stat(Self.snapshot(name)) }
            guard let snapshot else {
                throw BackupError(.damaged, "\(self.path(Self.snapshot(name))): is missing, although its manifest is here")
            }
            guard snapshot.size == manifest.storedBytes else {
                let path = self.path(Self.snapshot(name))
                throw BackupError(
                    .damaged, "\(path): has \(snapshot.size) bytes, not the \(manifest.storedBytes) of its manifest")
            }
            catalog.whole.append(name)
            catalog.cold[name] = snapshot.coldStorageClass
        } catch {
            if error.isPassing { throw error }
            if try self.isThere(file, ifUnknown: true) {
                catalog.damaged[file] = error.message
                if !error.provesDamage { catalog.unreadable.insert(file) }
                if catalog.links[name] != nil { catalog.faultySnapshots[file] = Self.snapshot(name) }
            } else {
                // Removed since it was listed.
                catalog.links[name] = nil
                catalog.isMoving = true
            }
        }
    }

    private func readLink(_ name: String, _ files: [String: BackupFile], _ index: SnapshotIndex) throws(BackupError) -> Link {
        func contents(of file: String) throws(BackupError) -> [UInt8] {
            if let listed = files[file], let bytes = index[listed] { return bytes }
            return try self.read(file)
        }
        let path = self.path(Self.manifest(name))
        let bytes = try contents(of: Self.manifest(name))
        var manifest = try SnapshotManifest(decoding: bytes, of: path, uri: self.uri(name))
        if files[Self.owner(name)] != nil {
            manifest.labels.mark(as: String(decoding: try contents(of: Self.owner(name)), as: UTF8.self))
        }
        guard manifest.name == name else {
            throw BackupError(.damaged, "\(path): describes \(manifest.name), which does not match its name")
        }
        return Link(manifest: manifest, sha256: Backups.sha256(bytes))
    }

    private func readRetention(_ file: BackupFile) throws(BackupError) -> RetentionRecord.Stored {
        do throws(BackupError) {
            return .readable(try RetentionRecord(decoding: try self.read(file.name), of: self.path(file.name)))
        } catch {
            if error.code == .unavailable { throw error }
            // No restore needs it, so the listing continues.
            return .unreadable
        }
    }

    private func readVerification(of cluster: String) throws(BackupError) -> VerificationRecord? {
        do throws(BackupError) { return try VerificationRecord(of: cluster, in: self.files) } catch {
            if error.code == .unavailable { throw error }
            return nil
        }
    }

    private func readChain(_ file: BackupFile, into catalog: inout Catalog) throws(BackupError) {
        catalog.chain = file
        let path = self.path(Self.chainName)
        do throws(BackupError) {
            let object = try SealedText.read(try self.read(Self.chainName), of: path)
            for element in object["pruned"]?.sequence ?? [] {
                let reader = FieldReader(object: element, path: path)
                catalog.pruned.insert(Pruned(name: try reader.text("name"), sha256: try reader.text("manifest")))
            }
        } catch {
            if error.isPassing { throw error }
            catalog.damaged[Self.chainName] = error.message
        }
    }

    /// Each manifest holds the hash of the one before it. A predecessor may be missing only if it was removed on purpose. A
    /// changed one is damaged.
    private func checkChain(_ catalog: inout Catalog) throws(BackupError) {
        for link in catalog.links.values.sorted(by: { SnapshotManifest.isOlder($0.manifest, $1.manifest) }) {
            let (name, expected) = (link.manifest.previousName, link.manifest.previous)
            guard !expected.isEmpty, catalog.links[name]?.sha256 != expected,
                !catalog.pruned.contains(Pruned(name: name, sha256: expected))
            else { continue }
            let file = Self.manifest(name)
            guard catalog.manifests.contains(name) else {
                if try self.isThere(file, ifUnknown: false) {
                    catalog.isMoving = true
                    continue
                }
                catalog.damaged[file] =
                    "is missing, although \(link.manifest.name) follows it and it was not removed by retention"
                if catalog.orphans[name] == nil { catalog.faultySnapshots[file] = Self.snapshot(name) }
                continue
            }
            catalog.whole.removeAll { $0 == name }
            catalog.damaged[file] =
                catalog.damaged[file] ?? "was changed after the next snapshot, \(link.manifest.name), was linked to it"
        }
    }

    /// Reads a small file whole.
    func read(_ file: String) throws(BackupError) -> [UInt8] {
        let bytes = try self.files.read(file, at: 0, count: Int(Self.maximumManifestSize) + 1)
        guard bytes.count <= Self.maximumManifestSize else {
            throw BackupError(.damaged, "\(self.path(file)): has more than the \(Self.maximumManifestSize) bytes of a manifest")
        }
        return bytes
    }

}

extension BackupError {
    /// Whether it says nothing about the files, only that the store cannot be asked now.
    package var isPassing: Bool { self.code == .unavailable || self.code == .denied }
}
