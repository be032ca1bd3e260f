internal import Platform

/// Where an object is kept: all versions of a kind have one place.
struct ObjectKey: Hashable, Comparable {
    /// `pods`, `etcdclusters.quorate.dev`
    var resource: String
    /// Empty for objects of the whole cluster.
    var namespace: String
    var name: String

    static func definition(_ resource: String) -> ObjectKey {
        ObjectKey(resource: ServedKind.definitions, namespace: "", name: resource)
    }

    static func storageClass(_ name: String) -> ObjectKey {
        ObjectKey(resource: "storageclasses.storage.k8s.io", namespace: "", name: name)
    }

    static func node(_ name: String) -> ObjectKey { ObjectKey(resource: "nodes", namespace: "", name: name) }

    static func < (left: ObjectKey, right: ObjectKey) -> Bool {
        (left.resource, left.namespace, left.name) < (right.resource, right.namespace, right.name)
    }
}

/// All objects, and what changed lately: the part that etcd has behind a real server.
struct ObjectTable {
    struct Change {
        var version: Int64
        var key: ObjectKey
        /// Nil before it was made.
        var before: Node?
        /// Nil after it was deleted.
        var after: Node?
    }

    /// By resource.
    private var objects: [String: [ObjectKey: Node]] = [:]
    /// Each has the version behind the one before; the first is behind ``compacted``.
    private var changes: [Change] = []
    /// Of the last change, whatever it was of: versions of one object have gaps, as they have in real servers.
    private(set) var version: Int64
    /// Watches must begin here or later.
    private(set) var compacted: Int64

    init(version: Int64) {
        self.version = version
        self.compacted = version
    }

    subscript(key: ObjectKey) -> Node? { self.objects[key.resource]?[key] }

    /// In the order of their keys, as real servers list them.
    func all(_ resource: String, _ namespace: String? = nil) -> [(key: ObjectKey, object: Node)] {
        (self.objects[resource] ?? [:]).filter { namespace == nil || $0.key.namespace == namespace }
            .sorted { $0.key < $1.key }.map { ($0.key, $0.value) }
    }

    /// Everything in a namespace.
    func contents(of namespace: String) -> [ObjectKey] {
        self.objects.values.flatMap(\.keys).filter { $0.namespace == namespace }.sorted()
    }

    var resources: [String] { self.objects.keys.sorted() }

    func changes(after version: Int64) -> ArraySlice<Change> {
        self.changes.dropFirst(Int(clamping: max(0, version - self.compacted)))
    }

    /// Stores an object, and gives it its version. What changes nothing gets none, and no watch sees it.
    @discardableResult
    mutating func put(_ key: ObjectKey, _ object: Node) -> Node {
        var object = object
        let before = self.objects[key.resource]?[key]
        object.set(before?.metadata["resourceVersion"] ?? "", "metadata", "resourceVersion")
        object = object.canonical
        if before == object { return object }
        self.version += 1
        object.set(.string("\(self.version)"), "metadata", "resourceVersion")
        self.objects[key.resource, default: [:]][key] = object
        self.changes.append(Change(version: self.version, key: key, before: before, after: object))
        return object
    }

    /// - Returns: The object as it was at last, with the version of its deletion.
    @discardableResult
    mutating func remove(_ key: ObjectKey) -> Node? {
        guard var object = self.objects[key.resource]?.removeValue(forKey: key) else { return nil }
        self.version += 1
        object.set(.string("\(self.version)"), "metadata", "resourceVersion")
        self.changes.append(Change(version: self.version, key: key, before: object, after: nil))
        return object
    }

    /// Forgets the history: watches that begin before now get 410.
    mutating func compact() {
        self.changes = []
        self.compacted = self.version
    }
}
