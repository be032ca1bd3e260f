package import Domain
package import Platform

/// An entry of `spec.backup.copies`: a further store that the backups are copied to.
package struct BackupCopySpec: Sendable, Hashable {
    package var name: String
    package var store = BackupStoreSpec()
    /// Nil for that of the first store.
    package var retention: Retention?
    /// How far it may be behind the first store's WAL archive.
    package var maxLag: Duration = .seconds(30)

    package init(name: String) {
        self.name = name
    }
}

/// An entry of `status.backup.copies`.
package struct BackupCopyStatus: Sendable, Hashable {
    /// The condition that sums up all copies.
    package static let condition = "BackupCopiesReady"

    package var name: String
    /// Its path or URI, as `--from` takes it.
    package var store: String
    /// The ID of the store that was found there.
    package var storeID: String?
    package var ready = Condition.Status.unknown
    package var reason = ""
    package var message = ""
    /// When its newest snapshot was taken.
    package var lastSnapshotTime: Timestamp?
    package var recoveryWindow: RecoveryWindow?
    /// The age of the oldest write that it is not known to have. Without a WAL archive, that of the oldest snapshot.
    package var lagSeconds: Int64?
    /// Nil unless the spec has verification.
    package var verification: VerificationStatus?

    package init(name: String, store: String) {
        self.name = name
        self.store = store
    }

    /// The newest point in time that can be restored from it.
    package var latest: Timestamp? { [self.recoveryWindow?.latest, self.lastSnapshotTime].compactMap(\.self).max() }
}
