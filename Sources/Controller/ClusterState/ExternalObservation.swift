/// What is known of an external cluster besides its members' status and its member list.
package struct ExternalObservation: Sendable, Hashable {
    /// The revision of a linearizable read, which shows that there is quorum; nil if none succeeded.
    package var revision: Int64?
    /// Whether kube-apiserver compacts the cluster.
    package var isCompactedByKubernetes = false
    /// Why no read succeeded: a sentence without its full stop.
    package var failure: String?
    /// The IDs of other clusters that respond at endpoints of the spec, by endpoint.
    package var otherClusters: [String: UInt64] = [:]

    package init() {}
}
