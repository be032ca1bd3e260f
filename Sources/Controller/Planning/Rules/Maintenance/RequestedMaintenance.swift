internal import ClusterState
internal import Resources

extension MaintenanceRules {
    /// Takes up a new ``MaintenanceRequest``, once, and drops from the last one what is done or was withdrawn.
    mutating func followRequest() {
        self.mergeCompaction()
        self.mergeDefragmented()
        guard let value = self.cluster.metadata.annotations[MaintenanceRequest.annotation] else {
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
        guard let request = MaintenanceRequest(value) else {
            status.refusal = "the value must be `ID defragment` or `ID compact [REVISIONS TO KEEP]`"
            return status
        }
        guard !request.hasExpired(at: self.now) else {
            status.refusal =
                "it had expired when the controller first saw it, at \(self.now); if it is recent, check the clocks"
            return status
        }
        switch request.task {
        case .compact(let keep): status.compactTo = self.view.revision - keep
        case .defragment: status.defragment = self.view.voters.map(\.name)
        }
        return status
    }
}
