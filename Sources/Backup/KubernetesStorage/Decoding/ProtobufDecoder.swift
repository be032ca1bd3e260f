internal import EtcdWire
internal import Platform

/// Converts a protobuf object to its JSON form.
struct ProtobufDecoder {
    private static let maxReports = 100
    /// Some messages contain themselves, so the schema does not bound the recursion.
    private static let maxDepth = 32

    private(set) var unknown: [String] = []
    /// Whether any of that is outside the object's status.
    private(set) var lacksContent = false
    private var path: [String] = []
    private var nodes = 0
    /// Collects what is needed to encode the result again. If set, unknown fields become members of the result.
    private(set) var encoder: ProtobufEncoder?

    init(isLossless: Bool = false) {
        self.encoder = isLossless ? ProtobufEncoder() : nil
    }

    mutating func decode(_ value: [UInt8]) throws(ObjectDecodingError) -> Node {
        do {
            let envelope = try ProtobufEnvelope(value)
            let type = ProtobufSchema.builtIn.kinds["\(envelope.apiVersion)/\(envelope.kind)"]
            if type == nil {
                let name = "\(pathComponent(envelope.kind)) of \(pathComponent(envelope.apiVersion))"
                self.unknown.append("The kind \(name) is unknown, so only its metadata is shown.")
                self.lacksContent = true
            }
            var object = try self.message(type ?? "UnknownKind", ProtoReader(envelope.object))
            object["apiVersion"] = .string(envelope.apiVersion)
            object["kind"] = .string(envelope.kind)
            return .mapping(object)
        } catch {
            throw error as? ObjectDecodingError ?? .malformed
        }
    }

    /// An absent field gets no zero value. Go writes every field that is not nil, so its writer did not know that field.
    private mutating func message(_ type: String, _ reader: consuming ProtoReader) throws -> Mapping {
        guard self.path.count <= Self.maxDepth else { throw ObjectDecodingError.malformed }
        let schema = ProtobufSchema.builtIn.messages[type] ?? .init()
        var result = Mapping(schema.nullable.map { ($0, .null) })
        var lists: [String: [Node]] = [:]
        var maps: [String: Mapping] = [:]
        while let number = try reader.nextField() {
            self.nodes += 1
            guard self.nodes <= Limits.storedObject.nodes else { throw ObjectDecodingError.tooLarge }
            guard let field = schema.fields[number] else {
                if self.encoder == nil {
                    try self.skipUnknown(number, &reader)
                } else {
                    let name = ProtobufEncoder.unknownPrefix(of: type) + String(number)
                    lists[name, default: []].append(.string(Base64.encode(try reader.skipped())))
                }
                continue
            }
            self.path.append(field.isRepeated ? field.name + "[]" : field.name)
            defer { self.path.removeLast() }
            if field.isMap {
                let (key, value) = try self.mapEntry(field, reader.nested())
                maps[field.name, default: Mapping()][key] = value
                continue
            }
            let value = try self.value(field, &reader)
            if field.isRepeated {
                lists[field.name, default: []].append(value)
            } else if field.name.isEmpty {
                for entry in value.entries { result[entry.key] = entry.value }
            } else {
                result[field.name] = field.omitsZero && Self.zeros.contains(value) ? nil : value
            }
        }
        for name in lists.keys.sorted() { result[name] = lists[name].map(Node.sequence) }
        for name in maps.keys.sorted() { result[name] = maps[name].map(Node.mapping) }
        return result
    }

    private static let zeros: [Node] = ["", 0, false, .null]

    private mutating func mapEntry(_ field: ProtobufSchema.Field, _ reader: consuming ProtoReader) throws -> (String, Node) {
        var key = ""
        var value: Node = field.scalar == .string || field.scalar == .bytes ? "" : .null
        while let number = try reader.nextField() {
            switch number {
            case 1: key = try self.string(&reader)
            case 2: value = try self.value(field, &reader)
            default: try self.skipUnknown(number, &reader)
            }
        }
        return (key, value)
    }

    private mutating func value(_ field: ProtobufSchema.Field, _ reader: inout ProtoReader) throws -> Node {
        switch field.scalar {
        case nil: .mapping(try self.message(field.type, reader.nested()))
        case .string: .string(try self.string(&reader))
        case .bytes: .string(Base64.encode(try reader.bytes()))
        case .bool: .bool(try reader.bool())
        case .integer: .int(try reader.int64())
        case let scalar?: try self.remembered(scalar, reader.bytes())
        }
    }

    private func string(_ reader: inout ProtoReader) throws -> String {
        try self.encoder == nil ? reader.lossyString() : reader.string()
    }

    private mutating func remembered(_ type: ProtobufSchema.Scalar, _ bytes: [UInt8]) throws -> Node {
        let node = try self.wrapped(type, ProtoReader(bytes))
        self.encoder?.originals[.init(type: type, node: node.sortingKeys())] = bytes
        return node
    }

    /// Reads a type that is a message in protobuf only.
    private mutating func wrapped(_ type: ProtobufSchema.Scalar, _ reader: consuming ProtoReader) throws -> Node {
        var first: Int64?
        var second: Int64 = 0
        var values: [Node] = []
        while let number = try reader.nextField() {
            switch (type, number) {
            case (.time, 1), (.microTime, 1), (.intOrString, 1): first = try reader.int64()
            case (.time, 2), (.microTime, 2), (.intOrString, 2): second = try reader.int64()
            case (.quantity, 1), (.stringList, 1), (.intOrString, 3): values.append(.string(try reader.lossyString()))
            case (.embeddedJSON, 1):
                let bytes = try reader.bytes()
                values = bytes.isEmpty ? [] : [try .read(stored: bytes)]
            default: try self.skipUnknown(number, &reader)
            }
        }
        return switch type {
        case .time, .microTime: try first.map { try Self.time($0, nanoseconds: type == .time ? nil : second) } ?? .null
        case .intOrString: first == 1 ? values.last ?? "" : .int(second)
        case .stringList: .sequence(values)
        default: values.last ?? .null
        }
    }

    /// Formats the years 0 to 9999, most of which a `Timestamp` cannot hold.
    private static func time(_ seconds: Int64, nanoseconds: Int64?) throws(ObjectDecodingError) -> Node {
        guard (-62_167_219_200..<253_402_300_800).contains(seconds), (0..<1_000_000_000).contains(nanoseconds ?? 0) else {
            throw .malformed
        }
        func pad(_ value: Int, _ width: Int = 2) -> Substring { String(1_000_000 + value).suffix(width) }
        let time = CivilTime(secondsSinceEpoch: seconds)
        let date = "\(pad(time.year, 4))-\(pad(time.month))-\(pad(time.day))"
        let fraction = nanoseconds.map { ".\(pad(Int($0) / 1000, 6))" } ?? ""
        return .string("\(date)T\(pad(time.hour)):\(pad(time.minute)):\(pad(time.second))\(fraction)Z")
    }

    private mutating func skipUnknown(_ number: Int, _ reader: inout ProtoReader) throws(WireError) {
        try reader.skip()
        if self.path.first(where: { !$0.isEmpty }) != "status" { self.lacksContent = true }
        guard self.unknown.count <= Self.maxReports else { return }
        let path = self.path.filter { !$0.isEmpty }.joined(separator: ".")
        let report = "Field \(number) of \(path.isEmpty ? "the object" : path) is unknown, and is not shown."
        guard !self.unknown.contains(report) else { return }
        self.unknown.append(self.unknown.count < Self.maxReports ? report : "More fields are unknown.")
    }
}
