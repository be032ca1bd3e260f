internal import Platform

/// Replays the versions of an object in a period, and builds the content that it would have had without the period's edits.
struct EditHistory {
    let schema: MergeSchema
    /// The content before the period.
    let original: Node
    let originalOwners: ManagedFields
    private let scope: ObjectMerge.Scope
    private let isAutoscaled: Bool?
    /// Whether the kind is a custom resource whose versions differ only in name.
    private let hasTrivialConversion: Bool
    private var layouts: Set<String>
    private var editorsByPath: [FieldPath: Set<String>] = [:]
    private var kept: [FieldPath: ObjectMerge.Field] = [:]

    private(set) var last: StoredObject
    /// The original content, with the changes that are left alone.
    private(set) var unedited: Node
    /// The edited fields that a controller changed again within the period.
    private(set) var overwritten: Set<FieldPath> = []
    /// Holds the encodings of the original values.
    let encoder: ProtobufEncoder

    init(_ before: [UInt8], definition: ObjectMerge.Definition?, scope: ObjectMerge.Scope, isAutoscaled: Bool?) throws {
        let object = try StoredObject(before)
        (self.last, self.original, self.unedited, self.encoder) = (object, object.content, object.content, object.encoder)
        (self.scope, self.isAutoscaled) = (scope, isAutoscaled)
        self.originalOwners = ManagedFields(object.node)
        self.schema = MergeSchema(of: object, definition: definition)
        self.hasTrivialConversion = definition != nil && definition?.spec["conversion"]?["strategy"]?.string != "Webhook"
        self.layouts = [object.message ?? object.apiVersion]
    }

    var isEdited: Bool {
        ThreeWayMerge.edits(from: self.unedited, to: self.last.content, self.schema).contains { !$0.path.describesEdit }
    }

    var leftAlone: [ObjectMerge.Field] { self.kept.values.sorted { $0.path < $1.path } }

    func editors(of path: FieldPath) -> [String] {
        (self.editorsByPath[path] ?? Set(self.editorsByPath.filter { $0.key.overlaps(path) }.values.joined())).sorted()
    }

    /// Whether a field means the same in all versions, which may not be so after a change of the storage version.
    func isComparable(with current: StoredObject) -> Bool {
        self.hasTrivialConversion || self.layouts == [current.message ?? current.apiVersion]
    }

    mutating func append(_ value: [UInt8]) throws {
        let (old, new) = (self.last, try StoredObject(value))
        self.last = new
        self.layouts.insert(new.message ?? new.apiVersion)
        let edits = ThreeWayMerge.edits(from: old.content, to: new.content, self.schema)
        guard !edits.isEmpty else { return }
        let write = WriteClassifier(old, new, edits: edits, scope: self.scope, isAutoscaled: self.isAutoscaled)
        var selection: Set<FieldPath> = []
        for edit in edits {
            let managers = Set(write.writers(of: edit).map(\.manager))
            if let reason = write.reasonToKeep(edit) {
                selection.insert(edit.path)
                self.kept[edit.path] = .init(path: edit.description, managers: managers.sorted(), reason: reason)
            } else {
                self.editorsByPath[edit.path, default: []].formUnion(managers)
            }
        }
        var merge = ThreeWayMerge(selection: selection)
        self.unedited = merge.apply(from: old.content, to: new.content, onto: self.unedited, self.schema)
        self.overwritten.formUnion(merge.conflicts.map(\.path))
        // A field in which both contents agree again has no edit left that could conflict.
        guard !self.overwritten.isEmpty else { return }
        let remaining = ThreeWayMerge.edits(from: self.unedited, to: new.content, self.schema).map(\.path)
        self.overwritten = self.overwritten.filter { remaining.contains(where: $0.overlaps) }
    }
}
