/// The parts of the running cluster that decide whether an earlier version of an object can be written.
package struct CurrentObjects: Sendable {
    /// The objects that were looked up or listed, and exist.
    package private(set) var objects: [StorageKey: ObjectSummary] = [:]
    /// The formats that were looked up for each resource.
    package var formats: [ObjectListing: [StoredFormat: StoredFormat.Usage]] = [:]
    /// The objects whose names were re-created with the content that they had before.
    package var equivalents: Set<StorageKey> = []
    /// The objects that are only planned to be written.
    private(set) var assumed: Set<StorageKey> = []
    private var keysByResource: [APIResource: Set<StorageKey>] = [:]
    /// The objects whose stored values cannot be read. Planned writes are not among them.
    private var unreadable: [APIResource: Set<StorageKey>] = [:]
    /// The objects that hold each of ``ObjectSummary/allocations``.
    private var holders: [String: Set<StorageKey>] = [:]
    /// Whether a readable value gets a provider of the cluster's encryption at rest when it is written.
    package var encryptsWrites = false
    /// The create revision of each encrypted object that was seen with its earlier value.
    private var recovered: [StorageKey: Int64] = [:]

    package init() {}

    /// Replaces the objects with those that were just read.
    package mutating func setObjects(_ objects: some Sequence<ObjectSummary>) {
        self.objects = [:]
        self.keysByResource = [:]
        self.holders = [:]
        self.unreadable = [:]
        for object in objects {
            self.insert(object)
            if !object.isReadable { self.unreadable[object.key.resource, default: []].insert(object.key) }
        }
    }

    /// Applies a planned write, so that the following ones are checked against it.
    mutating func assume(_ object: ObjectSummary) {
        self.assumed.insert(object.key)
        self.insert(object)
    }

    private mutating func insert(_ object: ObjectSummary) {
        for allocation in self.objects.updateValue(object, forKey: object.key)?.allocations ?? [] {
            self.holders[allocation]?.remove(object.key)
        }
        self.keysByResource[object.key.resource, default: []].insert(object.key)
        for allocation in object.allocations { self.holders[allocation, default: []].insert(object.key) }
    }

    /// Records which encrypted objects are back, so that a later update does not make them look re-created.
    package mutating func rememberEncrypted(_ earlier: [ObjectSummary]) {
        for object in earlier where object.metadata == nil && self.contains(object) {
            self.recovered[object.key] = self.objects[object.key]?.createRevision
        }
    }

    /// Whether some version of an object exists, as opposed to nothing or another object of its name.
    package func contains(_ object: ObjectSummary) -> Bool {
        self.objects[object.key].map { $0.isSameObject(as: object) || $0.createRevision == self.recovered[object.key] } ?? false
    }

    /// The known objects of a resource, in no particular order.
    func all(_ resource: APIResource) -> [ObjectSummary] {
        self.keysByResource[resource]?.compactMap { self.objects[$0] } ?? []
    }

    /// The objects of a lookup whose stored values cannot be read, in no particular order.
    func unreadableObjects(in lookup: ObjectLookup) -> [ObjectSummary] {
        let keys: [StorageKey] =
            switch lookup {
            case .object(let key): self.unreadable[key.resource]?.contains(key) == true ? [key] : []
            case .list(let listing):
                self.unreadable[listing.resource, default: []].filter {
                    ["", $0.namespace].contains(listing.namespace) && $0.name.hasSuffix(listing.nameSuffix)
                }
            case .format: []
            }
        return keys.compactMap { self.objects[$0] }
    }

    /// Whether the objects of a key's resource have a format; nil if that was not looked up.
    func usage(of format: StoredFormat, beside key: StorageKey) -> StoredFormat.Usage? {
        self.formats[ObjectListing(key.resource, beside: key)]?[format]
    }

    /// The version that a revert replaces. Keeping its addresses and allocations adds no conflict.
    func replaced(by write: ProposedWrite) -> ObjectSummary? { write.kind == .revert ? self.objects[write.object.key] : nil }

    /// Names the first allocation that a write takes and another object holds.
    func allocationConflict(of write: ProposedWrite) -> String? {
        let kept = Set(self.replaced(by: write)?.allocations ?? [])
        for allocation in write.object.allocations where !kept.contains(allocation) {
            let others = self.holders[allocation, default: []].filter { $0 != write.object.key }
            if let holder = others.map(\.argument).min() { return "its \(allocation) now belongs to \(holder)" }
        }
        return nil
    }
}
