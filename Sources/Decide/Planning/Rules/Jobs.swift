internal import Backups
internal import ClusterState
internal import Platform
internal import Resources

// Background jobs: when they are cancelled. `JobConflicts.swift` says which actions may run beside them.

extension DecisionBuilder {
    /// After this long without progress, `status.blocked` mentions a job.
    private static let slowJobThreshold: Duration = .seconds(30)

    /// Cancels the jobs that are no longer wanted or have stalled, and shows the progress of the others.
    mutating func superviseJobs() {
        for kind in JobKind.allCases {
            guard let job = self.jobs[kind] else { continue }
            let action = job.action
            if !self.isWanted(action) {
                self.cancelJob(kind)
            } else if action.canBeAbandoned, job.idleTime >= self.stallTimeout(of: job) {
                self.cancelJob(kind)
                let message = "cancelled after \(job.idleTime.components.seconds) s without progress"
                let error = ActionError(action: action.description, reason: .stalled, message: message)
                self.recordFailure(error, of: action)
                self.event("\(action.name)Failed", "\(action.description): \(message)", .warning)
            } else {
                self.showProgress(of: job, kind)
            }
        }
    }

    /// Whether the request or state that a job was started for still exists.
    private func isWanted(_ action: Action) -> Bool {
        guard action.canBeAbandoned else { return true }
        if self.cluster.metadata.deletionTimestamp != nil {
            guard case .takeSnapshot(let name, let labels, _) = action else { return false }
            return name == self.finalSnapshotName(at: labels.takenAt) && self.spec.deletionPolicy == .snapshotThenDelete
        }
        switch action {
        case .takeSnapshot(let name, let labels, _):
            guard labels.externalClusterID == nil || labels.clusterID == self.status.timelineID else { return false }
            if let copy = labels.destinationCopy {
                return self.restoration == nil && self.mayWriteToCopies
                    && self.input.observed.copies.contains { $0.name == copy && $0.isOwned }
            }
            return self.restoration == nil && self.ownsStore
                && self.input.requests.snapshots.contains { $0.metadata.name == name }
        case .proveSnapshot(_, _, let request):
            return self.spec.backup?.verification != nil
                && self.status.backup[verificationOf: request.copy]?.underWay == request
        case .resolveTarget(let question) where question.asker.isEmpty:
            return self.status.clusterID == nil && (self.spec.bootstrap?.restore != nil || self.spec.bootstrap?.mode != nil)
        case .resolveTarget(let question): return self.openRestores.contains { $0.metadata.name == question.asker }
        default: return self.restoration == nil
        }
    }

    /// How long a job may go without progress: two minutes, plus a second for each MiB that it may process in a step that
    /// reports none, such as checking a finished snapshot or downloading one.
    private func stallTimeout(of job: Job) -> Duration {
        func allowance(forBytes bytes: Int64) -> Duration { .seconds(120 + max(0, bytes >> 20)) }
        switch job.action {
        case .takeSnapshot: return allowance(forBytes: job.progress?.isComplete == true ? job.progress?.done ?? 0 : 0)
        // Its thread has the lowest priority.
        case .proveSnapshot(let manifest, _, _): return allowance(forBytes: manifest.sizeBytes) * 5
        case .removeSnapshots(let manifests): return .seconds(120 + manifests.count)
        case .defragment(let member, _): return allowance(forBytes: self.view[member]?.previous?.dbSize ?? 0)
        case .resolveTarget(let question):
            let size = question.snapshots.map(\.sizeBytes).max() ?? self.spec.storage.quota
            return allowance(forBytes: max(size, job.progress?.total ?? 0))
        default: return allowance(forBytes: 0)
        }
    }

    private mutating func showProgress(of job: Job, _ kind: JobKind) {
        // Of the other kinds, only a verification reports progress, and nobody waits for that.
        guard kind == .snapshot || kind == .restore else { return }
        // Sending the restored database to a host or pod reports no progress.
        let unreported = job.action.canBeAbandoned ? 0 : self.restoration?.sizeBytes ?? 0
        let threshold = Self.slowJobThreshold + DatabaseAllowance(bytes: unreported).transfer
        if job.idleTime >= threshold {
            let timeout = self.stallTimeout(of: job).components.seconds
            let until =
                job.action.canBeAbandoned
                ? "it continues, or is cancelled after \(timeout) s without progress"
                : "the backup store and the member's disk respond, or the controller is restarted"
            self.block(
                job.action.retryKey, "it has made no progress for over \(threshold.components.seconds) s",
                until: until, isTransient: job.action.canBeAbandoned)
        }
        let text = job.status(as: kind).message
        guard !text.isEmpty else { return }
        if kind == .snapshot {
            self.backups { $0.showProgress(text, of: job.action) }
        } else {
            self.restore { $0.showProgress(text, of: job.action) }
        }
    }
}

extension RestoreRules {
    mutating func awaitRestoredData() -> RuleResult? {
        guard let job = self.jobs[.restore], !job.action.canBeAbandoned else { return nil }
        if self.cluster.metadata.deletionTimestamp != nil {
            self.block(.delete, "the restored member's data is being written", until: "it completes", isTransient: true)
        }
        return self.wait("\(job.action.description) is running.", for: Self.jobInterval)
    }
}
