package import Platform

/// An entry of `spec.backup.copies`: a further store that the backups are copied to.
package struct BackupCopySpec: Sendable, Hashable, Fielded {
    package var name: String
    package var store = BackupStoreSpec()
    /// Nil for that of the first store.
    package var retention: Retention?
    /// How far it may be behind the first store's WAL archive.
    package var maxLag: Duration = .seconds(30)

    package init(name: String) {
        self.name = name
    }

    package static var blank: BackupCopySpec { BackupCopySpec(name: "") }

    package mutating func fields(_ list: inout Fields) {
        list.field("name", &self.name, .objectName, "The copy's name in the status, metrics and commands.", .required)
        list.field("store", &self.store, .object, "A directory or a bucket, with the fields of the first store.", .required)
        list.rule("store", message: self.store == BackupStoreSpec() ? "give directory or s3" : nil)
        list.field("retention", &self.retention, .object, "Which snapshots it keeps. The default is the first store's rules.")
        list.field(
            "maxLag", &self.maxLag, .duration(.seconds(10)...(.seconds(86_400)), wholeMilliseconds: true),
            "How far it may lag behind the first store's WAL archive before a condition reports it.")
    }
}

/// An entry of `status.backup.copies`.
package struct BackupCopyStatus: Sendable, Hashable, Fielded {
    package var name: String
    /// Its path or URI, as `--from` takes it.
    package var store: String
    /// The ID of the store that was found there.
    package var storeID: String?
    package var ready = Condition.Status.unknown
    package var reason: ConditionReason = ""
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

    package static var blank: BackupCopyStatus { BackupCopyStatus(name: "", store: "") }

    package mutating func fields(_ list: inout Fields) {
        list.field("name", &self.name, .text, "The name of the copy in the spec.", .required)
        list.field("store", &self.store, .text, "The copy's path or URI, as a restore takes it.")
        list.field("storeID", &self.storeID, .text, "The ID of the store that was found there.")
        list.field("ready", &self.ready, .choice(unknown: .unknown), "Whether it is up to date: True, False or Unknown.")
        list.field("reason", &self.reason, .reason, "Why, in one word.")
        list.field("message", &self.message, .text, "What is wrong with the copy.", isOmitted: self.message.isEmpty)
        list.field("lastSnapshotTime", &self.lastSnapshotTime, .timestamp, "When its newest snapshot was taken.")
        list.field(
            "recoveryWindow", &self.recoveryWindow, .object,
            "The newest period in which every point in time can be restored from it.")
        list.field("lagSeconds", &self.lagSeconds, .integer, "The age of the oldest backed-up data that it may lack.")
        list.field("verification", &self.verification, .object, "The schedule and the results of the copy's verifications.")
    }
}

extension BackupSpec {
    private static let maxCopies = 4

    var copiesRefusal: String? {
        guard self.copies.count <= Self.maxCopies else { return "give at most \(Self.maxCopies)" }
        return Set(self.copies.map(\.name)).count < self.copies.count ? "each needs its own name" : nil
    }
}
