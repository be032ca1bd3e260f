package import EtcdWire
package import KubernetesStorage
package import Recovery

/// Reads Kubernetes objects from a running cluster, in requests of bounded size. It never writes.
package struct LiveObjects: Sendable {
    /// So many values of etcd's default maximum size fit in one response.
    private static let pageSize = 32
    /// etcd's default `--max-txn-ops`.
    private static let maxOperations = 128
    /// Keys of a page without values.
    private static let keyPageSize = 2000
    /// How many resources and other keys ``largestResources()`` looks at.
    private static let maxResources = 2000

    private let client: any KeyValueClient
    private let layout: KeyLayout
    private let decryption: ValueDecryption?

    package init(_ client: any KeyValueClient, _ layout: KeyLayout, decryption: ValueDecryption? = nil) {
        self.decryption = decryption
        self.client = client
        self.layout = layout
    }

    /// The objects with these keys that exist.
    /// - Parameter known: An earlier result. Only the values that changed since are transferred.
    package func read(
        _ keys: [StorageKey], known: [StorageKey: ObjectSummary]
    ) async throws(EtcdError) -> [StorageKey: ObjectSummary] {
        var objects: [StorageKey: ObjectSummary] = [:]
        var changed: [StorageKey] = []
        try await self.forEach(keys, keysOnly: true) { stored in
            guard let key = self.layout.parse(stored.key) else { return }
            if known[key]?.modRevision == stored.modRevision { objects[key] = known[key] } else { changed.append(key) }
        }
        try await self.forEach(changed, keysOnly: false) { stored in
            if let object = ObjectSummary(stored, self.layout) { objects[object.key] = object }
        }
        return objects
    }

    /// - Parameter revision: 0 for the current one.
    package func value(of key: StorageKey, at revision: Int64 = 0) async throws(EtcdError) -> KeyValue? {
        try await self.client.range(RangeRequest(key: key.bytes, revision: revision)).kvs.first.map(self.decrypted)
    }

    /// The current values of those keys that exist. They are all held in memory.
    package func values(of keys: [StorageKey]) async throws(EtcdError) -> [StorageKey: KeyValue] {
        var values: [StorageKey: KeyValue] = [:]
        try await self.forEach(keys, keysOnly: false) { stored in
            if let key = self.layout.parse(stored.key) { values[key] = stored }
        }
        return values
    }

    /// Reads what the checks need to know about some objects. Only what changed since `previous` is transferred, and the
    /// formats in use are looked up once.
    /// - Parameter lookups: Gets the current versions of `keys`, and returns what else is needed.
    func refreshed(
        _ previous: CurrentObjects, keys: [StorageKey], lookups: (CurrentObjects) -> [ObjectLookup]
    ) async throws(EtcdError) -> CurrentObjects {
        var current = previous
        let objects = try await self.read(keys, known: previous.objects)
        current.setObjects(objects.values)
        var others: Set<StorageKey> = []
        var formats: [ObjectListing: Set<StoredFormat>] = [:]
        for lookup in Set(lookups(current)) {
            switch lookup {
            case .object(let key): others.insert(key)
            case .list(let listing): others.formUnion(try await self.keys(in: listing))
            case .format(let format, let listing):
                if current.formats[listing]?[format] == nil { formats[listing, default: []].insert(format) }
            }
        }
        for (listing, wanted) in formats {
            let usage = try await self.usage(of: wanted, in: listing)
            current.formats[listing, default: [:]].merge(usage) { $1 }
        }
        let related = try await self.read(Array(others.subtracting(keys)), known: previous.objects)
        current.setObjects(Array(objects.values) + related.values)
        return current
    }

    package func definitions() async throws(EtcdError) -> [ResourceDefinition] {
        var definitions: [ResourceDefinition?] = []
        try await self.list(self.layout.prefix(of: .definitions)) { stored in
            definitions.append(self.layout.parse(stored.key).flatMap { ResourceDefinition(name: $0.name, value: stored.value) })
            return true
        }
        return definitions.compactMap(\.self)
    }

    /// Visits the objects of a built-in kind in all namespaces.
    func forEachObject(ofKind kind: String, _ body: (StorageKey, KeyValue) -> Void) async throws(EtcdError) {
        guard let resource = APIResource.builtIn(named: kind) else { preconditionFailure("\(kind) is a built-in kind") }
        try await self.list(self.layout.prefix(of: resource)) { stored in
            if let key = self.layout.parse(stored.key) { body(key, stored) }
            return true
        }
    }

    /// Visits the objects of a key's resource in all namespaces, until `shouldContinue` returns false.
    func forEachObject(like key: StorageKey, _ shouldContinue: (KeyValue) -> Bool) async throws(EtcdError) {
        try await self.list(Array("\(key.root)\(key.resource.path)/".utf8), shouldContinue: shouldContinue)
    }

    /// The matching keys below a prefix; by default, of all resources.
    func keys(below prefix: [UInt8]? = nil, where isIncluded: (StorageKey) -> Bool) async throws(EtcdError) -> [StorageKey] {
        var keys: [StorageKey] = []
        try await self.list(prefix ?? Array(self.layout.root.utf8), keysOnly: true) { stored in
            if let key = self.layout.parse(stored.key), isIncluded(key) { keys.append(key) }
            return true
        }
        return keys
    }

    private func keys(in listing: ObjectListing) async throws(EtcdError) -> [StorageKey] {
        try await self.keys(below: listing.prefix) { $0.name.hasSuffix(listing.nameSuffix) }
    }

    /// Reads objects only until each format has been seen.
    private func usage(
        of formats: Set<StoredFormat>, in listing: ObjectListing
    ) async throws(EtcdError) -> [StoredFormat: StoredFormat.Usage] {
        var unseen = formats
        var isEmpty = true
        try await self.list(listing.prefix) { stored in
            isEmpty = false
            unseen.subtract(StoredFormat.all(of: stored.value, in: listing.resource))
            return !unseen.isEmpty
        }
        var usage: [StoredFormat: StoredFormat.Usage] = [:]
        for format in formats { usage[format] = isEmpty ? .unknown : unseen.contains(format) ? .unused : .used }
        return usage
    }

    /// The oldest revision that is not compacted. A member's status lacks it, so it is found by bisection.
    func oldestRevision() async throws(EtcdError) -> Int64 {
        var request = RangeRequest(key: Array(self.layout.root.utf8), keysOnly: true)
        var (low, high) = (Int64(1), try await self.client.range(request).header.revision)
        while low < high {
            request.revision = low + (high - low) / 2
            do {
                _ = try await self.client.range(request)
                high = request.revision
            } catch {
                guard error.code == .outOfRange else { throw error }
                low = request.revision + 1
            }
        }
        return low
    }

    /// The resources by size, largest first. Counts are exact; sizes are estimated from one page of each resource.
    package func largestResources() async throws(EtcdError) -> [UsageReport.Row] {
        let root = KeyRange(prefix: Array(self.layout.root.utf8))
        var next = RangeRequest(key: root.start, rangeEnd: root.end ?? [0], limit: 1, serializable: true, keysOnly: true)
        var rows: [UsageReport.Row] = []
        for _ in 0..<Self.maxResources {
            guard let first = try await self.client.range(next).kvs.first?.key else { break }
            next.key = first + [0]
            guard let resource = self.layout.parse(first)?.resource,
                let end = KeyRange(prefix: self.layout.prefix(of: resource)).end
            else { continue }
            let page = try await self.client.range(
                RangeRequest(key: first, rangeEnd: end, limit: Int64(Self.pageSize), serializable: true))
            let mean = page.kvs.reduce(0) { $0 + $1.key.count + $1.value.count } / max(1, page.kvs.count)
            let bytes = Int64(clamping: Int128(mean) * Int128(page.count))
            rows.append(UsageReport.Row(name: resource.description, objects: page.count, bytes: bytes))
            next.key = end
        }
        return rows.sorted { $0.bytes > $1.bytes }
    }

    private func list(_ prefix: [UInt8], keysOnly: Bool = false, shouldContinue: (KeyValue) -> Bool) async throws(EtcdError) {
        let limit = Int64(keysOnly ? Self.keyPageSize : Self.pageSize)
        var request = RangeRequest(key: prefix, rangeEnd: KeyRange(prefix: prefix).end ?? [0], limit: limit, keysOnly: keysOnly)
        while true {
            let page = try await self.client.range(request)
            guard page.kvs.allSatisfy({ shouldContinue(self.decrypted($0)) }), page.more, let last = page.kvs.last else {
                return
            }
            request.key = last.key + [0]
        }
    }

    private func forEach(_ keys: [StorageKey], keysOnly: Bool, _ body: (KeyValue) -> Void) async throws(EtcdError) {
        let count = keysOnly ? Self.maxOperations : Self.pageSize
        for start in stride(from: 0, to: keys.count, by: count) {
            var request = TxnRequest()
            request.success = keys[start...].prefix(count).map { .range(RangeRequest(key: $0.bytes, keysOnly: keysOnly)) }
            for case .range(let range) in try await self.client.txn(request).responses {
                range.kvs.map(self.decrypted).forEach(body)
            }
        }
    }

    private func decrypted(_ stored: KeyValue) -> KeyValue { self.decryption?(stored) ?? stored }
}
