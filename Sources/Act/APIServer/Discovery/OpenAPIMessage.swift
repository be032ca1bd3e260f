internal import EtcdWire
internal import Platform

/// An OpenAPI 2 document in protobuf: `openapi.v2.Document` of https://github.com/google/gnostic, as far as ``OpenAPI``
/// writes it.
enum OpenAPIMessage {
    static func encode(_ document: Node) -> [UInt8] {
        var writer = ProtoWriter()
        writer.text(1, document["swagger"])
        writer.message(2) { info in
            info.text(1, document["info"]?["title"])
            info.text(2, document["info"]?["version"])
        }
        writer.message(8) { $0.entries(2, document["paths"], self.path) }
        writer.message(9) { $0.entries(1, document["definitions"], self.schema) }
        return writer.bytes
    }

    private static func path(_ writer: inout ProtoWriter, _ path: Node) {
        for (field, method) in [(2, "get"), (3, "put"), (4, "post"), (5, "delete"), (8, "patch")] {
            guard let operation = path[method] else { continue }
            writer.message(field) { self.operation(&$0, operation) }
        }
    }

    private static func operation(_ writer: inout ProtoWriter, _ operation: Node) {
        writer.texts(7, operation["consumes"])
        for parameter in operation["parameters"]?.sequence ?? [] {
            let isInPath = parameter["in"] == "path"
            // An item is a reference or a parameter, that a body's or another, and that of one of four places.
            writer.message(8) { item in
                item.message(1) { any in
                    any.message(2) { other in
                        other.message(isInPath ? 4 : 3) { writer in
                            writer.bool(1, parameter["required"]?.bool ?? false)
                            writer.text(2, parameter["in"])
                            writer.text(3, parameter["description"])
                            writer.text(4, parameter["name"])
                            writer.text(isInPath ? 5 : 6, parameter["type"])
                        }
                    }
                }
            }
        }
        writer.message(9) { responses in
            responses.entries(1, operation["responses"]) { writer, response in
                writer.message(1) { $0.text(1, response["description"]) }
            }
        }
        writer.extensions(13, operation)
    }

    /// Not inlined: the optimiser of Swift 6.3 ends with an ownership error where it is.
    @inline(never)
    private static func number(_ value: Node?) -> Int128 { value?.int ?? 0 }

    private static func schema(_ writer: inout ProtoWriter, _ schema: Node) {
        writer.text(2, schema["format"])
        writer.text(4, schema["description"])
        if let value = schema["default"] { writer.any(5, value) }
        writer.double(7, Double(self.number(schema["maximum"])))
        writer.double(9, Double(self.number(schema["minimum"])))
        writer.int64(12, Int64(clamping: self.number(schema["minLength"])))
        writer.text(13, schema["pattern"])
        writer.texts(19, schema["required"])
        for value in schema["enum"]?.sequence ?? [] { writer.any(20, value) }
        if let values = schema["additionalProperties"] {
            writer.message(21) { $0.message(1) { self.schema(&$0, values) } }
        }
        if let type = schema["type"] { writer.message(22) { $0.text(1, type) } }
        if let items = schema["items"] { writer.message(23) { $0.message(1) { self.schema(&$0, items) } } }
        if let properties = schema["properties"] { writer.message(25) { $0.entries(1, properties, self.schema) } }
        writer.extensions(31, schema)
    }
}

extension ProtoWriter {
    fileprivate mutating func text(_ field: Int, _ value: Node?) {
        self.string(field, value?.string ?? "")
    }

    fileprivate mutating func texts(_ field: Int, _ values: Node?) {
        self.string(field, values?.sequence?.compactMap(\.string) ?? [])
    }

    /// A value of any type, which is told as YAML.
    fileprivate mutating func any(_ field: Int, _ value: Node) {
        self.message(field) { $0.string(2, value.yaml()) }
    }

    /// A message with the name and the value for each entry of a mapping.
    fileprivate mutating func entries(_ field: Int, _ mapping: Node?, _ body: (inout ProtoWriter, Node) -> Void) {
        for entry in mapping?.mapping?.entries ?? [] {
            self.message(field) { writer in
                writer.string(1, entry.key)
                writer.message(2) { body(&$0, entry.value) }
            }
        }
    }

    fileprivate mutating func extensions(_ field: Int, _ object: Node) {
        for entry in object.mapping?.entries ?? [] where entry.key.hasPrefix("x-") {
            self.message(field) { writer in
                writer.string(1, entry.key)
                writer.any(2, entry.value)
            }
        }
    }
}
