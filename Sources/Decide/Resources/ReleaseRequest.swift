/// A request to stop managing a cluster and leave its members running. The annotation holds the cluster's uid, so it has no
/// effect on a copy of the object.
package enum ReleaseRequest {
    package static let annotation = "requests.quorate.dev/release"

    /// Whether an object has the order.
    package static func isGiven(to metadata: ObjectMeta) -> Bool {
        !metadata.uid.isEmpty && metadata.annotations[Self.annotation] == metadata.uid
    }
}
