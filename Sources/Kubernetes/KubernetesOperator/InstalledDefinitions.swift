internal import KubernetesClient
internal import Platform
internal import Resources

/// The operator's CRDs in Kubernetes. `install.yaml` does not have them, so that deleting it deletes no cluster, and an
/// upgrade that applies only that file leaves it to the operator to update them.
struct InstalledDefinitions: Sendable {
    static let kind = KubernetesKind(
        "apiextensions.k8s.io", "v1", "CustomResourceDefinition", "customresourcedefinitions", isNamespaced: false)

    let client: KubernetesClient

    /// Updates all of them if one lacks a field, because the others may differ in their defaults and rules.
    /// An operator for some namespaces has no right to, and leaves them to their owner.
    /// - Returns: Whether they were updated.
    func update() async throws(KubernetesError) -> Bool {
        var (outdated, others) = ([DefinitionUpdate](), [DefinitionUpdate]())
        for update in DefinitionUpdate.all {
            let installed: Node?
            do throws(KubernetesError) { installed = try await self.client.get(Self.kind, nil, update.name) } catch {
                if error.code == .forbidden { return false }
                throw error
            }
            guard let installed else { continue }
            if update.isNeeded(by: installed) { outdated.append(update) } else { others.append(update) }
        }
        guard !outdated.isEmpty else { return false }
        // In this order, an interrupted update is noticed and repeated.
        for update in others + outdated { _ = try await self.client.merge(Self.kind, nil, update.name, update.patch) }
        return true
    }
}
