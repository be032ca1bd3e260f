/// An order to end the care for a cluster, whose members run on: an annotation with the cluster's own uid, so that a copy of
/// its object orders nothing.
public enum ReleaseOrder {
    public static let annotation = "requests.quorate.dev/release"

    /// Whether an object has the order.
    public static func isGiven(to metadata: ObjectMeta) -> Bool {
        !metadata.uid.isEmpty && metadata.annotations[Self.annotation] == metadata.uid
    }
}
