internal import Platform
internal import Synchronization

/// Reads a value by its schema: drops unknown fields, fills in defaults, and notes each fault.
struct SchemaReader {
    /// Kinds in Go take null for nothing; custom resources refuse it.
    var dropsNull: Bool
    private(set) var faults: [Refusal.Cause] = []
    /// Fields that no schema has.
    private(set) var unknown: [String] = []

    init(dropsNull: Bool) { self.dropsNull = dropsNull }

    mutating func read(_ value: Node, _ schema: Schema, at path: String) -> Node {
        if value.isNull, schema.isNullable || schema.type == nil { return value }
        guard Self.fits(value, schema) else {
            let type = schema.isIntOrString ? "integer or string" : schema.type ?? "object"
            self.fault("FieldValueTypeInvalid", path, "Invalid value: must be of type \(type)")
            return value
        }
        self.checkValue(value, schema, path)
        switch value.value {
        case .mapping(let mapping): return .mapping(self.read(mapping, schema, path))
        case .sequence(let elements):
            let read = elements.enumerated().map { self.read($1, schema.items, at: "\(path)[\($0)]") }
            self.checkElements(read, schema, path)
            return .sequence(read)
        default: return value
        }
    }

    private mutating func read(_ mapping: Mapping, _ schema: Schema, _ path: String) -> Mapping {
        let prefix = path.isEmpty ? "" : path + "."
        var result: Mapping = [:]
        for entry in mapping.entries {
            guard let inner = schema.property(entry.key) else {
                if schema.keepsUnknown { result[entry.key] = entry.value } else { self.unknown.append(prefix + entry.key) }
                continue
            }
            let isNothing = entry.value.isNull && !inner.isNullable && (self.dropsNull || inner.node["default"] != nil)
            if !isNothing { result[entry.key] = self.read(entry.value, inner, at: prefix + entry.key) }
        }
        for entry in schema.node["properties"]?.mapping?.entries ?? [] where result[entry.key] == nil {
            guard let value = entry.value["default"] else { continue }
            result[entry.key] = self.read(value, Schema(node: entry.value), at: prefix + entry.key)
        }
        for name in schema.node["required"]?.sequence?.compactMap(\.string) ?? [] where result[name] == nil {
            self.fault("FieldValueRequired", prefix + name, "Required value")
        }
        return result
    }

    private static func fits(_ value: Node, _ schema: Schema) -> Bool {
        if schema.isIntOrString { return value.int != nil || value.string != nil }
        switch (schema.type, value.value) {
        case (nil, _), ("string", .string), ("boolean", .bool), ("integer", .int), ("number", .int), ("number", .float),
            ("array", .sequence), ("object", .mapping):
            return true
        default: return false
        }
    }

    private mutating func checkValue(_ value: Node, _ schema: Schema, _ path: String) {
        func limit(_ name: String) -> Int128? { schema.node[name]?.int }
        if let allowed = schema.node["enum"]?.sequence, !allowed.contains(value) {
            self.fault("FieldValueNotSupported", path, "Unsupported value")
        }
        if let number = value.int, !schema.isIntOrString {
            let isOut = limit("minimum").map { number < $0 } == true || limit("maximum").map { number > $0 } == true
            let isWide = schema.node["format"] == "int32" ? Int32(exactly: number) == nil : Int64(exactly: number) == nil
            if isOut || isWide { self.fault("FieldValueInvalid", path, "Invalid value: \(number): out of range") }
        }
        guard let text = value.string else { return }
        self.checkSize(text.unicodeScalars.count, limit("minLength"), limit("maxLength"), path)
        if let pattern = schema.node["pattern"]?.string, Self.violates(pattern, text) {
            self.fault("FieldValueInvalid", path, "Invalid value: \"\(text)\": should match '\(pattern)'")
        }
        if !Self.hasFormat(text, schema.node["format"]?.string) {
            self.fault(
                "FieldValueTypeInvalid", path, "Invalid value: \"\(text)\": is no \(schema.node["format"]?.string ?? "")")
        }
    }

    /// Results by pattern and text. Every update validates the same values again, and compiling a pattern is slow.
    private static let violations = Mutex<[[String]: Bool]>([:])

    private static func violates(_ pattern: String, _ text: String) -> Bool {
        let key = [pattern, text]
        if let known = Self.violations.withLock({ $0[key] }) { return known }
        let isViolated = (try? Regex(pattern))?.firstMatchExists(in: text) == false
        Self.violations.withLock { $0[key] = isViolated }
        return isViolated
    }

    private static func hasFormat(_ text: String, _ format: String?) -> Bool {
        switch format {
        case "date-time": Timestamp(rfc3339: text) != nil
        // Go reads these with exactly six digits behind the point.
        case "micro-time": Timestamp(rfc3339: text) != nil && text.split(separator: ".").last?.prefix { $0.isNumber }.count == 6
        case "byte": text.utf8.count % 4 == 0 && Base64.decode(text.utf8) != nil
        default: true
        }
    }

    private mutating func checkElements(_ elements: [Node], _ schema: Schema, _ path: String) {
        self.checkSize(elements.count, schema.node["minItems"]?.int, schema.node["maxItems"]?.int, path)
        guard schema.isSet || schema.keys != nil else { return }
        var seen: Set<Node> = []
        for (index, element) in elements.enumerated() {
            let mark = schema.isSet ? element : .string(schema.step(to: element))
            if !seen.insert(mark).inserted { self.fault("FieldValueDuplicate", "\(path)[\(index)]", "Duplicate value") }
        }
    }

    private mutating func checkSize(_ size: Int, _ least: Int128?, _ most: Int128?, _ path: String) {
        if let least, size < least { self.fault("FieldValueInvalid", path, "Invalid value: should have at least \(least)") }
        if let most, size > most { self.fault("FieldValueTooLong", path, "Too long: may not have more than \(most)") }
    }

    private mutating func fault(_ reason: String, _ path: String, _ message: String) {
        self.faults.append(Refusal.Cause(reason: reason, message: message, field: path))
    }
}

extension Regex {
    fileprivate func firstMatchExists(in text: String) -> Bool { (try? self.firstMatch(in: text)) != nil }
}
