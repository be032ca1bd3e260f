internal import Backups
public import ClusterState
internal import Domain
internal import Glibc
internal import Planning
public import Resources
internal import Runtimes

extension ClusterPaths {
    /// Why a directory of this cluster cannot be where it is.
    public struct Collision: Sendable, Hashable {
        /// The field that names the directory: `spec.runtime.process.dataDirectory`
        public var field: String
        /// Names both clusters.
        public var message: String
    }

    /// Which of this cluster's directories are another cluster's, lie in one, or hold one. Links are followed, since two
    /// paths may lead to one place.
    public func collisions(with other: ClusterPaths) -> [Collision] {
        let own = [
            ("spec.runtime.process.dataDirectory", self.cluster.dataDirectory),
            ("spec.backup.store.directory.path", self.backupDirectory),
        ]
        let theirs = [("data", other.cluster.dataDirectory), ("backup", other.backupDirectory)]
        var collisions = self.bucketCollision(with: other).map { [$0] } ?? []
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

    /// Whether both clusters have their snapshots at one place of a bucket. The endpoint does not count: a snapshot's URI says
    /// nothing of it.
    private func bucketCollision(with other: ClusterPaths) -> Collision? {
        guard let kind = self.backups.bucketKind, kind == other.backups.bucketKind,
            let relation = Self.relation(of: self.backups.path, to: other.backups.path)
        else { return nil }
        return Collision(
            field: "spec.backup.store.\(kind.rawValue).prefix",
            message: "\(self.backups.path) \(relation) the backup store of \(other.cluster.key), \(other.backups.path): "
                + "\(self.cluster.key) needs its own prefix")
    }

    /// Why this cluster cannot adopt another one: a controller takes care of that already, and would put its members back.
    public func adoptionCollision(with other: EtcdCluster) -> Collision? {
        guard let adopted = self.adopted else { return nil }
        let key = ClusterPaths(other).cluster.key
        let ids = [other.status.clusterID, other.adoptee?.clusterID].compactMap { $0.flatMap { UInt64($0, radix: 16) } }
        if let id = adopted.clusterID, let number = UInt64(id, radix: 16), ids.contains(number) {
            return Collision(
                field: "spec.bootstrap.adopt.clusterID",
                message: "\(id) is already managed as \(key): release that cluster first, or change its spec instead")
        }
        let members = Set(other.status.members.map { String($0.endpoint.address) })
        guard let endpoint = adopted.endpoints.first(where: { members.contains(String($0.address)) }) else { return nil }
        return Collision(
            field: "spec.bootstrap.adopt.endpoints",
            message: "\(endpoint) is a member of \(key): release that cluster first, or change its spec instead")
    }

    private static func relation(of path: String, to other: String) -> String? {
        if path == other { return "is" }
        if path.hasPrefix(other + "/") { return "is inside" }
        return other.hasPrefix(path + "/") ? "holds" : nil
    }

    /// Whether both clusters have the same directories, and the same place in a bucket.
    public func isWhere(_ other: ClusterPaths) -> Bool {
        self.cluster.dataDirectory == other.cluster.dataDirectory && self.backupDirectory == other.backupDirectory
            && self.backups.path == other.backups.path
    }

    /// Whether both adopt the same cluster, or none.
    public func adoptsSame(as other: ClusterPaths) -> Bool {
        self.adopted?.clusterID == other.adopted?.clusterID && self.adopted?.endpoints == other.adopted?.endpoints
    }

    /// Where a path leads once every link on the way is followed, as far as there is anything.
    public static func canonical(_ path: String) -> String {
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
