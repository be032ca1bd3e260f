/// The user's statement that an external cluster's backups from before a rollback may expire. The annotation holds the
/// rollback's ID, so a value that stays in a manifest does not accept the next one.
package enum RollbackAcceptance {
    package static let annotation = "requests.quorate.dev/accept-rollback"
    /// In ``BackupRow/keptBy``: retention ignores the snapshot until then.
    package static let keptBy = "rollback"
}
