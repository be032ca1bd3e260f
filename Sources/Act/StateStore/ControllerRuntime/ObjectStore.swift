package import EtcdWire

/// Objects in the store. A change succeeds only if the object is still as the caller read it and, with a ``Fence``, only while
/// the caller's term of leadership lasts.
///
/// A write whose reply is lost may have happened. The key is then read again, and the write counts as done when its value is
/// there. Every write compares a revision, so repeating it is always safe.
package struct ObjectStore: Sendable {
    package let client: any StoreClient
    package let fence: Fence?

    package init(_ client: any StoreClient, fence: Fence? = nil) {
        self.client = client
        self.fence = fence
    }

    /// The same store, writing under another fence.
    package func fenced(by fence: Fence?) -> ObjectStore { ObjectStore(self.client, fence: fence) }

    /// The same store, for those who only look.
    package var reader: ObjectReader { ObjectReader(self.client) }

    package func get<Object: StoredObject>(_ type: Object.Type, key: String) async throws(ObjectStoreError) -> Object? {
        try await self.reader.get(type, key: key)
    }

    /// See ``ObjectReader/list(_:prefix:)``.
    package func list<Object: StoredObject>(
        _ type: Object.Type, prefix: String = Object.keyPrefix
    ) async throws(ObjectStoreError) -> ObjectList<Object> {
        try await self.reader.list(type, prefix: prefix)
    }

    /// - Returns: The object as it is stored, with its first revision. Some stores write fields of their own, such as the uid.
    package func create<Object: StoredObject>(_ object: Object) async throws(ObjectStoreError) -> Object {
        let key = object.storeKey
        let bytes = object.storedBytes()
        let write = Write(key: key, compare: .version(of: Array(key.utf8), .equal, 0), operation: Self.put(key, bytes))
        return switch try await self.commit(write, isDone: { $0?.value == bytes && $0?.version == 1 }) {
        case .done(let revision, let value): Self.stored(object, bytes, value, revision)
        case .found(nil): throw ObjectStoreError(.unavailable, key: key, "the response was lost; the object does not exist yet")
        case .found: throw ObjectStoreError(.alreadyExists, key: key, "already exists")
        }
    }

    /// Replaces an object that was read before. Writes nothing when nothing changed.
    ///
    /// - Returns: The object with its new revision.
    package func update<Object: StoredObject>(_ object: Object) async throws(ObjectStoreError) -> Object {
        let key = object.storeKey
        let bytes = object.storedBytes()
        guard let stored = try await self.read(key) else { throw ObjectStoreError(.notFound, key: key, "not found") }
        guard stored.modRevision == object.modRevision else {
            throw Self.conflict(key, expected: object.modRevision, found: stored)
        }
        if stored.value == bytes { return object }
        let compare = Compare.modRevision(of: stored.key, .equal, object.modRevision)
        let write = Write(key: key, compare: compare, operation: Self.put(key, bytes))
        switch try await self.commit(write, isDone: { $0?.value == bytes && $0?.version == stored.version + 1 }) {
        case .done(let revision, let value): return Self.stored(object, bytes, value, revision)
        case .found(nil): throw ObjectStoreError(.notFound, key: key, "not found")
        case .found(let now?) where now.modRevision == object.modRevision:
            throw ObjectStoreError(.unavailable, key: key, "the response was lost; the object has not changed yet")
        case .found(let now?): throw Self.conflict(key, expected: object.modRevision, found: now)
        }
    }

    /// Deletes the object if it is still what the caller saw. Not an error when it is gone already.
    ///
    /// - Returns: The revision of the deletion; 0 when the object was gone.
    @discardableResult package func delete<Object: StoredObject>(_ object: Object) async throws(ObjectStoreError) -> Int64 {
        let key = object.storeKey
        let compare = Compare.modRevision(of: Array(key.utf8), .equal, object.modRevision)
        let operation = RequestOp.deleteRange(DeleteRangeRequest(key: Array(key.utf8)))
        let write = Write(key: key, compare: compare, operation: operation)
        switch try await self.commit(write, isDone: { $0 == nil }) {
        case .done(let revision, _): return revision
        case .found(nil): return 0
        case .found(let now?) where now.modRevision == object.modRevision:
            throw ObjectStoreError(.unavailable, key: key, "the response was lost; the object still exists")
        case .found(let now?): throw Self.conflict(key, expected: object.modRevision, found: now)
        }
    }

    /// Writes a value that expires.
    ///
    /// - Parameter ttl: How long it is kept, in whole seconds.
    package func putEvent(key: String, value: [UInt8], ttl: Duration) async throws(ObjectStoreError) {
        let lease: Int64
        do {
            let seconds = max(1, ttl.components.seconds)
            lease = try await self.client.leaseGrant(LeaseGrantRequest(ttl: seconds)).id
        } catch { throw ObjectStoreError(error, key: key) }
        let put = RequestOp.put(PutRequest(key: Array(key.utf8), value: value, lease: lease))
        do throws(ObjectStoreError) {
            let write = Write(key: key, compare: nil, operation: put)
            guard case .done = try await self.commit(write, isDone: { $0?.lease == lease }) else {
                throw ObjectStoreError(.unavailable, key: key, "the response was lost; the event does not exist yet")
            }
        } catch {
            // Without its lease a late write is refused; where this fails too, the lease ends by itself.
            _ = try? await self.client.leaseRevoke(LeaseRevokeRequest(id: lease))
            throw error
        }
    }
}

