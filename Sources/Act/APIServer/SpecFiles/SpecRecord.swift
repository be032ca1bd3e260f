internal import Platform
internal import Resources
internal import StateStore

/// What spec files have said about one object, under `/quorate.dev/said/PLURAL/NAMESPACE/NAME`. It outlives the object, so that
/// an order that was carried out, or undone by a person, is not taken for a new one.
///
/// Controllers of several machines may share the store, each with its own copy of the files, and some copies come late. So each
/// machine has its own last word; and what one machine's file said, another one's says again, and is no news.
struct SpecRecord: StoredObject, Hashable {
    /// Something that a file said first.
    struct Statement: Hashable {
        /// Rises by one with each.
        var number: Int64
        var says: SpecStatement
    }

    /// What the files of one machine said last.
    struct Word: Hashable {
        /// Empty where the store is one controller's own, wherever that runs.
        var machine: String
        var file: String
        /// Nil while nothing that they said was taken.
        var says: SpecStatement?
        /// What was refused since, and is tried again.
        var refused: SpecStatement?
        /// The newest statement that they agreed with.
        var number: Int64
    }

    enum Verdict: Hashable {
        case known
        /// Something new; the statement before it says which fields changed.
        case news(since: SpecStatement?)
    }

    static let keyPrefix = ObjectKey.prefix(plural: "said")
    /// More statements than anybody's copy is behind.
    static let statementLimit = 32
    /// Bytes of statements that are kept, the newest always.
    static let sizeLimit = 128 << 10
    static let machineLimit = 16

    let kind: String
    let storeKey: String
    var modRevision: Int64 = 0
    private(set) var statements: [Statement] = []
    /// Who spoke last stands last.
    private(set) var words: [Word] = []

    init(_ identity: ResourceIdentity) {
        self.kind = identity.kind
        self.storeKey = "\(Self.keyPrefix)\(identity.plural)/\(identity.namespace)/\(identity.name)"
    }

    func word(of machine: String) -> Word? { self.words.first { $0.machine == machine } }

    /// Whether some file has said this before.
    func knows(_ says: SpecStatement) -> Bool {
        self.statements.contains { $0.says == says } || self.words.contains { $0.says == says }
    }

    /// Whether this is what a leader most recently applied, read or refused.
    func isLatest(_ says: SpecStatement) -> Bool {
        if self.statements.last?.says == says { return true }
        return self.words.last.map { $0.says == says || $0.refused == says } ?? false
    }

    /// Whether some file has given this order before, whatever its labels.
    func knows(order: SpecStatement) -> Bool {
        self.statements.contains { $0.says.spec == order.spec } || self.words.contains { $0.says?.spec == order.spec }
    }

    /// Takes down what a machine's file says now.
    /// - Parameter isNoted: Whether it is to be known without being followed.
    mutating func hear(_ says: SpecStatement, in file: String, on machine: String, isNoted: Bool) -> Verdict {
        let last = self.word(of: machine)
        var word = last ?? Word(machine: machine, file: file, number: 0)
        word.file = file
        word.refused = nil
        defer {
            word.says = says
            self.put(word)
        }
        if last?.says == says { return .known }
        if let told = self.statements.last(where: { $0.number > word.number && $0.says == says }) {
            word.number = told.number
            return .known
        }
        let newest = self.statements.last?.number ?? 0
        // A controller that takes over changes nothing by that: files of its own that differ are shown, and count once they
        // change.
        if last == nil, newest > 0 {
            word.number = newest
            return .known
        }
        word.number = newest + 1
        self.statements.append(Statement(number: word.number, says: says))
        self.shorten()
        return isNoted ? .known : .news(since: last?.says)
    }

    /// Takes down that what a file says was refused. It stays news, but not for an object that is made later.
    mutating func refuse(_ says: SpecStatement, in file: String, on machine: String) {
        var word = self.word(of: machine) ?? Word(machine: machine, file: file, number: self.statements.last?.number ?? 0)
        word.file = file
        word.refused = says
        self.put(word)
    }

    private mutating func put(_ word: Word) {
        if let index = self.words.firstIndex(where: { $0.machine == word.machine }) {
            if self.words[index] == word { return }
            self.words.remove(at: index)
        }
        self.words.append(word)
        if self.words.count > Self.machineLimit { self.words.removeFirst() }
    }

    private mutating func shorten() {
        var (size, kept) = (0, 0)
        for statement in self.statements.reversed() {
            size += statement.says.fields.json().count
            guard kept == 0 || size <= Self.sizeLimit, kept < Self.statementLimit else { break }
            kept += 1
        }
        self.statements.removeFirst(self.statements.count - kept)
    }
}

extension SpecRecord {
    /// - Throws: When the value is none. A field that is missing is an error: an order must not be taken for a new one.
    init(stored value: [UInt8], modRevision: Int64) throws {
        let node = try Node.read(json: value)
        let kind = try Self.text(node, "kind")
        self.kind = kind
        func says(_ node: Node, _ field: String) -> SpecStatement? {
            node[field].map { SpecStatement(stored: $0, kind: kind) }
        }
        self.storeKey = try Self.keyPrefix + Self.text(node, "object")
        self.modRevision = modRevision
        self.statements = try (node["statements"]?.sequence ?? []).map { entry in
            guard let said = says(entry, "says") else { throw SpecRecordError(field: "says") }
            return Statement(number: try Self.number(entry), says: said)
        }
        self.words = try (node["machines"]?.sequence ?? []).map { entry in
            Word(
                machine: try Self.text(entry, "machine"), file: try Self.text(entry, "file"), says: says(entry, "says"),
                refused: says(entry, "refused"), number: try Self.number(entry))
        }
    }

    func storedBytes() -> [UInt8] {
        let object = String(self.storeKey.dropFirst(Self.keyPrefix.count))
        let statements = self.statements.map { statement in
            Node.mapping(["number": .int(statement.number), "says": statement.says.fields])
        }
        let words = self.words.map { word in
            var entry: Mapping = [
                "machine": .string(word.machine), "file": .string(word.file), "number": .int(word.number),
            ]
            entry["says"] = word.says?.fields
            entry["refused"] = word.refused?.fields
            return Node.mapping(entry)
        }
        return Node.mapping([
            "kind": .string(self.kind), "object": .string(object), "statements": .sequence(statements),
            "machines": .sequence(words),
        ]).json()
    }

    private static func text(_ node: Node, _ field: String) throws(SpecRecordError) -> String {
        guard let text = node[field]?.string else { throw SpecRecordError(field: field) }
        return text
    }

    private static func number(_ node: Node) throws(SpecRecordError) -> Int64 {
        guard let number = node["number"]?.int.flatMap({ Int64(exactly: $0) }) else { throw SpecRecordError(field: "number") }
        return number
    }
}

struct SpecRecordError: Error, CustomStringConvertible {
    var field: String
    var description: String { "invalid spec file record: \(self.field) is missing or wrong" }
}
