/// A place in a text. Both numbers count from 1; columns count characters (Unicode scalars), not bytes.
package struct Mark: Sendable, Hashable, Comparable {
    package var line: Int
    package var column: Int

    package init(line: Int, column: Int) {
        self.line = line
        self.column = column
    }

    /// Of nodes that came from no text.
    package static let none = Mark(line: 0, column: 0)

    package static func < (left: Mark, right: Mark) -> Bool {
        (left.line, left.column) < (right.line, right.column)
    }
}

/// One node of a YAML or JSON document, with the place where it begins.
///
/// Two nodes are equal when their values are; places and spellings do not count.
package struct Node: Sendable, Hashable {
    package enum Value: Sendable, Hashable {
        case null
        case bool(Bool)
        /// Wide enough for both signed and unsigned 64-bit numbers.
        case int(Int128)
        case float(Double)
        case string(String)
        case sequence([Node])
        case mapping(Mapping)
    }

    package var value: Value
    package var mark: Mark
    /// How an unquoted scalar was written, as in `0x10` or `3.50`; nil for all other nodes.
    package var source: String?

    package init(_ value: Value, mark: Mark = .none, source: String? = nil) {
        self.value = value
        self.mark = mark
        self.source = source
    }

    package static func == (left: Node, right: Node) -> Bool {
        left.value == right.value
    }

    package func hash(into hasher: inout Hasher) {
        hasher.combine(self.value)
    }
}

extension Node {
    package static let null = Node(.null)

    package static func bool(_ value: Bool) -> Node { Node(.bool(value)) }
    package static func int(_ value: some BinaryInteger) -> Node {
        Node(.int(Int128(clamping: value)))
    }
    package static func float(_ value: Double) -> Node { Node(.float(value)) }
    package static func string(_ value: String) -> Node { Node(.string(value)) }
    package static func sequence(_ value: [Node]) -> Node { Node(.sequence(value)) }
    package static func mapping(_ value: Mapping) -> Node { Node(.mapping(value)) }

    package var bool: Bool? {
        if case .bool(let value) = self.value { value } else { nil }
    }

    /// Not inlined: the optimizer of Swift 6.3 fails on functions that have this in them.
    @inline(never) package var int: Int128? {
        if case .int(let value) = self.value { value } else { nil }
    }

    package var string: String? {
        if case .string(let value) = self.value { value } else { nil }
    }

    package var sequence: [Node]? {
        if case .sequence(let value) = self.value { value } else { nil }
    }

    package var mapping: Mapping? {
        if case .mapping(let value) = self.value { value } else { nil }
    }

    package var isNull: Bool { self.value == .null }

    /// The value under a key; nil where this is no mapping, or has no such key.
    package subscript(key: String) -> Node? {
        self.mapping?[key]
    }

    /// The element at an index; nil where this is no sequence, or a shorter one.
    package subscript(index: Int) -> Node? {
        guard let sequence = self.sequence, sequence.indices.contains(index) else { return nil }
        return sequence[index]
    }
}

/// Keys and values in the order given, each key once.
package struct Mapping: Sendable, Hashable {
    package struct Entry: Sendable, Hashable {
        package var key: String
        /// Where the key stands.
        package var keyMark: Mark
        package var value: Node

        package static func == (left: Entry, right: Entry) -> Bool {
            left.key == right.key && left.value == right.value
        }

        package func hash(into hasher: inout Hasher) {
            hasher.combine(self.key)
            hasher.combine(self.value)
        }
    }

    package private(set) var entries: [Entry] = []
    /// The position of each key. Small mappings have none, since a scan is faster.
    private var positions: [String: Int]?

    private static let maxUnindexed = 32

    package init() {}

    package var isEmpty: Bool { self.entries.isEmpty }
    package var keys: [String] { self.entries.map(\.key) }

    package static func == (left: Mapping, right: Mapping) -> Bool { left.entries == right.entries }

    package func hash(into hasher: inout Hasher) { hasher.combine(self.entries) }

    /// Setting keeps the position of an existing key, and adds a new one at the end. Nil removes the key, in linear time.
    package subscript(key: String) -> Node? {
        get { self.position(of: key).map { self.entries[$0].value } }
        set {
            switch (self.position(of: key), newValue) {
            case (let index?, let value?): self.entries[index].value = value
            case (let index?, nil):
                self.entries.remove(at: index)
                self.positions?[key] = nil
                self.positions = self.positions?.mapValues { $0 > index ? $0 - 1 : $0 }
            case (nil, let value?): self.append(newKey: key, mark: value.mark, value)
            case (nil, nil): break
            }
        }
    }

    /// Where a key is in the text.
    package func keyMark(_ key: String) -> Mark? {
        self.position(of: key).map { self.entries[$0].keyMark }
    }

    /// Adds an entry whose key the caller knows to be new.
    mutating func append(newKey key: String, mark: Mark, _ value: Node) {
        self.positions?[key] = self.entries.count
        self.entries.append(Entry(key: key, keyMark: mark, value: value))
        if self.positions == nil, self.entries.count > Self.maxUnindexed {
            self.positions = Dictionary(self.entries.enumerated().map { ($1.key, $0) }) { first, _ in first }
        }
    }

    private func position(of key: String) -> Int? {
        if let positions { return positions[key] }
        return self.entries.firstIndex { $0.key == key }
    }
}

extension Node: ExpressibleByStringLiteral, ExpressibleByIntegerLiteral,
    ExpressibleByBooleanLiteral,
    ExpressibleByArrayLiteral
{
    package init(stringLiteral value: String) { self.init(.string(value)) }
    package init(integerLiteral value: Int64) { self.init(.int(Int128(value))) }
    package init(booleanLiteral value: Bool) { self.init(.bool(value)) }
    package init(arrayLiteral elements: Node...) { self.init(.sequence(elements)) }
}

extension Mapping: ExpressibleByDictionaryLiteral {
    /// Of two elements with one key the later counts.
    package init(_ elements: some Sequence<(String, Node)>) {
        for (key, value) in elements { self[key] = value }
    }

    package init(dictionaryLiteral elements: (String, Node)...) { self.init(elements) }
}
