internal import Platform

/// An entry of `status.conditions`.
package struct ObjectCondition: Sendable {
    /// The types of Kubernetes' own conditions that the operator reads.
    package enum Kind: String {
        case ready = "Ready"
        case podScheduled = "PodScheduled"
        case fileSystemResizePending = "FileSystemResizePending"
    }

    package let type: String
    package var kind: Kind? { Kind(rawValue: self.type) }
    package let status: String?
    package let message: String?

    static func all(of object: Node) -> [ObjectCondition] {
        (object["status"]?["conditions"]?.sequence ?? []).map {
            ObjectCondition(type: $0["type"]?.string ?? "", status: $0["status"]?.string, message: $0["message"]?.string)
        }
    }
}