extension ObjectStore {
    /// One change of one key, and the condition it is made under.
    private struct Write {
        var key: String
        var compare: Compare?
        var operation: RequestOp
    }

    private enum Outcome {
        /// With the revision that did it, and what was stored.
        case done(Int64, value: [UInt8]?)
        /// Not done; the key holds this value.
        case found(KeyValue?)
    }

    /// - Parameter isDone: Whether what a key holds shows that the write happened, asked only when its reply was lost.
    private func commit(_ write: Write, isDone: (KeyValue?) -> Bool) async throws(ObjectStoreError) -> Outcome {
        let key = Array(write.key.utf8)
        let look = RequestOp.range(RangeRequest(key: key))
        var request = TxnRequest(success: [write.operation, look], failure: [look])
        if let compare = write.compare { request.compare.append(compare) }
        if let fence = self.fence {
            request.compare.append(fence.compare)
            request.failure.append(.range(RangeRequest(key: Array(fence.key.utf8))))
        }
        let response: TxnResponse
        do {
            response = try await self.client.txn(request)
        } catch {
            guard error.mayHaveHappened || error.isNoSpace else { throw ObjectStoreError(error, key: write.key) }
            let found = try await self.read(write.key)
            if isDone(found) { return .done(found?.modRevision ?? 0, value: found?.value) }
            guard error.isNoSpace else { return .found(found) }
            // The store may have made room since: see ``CompactingStore``.
            do { response = try await self.client.txn(request) } catch { throw ObjectStoreError(error, key: write.key) }
        }
        let found = response.responses.map { response -> KeyValue? in
            if case .range(let range) = response { range.kvs.first } else { nil }
        }
        if response.succeeded { return .done(response.header.revision, value: found.last??.value) }
        if let fence = self.fence, found.last??.createRevision != fence.createRevision {
            throw ObjectStoreError(.deposed, key: write.key, "another controller is the leader")
        }
        return .found(found.first ?? nil)
    }

    private static func stored<Object: StoredObject>(
        _ object: Object, _ bytes: [UInt8], _ value: [UInt8]?, _ revision: Int64
    ) -> Object {
        guard let value, value != bytes else { return object.at(revision) }
        return (try? Object(stored: value, modRevision: revision)) ?? object.at(revision)
    }

    private func read(_ key: String) async throws(ObjectStoreError) -> KeyValue? { try await self.reader.read(key) }

    private static func put(_ key: String, _ value: [UInt8]) -> RequestOp {
        .put(PutRequest(key: Array(key.utf8), value: value))
    }

    private static func conflict(_ key: String, expected: Int64, found: KeyValue) -> ObjectStoreError {
        ObjectStoreError(.conflict, key: key, "changed at revision \(found.modRevision), after \(expected) that was read")
    }
}

extension StoredObject {
    fileprivate func at(_ revision: Int64) -> Self {
        var copy = self
        copy.modRevision = revision
        return copy
    }
}
