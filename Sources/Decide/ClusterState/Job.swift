package import Platform
package import Resources

/// An action that is running beside the reconcile loop, as `decide` sees it.
package struct Job: Sendable, Hashable {
    package var action: Action
    package var startedAt: Timestamp
    /// Whether it waits for the jobs of other clusters. See ``JobQueue``.
    package var isQueued = false
    /// The time since it was launched or last reported progress.
    package var idleTime = Duration.zero
    /// The last report.
    package var progress: ActionProgress?
    /// The progress to show. It changes at most once a second, because each change is written to the state store.
    package var sample: ProgressSample?

    package init(_ action: Action, startedAt: Timestamp) {
        self.action = action
        self.startedAt = startedAt
    }

    package func status(as kind: JobKind) -> JobStatus {
        var status = JobStatus(type: kind, target: self.target, startedAt: self.startedAt)
        status.message = self.isQueued ? "queued behind the jobs of other clusters" : self.sample?.text ?? ""
        guard let sample = self.sample, sample.progress.unit == .bytes else { return status }
        status.doneBytes = sample.progress.done
        status.totalBytes = sample.progress.total
        status.bytesPerSecond = sample.progress.rate(after: sample.elapsed)
        return status
    }

    private var target: String {
        switch self.action {
        case .removeSnapshots(let manifests): Action.names(of: manifests)
        case .resolveTarget(let question) where question.asker.isEmpty: "spec.bootstrap"
        default: self.action.id.subjects.first ?? ""
        }
    }
}

extension Action {
    /// Whether its job may be cancelled and forgotten while it is still blocked in a call. Not so for the job that writes a
    /// member's data: if it continued later, it could put that data into the member of another restore.
    package var canBeAbandoned: Bool { self.id.kind != .restore }
}
