internal import Backups
package import EtcdWire
package import KubernetesStorage
internal import WALArchive

/// Decrypts the values that kube-apiserver has encrypted at rest, wherever a ``HistoryReader`` returns or examines one.
package final class ValueDecryption: Sendable, Hashable {
    let mayBeEncrypted: @Sendable (StorageKey) -> Bool
    private let decrypt: @Sendable (_ key: [UInt8], _ value: [UInt8]) -> [UInt8]?

    /// - Parameter decrypt: Returns nil for a value that stays as it is.
    package init(
        mayBeEncrypted: @escaping @Sendable (StorageKey) -> Bool,
        decrypt: @escaping @Sendable (_ key: [UInt8], _ value: [UInt8]) -> [UInt8]?
    ) {
        self.mayBeEncrypted = mayBeEncrypted
        self.decrypt = decrypt
    }

    package static func == (left: ValueDecryption, right: ValueDecryption) -> Bool { left === right }
    package func hash(into hasher: inout Hasher) { hasher.combine(ObjectIdentifier(self)) }

    package func callAsFunction(_ stored: KeyValue) -> KeyValue {
        var result = stored
        if let plaintext = self.decrypt(stored.key, stored.value) { result.value = plaintext }
        return result
    }

    /// Also recognizes the start of a deletion, which the encryption has hidden.
    func callAsFunction(_ change: HistoryReader.Change) -> HistoryReader.Change {
        guard change.hasValue, let plaintext = self.decrypt(change.key, change.event.kv.value) else { return change }
        var result = change
        result.encryptedValue = change.event.kv.value
        result.event.kv.value = plaintext
        if DeletionTracker.isTerminating(plaintext) { result.kind = .terminating }
        return result
    }
}

extension HistoryInput {
    /// Whether some of the keys may have values that ``decryption`` decrypts.
    func decrypts(_ keys: KeyRange) -> Bool {
        self.decryption.map { StorageKey(keys.start).map($0.mayBeEncrypted) ?? true } ?? false
    }
}

extension KeyListReader {
    /// The revisions that marked encrypted objects for deletion. A key list has them as plain changes, so their values are
    /// read. Secrets are numerous and rarely have finalizers, so only those count that were removed in the same path.
    func hiddenDeletionStarts(of keys: KeyRange, in listed: ListedPath) throws(RecoveryError) -> Set<Int64> {
        guard let decryption = self.input.decryption, self.input.decrypts(keys) else { return [] }
        var changes: [HistoryReader.Change] = []
        var removed: Set<[UInt8]> = []
        try listed.forEachChange { key in
            keys.contains(key) && StorageKey(key).map { !$0.resource.isMaintained && decryption.mayBeEncrypted($0) } == true
        } _: { key, change in
            if change.kind == .changed { changes.append(HistoryReader.Change(key, change, timeline: listed.path.clusterID)) }
            if change.kind == .deleted { removed.insert(key) }
        }
        changes.removeAll { !removed.contains($0.key) && StorageKey($0.key)?.resource.kind == "Secret" }
        var revisions: Set<Int64> = []
        try self.readValues(of: changes) { position, stored in
            if DeletionTracker.isTerminating(decryption(stored).value) { revisions.insert(changes[position].revision) }
        }
        return revisions
    }
}
