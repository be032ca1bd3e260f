internal import EtcdWire
internal import Platform

/// What recovery needs to know about a stored object. It is read without the schema, so it works for every kind.
package struct ObjectMetadata: Sendable, Hashable {
    /// An owner reference.
    package struct Owner: Sendable, Hashable {
        package var uid = ""
        package var kind = ""
        package var name = ""
    }

    /// The storage version, which the API server may not serve.
    package var apiVersion = ""
    package var kind = ""
    package var name = ""
    package var namespace = ""
    package var uid = ""
    /// Whether the object has a `deletionTimestamp`.
    package var isTerminating = false
    package var owners: [Owner] = []
    package var finalizers: [String] = []

    /// ``apiVersion`` without its group.
    var version: String { String(self.apiVersion.split(separator: "/").last ?? "") }

    /// Nil if the value is encrypted or is not a Kubernetes object. Damage outside the metadata may go unnoticed.
    package init?(_ value: [UInt8]) {
        guard value.count <= Limits.storedObject.size else { return nil }
        do {
            switch StorageEncoding(value) {
            case .protobuf: try self.read(ProtobufEnvelope(value))
            case .json: try self.read(Self.header(ofJSON: value))
            case .cbor: try self.read(CBORReader.read(value))
            case .encrypted, nil: return nil
            }
        } catch {
            return nil
        }
        guard !self.apiVersion.isEmpty, !self.kind.isEmpty else { return nil }
    }

    private mutating func read(_ envelope: ProtobufEnvelope) throws {
        self.apiVersion = envelope.apiVersion
        self.kind = envelope.kind
        var object = try ProtoReader(envelope.object)
        // Go writes fields in the order of their numbers.
        guard try object.nextField() == 1 else { throw ObjectDecodingError.notAnObject }
        var reader = try object.nested()
        while let number = try reader.nextField() {
            switch number {
            case 1: self.name = try reader.lossyString()
            case 3: self.namespace = try reader.lossyString()
            case 5: self.uid = try reader.lossyString()
            case 9: self.isTerminating = try !reader.bytes().isEmpty
            case 13: self.owners.append(try Self.owner(reader.nested()))
            case 14: self.finalizers.append(try reader.lossyString())
            default: try reader.skip()
            }
        }
    }

    private static func owner(_ reader: consuming ProtoReader) throws(WireError) -> Owner {
        var owner = Owner()
        while let number = try reader.nextField() {
            switch number {
            case 1: owner.kind = try reader.lossyString()
            case 3: owner.name = try reader.lossyString()
            case 4: owner.uid = try reader.lossyString()
            default: try reader.skip()
            }
        }
        return owner
    }

    private mutating func read(_ object: Node) throws(ObjectDecodingError) {
        guard let metadata = object["metadata"]?.mapping else { throw .notAnObject }
        self.apiVersion = object["apiVersion"]?.string ?? ""
        self.kind = object["kind"]?.string ?? ""
        self.name = metadata["name"]?.string ?? ""
        self.namespace = metadata["namespace"]?.string ?? ""
        self.uid = metadata["uid"]?.string ?? ""
        self.isTerminating = metadata["deletionTimestamp"]?.string != nil
        self.finalizers = metadata["finalizers"]?.sequence?.compactMap(\.string) ?? []
        self.owners = (metadata["ownerReferences"]?.sequence ?? []).map {
            Owner(uid: $0["uid"]?.string ?? "", kind: $0["kind"]?.string ?? "", name: $0["name"]?.string ?? "")
        }
    }

    /// Parses only the members that are needed. Most of an object is its spec, annotations and managed fields.
    private static func header(ofJSON value: [UInt8]) throws -> Node {
        func parse(_ members: [(key: String, value: ArraySlice<UInt8>)]) throws -> Mapping {
            Mapping(try members.map { ($0.key, try Node.read(stored: Array($0.value))) })
        }
        let members = try Self.members(["apiVersion", "kind", "metadata"], of: value[...])
        guard members.count == 3, let metadata = members.first(where: { $0.key == "metadata" }) else { return .null }
        let keys = ["name", "namespace", "uid", "deletionTimestamp", "finalizers", "ownerReferences"]
        var object = try parse(members.filter { $0.key != "metadata" })
        object["metadata"] = .mapping(try parse(Self.members(keys, of: metadata.value)))
        return .mapping(object)
    }

    /// Finds members of a JSON object by matching its quotes and brackets.
    static func members(
        _ keys: [String], of json: ArraySlice<UInt8>
    ) throws(ObjectDecodingError) -> [(key: String, value: ArraySlice<UInt8>)] {
        guard json.first(where: { $0 > 0x20 }) == UInt8(ascii: "{") else { throw .notAnObject }
        var members: [(key: String, value: ArraySlice<UInt8>)] = []
        var current: (key: String, start: Int)?
        var index = json.startIndex
        var lastString = index..<index
        var depth = 0
        while index < json.endIndex {
            switch Unicode.Scalar(json[index]) {
            case "\"":
                let start = index + 1
                index = start
                while index < json.endIndex, json[index] != UInt8(ascii: "\"") {
                    index += json[index] == UInt8(ascii: "\\") ? 2 : 1
                }
                lastString = start..<index
            case ":" where depth == 1: current = keys.first { $0.utf8.elementsEqual(json[lastString]) }.map { ($0, index + 1) }
            case "," where depth == 1, "}" where depth == 1:
                if let (key, start) = current.take() { members.append((key, json[start..<index])) }
                if json[index] == UInt8(ascii: ",") { break }
                guard json[(index + 1)...].allSatisfy({ $0 <= 0x20 }) else { throw .malformed }
                return members
            case "{", "[": depth += 1
            case "}", "]": depth -= 1
            default: break
            }
            index += 1
        }
        throw .malformed
    }
}
