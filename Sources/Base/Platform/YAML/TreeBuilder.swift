/// Builds trees from parser events. Its stack is on the heap, so deep nesting cannot overflow the thread's stack.
struct TreeBuilder {
    static let asteriskHint = #"a value that starts with * must be quoted, as in "*/30 * * * *""#
    private static let coreTagPrefix = "tag:yaml.org,2002:"

    private struct Key {
        var text: String
        var mark: Mark
        /// False for a key that was refused: its value is read and dropped.
        var isValid = true
        /// Whether it is the merge key, an unquoted `<<`.
        var isMerge = false
    }

    /// The size of a subtree with its aliases expanded.
    private struct Size {
        var nodes = 0
        var bytes = 0
    }

    /// A sequence or a mapping that is being read.
    private struct Frame {
        var mark: Mark
        var isMapping: Bool
        var anchor: String?
        /// The builder's total before this frame began.
        var start = Size()
        /// The depth of the deepest child.
        var depth = 0
        var elements: [Node] = []
        var mapping = Mapping()
        /// The key whose value comes next.
        var key: Key?
        /// The mappings that the merge key names. Earlier ones take precedence, and the frame's own keys over all of them.
        var merged: [Mapping] = []
    }

    private struct Anchored {
        var node: Node
        var size: Size
        var depth: Int
    }

    private let limits: Limits
    private let duplicateKeys: DuplicateKeys
    private var stack: [Frame] = []
    private var anchors: [String: Anchored] = [:]
    private var root: Node?
    private var errors: [YAMLError] = []
    private var total = Size()
    private(set) var documents: [ParsedDocument] = []

    init(limits: Limits, duplicateKeys: DuplicateKeys) {
        self.limits = limits
        self.duplicateKeys = duplicateKeys
    }

    /// - Returns: Whether more events follow.
    mutating func handle(_ event: ParserEvent) throws(YAMLError) -> Bool {
        let coreTags = ["str", "int", "float", "bool", "null", "seq", "map", "merge"]
        if let tag = event.tag, !coreTags.contains(where: { tag == Self.coreTagPrefix + $0 }) {
            self.refuse(event.mark, "the tag \(quoted(tag)) is not supported")
        }
        switch event.kind {
        case .streamEnd: return false
        case .streamStart, .documentStart: break
        case .documentEnd:
            self.documents.append(ParsedDocument(root: self.root, errors: self.errors))
            self.root = nil
            self.errors = []
            self.anchors = [:]
        case .alias(let name): try self.alias(name, at: event.mark)
        case .scalar(let text, let isPlain): try self.scalar(text, isPlain: isPlain, event)
        case .sequenceStart: try self.push(Frame(mark: event.mark, isMapping: false, anchor: event.anchor, start: self.total))
        case .mappingStart: try self.push(Frame(mark: event.mark, isMapping: true, anchor: event.anchor, start: self.total))
        case .sequenceEnd, .mappingEnd: try self.pop()
        }
        return true
    }

    /// Ends the text at an error after which nothing can be read.
    mutating func stop(_ error: YAMLError) {
        self.documents.append(ParsedDocument(root: nil, errors: self.errors + [error]))
    }

    private var expectsKey: Bool { self.stack.last.map { $0.isMapping && $0.key == nil } ?? false }

    private mutating func scalar(_ text: String, isPlain: Bool, _ event: ParserEvent) throws(YAMLError) {
        let size = Size(nodes: 1, bytes: text.utf8.count)
        try self.count(size, at: event.mark)
        let isResolved = event.tag.map { $0 != Self.coreTagPrefix + "str" } ?? isPlain
        let node =
            isResolved ? Node(Scalar.resolve(text), mark: event.mark, source: text) : Node(.string(text), mark: event.mark)
        if let anchor = event.anchor { self.anchors[anchor] = Anchored(node: node, size: size, depth: 0) }
        guard self.expectsKey else { return self.add(node, depth: 0) }
        self.begin(Key(text: text, mark: event.mark, isMerge: isResolved && text == "<<"))
    }

