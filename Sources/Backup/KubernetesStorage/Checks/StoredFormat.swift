internal import EtcdWire

/// Something that kube-apiserver must support in order to read a value. Its configuration is not in etcd, so the only evidence
/// is that a current object of the same resource needs it too.
package enum StoredFormat: Sendable, Hashable {
    /// Needs the `identity` provider, if the resource is encrypted at rest.
    case plaintext
    /// `PROVIDER:VERSION:NAME`. For KMS v2, the ID of the plugin's key follows.
    case encrypted(key: String)
    /// An alpha `apiVersion` of a built-in kind. Later releases need not be able to decode it.
    case alphaVersion(String)
    /// Not a Kubernetes object.
    case unrecognized

    /// What the current objects of a resource show about a format.
    package enum Usage: Sendable, Hashable {
        case used, unused
        /// The resource has no objects.
        case unknown
    }

    /// The formats of a value. The first is how it is encrypted, if at all.
    package static func all(of value: [UInt8], in resource: APIResource) -> [StoredFormat] {
        Self.all(encryptionKey: Self.encryptionKey(of: value), metadata: ObjectMetadata(value), in: resource)
    }

    static func all(encryptionKey: String?, metadata: ObjectMetadata?, in resource: APIResource) -> [StoredFormat] {
        if let encryptionKey { return [.encrypted(key: encryptionKey)] }
        guard let metadata else { return [.unrecognized] }
        let version = metadata.version.drop { $0 == "v" || $0.isNumber }
        return [.plaintext] + (resource.kind != nil && version.hasPrefix("alpha") ? [.alphaVersion(metadata.apiVersion)] : [])
    }

    /// Nil unless the value is encrypted.
    static func encryptionKey(of value: [UInt8]) -> String? {
        guard case .encrypted(let name)? = StorageEncoding(value) else { return nil }
        guard name.hasPrefix("kms:v2:") else { return name }
        // A KMS key is rotated under the same provider name. Its ID is field 2 of the message that follows the prefix.
        guard var reader = try? ProtoReader(value.dropFirst("k8s:enc:".utf8.count + name.utf8.count + 1)) else { return name }
        while let number = try? reader.nextField() {
            if number == 2, let id = try? reader.bytes() {
                return "\(name):" + String(decoding: id.prefix(1024).filter { (0x20..<0x7F).contains($0) }, as: UTF8.self)
            }
            guard (try? reader.skip()) != nil else { break }
        }
        return name
    }
}
