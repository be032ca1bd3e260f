package import Platform
package import Resources

/// How resources lie in the store: as JSON under ``ObjectKey``, the mod revision kept apart.
extension EtcdCluster: StoredObject {
    package static var keyPrefix: String { ObjectKey.prefix(plural: Self.plural) }
}

extension EtcdSnapshot: StoredObject {
    package static var keyPrefix: String { ObjectKey.prefix(plural: Self.plural) }
}

extension EtcdRestore: StoredObject {
    package static var keyPrefix: String { ObjectKey.prefix(plural: Self.plural) }
}

extension EtcdDrill: StoredObject {
    package static var keyPrefix: String { ObjectKey.prefix(plural: Self.plural) }
}

extension EtcdHost: StoredObject {
    package static var keyPrefix: String { ObjectKey.prefix(plural: Self.plural) }
}

extension StoredObject where Self: Resource {
    package var storeKey: String {
        ObjectKey.key(plural: Self.plural, namespace: self.metadata.namespace, name: self.metadata.name)
    }

    package var modRevision: Int64 {
        get { Int64(self.metadata.resourceVersion) ?? 0 }
        set { self.metadata.resourceVersion = newValue == 0 ? "" : String(newValue) }
    }
}

extension Resource where Self: Documented {
    package init(stored value: [UInt8], modRevision: Int64) throws {
        try self.init(json: value)
        self.metadata.resourceVersion = modRevision == 0 ? "" : String(modRevision)
    }

    package func storedBytes() -> [UInt8] {
        var copy = self
        copy.metadata.resourceVersion = ""
        return copy.json()
    }
}

extension ObjectStore {
    /// Removes an object with which the controller is done. If finalizers of others hold it, only the controller's own go; the
    /// object goes with the last of them.
    /// - Returns: Whether it is gone.
    @discardableResult package func finish<Object: Resource & StoredObject>(
        _ object: Object, at now: Timestamp
    ) async throws(ObjectStoreError) -> Bool {
        guard !object.metadata.foreignFinalizers.isEmpty else {
            try await self.delete(object)
            return true
        }
        var held = object
        held.metadata.finalizers = object.metadata.foreignFinalizers
        if held.metadata.deletionTimestamp == nil { held.metadata.deletionTimestamp = now }
        _ = try await self.update(held)
        return false
    }
}

extension ObjectMeta {
    /// Whether the object was deleted and the controller has done its part, while others still hold it.
    package var isHeldByOthers: Bool {
        self.deletionTimestamp != nil && !self.finalizers.isEmpty && self.foreignFinalizers.count == self.finalizers.count
    }
}
