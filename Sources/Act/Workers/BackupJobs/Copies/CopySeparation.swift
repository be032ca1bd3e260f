internal import Backups
internal import ClusterState
internal import Platform
internal import Resources
internal import StateStore
internal import Synchronization

/// Finds out whether a copy is another of the cluster's stores under a second name: a second mount of its volume, or an alias
/// of its bucket. The copy's retention would then remove that store's backups.
///
/// Stores with different IDs are separate. An equal ID proves nothing, because a copy may have been filled with `cp -a`. Then a
/// file is written to one store, and looked for in the other.
final class CopySeparation: Sendable {
    /// Another store of the cluster, which is used instead of the copy if both are the same.
    struct Peer: Sendable, Hashable {
        let store: BackupLocation
        let storeID: String?
        /// False if it is known not to respond.
        let isAvailable: Bool
    }

    /// How long a result is used. Buckets charge for each request.
    private static let lifetime = Duration.seconds(600)

    private let results = Mutex<[BackupLocation: (isSame: Bool, at: Duration)]>([:])

    /// - Parameters:
    ///   - storeID: The ID that was found in the copy.
    ///   - isBeforeRemoval: Whether an earlier result is not enough to show that the stores are separate.
    /// - Throws: If the copy is the same store as another, or may be.
    func require(_ job: CopyJob, storeID: String?, isBeforeRemoval: Bool = false, in stores: StoreAccess) async throws {
        guard let storeID else { return }
        for peer in job.peers where peer.storeID == storeID {
            let (uptime, last) = (stores.clock.uptime(), self.results.withLock { $0[peer.store] })
            var isSame = last?.isSame ?? false
            let isDue = last.map { uptime - $0.at >= Self.lifetime } ?? true
            // Nothing is copied or removed while the first store is unavailable.
            if isBeforeRemoval || job.mayCopy && isDue && (peer.isAvailable || last == nil) {
                let found = try await blocking { try Self.isSame(job, as: peer.store, stores) }
                self.results.withLock { $0[peer.store] = (found, uptime) }
                isSame = found
            }
            guard isSame else { continue }
            throw BackupError(
                .refused, at: job.location.store.path,
                "is the same store as \(peer.store.path) under another name, so it is not a copy, and nothing is copied or "
                    + "removed through it. Give the copy a volume or a bucket of its own")
        }
    }

    /// Blocks.
    private static func isSame(_ job: CopyJob, as peer: BackupLocation, _ stores: StoreAccess) throws(BackupError) -> Bool {
        let (copy, other) = (try stores.files(of: job.location.store), try stores.files(of: peer))
        let (writer, id) = (job.owner.writer, "\(job.owner.uid).\(job.location.name)")
        func isVisible(from source: any BackupFiles, in target: any BackupFiles) throws(BackupError) -> Bool {
            let fenced = FencedFiles(files: source, writer: writer, isClaimRequired: true)
            return try fenced.probe(by: id, at: stores.clock.now()) { (name, token) throws(BackupError) in
                if try target.readIfPresent(name, limit: token.count) == token { return true }
                // An empty mount point lacks the file too.
                try writer.requireOwnership(of: target, isClaimRequired: true)
                return false
            }
        }
        do throws(BackupError) {
            return try isVisible(from: copy, in: other)
        } catch {
            // A copy that is full must still be pruned.
            guard error.code == .full || error.isOutOfSpace else { throw error }
            return try isVisible(from: other, in: copy)
        }
    }
}

extension CopySeparation.Peer {
    /// The first store, and the copies that take precedence over the one at `place`: those that have had a snapshot, and among
    /// equals the earlier ones.
    static func all(
        before place: Int, _ cluster: EtcdCluster, _ paths: ClusterPaths, _ observed: ObservedCluster
    ) -> [Self] {
        func rank(_ index: Int) -> (Int, Int) { (paths.snapshotOwner(in: paths.copies[index]).hasUsedStore ? 0 : 1, index) }
        let first = Self(
            store: paths.backups, storeID: observed.snapshots?.storeID ?? cluster.status.backup.storeID,
            isAvailable: observed.storeTrouble == nil)
        return [first]
            + paths.copies.indices.filter { rank($0) < rank(place) }.map { index -> Self in
                let location = paths.copies[index]
                let copy = observed.copies.first { $0.name == location.name }
                return Self(
                    store: location.store, storeID: paths.snapshotOwner(in: location).storeID ?? copy?.snapshots?.storeID,
                    isAvailable: copy?.failure == nil && copy?.snapshots?.conflict == nil)
            }
    }
}
