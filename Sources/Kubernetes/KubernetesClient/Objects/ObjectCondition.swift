internal import YAML

/// An entry of `status.conditions`.
package struct ObjectCondition: Sendable {
    package let type: String
    package let status: String?
    package let message: String?

    static func all(of object: Node) -> [ObjectCondition] {
        (object["status"]?["conditions"]?.sequence ?? []).map {
            ObjectCondition(type: $0["type"]?.string ?? "", status: $0["status"]?.string, message: $0["message"]?.string)
        }
    }
}
