internal import Backups
internal import ClusterState
internal import Controller
package import Resources
internal import StateStore

extension ObjectStore {
    func checkPlaces<Object: AdmittedResource>(of new: Object, was old: Object?) async throws {
        try await self.reader.checkPlaces(of: new, was: old)
    }
}

extension ObjectReader {
    /// Refuses a new cluster whose data or snapshots would be in another cluster's directories, or that adopts another one's
    /// members. Clusters that already share a directory go on: all of their files are marked as their own.
    /// Also refuses what `IdentityCheck` does.
    /// - Parameter candidates: The clusters that it may collide with; nil to read all.
    package func checkPlaces<Object: AdmittedResource>(
        of new: Object, was old: Object?, among candidates: [EtcdCluster]? = nil
    ) async throws {
        guard let new = new as? EtcdCluster else { return }
        // What relative paths of a cluster start at that no controller has seen yet.
        let here = ClusterPaths.canonical(".")
        if let refusal = try await IdentityCheck.refusal(of: new, was: old as? EtcdCluster, base: here) {
            throw AdmissionError.invalid(SpecErrors(errors: [SpecError(refusal.field, refusal.message)]))
        }
        let known = (old as? EtcdCluster)?.hostPaths(base: here) ?? []
        let hidden = new.hostPaths(base: here).filter { !known.contains($0) }.compactMap { named in
            HiddenPaths.current.problem(with: named.path).map { SpecError(named.field, $0) }
        }
        if !hidden.isEmpty { throw AdmissionError.invalid(SpecErrors(errors: hidden)) }
        let places = ClusterPaths(new, base: here)
        if let collision = places.copyCollision {
            throw AdmissionError.invalid(SpecErrors(errors: [SpecError(collision.field, collision.message)]))
        }
        let before = (old as? EtcdCluster).map { ClusterPaths($0, base: here) }
        let (isWhere, adoptsSame) = before.map { (places.isWhere($0), places.adoptsSame(as: $0)) } ?? (false, false)
        if isWhere, adoptsSame { return }
        var errors: [SpecError] = []
        let others = if let candidates { candidates } else { try await self.list(EtcdCluster.self).items }
        for other in others where other.storeKey != new.storeKey {
            var collisions = isWhere ? [] : places.collisions(with: ClusterPaths(other, base: here))
            if !adoptsSame, let collision = places.adoptionCollision(with: other) { collisions.append(collision) }
            errors += collisions.map { SpecError($0.field, $0.message) }
        }
        if !errors.isEmpty { throw AdmissionError.invalid(SpecErrors(errors: errors)) }
    }
}