    private mutating func alias(_ name: String, at mark: Mark) throws(YAMLError) {
        guard var anchored = self.anchors[name] else {
            throw YAMLError(mark: mark, path: self.path, message: "the anchor &\(name) is not defined before this alias")
        }
        try self.count(anchored.size, at: mark)
        try self.checkDepth(anchored.depth, at: mark)
        anchored.node.mark = mark
        guard self.expectsKey, let text = anchored.node.source ?? anchored.node.string else {
            return self.add(anchored.node, depth: anchored.depth)
        }
        self.begin(Key(text: text, mark: mark))
    }

    private mutating func begin(_ key: Key) {
        var key = key
        let top = self.stack.count - 1
        if self.duplicateKeys == .refuse, !key.isMerge, let first = self.stack[top].mapping.keyMark(key.text) {
            self.refuse(key.mark, "\(quoted(key.text)) is given twice, first in line \(first.line)")
            key.isValid = false
        }
        self.stack[top].key = key
    }

    private mutating func push(_ frame: Frame) throws(YAMLError) {
        try self.checkDepth(1, at: frame.mark)
        self.stack.append(frame)
    }

    private mutating func pop() throws(YAMLError) {
        guard var frame = self.stack.popLast() else { return }
        try self.count(Size(nodes: 1), at: frame.mark)
        for entry in frame.merged.flatMap(\.entries) where frame.mapping[entry.key] == nil {
            frame.mapping.append(newKey: entry.key, mark: entry.keyMark, entry.value)
        }
        let node = Node(frame.isMapping ? .mapping(frame.mapping) : .sequence(frame.elements), mark: frame.mark)
        if let anchor = frame.anchor {
            let size = Size(nodes: self.total.nodes - frame.start.nodes, bytes: self.total.bytes - frame.start.bytes)
            self.anchors[anchor] = Anchored(node: node, size: size, depth: frame.depth + 1)
        }
        self.add(node, depth: frame.depth + 1)
    }

    /// Adds a complete node to its parent.
    private mutating func add(_ node: Node, depth: Int) {
        guard let top = self.stack.indices.last else {
            self.root = node
            return
        }
        self.stack[top].depth = max(self.stack[top].depth, depth)
        guard self.stack[top].isMapping else { return self.stack[top].elements.append(node) }
        guard let key = self.stack[top].key else {
            self.refuse(node.mark, "a key must be a string")
            self.stack[top].key = Key(text: "", mark: node.mark, isValid: false)
            return
        }
        if key.isMerge {
            let sources = node.sequence ?? [node]
            if sources.contains(where: { $0.mapping == nil }) { self.refuse(node.mark, "only mappings can be merged") }
            self.stack[top].merged += sources.compactMap(\.mapping)
        } else if key.isValid, self.stack[top].mapping[key.text] == nil {
            self.stack[top].mapping.append(newKey: key.text, mark: key.mark, node)
        } else if key.isValid {
            self.stack[top].mapping[key.text] = node
        }
        self.stack[top].key = nil
    }

    private func checkDepth(_ added: Int, at mark: Mark) throws(YAMLError) {
        guard self.stack.count + added <= self.limits.depth else {
            throw YAMLError(mark: mark, path: self.path, message: "nested more than \(self.limits.depth) deep")
        }
    }

    private mutating func count(_ size: Size, at mark: Mark) throws(YAMLError) {
        self.total.nodes += size.nodes
        self.total.bytes += size.bytes
        guard self.total.nodes <= self.limits.nodes else {
            throw YAMLError(mark: mark, message: "more than \(self.limits.nodes) values")
        }
        // Escapes and UTF-16 can make the values up to half as long again as the text.
        guard self.total.bytes / 2 <= self.limits.size else {
            throw YAMLError(mark: mark, message: "aliases expand the text to more than \(self.limits.size) bytes")
        }
    }

    private mutating func refuse(_ mark: Mark, _ message: String) {
        self.errors.append(YAMLError(mark: mark, path: self.path, message: message))
    }

    /// The keys and indices that lead to the builder's position.
    private var path: String {
        var path = ""
        for frame in self.stack {
            if let key = frame.key {
                path += (path.isEmpty ? "" : ".") + pathComponent(key.text)
            } else if !frame.isMapping {
                path += "[\(frame.elements.count)]"
            }
        }
        return path
    }
}
