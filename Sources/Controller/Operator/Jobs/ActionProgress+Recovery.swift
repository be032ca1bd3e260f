package import ClusterState
package import Recovery

extension ActionProgress {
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
