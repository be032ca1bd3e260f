internal import Platform

/// Who writes, and how.
struct FieldManager: Hashable {
    var name: String
    /// Whether it applies, or changes in other ways.
    var isApplying: Bool
    var subresource: String
}

/// Who owns which fields of an object.
struct FieldOwners {
    private struct Owner {
        var manager: FieldManager
        var apiVersion: String
        var time: Timestamp
        var fields: Set<FieldPath>
    }

    private var owners: [Owner] = []

    /// Notes a change that was not applied: its fields belong to who made it, and to nobody else.
    mutating func changed(
        from before: [FieldPath: Node], to after: [FieldPath: Node], by manager: FieldManager, _ apiVersion: String,
        now: Timestamp
    ) {
        let changed = Set(after.filter { before[$0.key] != $0.value }.keys)
        for index in self.owners.indices {
            self.owners[index].fields = self.owners[index].fields.filter { after[$0] != nil }
            if self.owners[index].manager != manager { self.owners[index].fields.subtract(changed) }
        }
        let own = self.fields(of: manager).union(changed)
        self.set(own, of: manager, apiVersion, now: now)
    }

    /// Notes what a manager applies.
    /// - Returns: What it applied before and leaves out now, and nobody else has; and what others have.
    /// - Throws: 409 when others own fields with other values, unless it is forced.
    mutating func applied(
        _ applied: [FieldPath: Node], to live: [FieldPath: Node], by manager: FieldManager, _ apiVersion: String,
        isForced: Bool,
        now: Timestamp
    ) throws(Refusal) -> (left: Set<FieldPath>, kept: Set<FieldPath>) {
        let differing = Set(applied.filter { live[$0.key] != nil && live[$0.key] != $0.value }.keys)
        var causes: [Refusal.Cause] = []
        for index in self.owners.indices where self.owners[index].manager != manager {
            let lost = self.owners[index].fields.intersection(differing)
            for path in lost.sorted(by: { $0.lexicographicallyPrecedes($1) }) {
                let field = path.map { $0.hasPrefix("f:") ? ".\($0.dropFirst(2))" : "[\($0.dropFirst(2))]" }.joined()
                let owner = self.owners[index]
                causes.append(
                    Refusal.Cause(
                        reason: "FieldManagerConflict",
                        message: "conflict with \"\(owner.manager.name)\" using \(owner.apiVersion)", field: field))
            }
            self.owners[index].fields.subtract(lost)
        }
        if !isForced, !causes.isEmpty {
            let list = causes.map { "\($0.message): \($0.field ?? "")" }.joined(separator: "\n")
            let count = "\(causes.count) conflict\(causes.count == 1 ? "" : "s")"
            throw Refusal(409, "Conflict", "Apply failed with \(count): \(list)", causes: causes)
        }
        let fields = Set(applied.keys)
        let kept = self.owners.filter { $0.manager != manager }.reduce(into: fields) { $0.formUnion($1.fields) }
        let left = self.fields(of: manager).subtracting(kept)
        self.set(fields, of: manager, apiVersion, now: now)
        return (left, kept)
    }

    /// `metadata.managedFields`; nil without any.
    var document: Node? {
        let entries = self.owners.filter { !$0.fields.isEmpty }.map { owner in
            var entry: Mapping = [
                "manager": .string(owner.manager.name), "operation": owner.manager.isApplying ? "Apply" : "Update",
                "apiVersion": .string(owner.apiVersion), "time": .string("\(owner.time)"), "fieldsType": "FieldsV1",
                "fieldsV1": FieldPaths.fieldsV1(owner.fields),
            ]
            if !owner.manager.subresource.isEmpty { entry["subresource"] = .string(owner.manager.subresource) }
            return Node.mapping(entry)
        }
        return entries.isEmpty ? nil : .sequence(entries)
    }

    private func fields(of manager: FieldManager) -> Set<FieldPath> {
        self.owners.first { $0.manager == manager }?.fields ?? []
    }

    /// The time changes only with the fields, so that what changes nothing makes no new version.
    private mutating func set(_ fields: Set<FieldPath>, of manager: FieldManager, _ apiVersion: String, now: Timestamp) {
        if let index = self.owners.firstIndex(where: { $0.manager == manager }) {
            if self.owners[index].fields == fields { return }
            self.owners[index].fields = fields
            self.owners[index].time = now
        } else if !fields.isEmpty {
            self.owners.append(Owner(manager: manager, apiVersion: apiVersion, time: now, fields: fields))
        }
    }
}
