/// Checks that kube-apiserver can read a value. A single one that it cannot read fails every list of the resource, and keeps a
/// restarted kube-apiserver from becoming ready.
extension ObjectCheck {
    static let encryption = ObjectCheck("encryption", handlesUnreadable: true) { write in
        guard write.addsContent, let format = write.object.formats.first, format != .unrecognized else { return [] }
        let key = write.object.key
        let siblings = ObjectLookup.format(format, among: ObjectListing(key.resource, beside: key))
        return format == .plaintext ? [siblings, .format(format, among: ObjectListing(.namespaces, beside: key))] : [siblings]
    } _: { write, cluster in
        guard write.addsContent, let format = write.object.formats.first else { return nil }
        let key = write.object.key
        let usage = cluster.usage(of: format, beside: key)
        let consequence = "one object that kube-apiserver cannot read makes every list of \(key.resource) fail"
        if case .encrypted(let name) = format, usage == .unused {
            return "no current object of its kind uses its encryption key \(name), and \(consequence). "
                + "If the key is still configured, add --allow-unused-key"
        }
        // Namespaces are normally encrypted only by a wildcard, which also covers the resources that have no objects.
        let isAllEncrypted = cluster.formats[ObjectListing(.namespaces, beside: key)]?[.plaintext] == .unused
        guard format == .plaintext, usage == .unused || usage == .unknown && isAllEncrypted else { return nil }
        return "it is plaintext among encrypted objects, and \(consequence). Apply the output of `objects get --for-apply`, "
            + "or add --allow-unused-key if the identity provider is still configured"
    }

    static let format = ObjectCheck("format", handlesUnreadable: true) { write in
        let key = write.object.key
        return Self.doubtfulFormats(write).map { .format($0, among: ObjectListing(key.resource, beside: key)) }
    } _: { write, cluster in
        let key = write.object.key
        guard let format = Self.doubtfulFormats(write).first, cluster.usage(of: format, beside: key) == .unused else {
            return nil
        }
        guard case .alphaVersion(let version) = format else {
            return "its value is not a Kubernetes object, and would make every list of \(key.resource) fail"
        }
        return "it is stored as \(version), which no current object of its kind uses, and which kube-apiserver may no longer "
            + "decode. Edit and apply the output of `objects get --for-apply`"
    }

    private static func doubtfulFormats(_ write: ProposedWrite) -> [StoredFormat] {
        guard write.addsContent, write.object.encryptionKey == nil else { return [] }
        return write.object.formats.filter { $0 != .plaintext }
    }
}
