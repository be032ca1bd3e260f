internal import APIServer
internal import ClusterState
internal import EtcdWire
internal import KubernetesClient
internal import Logging
internal import Resources
internal import Synchronization

/// Lets a watched namespace be deleted although the operator's RoleBinding in it goes first.
///
/// The finalizer protects nothing there, because Kubernetes deletes the pods and PVCs regardless. Once it is released, the
/// cluster becomes a record in the operator's own namespace, from which the controller runs the usual steps of a deletion.
extension KubernetesBackedStore {
    static let namespaceKind = KubernetesKind("", "v1", "Namespace", "namespaces", isNamespaced: false)

    /// The refusal that shows a missing RoleBinding, or nil. Clusters cannot show it: they are readable in all namespaces.
    func accessRefusal(in namespace: String) async throws(KubernetesError) -> KubernetesError? {
        do { _ = try await self.client.get(EtcdDrill.served, namespace, "quorate-access-probe") } catch {
            if error.code == .forbidden { return error }
            guard error.code == .notFound else { throw error }
        }
        return nil
    }

    /// False also if the namespace cannot be read.
    func isTerminating(_ namespace: String) async -> Bool {
        (try? await self.client.get(Self.namespaceKind, nil, namespace))?.isBeingDeleted == true
    }

    /// Releases the deleted clusters whose namespace is both terminating and forbidden.
    func releaseClustersOfTerminatingNamespaces() async {
        let held = self.state.withLock { state in
            state.known.filter { $0.value.document.isBeingDeleted && $0.value.document.finalizers.contains(membersFinalizer) }
        }
        for (namespace, clusters) in Dictionary(grouping: held, by: \.value.document.namespace) {
            guard (try? await self.accessRefusal(in: namespace)) != nil, await self.isTerminating(namespace) else { continue }
            for (key, _) in clusters { await self.turns.hold([key]) { await self.release(key) } }
        }
    }

    private func release(_ key: String) async {
        guard case .object(let type, let path) = KubernetesObjects.place(of: key),
            self.state.withLock({ $0.known[key] })?.document.isBeingDeleted == true
        else { return }
        do {
            try await self.remove(type, path, key)
            self.log.warning(
                """
                the finalizer of \(path.namespace)/\(path.name) was released, because its namespace is being deleted and the \
                operator has lost access to it: a final snapshot may be missing, and an adopted cluster may still list \
                its members
                """)
            self.state.withLock { _ = $0.behind.insert(key) }
            try await self.catchUp(key)
        } catch {
            self.log.warning("\(key) will be retried: \(error)")
        }
    }
}
