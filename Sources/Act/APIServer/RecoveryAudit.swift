internal import Logging
internal import ObjectRecovery
internal import Platform
internal import Resources
internal import StateStore

/// Records approved undeletes, reverts and undos, which Kubernetes' audit log misses. It records only names and counts.
struct RecoveryAudit: Sendable {
    let events: EventRecorder
    let clock: any WallClock
    let logger: Logger

    /// Passes the events on. Ending the returned stream ends the source.
    func recording(
        _ source: AsyncStream<ObjectEvent>, of verb: ObjectRequest.Verb, in cluster: EtcdCluster
    ) -> AsyncStream<ObjectEvent> {
        AsyncStream { stream in
            let task = Task {
                var subject: String?
                var result: ObjectResult?
                for await event in source {
                    if case .plan(let plan) = event, plan.writeCount > 0 {
                        let name = "The \(verb.rawValue) of \(plan.subject)"
                        subject = name
                        await self.record("ObjectRecoveryRequested", "\(name); objects to write: \(plan.writeCount).", cluster)
                    }
                    if case .result(let report) = event { result = report }
                    stream.yield(event)
                }
                if let subject {
                    let isComplete = result?.lost.isEmpty == true
                    let outcome =
                        result.map {
                            "ended with \($0.present) recovered and \($0.lost.count) not"
                                + ($0.record.map { " (record \($0))" } ?? "")
                        }
                        ?? "was refused or interrupted"
                    let reason = isComplete ? "ObjectsRecovered" : "ObjectRecoveryIncomplete"
                    // This task is cancelled if the client has left.
                    await Task { await self.record(reason, "\(subject) \(outcome).", cluster, isWarning: !isComplete) }.value
                }
                stream.finish()
            }
            stream.onTermination = { _ in task.cancel() }
        }
    }

    private func record(_ reason: String, _ message: String, _ cluster: EtcdCluster, isWarning: Bool = false) async {
        let metadata = cluster.metadata
        self.logger.notice(
            "\(reason): \(message)",
            metadata: ["cluster": "\(metadata.name)", "namespace": "\(metadata.namespace)", "reason": "\(reason)"])
        var event = Event(
            regarding: "\(EtcdCluster.kind)/\(metadata.name)", type: isWarning ? .warning : .normal, reason: reason,
            message: message,
            time: self.clock.now())
        event.uid = metadata.uid
        await self.events.record(event, namespace: metadata.namespace)
    }
}

extension ObjectPlan {
    fileprivate var subject: String {
        if let period { return "revisions \(period.firstRevision) to \(period.lastRevision)" }
        let names = ([self.object].compactMap(\.self) + (self.moreObjects ?? [])).map {
            "\($0.resource)/\($0.name)" + ($0.namespace.isEmpty ? "" : " in \($0.namespace)")
        }
        return "\(names.joined(separator: ", ")) to revision \(self.revision)"
    }
}
