internal import EtcdWire
internal import Synchronization

/// Reads objects from the store every time, but decodes one only if it has changed.
package final class DecodingCache<Object: StoredObject>: Sendable {
    private let reader: ObjectReader
    private let known = Mutex<[String: (stored: KeyValue, object: Object)]>([:])

    package init(_ reader: ObjectReader) {
        self.reader = reader
    }

    package func get(_ key: String) async throws(ObjectStoreError) -> Object? {
        guard let stored = try await self.reader.read(key) else {
            self.known.withLock { $0[key] = nil }
            return nil
        }
        if let known = self.known.withLock({ $0[key] }), known.stored == stored { return known.object }
        let object: Object = try ObjectReader.decode(stored, key: key)
        self.known.withLock { $0[key] = (stored, object) }
        return object
    }
}
