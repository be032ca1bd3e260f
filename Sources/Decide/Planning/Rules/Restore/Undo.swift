internal import ClusterState
internal import Platform
internal import Resources
internal import Runtimes

// Taking a restore back: what it moved aside is brought back by another one.

extension RestoreRules {
    /// Gives up a restore that nobody wants any more, as long as no data was moved aside for it. The old members are started
    /// again, as any that do not run.
    mutating func cancelRestore(_ restoration: Restoration) -> RuleResult? {
        guard let operation = self.operation, operation.step == .stop || operation.step == .moveAside,
            let name = restoration.request, restoration.inheritedLabel == nil
        else { return nil }
        let request = self.openRestores.first { $0.metadata.name == name }
        if request?.isWanted == true { return nil }
        let hasMoved = self.input.observed.removed?.data.contains { $0.label == name && $0.movedAt >= operation.startedAt }
        guard restoration.movedAside.isEmpty, hasMoved != true else { return nil }
        let message = "Cancelled before any data was moved aside. The old members are restarted."
        if var request {
            request.status.reason = OneTimeRequests.Refusal.withdrawn.rawValue
            self.write(request, .failed, message)
        }
        self.event("RecoveryCancelled", "\(name): \(message)")
        self.state.running = nil
        return self.wait("The restore \(name) was cancelled.", for: .milliseconds(10))
    }
}

extension RuleContext {
    /// What the last restore in place moved aside and is still there: of each member the newest.
    var lastMovedAside: [RemovedData] {
        guard let removed = self.input.observed.removed else { return [] }
        guard let label = self.lastLabel(in: removed.data) else { return [] }
        var newest: [String: RemovedData] = [:]
        for data in removed.data where data.label == label {
            if newest[data.member].map({ $0.movedAt < data.movedAt }) ?? true { newest[data.member] = data }
        }
        return newest.values.sorted { $0.member.naturallyPrecedes($1.member) }
    }

    /// The label under which a failed promotion moved a standby's data aside. The next promotion inherits it.
    var failedPromotionLabel: String? {
        guard self.status.standby != nil, self.status.clusterID == nil, self.status.token != nil else { return nil }
        return self.lastLabel(in: self.input.observed.removed?.data ?? [])
    }

    /// What the last restore's data is labelled with; nil where there was none, or it is not known.
    private func lastLabel(in data: [RemovedData]) -> String? {
        if let last = self.status.lastRestore { return last.label }
        // The status does not name a restore that failed.
        let restores = data.filter { !Self.otherLabels.contains($0.label) && !Self.isMemberID($0.label) }
        return restores.max { $0.movedAt < $1.movedAt }?.label
    }

    /// What else members' data is moved aside for. See `clearPlace`, and the runtime.
    private static var otherLabels: Set<String> { ["leftover", "unwanted", "removed", "broken-restore", "unknown", "deleted"] }

    private static func isMemberID(_ label: String) -> Bool {
        label.utf8.count >= 8 && UInt64(label, radix: 16) != nil
    }

    /// The revision that the cluster went on from after its last restore; 0 where that is not known.
    var startRevision: Int64 {
        if let last = self.status.lastRestore { return last.startRevision }
        return self.view.members.compactMap { $0.process?.origin?.startRevision }.max() ?? 0
    }

    /// The member directories that an undo brings back: those that the restore under way has moved aside, or else the last one.
    var undoSources: [String] {
        if let restoration = self.restoration { return restoration.label == Self.bootstrapLabel ? [] : restoration.movedAside }
        return self.lastMovedAside.filter { $0.label != Self.bootstrapLabel }.map(\.path)
    }

    /// Names the machines on which more may be, for the end of a text.
    var silenceNote: String {
        guard let silent = self.input.observed.removed?.silent, !silent.isEmpty else { return "" }
        return " Data moved aside on \(silent.joined(separator: ", ")) cannot be read: the host does not respond."
    }
}
