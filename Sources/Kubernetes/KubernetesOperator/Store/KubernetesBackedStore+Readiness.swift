internal import APIServer
internal import Backups
internal import EtcdWire
internal import KubernetesClient
internal import Logging
internal import Platform
internal import Resources
internal import Runtimes
internal import Synchronization

extension KubernetesBackedStore.State {
    /// Whether the controller has the cluster under a key. It lacks one whose spec was never accepted.
    fileprivate func hasCluster(_ key: String) -> Bool {
        self.ghosts.contains(key) || self.known[key]?.document["metadata"]?["annotations"]?[AcceptedSpec.annotation] != nil
    }
}

/// Keeps the conditions of snapshots, restores and drills current when the controller has no reason to write them: after an
/// edit, without their cluster, and on the objects of an earlier version.
extension KubernetesBackedStore {
    /// Status writes in one pass. After an upgrade, thousands of snapshots must not delay the clusters' requests.
    private static let refreshLimit = 10

    /// The status that Kubernetes should show for a snapshot, restore or drill; nil for a cluster.
    func reportedStatus(of object: some AdmittedResource, _ key: String) -> Node? {
        guard let request = object as? any ReadinessReporting else { return nil }
        let namespace = object.metadata.namespace
        var obstacle = (object as? EtcdSnapshot).flatMap { self.ephemeralStore(of: $0, key) }
        if let name = request.awaitedCluster {
            let cluster = ObjectKey.key(plural: EtcdCluster.plural, namespace: namespace, name: name)
            let isMissing = self.state.withLock { state in
                guard !state.hasCluster(cluster) else { return false }
                state.missingClusters[key] = cluster
                return true
            }
            if isMissing {
                // Not stalled: a tool that applies both may create the cluster second.
                obstacle = Readiness(
                    .reconciling, OneTimeRequests.Refusal.unknownCluster.rawValue,
                    "Waiting, because \(OneTimeRequests.unknownCluster(name, near: nil)) in the namespace \(namespace). "
                        + "Check spec.clusterRef, and that the EtcdCluster exists and its spec was not refused.")
            }
        }
        return request.statusDocument(obstacle: obstacle).withoutEmptyTexts
    }

    /// Why a snapshot that was taken is not a durable backup; nil if it is.
    private func ephemeralStore(of snapshot: EtcdSnapshot, _ key: String) -> Readiness? {
        guard let mounts, snapshot.status.phase == .succeeded, let uri = snapshot.status.artifact?.uri,
            !SnapshotLocation.isInBucket(uri), let path = try? SnapshotLocation.parse(uri).path
        else { return nil }
        let reason = Problem.ephemeralStore.reason.rawValue
        // A volume that is mounted there later does not have the file.
        let conditions = self.state.withLock { $0.known[key]?.document["status"]?["conditions"]?.sequence } ?? []
        guard !mounts.isDurable(path) || conditions.contains(where: { $0["reason"]?.string == reason }) else { return nil }
        return Readiness(
            .stalled, reason,
            "\(path) is not on a persistent volume of the operator, and is lost with its pod. Set spec.backup.store.s3 in the "
                + "cluster, or have an administrator give the operator a backup volume. Then request another snapshot.",
            since: snapshot.status.completedAt)
    }

    /// The patch that brings an object's conditions up to date; nil if they are.
    func readinessPatch(for object: some AdmittedResource, in document: Node, _ key: String) -> Node? {
        guard let status = self.reportedStatus(of: object, key),
            let patch = (document["status"] ?? .mapping([:])).mergePatch(to: status), patch["conditions"] != nil
        else { return nil }
        // Fields that a newer version wrote are kept.
        let entries = (patch.mapping?.entries ?? []).filter { status[$0.key] != nil || $0.key == "message" }
        return .mapping(["status": .mapping(Mapping(entries.map { ($0.key, $0.value) }))])
    }

    /// Writes some of the outdated conditions, those of the latest changes first.
    func refreshConditions() async {
        let keys = self.state.withLock { state in
            for (key, cluster) in state.missingClusters where state.hasCluster(cluster) || state.known[key] == nil {
                state.missingClusters[key] = nil
                state.outdatedConditions.append(key)
            }
            let keys = Array(state.outdatedConditions.suffix(Self.refreshLimit))
            state.outdatedConditions.removeLast(keys.count)
            return keys
        }
        for key in keys.reversed() where !Task.isCancelled {
            guard case .object(let type, let path) = KubernetesObjects.place(of: key) else { continue }
            await self.turns.hold([key]) { await self.refreshConditions(type, path, key) }
        }
    }

    private func refreshConditions<Object: AdmittedResource>(_ type: Object.Type, _ path: ObjectPath, _ key: String) async {
        // The stored status of an object that is behind may be older than that in Kubernetes.
        guard let document = self.state.withLock({ $0.behind.contains(key) ? nil : $0.known[key]?.document }) else { return }
        do {
            guard let object = try await self.object(type, key), let patch = self.readinessPatch(for: object, in: document, key)
            else { return }
            let changed = try await self.client.merge(
                type.served, path.namespace, path.name, patch.forVersion(of: document), subresource: "status")
            self.note(changed, key)
        } catch let error as KubernetesError where error.code == .conflict {
            // The watch delivers the change, which puts it back in the queue.
        } catch {
            self.log.info("the conditions of \(key) will be written later: \(error)")
            // Reading it again puts it back in the queue.
            let retry = self.clock.uptime() + .seconds(10)
            self.state.withLock { state in
                state.behind.insert(key)
                state.pauses[key] = (.seconds(10), retry)
            }
        }
    }
}
