internal import Platform

/// An object's `metadata.managedFields`. A write takes over the fields that it changes, so the owner of a field that has just
/// changed is its writer.
struct ManagedFields {
    struct Entry {
        var node: Node
        /// The steps of each owned ``FieldPath``.
        var fields: Set<[String]> = []
        /// The same, and all their ancestors.
        var reach: Set<[String]> = []

        var manager: String { self.node["manager"]?.string ?? "" }
        var subresource: String? { self.node["subresource"]?.string }
        var operation: String? { self.node["operation"]?.string }

        /// An updater has an entry for each API version, and an applier only one.
        func isSameManager(as other: Entry) -> Bool {
            self.manager == other.manager && self.operation == other.operation && self.subresource == other.subresource
                && (self.operation == "Apply" || self.node["apiVersion"] == other.node["apiVersion"])
        }
    }

    let entries: [Entry]

    init(_ object: Node) {
        self.entries = (object["metadata"]?["managedFields"]?.sequence ?? []).map { node in
            let paths = FieldsV1.paths(in: node["fieldsV1"] ?? .null) { key in
                // The same identity has several spellings in JSON.
                FieldPath.identity(in: key).map { FieldPath.step(key.prefix(2), identity: $0) } ?? key
            }
            var entry = Entry(node: node, fields: Set(paths.filter { !$0.isEmpty }))
            for path in paths {
                // An ancestor that is there already has brought its own.
                for length in (0...path.count).reversed() {
                    guard entry.reach.insert(Array(path.prefix(length))).inserted else { break }
                }
            }
            if entry.subresource == "scale", entry.fields.isEmpty { entry.reach.insert(["f:spec", "f:replicas"]) }
            return entry
        }
    }

    /// The entries that own the field or a part of it.
    func owners(of path: FieldPath) -> [Entry] { self.entries.filter { $0.reach.contains(path.steps) } }

    func managers(of path: FieldPath) -> [String] { Set(self.owners(of: path).map(\.manager)).sorted() }

    /// The list after an update by ``ObjectMerge/fieldManager``. An object without entries gets none, so that the first
    /// server-side apply still attributes its existing fields.
    ///
    /// Unlike the API server, it returns a field to the managers that had applied it. Otherwise the next `helm upgrade` would
    /// fail with a conflict, and a field that is removed in Git would stay.
    /// - Parameter original: The entries before the edit.
    func recording(from old: Node, to new: Node, original: ManagedFields, _ schema: MergeSchema, at time: Timestamp) -> Node? {
        guard !self.entries.isEmpty else { return nil }
        var update = Update()
        update.compare(StoredObject.content(of: old), StoredObject.content(of: new), schema, at: [])
        var result = self.entries.map { entry in
            let kept = entry.fields.filter { steps in !steps.indices.contains { update.replaced.contains(Array(steps[...$0])) }
            }
            return (entry: entry, fields: kept)
        }
        var own = update.written
        for applier in original.entries where applier.operation == "Apply" && applier.subresource == nil {
            // An applier lists the leaves of a map, but not the map itself.
            own.subtract(applier.reach)
            let returned = update.written.intersection(applier.fields)
            if let index = result.firstIndex(where: { $0.entry.isSameManager(as: applier) }) {
                result[index].fields.formUnion(returned)
            } else if !returned.isEmpty {
                result.insert((applier, returned), at: 0)
            }
        }
        var writer = Entry(
            node: .mapping([
                "apiVersion": new["apiVersion"] ?? "", "fieldsType": "FieldsV1", "manager": .string(ObjectMerge.fieldManager),
                "operation": "Update", "time": .string(time.description),
            ]))
        var nodes: [Node] = []
        for (entry, fields) in result {
            if entry.isSameManager(as: writer) {
                own.formUnion(fields)
            } else if fields == entry.fields {
                nodes.append(entry.node)
            } else if !fields.isEmpty {
                var node = entry.node
                node[path: ["fieldsV1"]] = FieldsV1.tree(of: Array(fields))
                nodes.append(node)
            }
        }
        // Even without fields, the entry shows who wrote this version. The API server drops it with the next write.
        writer.node[path: ["fieldsV1"]] = FieldsV1.tree(of: Array(own))
        return .sequence(nodes + [writer.node])
    }

    private struct Update {
        /// The fields that were added or changed.
        var written: Set<[String]> = []
        /// The fields that their owners lose, with everything in them.
        var replaced: Set<[String]> = []

        mutating func compare(_ old: Node?, _ new: Node?, _ schema: MergeSchema, at steps: [String]) {
            guard old != new else { return }
            let (before, after) = (old.flatMap(schema.children), new.flatMap(schema.children))
            if before == nil || after == nil {
                self.replaced.insert(steps)
                if new != nil { self.written.insert(steps) }
            }
            guard let after else { return }
            for step in Set(after.keys + (before?.keys ?? [])) {
                self.compare(before?[step], after[step], schema.child(step), at: steps + [step])
            }
        }
    }
}
