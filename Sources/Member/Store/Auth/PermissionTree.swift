/// The red-black tree in which etcd keeps the ranges that a user has rights to, as far as its shape shows.
///
/// etcd asks for the rights to a range without keys, such as from `z` to `a`, too. Then its search passes over branches that
/// hold what it looks for, and what it finds depends on the order in which permissions came. An answer that differs would let
/// members of a cluster of both engines do different things with one transaction.
///
/// Source: etcd 3.5, `pkg/adt/interval_tree.go`; 3.4 and 3.6 have the same.
struct PermissionTree {
    /// A key, or nil for what is behind all keys: how etcd reads an empty one.
    private typealias Bound = Key?

    private struct Node {
        var begin: Bound
        var end: Bound
        var last: Bound
        var left: Int?
        var right: Int?
        var parent: Int?
        var isRed = true
    }

    private var nodes: [Node] = []
    private var root: Int?

    /// - Parameter ranges: In the order of the user's roles, and in each of its permissions.
    init(_ ranges: [KeyRange]) {
        self.nodes.reserveCapacity(ranges.count)
        for range in ranges { self.insert(range) }
    }

    /// Whether etcd finds the rights to a range that ends before it begins, or where it begins.
    func coversEmpty(_ range: KeyRange) -> Bool {
        var isFound = false
        var open = [self.root].compactMap(\.self)
        while let index = open.popLast(), !isFound {
            let node = self.nodes[index]
            switch Self.compare((range.start, range.end), (node.begin, node.end)) {
            case 0: isFound = true
            case ..<0: open += [node.left].compactMap(\.self)
            default:
                guard Self.compare((node.begin, node.last), (range.start, range.end)) == 0 else { continue }
                open += [node.left, node.right].compactMap(\.self)
            }
        }
        return isFound
    }

    // MARK: Order

    private static func isLess(_ left: Bound, _ right: Bound) -> Bool {
        guard let left else { return false }
        return right.map { left < $0 } ?? true
    }

    /// Below 0 where the first range is left of the second, 0 where they overlap, as etcd tells it of empty ones too.
    private static func compare(_ one: (begin: Bound, end: Bound), _ other: (begin: Bound, end: Bound)) -> Int {
        if self.isLess(one.begin, other.begin), !self.isLess(other.begin, one.end) { return -1 }
        return self.isLess(one.begin, other.end) ? 0 : 1
    }

    // MARK: Insertion

    private mutating func insert(_ range: KeyRange) {
        let begin = range.start.bytes.isEmpty ? nil : range.start
        let new = self.nodes.count
        self.nodes.append(Node(begin: begin, end: range.end, last: range.end))
        var (parent, next, isLeft) = (nil as Int?, self.root, false)
        while let index = next {
            isLeft = Self.isLess(begin, self.nodes[index].begin)
            (parent, next) = (index, isLeft ? self.nodes[index].left : self.nodes[index].right)
        }
        self.nodes[new].parent = parent
        guard let parent else {
            self.root = new
            return self.nodes[new].isRed = false
        }
        if isLeft { self.nodes[parent].left = new } else { self.nodes[parent].right = new }
        self.updateLast(from: parent)
        self.balance(new)
    }

    private mutating func balance(_ new: Int) {
        var node = new
        while let parent = self.nodes[node].parent, self.nodes[parent].isRed, let elder = self.nodes[parent].parent {
            let isLeft = self.nodes[elder].left == parent
            let uncle = isLeft ? self.nodes[elder].right : self.nodes[elder].left
            if let uncle, self.nodes[uncle].isRed {
                self.nodes[uncle].isRed = false
                self.nodes[parent].isRed = false
                self.nodes[elder].isRed = true
                node = elder
                continue
            }
            var top = parent
            if node == (isLeft ? self.nodes[parent].right : self.nodes[parent].left) {
                self.rotate(parent, toLeft: isLeft)
                (top, node) = (node, parent)
            }
            self.nodes[top].isRed = false
            self.nodes[elder].isRed = true
            self.rotate(elder, toLeft: !isLeft)
        }
        if let root = self.root { self.nodes[root].isRed = false }
    }

    private mutating func rotate(_ node: Int, toLeft: Bool) {
        guard let up = toLeft ? self.nodes[node].right : self.nodes[node].left else { return }
        let moved = toLeft ? self.nodes[up].left : self.nodes[up].right
        let parent = self.nodes[node].parent
        if toLeft {
            self.nodes[node].right = moved
            self.nodes[up].left = node
        } else {
            self.nodes[node].left = moved
            self.nodes[up].right = node
        }
        if let moved { self.nodes[moved].parent = node }
        self.nodes[up].parent = parent
        self.nodes[node].parent = up
        if let parent {
            if self.nodes[parent].left == node { self.nodes[parent].left = up } else { self.nodes[parent].right = up }
        } else {
            self.root = up
        }
        self.updateLast(from: node)
    }

    /// Each node knows the last end below it.
    private mutating func updateLast(from start: Int) {
        var next: Int? = start
        while let index = next {
            let node = self.nodes[index]
            let below = [node.left, node.right].compactMap { $0.map { self.nodes[$0].last } }
            self.nodes[index].last = below.reduce(node.end) { Self.isLess($0, $1) ? $1 : $0 }
            next = node.parent
        }
    }
}
