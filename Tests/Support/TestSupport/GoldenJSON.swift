internal import FoundationEssentials

/// Checks that a stored or transmitted type reads `text`, and writes the same JSON again. The text must have each optional
/// property of the type itself, so that no name is left unpinned. For an enum, give an array with each case.
///
/// Files and running programs of earlier versions use these names. To rename a property, keep its name in `CodingKeys`, and
/// leave the text alone. A new property must be optional.
/// - Returns: The text, for the types that contain this one.
@discardableResult
package func golden<Value: Codable>(_ type: Value.Type, _ text: String) throws -> String {
    let value = try JSONDecoder().decode(type, from: Data(text.utf8))
    let missing = nilProperties(of: value, named: "\(type)", isNested: false)
    guard missing.isEmpty else { throw GoldenMismatch(description: "the golden JSON lacks \(missing)") }
    let written = try JSONEncoder().encode(value)
    guard try JSONDecoder().decode(JSON.self, from: written) == JSONDecoder().decode(JSON.self, from: Data(text.utf8)) else {
        throw GoldenMismatch(description: "\(type) reads \(text), but writes \(String(decoding: written, as: UTF8.self))")
    }
    return text
}

/// A type that no longer agrees with its golden JSON.
package struct GoldenMismatch: Error, CustomStringConvertible {
    package let description: String
}

/// Leaves out nested structs, which have their own golden JSON.
private func nilProperties(of value: Any, named name: String, isNested: Bool) -> [String] {
    let mirror = Mirror(reflecting: value)
    if mirror.displayStyle == .struct, isNested { return [] }
    if mirror.displayStyle == .optional, mirror.children.isEmpty { return [name] }
    return mirror.children.flatMap { nilProperties(of: $0.value, named: "\(name).\($0.label ?? "")", isNested: true) }
}

/// Compares documents whatever their spaces and the order of their keys.
private enum JSON: Decodable, Equatable {
    case bool(Bool)
    case number(Int64)
    case string(String)
    case array([JSON])
    case object([String: JSON])

    init(from decoder: any Decoder) throws {
        let container = try decoder.singleValueContainer()
        if let value = try? container.decode(Bool.self) {
            self = .bool(value)
        } else if let value = try? container.decode(Int64.self) {
            self = .number(value)
        } else if let value = try? container.decode(String.self) {
            self = .string(value)
        } else if let value = try? container.decode([JSON].self) {
            self = .array(value)
        } else {
            self = .object(try container.decode([String: JSON].self))
        }
    }
}
