/// The user's statement that an external cluster's backups from before a rollback may expire. The annotation holds the
/// rollback's ID, so a value that stays in a manifest does not accept the next one.
package enum RollbackAcceptance {
    package static let annotation = "requests.quorate.dev/accept-rollback"
    /// The type of the condition that is True until then, and the reason of its event.
    package static let condition = "RollbackDetected"
    /// In ``BackupRow/keptBy``: retention ignores the snapshot until then.
    package static let keptBy = "rollback"
}
