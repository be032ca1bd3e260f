internal import Platform
internal import Resources

/// Who applied or changed which fields of an object: `metadata.managedFields`, in the form and by the rules of Kubernetes.
///
/// The record begins with the first server-side apply; objects that nobody applies so have none, and no write of theirs grows.
/// The controller's own writes are not recorded. What was there before the record belongs to nobody: whoever applies it has it.
struct ManagedFields: Sendable {
    /// Who writes through the API, and how.
    struct Manager: Hashable, Sendable {
        enum Operation: String, Sendable {
            case apply = "Apply"
            case update = "Update"
        }

        var name: String
        var operation: Operation
        /// `scale`; empty for the object itself.
        var subresource = ""
    }

    private struct Entry: Sendable {
        var manager: Manager
        /// RFC 3339.
        var time: String
        var fields: FieldSet
    }

    /// A field that has another value than the one that somebody applied or gave it.
    struct Conflict: Hashable, Sendable {
        /// As Kubernetes names a manager: `"kubectl-edit" using quorate.dev/v1alpha1 at 2026-11-22T23:02:56Z`.
        var manager: String
        /// `.spec.replicas`
        var field: String
    }

    /// Who changes objects without applying them is forgotten by name when there are more, the oldest first.
    static let updaters = 10
    private static let others = "ancient-changes"
    /// kubectl's name, and what it calls itself when it applies by merge patches.
    fileprivate static let kubectl = (apply: "kubectl", patch: "kubectl-client-side-apply")

    private var entries: [Entry]

    init(_ stored: [Node]) {
        self.entries = stored.compactMap { node in
            guard let name = node["manager"]?.string,
                let operation = node["operation"]?.string.flatMap(Manager.Operation.init(rawValue:))
            else { return nil }
            let manager = Manager(name: name, operation: operation, subresource: node["subresource"]?.string ?? "")
            let fields = FieldSet(fieldsV1: node["fieldsV1"] ?? .mapping([:]))
            return Entry(manager: manager, time: node["time"]?.string ?? "", fields: fields)
        }
    }

    var isEmpty: Bool { self.entries.isEmpty }

    /// Those who apply first, then the others, each from the oldest on.
    var nodes: [Node] {
        func order(_ entry: Entry) -> (String, String, String, String) {
            (entry.manager.operation.rawValue, entry.time, entry.manager.name, entry.manager.subresource)
        }
        return self.entries.sorted { order($0) < order($1) }.map { entry in
            var node: Mapping = [
                "manager": .string(entry.manager.name), "operation": .string(entry.manager.operation.rawValue),
                "apiVersion": .string(apiVersion), "time": .string(entry.time), "fieldsType": "FieldsV1",
                "fieldsV1": entry.fields.fieldsV1,
            ]
            if !entry.manager.subresource.isEmpty { node["subresource"] = .string(entry.manager.subresource) }
            return .mapping(node)
        }
    }

    // MARK: Changes

    /// Takes fields that have another value than before from all who had them.
    mutating func release(from old: Node, to new: Node) {
        _ = self.take(from: old, to: new) { _ in true }
    }

    /// Notes who made a change, where there is a record.
    mutating func update(from old: Node, to new: Node, by manager: Manager, now: Timestamp) {
        guard !self.isEmpty else { return }
        self.release(from: old, to: new)
        let changed = FieldSet(of: new.applicable, since: old.applicable)
        guard !changed.isEmpty else { return }
        self.put(changed.union(self[manager]), of: manager, now)
        self.forgetOldest()
    }

    /// Notes what a manager applied.
    /// - Parameters:
    ///   - set: All that the manager's document names.
    ///   - old: The object before; null where there was none.
    /// - Returns: What others had applied or changed, and now has another value.
    mutating func apply(_ set: FieldSet, from old: Node, to new: Node, by manager: Manager, now: Timestamp) -> [Conflict] {
        let conflicts = self.take(from: old, to: new) { !Self.isSame($0, as: manager) }
        let isNews = self[manager] != set || old.applicable != new.applicable
        self.entries.removeAll { $0.manager != manager && Self.isSame($0.manager, as: manager) }
        if isNews { self.put(set, of: manager, now) }
        return conflicts
    }

    /// What the manager applied before.
    func applied(by manager: Manager) -> FieldSet {
        var fields = self.entries.filter { Self.isSame($0.manager, as: manager) }.reduce(FieldSet()) { $0.union($1.fields) }
        fields.remove(Application.notePath)
        return fields
    }

    /// What others applied or changed.
    func kept(from manager: Manager) -> FieldSet {
        self.entries.filter { !Self.isSame($0.manager, as: manager) }.reduce(FieldSet()) { $0.union($1.fields) }
    }

    // MARK: Parts

    private subscript(manager: Manager) -> FieldSet { self.entries.first { $0.manager == manager }?.fields ?? FieldSet() }

    /// Whoever applies by kubectl is the same, on whichever side.
    private static func isSame(_ other: Manager, as manager: Manager) -> Bool {
        other == manager
            || manager == Manager(name: self.kubectl.apply, operation: .apply)
                && other == Manager(name: self.kubectl.patch, operation: .update)
    }

    private mutating func put(_ fields: FieldSet, of manager: Manager, _ now: Timestamp) {
        self.entries.removeAll { $0.manager == manager }
        if fields.isEmpty { return }
        self.entries.append(Entry(manager: manager, time: Timestamp(seconds: now.seconds).rfc3339, fields: fields))
    }

