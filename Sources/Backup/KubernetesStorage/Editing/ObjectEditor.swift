internal import Platform

/// Changes a few fields of a stored value in its own encoding. The rest keeps its bytes, including what the schema lacks.
package struct ObjectEditor {
    /// Finalizers that a deletion adds.
    private static let deletionFinalizers = ["foregroundDeletion", "orphan", "customresourcecleanup.apiextensions.k8s.io"]

    package private(set) var value: [UInt8]

    package init(_ value: [UInt8]) {
        self.value = value
    }

    /// Undoes what a deletion did to the object, and keeps every other change.
    /// - Parameter earlier: A version from before the deletion. The finalizers that were removed since come back.
    package mutating func cancelDeletion(earlier: [UInt8]) throws(ObjectDecodingError) {
        guard let metadata = ObjectMetadata(self.value) else { throw .notAnObject }
        let before = ObjectMetadata(earlier)?.finalizers ?? []
        let finalizers = before + metadata.finalizers.filter { !before.contains($0) && !Self.deletionFinalizers.contains($0) }
        try self.set("metadata", 1, [("deletionTimestamp", 9, nil), ("deletionGracePeriodSeconds", 10, nil)])
        try self.set("metadata", 1, [("finalizers", 14, finalizers.isEmpty ? nil : .sequence(finalizers.map(Node.string)))])
        switch (metadata.apiVersion, metadata.kind) {
        case ("v1", "Namespace"):
            let original = try? DecodedObject(earlier, revision: nil).node
            if let finalizers = original.map({ $0["spec"]?["finalizers"] }) ?? .sequence(["kubernetes"]) {
                try self.set("spec", 2, [("finalizers", 1, finalizers)])
            }
            // All conditions of a namespace describe the progress of its deletion.
            guard try DecodedObject(self.value, revision: nil).node["status"] != nil else { return }
            try self.set("status", 3, [("phase", 1, "Active"), ("conditions", 2, nil)])
        case (let version, "CustomResourceDefinition") where version.hasPrefix("apiextensions.k8s.io/"):
            try self.editMember("status") { status in
                guard let conditions = status["conditions"]?.sequence else { return }
                status[path: ["conditions"]] = .sequence(conditions.filter { $0["type"]?.string != "Terminating" })
            }
        default: break
        }
    }

    /// Sets the reclaim policy of a PersistentVolume to `Retain`.
    package mutating func retainVolume() throws(ObjectDecodingError) {
        try self.set("spec", 2, [("persistentVolumeReclaimPolicy", 5, "Retain")])
    }

    /// Sets or removes fields of a top-level member. Each is given by its JSON name and its protobuf number.
    /// - Parameter fields: A value is a string or a list of strings; nil removes the field.
    private mutating func set(
        _ member: String, _ number: Int, _ fields: [(name: String, number: Int, value: Node?)]
    ) throws(ObjectDecodingError) {
        guard StorageEncoding(self.value) == .protobuf else {
            return try self.editMember(member) { node in
                for field in fields { node[path: [field.name]] = field.value }
            }
        }
        do {
            var envelope = try ProtobufFields(self.value.dropFirst(4))
            try envelope.edit(2) { object in
                try object.edit(number) { message in
                    for field in fields {
                        let values: [Node] = field.value.map { $0.sequence ?? [$0] } ?? []
                        message.set(field.number, to: values.compactMap(\.string).map { Array($0.utf8) })
                    }
                }
            }
            self.value = Array(self.value.prefix(4)) + envelope.bytes
        } catch {
            throw .malformed
        }
    }

    /// Changes a top-level member of a JSON or CBOR object. JSON gets the member if it lacks it.
    private mutating func editMember(_ name: String, _ body: (inout Node) -> Void) throws(ObjectDecodingError) {
        switch StorageEncoding(self.value) {
        case .json:
            let found = try ObjectMetadata.members([name], of: self.value[...]).last?.value
            var node: Node = .mapping([:])
            if let found { node = try .read(stored: Array(found)) }
            let original = node
            body(&node)
            guard node != original else { return }
            if let range = found?.indices {
                self.value.replaceSubrange(range, with: node.json())
            } else {
                self.value.insert(contentsOf: Array("\"\(name)\":".utf8) + node.json() + Array(",".utf8), at: 1)
            }
        case .cbor:
            let found = try CBORReader.member(name, of: self.value)
            var node = found.node
            body(&node)
            var writer = CBORWriter()
            try writer.write(node)
            self.value.replaceSubrange(found.range, with: writer.bytes)
        case .encrypted: throw .encrypted
        case .protobuf, nil: throw .notAnObject
        }
    }
}
