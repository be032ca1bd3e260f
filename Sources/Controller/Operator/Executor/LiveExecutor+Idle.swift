internal import EtcdAPI
internal import Planning
internal import Platform
internal import Resources
internal import WALArchive

extension LiveExecutor: IdleClusters.Monitor {
    func pollStatus(
        at endpoint: String, of cluster: EtcdCluster, onEvent: @escaping @Sendable (StatusPollEvent) -> Void
    ) -> (@Sendable () -> Void)? {
        // A timeout only starts a turn, whose own probe decides. So a short one is safe, and adds little to the detection time.
        (self.connector as? any StatusPoller)?.pollStatus(
            of: endpoint, as: self.credentials.scoped(to: cluster)[endpoint], every: DecisionBuilder.steadyInterval,
            timeout: Self.probeTimeout / 4, onEvent: onEvent)
    }

    func confirmCommit(_ index: UInt64, at time: Timestamp, of key: String) -> Bool {
        self.archives.confirmCommit(index, at: time, of: key)
    }
}
