package import Platform

/// The `metadata` that every Kubernetes object has.
extension Node {
    package var name: String { self["metadata"]?["name"]?.string ?? "" }
    package var namespace: String { self["metadata"]?["namespace"]?.string ?? "" }
    package var uid: String { self["metadata"]?["uid"]?.string ?? "" }
    package var resourceVersion: String? { self["metadata"]?["resourceVersion"]?.string }
    package var finalizers: [String] { (self["metadata"]?["finalizers"]?.sequence ?? []).compactMap(\.string) }
    /// `shop/orders-1`
    package var objectKey: String { "\(self.namespace)/\(self.name)" }
    package var isBeingDeleted: Bool { !(self["metadata"]?["deletionTimestamp"]?.isNull ?? true) }
    /// The uid of the object that controls this one.
    package var controller: String? {
        self["metadata"]?["ownerReferences"]?.sequence?.first { $0["controller"]?.bool == true }?["uid"]?.string
    }

    package func label(_ key: String) -> String? { self["metadata"]?["labels"]?[key]?.string }
    package func annotation(_ key: String) -> String? { self["metadata"]?["annotations"]?[key]?.string }

    /// A field of a Secret; nil if it is missing or not base64.
    package func secretData(_ name: String) -> [UInt8]? { self["data"]?[name]?.string.flatMap { Base64.decode($0.utf8) } }
}
