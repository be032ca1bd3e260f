internal import Platform

/// Applies the difference between two versions of an object to a third. A field that conflicts keeps its value.
struct ThreeWayMerge {
    static let changedAgain = "changed again"

    /// The fields to apply; nil for all.
    var selection: Set<FieldPath>?
    private(set) var applied: [FieldEdit] = []
    private(set) var conflicts: [(path: FieldPath, reason: String)] = []
    /// Whether a value changed that its CRD validates with CEL rules.
    private(set) var skipsValidationRules = false

    static func edits(from old: Node, to new: Node, _ schema: MergeSchema) -> [FieldEdit] {
        var merge = ThreeWayMerge()
        _ = merge.apply(from: old, to: new, onto: old, schema)
        return merge.applied
    }

    mutating func apply(from base: Node, to target: Node, onto current: Node, _ schema: MergeSchema) -> Node {
        self.merge(base, target, current, schema, at: FieldPath()) ?? current
    }

    private mutating func merge(
        _ base: Node?, _ target: Node?, _ current: Node?, _ schema: MergeSchema, at path: FieldPath
    ) -> Node? {
        guard base != target, current != target else { return current }
        if let selection, !selection.contains(path), !selection.contains(where: path.overlaps) { return current }
        if schema.hasValidationRules { self.skipsValidationRules = true }
        guard let old = schema.children(of: base), let new = schema.children(of: target), let now = schema.children(of: current)
        else {
            if current == base {
                self.applied.append(FieldEdit(path: path, old: current, new: target))
                return target
            }
            if !Self.isApplied(base, target, in: current, schema) { self.conflicts.append((path, Self.changedAgain)) }
            return current
        }
        let conflictCount = self.conflicts.count
        var merged = Mapping()
        for step in now.keys + new.keys.filter({ now[$0] == nil }) {
            merged[step] =
                old[step] == new[step]
                ? now[step] : self.merge(old[step], new[step], now[step], schema.child(step), at: path.appending(step))
        }
        if merged.isEmpty, schema.isCollection {
            if now.isEmpty { return current }
            if new.isEmpty { return target }
            if schema.message != nil { return nil }
        }
        if let keys = schema.listKeys {
            return .sequence(self.order(old, new, now, isSet: keys.isEmpty, at: path).compactMap { merged[$0] })
        }
        let members = merged.entries.map { (FieldPath.name(in: $0.key), $0.value) }
        let result = Node.mapping(Mapping(members.sorted { $0.0.utf8.lexicographicallyPrecedes($1.0.utf8) }))
        if self.selection == nil, self.conflicts.count == conflictCount,
            let fields = CoupledFields.mixed(in: result, of: [target, current], schema)
        {
            self.conflicts.append((path, "\(fields.joined(separator: ", ")) depend on one another, and one was changed again"))
        }
        return result
    }

    /// Whether a struct that is to be added exists already, and has only gained members, as after an earlier undo.
    private static func isApplied(_ base: Node?, _ target: Node?, in current: Node?, _ schema: MergeSchema) -> Bool {
        guard base == nil, let new = schema.children(of: target), let now = schema.children(of: current) else { return false }
        return new.entries.allSatisfy {
            now[$0.key] == $0.value || Self.isApplied(nil, $0.value, in: now[$0.key], schema.child($0.key))
        }
    }

    /// The order of a merged list, which matters for `env` and `initContainers`. An element follows all that preceded it:
    /// if `A B C` was edited to `A C` and is now `X A C Y`, the result is `X A B C Y`.
    private mutating func order(_ old: Mapping, _ new: Mapping, _ now: Mapping, isSet: Bool, at path: FieldPath) -> [String] {
        let shared = [old, new, now].map { $0.keys.filter { old[$0] != nil && new[$0] != nil && now[$0] != nil } }
        var (primary, secondary) = (now, new)
        if !isSet, shared[0] != shared[1], shared[2] != shared[1], self.selection?.contains(path) != false {
            if shared[2] == shared[0] {
                self.applied.append(FieldEdit(path: path, isReordering: true))
                swap(&primary, &secondary)
            } else {
                self.conflicts.append((path, "reordered again"))
            }
        }
        let positions = Dictionary(primary.keys.enumerated().map { ($1, $0) }) { first, _ in first }
        var followers: [Int: [String]] = [:]
        var last = -1
        for step in secondary.keys {
            if let position = positions[step] { last = max(last, position) } else { followers[last, default: []].append(step) }
        }
        return followers[-1, default: []] + primary.keys.enumerated().flatMap { [$1] + followers[$0, default: []] }
    }
}
