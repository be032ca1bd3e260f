/// How the protobuf fields of Kubernetes' built-in kinds appear in JSON, and how they are merged.
///
/// The generated table is a list of words. `APIVERSION/KIND:MESSAGE` names a kind's message. A word without a colon begins a
/// message, and `NUMBER:NAME:TYPE[:FLAGS[:KEYS]]` adds a field to it. The type is a message or a ``Scalar``. The flags are `r`
/// (repeated), `m` (map), `z` (zero is omitted), `n` (null if absent), `a` (atomic), `u` (union) and `s` (set).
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
        /// Whether the struct or map, or each element of the list, is replaced as a whole.
        var isAtomic: Bool
        /// Whether the fields of the struct, or of each element of the list, exclude one another.
        var isUnion: Bool
        /// The fields that identify an element of the list. Empty for a set, and nil for an atomic list.
        var listKeys: [String]?
    }

    struct Message {
        var fields: [Int: Field] = [:]
        /// The names of the fields that are null in JSON when they are absent.
        var nullable: [String] = []
    }

    /// Parsed on first use.
    static let builtIn = ProtobufSchema(Self.table + " " + Self.tableContinued + " UnknownKind 1:metadata:ObjectMeta")

    private(set) var kinds: [String: String] = [:]
    private(set) var messages: [String: Message] = [:]

    /// Finds a field by its JSON name, also in inlined messages.
    func field(_ name: String, of message: String) -> Field? {
        for field in (self.messages[message]?.fields ?? [:]).values {
            if field.name.isEmpty {
                if let inlined = self.field(name, of: field.type) { return inlined }
            } else if field.name == name {
                return field
            }
        }
        return nil
    }

    private init(_ table: String) {
        var message = ""
        for word in table.utf8.split(whereSeparator: { $0 <= 0x20 }) {
            let parts = word.split(separator: UInt8(ascii: ":"), omittingEmptySubsequences: false).map { String(Substring($0)) }
            if parts.count == 1 {
                message = parts[0]
            } else if let number = Int(parts[0]) {
                let flags = parts.count > 3 ? parts[3] : ""
                let keys = parts.count > 4 ? parts[4].split(separator: ",").map(String.init) : nil
                self.messages[message, default: Message()].fields[number] = Field(
                    name: parts[1], type: parts[2], scalar: Scalar(rawValue: parts[2]), isRepeated: flags.contains("r"),
                    isMap: flags.contains("m"), omitsZero: flags.contains("z"), isAtomic: flags.contains("a"),
                    isUnion: flags.contains("u"), listKeys: flags.contains("s") ? [] : keys)
                if flags.contains("n") { self.messages[message]?.nullable.append(parts[1]) }
            } else {
                self.kinds[parts[0]] = parts[1]
            }
        }
    }
}
