/// A runtime whose members' data can be deleted together with the cluster's Kubernetes namespace.
package protocol NamespacedRuntime: Sendable {
    /// Whether the cluster's data goes with its namespace, which is being deleted.
    /// - Throws: If that cannot be determined now.
    func isLostWithNamespace(_ cluster: RuntimeConfiguration) async throws(RuntimeError) -> Bool
}
