package import Backups

extension ActionProgress {
    package typealias Report = @Sendable (ActionProgress) -> Void

    package static func decoding(_ report: @escaping Report) -> DecodingDisk.Progress {
        { report(ActionProgress(phase: RecoveryProgress.Step.decoding.rawValue, done: $1, total: $2)) }
    }

    package static func progress(_ report: @escaping Report) -> ProgressReport {
        { report(ActionProgress($0)) }
    }

    /// The progress of a restore or a verification, as the status and the commands show it.
    package init(_ progress: RecoveryProgress) {
        self.init(phase: progress.step.rawValue, done: progress.done, total: progress.total)
        self.unit =
            switch progress.unit {
            case .bytes: .bytes
            case .entries: .entries
            case .revisions: .revisions
            case .rows: .rows
            case .segments: .segments
            }
    }
}
