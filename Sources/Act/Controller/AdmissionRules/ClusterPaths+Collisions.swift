internal import Backups
package import ClusterState
internal import Glibc
internal import Planning
internal import Platform
package import Resources
internal import Runtimes

extension ClusterPaths {
    /// Why a directory of this cluster cannot be where it is.
    package struct Collision: Sendable, Hashable {
        /// The field that names the directory: `spec.runtime.process.dataDirectory`
        package var field: String
        /// Names both clusters.
        package var message: String
    }

    /// Which of this cluster's directories are another cluster's, lie in one, or hold one. Links are followed, since two
    /// paths may lead to one place.
    package func collisions(with other: ClusterPaths) -> [Collision] {
        let own = self.directories.map { ($0.field, $0.path) }
        let theirs = other.directories.map { ($0.kind, $0.path) }
        var collisions = self.bucketCollisions(with: other)
        for (field, path) in own {
            for (kind, directory) in theirs {
                guard let relation = Self.relation(of: Self.canonical(path), to: Self.canonical(directory)) else { continue }
                let message =
                    "\(path) \(relation) the \(kind) directory of \(other.cluster.key), \(directory): "
                    + "\(self.cluster.key) needs its own"
                collisions.append(Collision(field: field, message: message))
            }
        }
        return collisions
    }

    /// The paths that ``collisions(with:)`` compares, resolved once, to rule out most clusters without system calls.
    package struct Footprint: Sendable {
        fileprivate var paths: Set<Substring>
        fileprivate var pathsAndParents: Set<Substring>

        package func overlaps(_ other: Footprint) -> Bool {
            self.paths.contains(where: other.pathsAndParents.contains)
                || other.paths.contains(where: self.pathsAndParents.contains)
        }
    }

    package var footprint: Footprint {
        let all: [String] = self.directories.map { Self.canonical($0.path) } + self.stores.map(\.store.path)
        let paths = Set(all.map { $0[...] })
        let parents = all.flatMap { path in path.indices.filter { path[$0] == "/" }.map { path[..<$0] } }
        return Footprint(paths: paths, pathsAndParents: paths.union(parents))
    }

    /// The first store and the copies, each with the field that names it.
    var stores: [(field: String, store: BackupLocation)] {
        let first = "spec.backup.store.\(self.backups.bucketKind.map { "\($0.rawValue).prefix" } ?? "directory.path")"
        return [(first, self.backups)] + self.copies.map { ($0.field, $0.store) }
    }

    private var directories: [(field: String, kind: String, path: String)] {
        [
            ("spec.runtime.process.dataDirectory", "data", self.cluster.dataDirectory),
            ("spec.backup.store.directory.path", "backup", self.backupDirectory),
        ] + self.copies.filter { !$0.store.isInBucket }.map { ($0.field, "backup", $0.store.path) }
    }

    /// Where both clusters have backups at one place of a bucket. The endpoint does not count: a snapshot's URI says nothing of
    /// it.
    private func bucketCollisions(with other: ClusterPaths) -> [Collision] {
        self.stores.filter(\.store.isInBucket).flatMap { field, own in
            other.stores.compactMap { _, theirs in
                Self.relation(of: own.path, to: theirs.path).map { relation in
                    Collision(
                        field: field,
                        message: "\(own.path) \(relation) the backup store of \(other.cluster.key), \(theirs.path): "
                            + "\(self.cluster.key) needs its own prefix")
                }
            }
        }
    }

    /// Why a copy or a standby's source cannot be where it is, among the cluster's own places.
    package var copyCollision: Collision? {
        func resolved(_ path: String) -> String { SnapshotLocation.isInBucket(path) ? path : Self.canonical(path) }
        var taken = [self.cluster.dataDirectory, self.backupDirectory, self.backups.path]
        for copy in self.copies {
            for other in taken {
                guard let relation = Self.relation(of: resolved(copy.store.path), to: resolved(other)) else { continue }
                let remedy = copy.store.isInBucket ? "prefix, also at another endpoint, because a URI names none" : "directory"
                return Collision(
                    field: copy.field,
                    message:
                        "\(copy.store.path) \(relation) \(other), which the cluster already uses: give it its own \(remedy)")
            }
            taken.append(copy.store.path)
        }
        if let source = self.standbySource?.path,
            let own = taken.first(where: { Self.relation(of: resolved(source), to: resolved($0)) != nil })
        {
            return Collision(
                field: "spec.standby.store",
                message: "\(source) overlaps \(own), which this cluster writes to: give each site its own directory or prefix")
        }
        return nil
    }

    /// Why this cluster cannot adopt another one: a controller takes care of that already, and would put its members back.
    package func adoptionCollision(with other: EtcdCluster) -> Collision? {
        guard let adopted = self.adopted else { return nil }
        let (key, maintenance) = (ClusterPaths(other).cluster.key, other.spec.maintenance)
        // An external cluster that only takes backups changes nothing, and protects the data during the adoption.
        guard other.mode.runsMembers || maintenance.compaction != nil || maintenance.defragmentation != nil else { return nil }
        let remedy =
            other.mode.runsMembers
            ? "release that cluster first, or change its spec instead"
            : "remove its spec.maintenance, so that it only takes backups"
        let ids = [other.status.clusterID, other.adoptee?.clusterID].compactMap { $0.flatMap { UInt64($0, radix: 16) } }
        if let id = adopted.clusterID, let number = UInt64(id, radix: 16), ids.contains(number) {
            return Collision(
                field: "spec.bootstrap.adopt.clusterID",
                message: "\(id) is already managed as \(key): \(remedy)")
        }
        let members = Set(other.status.members.map { String($0.endpoint.address) })
        guard let endpoint = adopted.endpoints.first(where: { members.contains(String($0.address)) }) else { return nil }
        return Collision(
            field: "spec.bootstrap.adopt.endpoints",
            message: "\(endpoint) is a member of \(key): \(remedy)")
    }

    private static func relation(of path: String, to other: String) -> String? {
        if path == other { return "is" }
        if path.hasPrefix(other + "/") { return "is inside" }
        return other.hasPrefix(path + "/") ? "holds" : nil
    }

    /// Whether both clusters have the same directories, and the same place in a bucket.
    package func isWhere(_ other: ClusterPaths) -> Bool {
        self.cluster.dataDirectory == other.cluster.dataDirectory && self.backupDirectory == other.backupDirectory
            && self.stores.map(\.store.path) == other.stores.map(\.store.path)
    }

    /// Whether both adopt the same cluster, or none.
    package func adoptsSame(as other: ClusterPaths) -> Bool {
        self.adopted?.clusterID == other.adopted?.clusterID && self.adopted?.endpoints == other.adopted?.endpoints
    }

    /// Where a path leads once every link on the way is followed, as far as there is anything.
    package static func canonical(_ path: String) -> String {
        var head = path[...]
        var rest = ""
        while true {
            if let found = unsafe realpath(head.isEmpty ? "/" : String(head), nil) {
                defer { unsafe free(found) }
                let base = unsafe String(cString: found)
                return rest.isEmpty ? base : (base == "/" ? "" : base) + rest
            }
            guard let slash = head.lastIndex(of: "/") else { return path }
            rest = head[slash...] + rest
            head = head[..<slash]
        }
    }
}
