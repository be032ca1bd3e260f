package import EtcdWire

/// Objects in the store, for those who only look: plans, dry runs, checks. It has no way to write.
package struct ObjectReader: Sendable {
    private let client: any KeyValueReader
    /// Keys read with one request.
    private static let pageSize: Int64 = 500

    package init(_ client: any KeyValueReader) {
        self.client = client
    }

    package func get<Object: StoredObject>(_ type: Object.Type, key: String) async throws(ObjectStoreError) -> Object? {
        guard let stored = try await self.read(key) else { return nil }
        return try Self.decode(stored, key: key) as Object
    }

    static func decode<Object: StoredObject>(_ stored: KeyValue, key: String) throws(ObjectStoreError) -> Object {
        do {
            return try Object(stored: stored.value, modRevision: stored.modRevision)
        } catch {
            throw ObjectStoreError(.unreadable, key: key, "\(error)")
        }
    }

    /// All objects under a prefix, at one revision, however many requests that takes.
    package func list<Object: StoredObject>(
        _ type: Object.Type, prefix: String = Object.keyPrefix
    ) async throws(ObjectStoreError) -> ObjectList<Object> {
        var list = ObjectList<Object>()
        list.revision = try await self.readAll(prefix: prefix) { stored in
            guard let key = String(validating: stored.key, as: UTF8.self) else {
                list.unreadable[String(decoding: stored.key, as: UTF8.self)] = "the key is not UTF-8"
                return
            }
            do {
                list.items.append(try Object(stored: stored.value, modRevision: stored.modRevision))
                list.keys.append(key)
            } catch {
                list.unreadable[key] = "\(error)"
            }
        }
        return list
    }

    func read(_ key: String) async throws(ObjectStoreError) -> KeyValue? {
        do {
            return try await self.client.range(RangeRequest(key: Array(key.utf8))).kvs.first
        } catch {
            throw ObjectStoreError(error, key: key)
        }
    }

    /// Reads every key under a prefix, in order, all at the revision that is returned.
    private func readAll(prefix: String, _ body: (KeyValue) -> Void) async throws(ObjectStoreError) -> Int64 {
        let range = PrefixRange(prefix: prefix)
        var request = RangeRequest(key: range.start, rangeEnd: range.end, limit: Self.pageSize)
        while true {
            let page: RangeResponse
            do {
                page = try await self.client.range(request)
            } catch {
                throw ObjectStoreError(error, key: prefix)
            }
            page.kvs.forEach(body)
            if request.revision == 0 { request.revision = page.header.revision }
            guard page.more, let last = page.kvs.last else { return request.revision }
            request.key = last.key + [0]
        }
    }
}
