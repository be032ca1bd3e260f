internal import ClusterState
internal import EtcdWire
internal import Platform
internal import Resources
internal import StateStore

/// How the records of spec files began, under `/quorate.dev/said`. Earlier versions followed files and kept no record. What
/// such a version may have carried out must not be done again: the first time, each machine's files are only noted.
struct SpecFileBaseline: StoredObject {
    static let keyPrefix = "\(ObjectKey.root)said"

    let storeKey = Self.keyPrefix
    var modRevision: Int64 = 0
    /// Whether an earlier version used the store.
    var wasUsed: Bool
    /// Those whose files have records since.
    private(set) var machines: [String] = []

    mutating func add(_ machine: String) {
        self.machines = self.machines.suffix(SpecRecord.machineLimit * 4 - 1) + [machine]
    }

    static func read(_ objects: ObjectStore) async throws -> SpecFileBaseline {
        if let known = try await objects.get(SpecFileBaseline.self, key: Self.keyPrefix) { return known }
        return try await objects.create(SpecFileBaseline(wasUsed: self.wasUsed(objects)))
    }

    /// Whether there is anything that only a controller leaves, from before this one's term began.
    private static func wasUsed(_ objects: ObjectStore) async throws -> Bool {
        func rows(_ plural: String) async throws -> [KeyValue] {
            let range = PrefixRange(prefix: ObjectKey.prefix(plural: plural))
            let end = objects.fence?.createRevision ?? 0
            return try await objects.client.range(
                RangeRequest(key: range.start, rangeEnd: range.end, maxCreateRevision: end)
            ).kvs
        }
        // A cluster that a person made a moment ago has no such annotation yet.
        let clusters = try await rows(EtcdCluster.plural).compactMap { try? EtcdCluster(json: $0.value) }
        if clusters.contains(where: { $0.metadata.annotations[baseDirectoryAnnotation] != nil }) { return true }
        return try await !rows("events").isEmpty
    }
}

extension SpecFileBaseline {
    init(stored value: [UInt8], modRevision: Int64) throws {
        let node = try Node.read(json: value)
        guard let wasUsed = node["wasUsed"]?.bool else { throw SpecRecordError(field: "wasUsed") }
        self.init(modRevision: modRevision, wasUsed: wasUsed, machines: (node["machines"]?.sequence ?? []).compactMap(\.string))
    }

    func storedBytes() -> [UInt8] {
        Node.mapping(["wasUsed": .bool(self.wasUsed), "machines": .sequence(self.machines.map { .string($0) })]).json()
    }
}

extension ObjectStore {
    /// Stores what files said together with the object that was changed by it, or neither: between the two no crash can make an
    /// order count twice, or not at all.
    func put<Object: StoredObject & Equatable>(
        _ record: SpecRecord, was before: SpecRecord, with object: Object?, was existing: Object?
    ) async throws(ObjectStoreError) {
        var request = TxnRequest()
        func add(_ key: String, _ bytes: [UInt8], _ modRevision: Int64) {
            request.compare.append(.modRevision(of: Array(key.utf8), .equal, modRevision))
            request.success.append(.put(PutRequest(key: Array(key.utf8), value: bytes)))
        }
        if record != before { add(record.storeKey, record.storedBytes(), before.modRevision) }
        if let object, object != existing { add(object.storeKey, object.storedBytes(), existing?.modRevision ?? 0) }
        guard !request.success.isEmpty else { return }
        if let fence = self.fence { request.compare.append(fence.compare) }
        let isDone: Bool
        do {
            isDone = try await self.client.txn(request).succeeded
        } catch {
            // If it happened all the same, the next look finds it so.
            throw ObjectStoreError(error, key: record.storeKey)
        }
        if !isDone { throw ObjectStoreError(.conflict, key: record.storeKey, "changed since it was read") }
    }
}
