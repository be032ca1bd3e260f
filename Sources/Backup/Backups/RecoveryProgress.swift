/// The progress of a long step in reading or restoring backups.
package struct RecoveryProgress: Sendable, Hashable {
    package enum Step: String, Sendable, Hashable {
        case decoding = "Decoding"
        case hashing = "Hashing"
        case walking = "Checking"
        case counting = "Counting"
        case reading = "Reading the WAL"
        case copying = "Copying"
        case replaying = "Replaying"
        case writing = "Writing"
    }

    /// What `done` and `total` count.
    package enum Unit: Sendable, Hashable {
        case bytes, entries, revisions, rows, segments
    }

    package var step: Step
    /// The file it is about.
    package var file: String
    /// Bytes; WAL entries or revisions while replaying, and rows while counting. Walking leaves out free pages, and may end
    /// with fewer than all.
    package var done: Int64
    package var total: Int64
    package var unit: Unit

    package init(_ step: Step, _ file: String, done: Int64, total: Int64) {
        self.init(step, file, done: done, total: total, unit: .bytes)
    }

    package init(_ step: Step, _ file: String, done: Int64, total: Int64, unit: Unit) {
        self.step = step
        self.file = file
        self.done = done
        self.total = total
        self.unit = unit
    }
}

/// Is told how far a long step has come.
package typealias ProgressReport = (RecoveryProgress) -> Void
