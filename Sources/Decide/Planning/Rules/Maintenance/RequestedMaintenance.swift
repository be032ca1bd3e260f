internal import ClusterState
internal import Resources

extension MaintenanceRules {
    private static let maxHandled = 100
    /// Takes up a new ``MaintenanceRequest``, once, and drops from the last one what is done or was withdrawn.
    mutating func followRequest() {
        self.mergeCompaction()
        self.mergeDefragmented()
        guard let value = self.cluster.metadata.annotations[MaintenanceRequest.annotation] else {
            guard self.status.maintenance.request?.isPending == true else { return }
            self.state.maintenance.request?.refusal = "it was withdrawn before it was complete"
            self.state.maintenance.request?.compactTo = nil
            self.state.maintenance.request?.defragment = []
            return
        }
        guard self.view.isQuorate else { return }
        var status = self.status.maintenance.request.flatMap { $0.value == value ? $0 : nil } ?? self.accept(value)
        if status.compactTo ?? 0 <= max(1, self.status.maintenance.lastCompactedRevision) { status.compactTo = nil }
        let voters = self.view.voters.map(\.name)
        status.defragment.removeAll { !voters.contains($0) }
        self.state.maintenance.request = status
    }

    private func accept(_ value: String) -> MaintenanceRequestStatus {
        var status = MaintenanceRequestStatus.blank
        status.value = value
        status.handled = self.status.maintenance.request?.handled ?? []
        guard !status.handled.contains(value), !self.cluster.hasAccepted(MaintenanceRequest.annotation) else { return status }
        guard let request = MaintenanceRequest(value) else {
            status.refusal = "the value must be `ID defragment` or `ID compact [REVISIONS TO KEEP]`"
            return status
        }
        guard !request.hasExpired(at: self.now) else {
            status.refusal =
                "it had expired when the controller first saw it, at \(self.now); if it is recent, check the clocks"
            return status
        }
        if request.time == nil { status.handled = status.handled.suffix(Self.maxHandled - 1) + [value] }
        switch request.task {
        case .compact(let keep): status.compactTo = self.view.revision - keep
        case .defragment: status.defragment = self.view.voters.map(\.name)
        }
        return status
    }
}
