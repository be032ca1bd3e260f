internal import ClusterState
internal import Planning
internal import Platform
internal import Resources
package import StateStore

// Reads and writes the objects that request snapshots and restores.

extension ClusterReconciler {
    /// Reads the requests from the store at each turn.
    package static func listedRequests(_ objects: ObjectStore) -> RequestSource { self.listedRequests(objects.reader) }

    static func listedRequests(_ objects: ObjectReader) -> RequestSource {
        { cluster in
            let namespace = cluster.metadata.namespace
            let snapshots = try await objects.list(
                EtcdSnapshot.self, prefix: ObjectKey.prefix(plural: EtcdSnapshot.plural, namespace: namespace))
            let restores = try await objects.list(
                EtcdRestore.self, prefix: ObjectKey.prefix(plural: EtcdRestore.plural, namespace: namespace))
            return Requests(of: cluster, snapshots: snapshots.items, restores: restores.items)
                .withNamedSnapshots(of: cluster) { key in snapshots.items.first { $0.storeKey == key } }
        }
    }

    func writeRequests(_ decision: Decision, of cluster: EtcdCluster) async throws {
        for snapshot in decision.snapshots { try await self.write(snapshot, of: cluster) }
        for restore in decision.restores { try await self.write(restore, of: cluster) }
    }

    /// Ends requests that will never be carried out.
    func end(_ requests: Requests, _ reason: String) async throws {
        let now = self.clock.now()
        for var snapshot in requests.snapshots {
            (snapshot.status.phase, snapshot.status.message, snapshot.status.completedAt) = (
                .failed, "Not done: \(reason).", now
            )
            _ = try await self.objects.update(snapshot)
        }
        for var restore in requests.restores {
            restore.status.phase = .failed
            restore.status.message = "Not done: \(reason)."
            restore.status.completedAt = now
            _ = try await self.objects.update(restore)
        }
    }

    /// Updates an object, or makes one that was never stored. One that is there already was made before a crash.
    private func write<Object: Resource & StoredObject>(_ object: Object, of cluster: EtcdCluster) async throws {
        var object = object
        object.metadata.annotations[clusterUIDAnnotation] = cluster.metadata.uid
        if object.modRevision > 0 {
            _ = try await self.objects.update(object)
            return
        }
        object.metadata.creationTimestamp = self.clock.now()
        object.metadata.generation = 1
        object.metadata.uid = "\(object.metadata.name)-\(self.clock.now().nanoseconds)"
        do throws(ObjectStoreError) {
            _ = try await self.objects.create(object)
        } catch {
            if error.code != .alreadyExists { throw error }
        }
    }

    /// Deletes the object of a snapshot that is being removed, or records the removal in it.
    func removeObject(of name: String, _ cluster: EtcdCluster) async throws(ObjectStoreError) {
        let key = ObjectKey.key(plural: EtcdSnapshot.plural, namespace: cluster.metadata.namespace, name: name)
        guard let snapshot = try await self.objects.get(EtcdSnapshot.self, key: key) else { return }
        do {
            if let kept = snapshot.afterRemoval {
                if kept.status != snapshot.status { _ = try await self.objects.update(kept) }
            } else {
                try await self.objects.finish(snapshot, at: self.clock.now())
            }
        } catch {
            if error.code != .notFound { throw error }
        }
    }
}
