internal import Platform

extension EtcdSnapshot: ReadinessReporting {
    package var awaitedCluster: String? { self.status.phase == .pending ? self.spec.clusterRef : nil }

    package var readiness: Readiness {
        let status = self.status
        if status.phase == .succeeded, status.artifact == nil {
            return Readiness(.stalled, "SnapshotRemoved", status.message, since: status.completedAt)
        }
        let state: Readiness.State =
            switch status.phase {
            case .succeeded: status.reason == EtcdSnapshotStatus.snapshotMissing ? .stalled : .ready
            case .failed: .stalled
            case .pending, .inProgress: status.reason == EtcdSnapshotStatus.refusedByStore ? .stalled : .reconciling
            }
        let reason = state == .stalled && !status.reason.isEmpty ? status.reason : status.phase.rawValue
        return Readiness(state, reason, status.message, since: status.completedAt)
    }
}

extension EtcdRestore: ReadinessReporting {
    package var awaitedCluster: String? { self.status.phase == .pending ? self.spec.clusterRef : nil }

    package var readiness: Readiness {
        let status = self.status
        if status.phase == .awaitingApproval, self.spec.approved || self.hasStalePlan {
            return Readiness(.reconciling, "Pending", "The request was approved or edited, and waits for the controller.")
        }
        let state: Readiness.State = status.phase == .succeeded ? .ready : status.phase == .failed ? .stalled : .reconciling
        let reason = state == .stalled && !status.reason.isEmpty ? status.reason : status.phase.rawValue
        return Readiness(state, reason, status.message, since: status.completedAt)
    }
}

extension EtcdDrill: ReadinessReporting {
    package var awaitedCluster: String? {
        (self.spec.schedule == nil ? self.status.phase == .pending : !self.spec.suspend) ? self.spec.clusterRef : nil
    }

    /// A single drill is ready once it has passed. A scheduled one is also ready before its first run, which may be weeks away.
    package var readiness: Readiness {
        let status = self.status
        if status.phase == .running { return Readiness(.reconciling, "Running", status.message, since: status.startedAt) }
        // Earlier versions recorded no hash, so a pass of theirs counts only if the spec was never edited.
        let isCurrent =
            status.specHash.map { $0 == self.spec.specHash } ?? (status.phase == .failed || self.metadata.generation <= 1)
        let hasResult = status.phase != .pending && isCurrent
        if self.spec.schedule != nil {
            if self.spec.suspend { return Readiness(.ready, "Suspended", "It does not run while spec.suspend is true.") }
            guard let next = status.nextScheduledTime, status.observedSchedule == self.spec.zonedSchedule else {
                let message = "No run is scheduled yet. If that lasts, check spec.schedule and spec.timeZone."
                return Readiness(.reconciling, "NotScheduled", message)
            }
            if !hasResult { return Readiness(.ready, "Scheduled", "This spec has no result yet. It runs at \(next).") }
        }
        if hasResult {
            return Readiness(
                status.phase == .passed ? .ready : .stalled, status.phase.rawValue, status.message, since: status.completedAt)
        }
        guard status.phase == .pending else {
            let message = "The spec was edited, so the result may not apply. A drill runs once: create one with another name."
            return Readiness(.stalled, "SpecChanged", message)
        }
        guard ["Copy", "Live"].contains(self.metadata.annotations[RequestAnnotation.run]) else {
            return Readiness(.stalled, "NotRequested", "Set spec.schedule, or the annotation \(RequestAnnotation.run) to Copy.")
        }
        return Readiness(.reconciling, "Pending", "It waits for the controller, which runs one drill at a time.")
    }
}

extension EtcdDrillSpec {
    /// The value of `status.observedSchedule`, such as `0 3 * * * UTC`.
    package var zonedSchedule: String? { self.schedule.map { "\($0) \(self.timeZone ?? "UTC")" } }

    /// The value of `status.specHash`: it covers what is tested, but not when or where. It is stored, so it must not change.
    package var specHash: String {
        let (load, objectives) = (self.load, self.objectives)
        let counts = [load.writes, load.reads, load.clients, objectives.lostWrites].map { String($0) }
        let times = [objectives.unavailable?.nanoseconds ?? -1, objectives.recovery.nanoseconds].map { String($0) }
        let parts: [[String]] = [[self.clusterRef], self.steps.map(\.rawValue), counts, times]
        return String(FNV1a.checksum(parts.joined().joined(separator: " ").utf8), radix: 16)
    }
}

extension EtcdHost: ReadinessReporting {
    package var awaitedCluster: String? { nil }

    package var readiness: Readiness {
        let status = self.status
        guard status.ready else { return Readiness(.reconciling, "AgentUnreachable", status.message, since: status.since) }
        if self.spec.drain, status.members > 0 { return Readiness(.reconciling, "Draining", "It still has members.") }
        return Readiness(.ready, "AgentReady", status.message, since: status.since)
    }
}
