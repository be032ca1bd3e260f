/// Where a cluster's members run. It is chosen when the cluster is made, and stays.
package enum RuntimeKind: String, Sendable, Hashable, CaseIterable {
    /// As processes of the controller's own machine.
    case processes
    /// On machines with agents.
    case hosts
    /// In pods of Kubernetes, one for each member, with an agent as its first process.
    case pods
}
