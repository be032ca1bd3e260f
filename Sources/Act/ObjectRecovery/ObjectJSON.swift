internal import FoundationEssentials
internal import Runtimes

/// Encodes and decodes this module's requests, events and reports.
package enum ObjectJSON {
    /// One line, without its line break.
    package static func encode(_ value: some Encodable) -> [UInt8] { sortedJSON(value) }

    package static func decode<Value: Decodable>(_ type: Value.Type, _ bytes: [UInt8]) -> Value? {
        try? JSONDecoder().decode(type, from: Data(bytes))
    }
}
