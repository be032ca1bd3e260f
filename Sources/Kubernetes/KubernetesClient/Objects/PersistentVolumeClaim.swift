package import Platform

/// The fields of a PersistentVolumeClaim that the operator reads. Sizes are in bytes.
package struct PersistentVolumeClaim: Sendable {
    private let node: Node

    package init(_ node: Node) { self.node = node }

    package var isBound: Bool { self.node["status"]?["phase"]?.string == "Bound" }
    package var isLost: Bool { self.node["status"]?["phase"]?.string == "Lost" }
    package var capacity: Int64? { (self.node["status"]?["capacity"]?["storage"]).flatMap(Self.bytes) }
    package var requestedSize: Int64? { (self.node["spec"]?["resources"]?["requests"]?["storage"]).flatMap(Self.bytes) }
    /// The name of its PersistentVolume; nil until it has one.
    package var volumeName: String? { self.node["spec"]?["volumeName"]?.string.flatMap { $0.isEmpty ? nil : $0 } }
    package var storageClassName: String? { self.node["spec"]?["storageClassName"]?.string }
    package var conditions: [ObjectCondition] { ObjectCondition.all(of: self.node) }

    /// A quantity as Kubernetes writes it: `10Gi`, `10737418240`, `1500M`
    package static func bytes(_ quantity: Node) -> Int64? {
        if let number = quantity.int { return Int64(exactly: number) }
        guard let text = quantity.string, let billionths = Quantity(text)?.billionths else { return nil }
        return Int64(exactly: billionths / Quantity.one)
    }
}

/// The fields of a StorageClass that the operator reads, with Kubernetes' defaults.
package struct StorageClass: Sendable {
    private let node: Node

    package init(_ node: Node) { self.node = node }

    package var deletesVolumes: Bool { self.node["reclaimPolicy"]?.string ?? "Delete" == "Delete" }
    package var bindsImmediately: Bool { self.node["volumeBindingMode"]?.string ?? "Immediate" == "Immediate" }
    package var allowsExpansion: Bool { self.node["allowVolumeExpansion"]?.bool == true }
}
