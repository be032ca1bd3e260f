internal import Backups
internal import EtcdWire
internal import Resources

extension RuleContext {
    func conflicts(_ action: Action, with job: Action) -> Bool {
        if action.jobKind == job.jobKind { return true }
        let id = action.id
        switch job {
        // Only one member is disrupted at a time.
        case .defragment:
            return [.restart, .addLearner, .promote, .removeMember, .moveLeader, .updatePeerURL, .enableDowngrade].contains(
                id.kind)
        case .takeSnapshot(_, let labels, _):
            return [.restart, .removeMember, .defragment].contains(id.kind) && id.subjects.first == labels.member
        // Nothing that a restore may be reading is deleted.
        case .resolveTarget: return [.removeSnapshots, .clearRemoved, .discardStagedData].contains(id.kind)
        case .removeSnapshots: return id.kind == .resolveTarget
        default: return false
        }
    }

    /// Whether an action is more urgent than the job that it conflicts with. A cancelled job is started again later.
    func preempts(_ action: Action, _ job: Action) -> Bool {
        switch (action, job) {
        case (.takeSnapshot, _): false
        case (_, .takeSnapshot(_, let labels, _)):
            !self.view.isQuorate || self.hasSpaceAlarm || self.view[labels.member]?.isHealthy != true
        // A person may restart a member just because its defragmentation hangs.
        case (.restart(let start, _, _), .defragment(let member, _)):
            start.name == member && self.view[member].map { self.isRestartRequested($0) && !$0.isHealthy } == true
        case (.resolveTarget, .removeSnapshots): true
        // A changed question replaces the earlier one of its restore, and an approved restore goes before a preview.
        case (.resolveTarget(let new), .resolveTarget(let old)): new.asker == old.asker || new.stagesData && !old.stagesData
        case (.restore, .resolveTarget(let question)): !question.stagesData
        default: false
        }
    }

    private var hasSpaceAlarm: Bool { self.input.observed.alarms?.contains { $0.alarm == .noSpace } ?? false }
}

extension [JobKind: Job] {
    /// The member that is being defragmented.
    package var defragmentingMember: String? { self[.defragmentation]?.action.id.subjects.first }
}
