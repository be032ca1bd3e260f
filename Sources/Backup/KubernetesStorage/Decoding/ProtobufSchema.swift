/// How the protobuf fields of Kubernetes' built-in kinds appear in JSON.
///
/// The generated table is a list of words. `APIVERSION/KIND:MESSAGE` names a kind's message. A word without a colon begins a
/// message, and `NUMBER:NAME:TYPE[:FLAGS]` adds a field to it. The type is a message or a ``Scalar``.
struct ProtobufSchema {
    /// A type with its own JSON form.
    enum Scalar: String {
        case string = "s"
        case bytes = "y"
        case bool = "b"
        case integer = "i"
        case time = "t"
        case microTime = "u"
        case quantity = "q"
        case intOrString = "o"
        case stringList = "l"
        case embeddedJSON = "j"
    }

    struct Field {
        /// Empty if the message's fields are inlined into its parent.
        var name: String
        var type: String
        var scalar: Scalar?
        var isRepeated: Bool
        var isMap: Bool
        var omitsZero: Bool
    }

    struct Message {
        var fields: [Int: Field] = [:]
        /// The names of the fields that are null in JSON when they are absent.
        var nullable: [String] = []
    }

    /// Parsed on first use.
    static let builtIn = ProtobufSchema(Self.table + " UnknownKind 1:metadata:ObjectMeta")

    private(set) var kinds: [String: String] = [:]
    private(set) var messages: [String: Message] = [:]

    private init(_ table: String) {
        var message = ""
        for word in table.utf8.split(whereSeparator: { $0 <= 0x20 }) {
            let parts = word.split(separator: UInt8(ascii: ":"), omittingEmptySubsequences: false).map { String(Substring($0)) }
            if parts.count == 1 {
                message = parts[0]
            } else if let number = Int(parts[0]) {
                let flags = parts.count > 3 ? parts[3] : ""
                self.messages[message, default: Message()].fields[number] = Field(
                    name: parts[1], type: parts[2], scalar: Scalar(rawValue: parts[2]), isRepeated: flags.contains("r"),
                    isMap: flags.contains("m"), omitsZero: flags.contains("z"))
                if flags.contains("n") { self.messages[message]?.nullable.append(parts[1]) }
            } else {
                self.kinds[parts[0]] = parts[1]
            }
        }
    }
}
