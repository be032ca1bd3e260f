internal import Platform

extension SnapshotDirectory {
    /// Removes what an interrupted write or removal left. What a writer may still be at work on stays.
    func sweep(_ catalog: Catalog) throws(BackupError) {
        // An object under a retention lock, or a missing permission to clean up, costs space and must not cost a backup.
        func attempt(_ cleanup: () throws(BackupError) -> Void) throws(BackupError) {
            do { try cleanup() } catch { if error.code != .denied, error.code != .refused { throw error } }
        }
        for (name, mark) in catalog.marks.sorted(by: { $0.key < $1.key }) {
            // The mark shows that its snapshot is unfinished, even if it has its name.
            let left = catalog.orphans[name].map { [$0] } ?? []
            try attempt { () throws(BackupError) in try self.files.removeLeftovers(left, of: mark, newest: catalog.newest) }
        }
        for name in catalog.orphans.keys.sorted() where catalog.marks[name] == nil && catalog.wasPruned(name) {
            try attempt { () throws(BackupError) in try self.files.remove([Self.owner(name), Self.snapshot(name)]) }
        }
        try attempt(self.files.sweep)
    }

    /// Records that snapshots are about to be removed, or their successors would report lost predecessors. Of two who do so at
    /// once, one fails with a conflict: so each decides by what the other has left.
    func announceRemoval(of links: [Link], _ catalog: Catalog) throws(BackupError) {
        let pruned = catalog.pruned.union(links.map { Pruned(name: $0.manifest.name, sha256: $0.sha256) })
        // Records go once no manifest refers to them: none that is there, and none that is about to be.
        let followed = Set(catalog.links.values.map(\.manifest.previous)).union(try self.followedByUnfinished(catalog))
        let present = catalog.manifests.union(catalog.orphans.keys)
        let needed = pruned.filter { followed.contains($0.sha256) || present.contains($0.name) }
            .sorted { ($0.name, $0.sha256) < ($1.name, $1.sha256) }
        if catalog.damaged[Self.chainName] != nil, let chain = catalog.chain {
            let bytes = try self.files.read(Self.chainName, at: 0, count: Int(chain.size))
            try self.files.put("\(Self.chainName).damaged", bytes, if: .always)
        }
        let elements = needed.map { Node.mapping(["name": .string($0.name), "manifest": .string($0.sha256)]) }
        try self.files.put(
            Self.chainName, SealedText.write(["pruned": .sequence(elements)]),
            if: catalog.chain.map { .unchanged($0.tag) } ?? .absent)
    }

    /// Hashes of the manifests that snapshots follow which are being written.
    private func followedByUnfinished(_ catalog: Catalog) throws(BackupError) -> [String] {
        var followed: [String] = []
        for name in catalog.marks.keys.sorted() {
            do throws(BackupError) {
                let bytes = try self.read(Self.mark(name))
                // Before its writer knows what it follows it holds no manifest.
                let manifest = try? SnapshotManifest(decoding: bytes, of: Self.mark(name), uri: "")
                if let manifest { followed.append(manifest.previous) }
            } catch {
                guard try self.files.stat(Self.mark(name)) == nil else { throw error }
                throw BackupError(.conflict, "\(self.path(Self.manifest(name))): was written concurrently")
            }
        }
        return followed
    }

    /// Removes a snapshot that was announced, so that a crash at any moment leaves it listed and whole, or not listed. The
    /// snapshot goes last: as long as it is there, whoever sweeps knows what else is left.
    func remove(_ name: String) throws(BackupError) {
        try self.files.remove([Self.manifest(name), Self.owner(name), Self.snapshot(name)])
    }
}
