internal import Platform

/// An object in its storage version, decoded so that it can be changed and encoded again without losing unknown fields.
struct StoredObject {
    private static let nonContent =
        [["status"], ["apiVersion"], ["kind"]]
        + [
            "name", "namespace", "uid", "resourceVersion", "generation", "selfLink", "creationTimestamp", "deletionTimestamp",
            "deletionGracePeriodSeconds", "managedFields",
        ].map { ["metadata", $0] }

    /// The value that was decoded.
    let value: [UInt8]
    /// The object, with sorted keys.
    var node: Node
    var encoder = ProtobufEncoder()

    init(_ value: [UInt8]) throws(ObjectDecodingError) {
        guard value.count <= Limits.storedObject.size else { throw .tooLarge }
        self.value = value
        switch StorageEncoding(value) {
        case nil: throw .notAnObject
        case .encrypted: throw .encrypted
        case .json, .cbor: self.node = try Node.read(stored: value).sortingKeys()
        case .protobuf:
            var decoder = ProtobufDecoder(isLossless: true)
            self.node = try decoder.decode(value).sortingKeys()
            self.encoder = decoder.encoder ?? ProtobufEncoder()
        }
        guard !self.apiVersion.isEmpty, !self.kind.isEmpty, self.node["metadata"]?.mapping != nil else { throw .notAnObject }
    }

    var apiVersion: String { self.node["apiVersion"]?.string ?? "" }
    var kind: String { self.node["kind"]?.string ?? "" }
    var generation: Node? { self.node["metadata"]?["generation"] }
    var isProtobuf: Bool { StorageEncoding(self.value) == .protobuf }
    /// Nil unless the kind is in the table of built-in kinds.
    var message: String? { ProtobufSchema.builtIn.kinds["\(self.apiVersion)/\(self.kind)"] }

    /// The object without its status, its identity and the metadata that the API server maintains.
    var content: Node { Self.content(of: self.node) }

    static func content(of object: Node) -> Node { Self.nonContent.reduce(into: object) { $0[path: $1] = nil } }

    mutating func replaceContent(with content: Node) {
        self.node = Self.nonContent.reduce(into: content) { $0[path: $1] = self.node[path: $1] }.sortingKeys()
    }

    /// Raises the generation as the API server's update strategies do. An object without a generation gets none.
    mutating func advanceGeneration(from previous: StoredObject) {
        var watched = (self.node.entries + previous.node.entries).filter { $0.key != "metadata" }.map { [$0.key] }
        switch self.message == nil ? "" : self.kind {
        case "Deployment": watched.append(["metadata", "annotations"])
        case "EndpointSlice": watched.append(["metadata", "labels"])
        case "DaemonSet" where self.node["spec"]?["template"] != previous.node["spec"]?["template"]:
            // The controller takes pods with the current template generation for up to date, whatever their template.
            let path = ["metadata", "annotations", "deprecated.daemonset.template.generation"]
            if let number = self.node[path: path]?.string.flatMap({ Int64($0) }), number < .max {
                self.node[path: path] = .string(String(number + 1))
            }
        default: break
        }
        guard let generation = self.generation?.int, generation < Int64.max,
            watched.contains(where: { self.node[path: $0] != previous.node[path: $0] })
        else { return }
        self.node[path: ["metadata", "generation"]] = .int(generation + 1)
    }

    /// Encodes ``node`` in the encoding of ``value``, and verifies that the result decodes to it.
    func encoded() throws -> [UInt8] {
        let node = self.node.sortingKeys()
        var bytes: [UInt8]
        switch StorageEncoding(self.value) {
        case .protobuf:
            var envelope = try ProtobufFields(self.value.dropFirst(4))
            envelope.set(2, to: [try self.encoder.message(node, type: self.message ?? "UnknownKind")])
            bytes = self.value.prefix(4) + envelope.bytes
        case .cbor:
            var writer = CBORWriter()
            try writer.write(node)
            bytes = self.value.prefix(3) + writer.bytes
        default:
            bytes = node.json()
            if self.value.last == UInt8(ascii: "\n") { bytes.append(UInt8(ascii: "\n")) }
        }
        guard try Self.withoutNulls(StoredObject(bytes).node) == Self.withoutNulls(node) else {
            throw ObjectDecodingError.malformed
        }
        return bytes
    }

    /// Protobuf does not distinguish null from absent.
    private static func withoutNulls(_ node: Node) -> Node {
        if let elements = node.sequence { return .sequence(elements.map(Self.withoutNulls)) }
        guard node.mapping != nil else { return node }
        return .mapping(Mapping(node.entries.filter { !$0.value.isNull }.map { ($0.key, Self.withoutNulls($0.value)) }))
    }
}