    private mutating func take(from old: Node, to new: Node, of isConcerned: (Manager) -> Bool) -> [Conflict] {
        let (old, new) = (old.applicable, new.applicable)
        var conflicts: [Conflict] = []
        for index in self.entries.indices where isConcerned(self.entries[index].manager) {
            let entry = self.entries[index]
            for path in entry.fields.paths {
                let (before, after) = (old.value(at: path), new.value(at: path))
                // A part that is there as before, with other fields in it, has not changed itself.
                if before == after || before?.mapping != nil && after?.mapping != nil { continue }
                self.entries[index].fields.remove(path)
                conflicts.append(Conflict(manager: Self.text(of: entry), field: FieldSet.text(of: path)))
            }
        }
        self.entries.removeAll { $0.fields.isEmpty }
        return conflicts
    }

    private static func text(of entry: Entry) -> String {
        var text = quoted(entry.manager.name)
        if !entry.manager.subresource.isEmpty { text += " with subresource \(quoted(entry.manager.subresource))" }
        return entry.manager.operation == .apply ? text : "\(text) using \(apiVersion) at \(entry.time)"
    }

    private mutating func forgetOldest() {
        while true {
            let updaters = self.entries.filter { $0.manager.operation == .update }
                .sorted { ($0.manager.name == Self.others ? "" : $0.time) < ($1.manager.name == Self.others ? "" : $1.time) }
            guard updaters.count > Self.updaters else { return }
            let oldest = updaters.prefix(2)
            self.entries.removeAll { entry in oldest.contains { $0.manager == entry.manager } }
            self.entries.append(
                Entry(
                    manager: Manager(name: Self.others, operation: .update), time: oldest.last?.time ?? "",
                    fields: oldest.reduce(FieldSet()) { $0.union($1.fields) }))
        }
    }
}

extension ObjectMeta {
    /// This metadata with the record of who applied what.
    func with(_ record: ManagedFields) -> ObjectMeta {
        var metadata = self
        metadata.managedFields = record.nodes
        return metadata
    }
}

/// A document that is applied, and who applies it.
struct Application: Sendable {
    var document: Node
    var manager: ManagedFields.Manager
    /// Whether to take fields from others.
    var isForced: Bool

    /// All that the document names.
    var fields: FieldSet {
        var fields = FieldSet(of: self.document.applicable)
        fields.remove([String]())
        return fields
    }

    fileprivate static let notePath = ["metadata", "annotations", "kubectl.kubernetes.io/last-applied-configuration"]

    /// kubectl's own record of what it applied, for when it applies by merge patches again. It is kept where it is.
    func refreshNote(in metadata: inout ObjectMeta) {
        let (path, note) = (Self.notePath.dropLast(), Self.notePath[2])
        guard self.manager.name == ManagedFields.kubectl.apply, metadata.annotations[note]?.isEmpty == false else { return }
        var document = self.document
        if var annotations = document.value(at: path)?.mapping, annotations[note] != nil {
            annotations[note] = nil
            document = document.setting(Array(path), .mapping(annotations))
        }
        metadata.annotations[note] = String(decoding: document.json(), as: UTF8.self) + "\n"
    }

    /// An object's document as it becomes: with all that is applied, and without what the manager applied before and no longer
    /// names, unless others did too.
    /// - Parameter read: An object's document in the form in which it is stored, defaults and all; nil if it is none.
    func merged(into stored: Node, _ record: ManagedFields, _ read: @escaping (Node) -> Node?) -> Node {
        let applied = self.document.applicable
        let merged = stored.merged(with: self.document)
        // Finalizers are a set: each is applied by itself.
        let finalizers = stored.applicable.merged(with: applied)["metadata"]?["finalizers"]
        var whole = merged.applicable
        if let finalizers { whole = whole.setting(["metadata", "finalizers"], finalizers) }
        let kept = self.fields.union(record.kept(from: self.manager))
        let pruned = Pruning(kept: kept, document: merged, read: read)
            .prune(whole, of: record.applied(by: self.manager), at: [])
        return merged.replacing(applicable: pruned)
    }
}

/// Removes fields that are no longer applied.
private struct Pruning {
    var kept: FieldSet
    var document: Node
    var read: (Node) -> Node?

    func prune(_ value: Node, of last: FieldSet, at path: [String]) -> Node {
        guard var result = value.mapping else { return value }
        for (key, set) in last.fields {
            guard let field = result[key] else { continue }
            let place = path + [key]
            let isKept = !self.kept[place].isEmpty
            guard field.mapping != nil else {
                if !isKept { result[key] = nil }
                continue
            }
            let rest = self.prune(field, of: set, at: place)
            result[key] = isKept || self.saysSomething(rest, at: place) ? rest : nil
        }
        return .mapping(result)
    }

    /// Whether a part that nobody applies any more has to stay. In its stored form it has defaults, which go with it; what
    /// somebody set there before there was a record does not.
    private func saysSomething(_ rest: Node, at path: [String]) -> Bool {
        guard path.count > 1 else { return true }
        guard rest.mapping?.isEmpty == false else { return false }
        if path[0] == "metadata" { return true }
        guard let left = self.read(self.document.setting(path, rest))?.value(at: path) else { return false }
        return left != self.read(self.document.setting(path, .mapping([:])))?.value(at: path)
    }
}
