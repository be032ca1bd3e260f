/// The format in which the API server stored a value.
package enum StorageEncoding: Sendable, Hashable {
    case protobuf, json, cbor
    /// Encrypted at rest, metadata included. The key ID is `PROVIDER:VERSION:NAME`, such as `aescbc:v1:key1`.
    case encrypted(keyID: String)

    /// Recognizes the format by its first bytes, without checking the rest.
    package init?(_ value: [UInt8]) {
        if value.starts(with: "k8s\0".utf8) {
            self = .protobuf
        } else if value.first == UInt8(ascii: "{") {
            self = .json
        } else if value.starts(with: [0xD9, 0xD9, 0xF7]) {
            self = .cbor
        } else if value.starts(with: "k8s:enc:".utf8) {
            let header = value.dropFirst(8).prefix(512).prefix { $0 >= 0x20 && $0 != 0x7F }
            let parts = header.split(separator: UInt8(ascii: ":"), maxSplits: 3, omittingEmptySubsequences: false)
            guard parts.count == 4 else { return nil }
            self = .encrypted(keyID: String(decoding: header[..<parts[2].endIndex], as: UTF8.self))
        } else {
            return nil
        }
    }
}

/// Why a stored value cannot be decoded. It never quotes the value, which may be secret.
package enum ObjectDecodingError: Error, Hashable, CustomStringConvertible {
    case notAnObject, encrypted, tooLarge, malformed

    package var description: String {
        switch self {
        case .notAnObject: "the value is not a Kubernetes object"
        case .encrypted: "the value is encrypted at rest; it can be recovered, but only the API server can read it"
        case .tooLarge: "the value is too large to decode"
        case .malformed: "the value is damaged, or its structure exceeds the decoder's limits"
        }
    }
}
