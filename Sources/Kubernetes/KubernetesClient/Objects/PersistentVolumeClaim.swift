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
        guard let text = quantity.string else { return nil }
        let digits = text.prefix { $0.isASCII && ($0.isNumber || $0 == ".") }
        let powers: [Substring: Double] = [
            "": 1, "k": 1e3, "M": 1e6, "G": 1e9, "T": 1e12, "P": 1e15, "Ki": 0x1p10, "Mi": 0x1p20, "Gi": 0x1p30, "Ti": 0x1p40,
            "Pi": 0x1p50,
        ]
        guard let power = powers[text.dropFirst(digits.count)] else { return nil }
        if power == 1, let number = Int64(digits) { return number }
        return Double(digits).flatMap { Int64(exactly: ($0 * power).rounded(.down)) }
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
