internal import Backups
internal import ExternalBackups
internal import Platform

/// The background work for external clusters that a running controller does, and a plan does not: it elects the writer of their
/// backups, and stores their host files.
struct ExternalTasks: Sendable {
    let host: String
    let clock: any WallClock
    let disk: any Disk
    let buckets: (any BackupStores)?
    let elections: PeriodicTasks<ElectionState>
    /// Read only while another cluster responds at the endpoints.
    let records: PeriodicTasks<StoreRecord>
    let hostFiles: PeriodicTasks<HostFileState>
    /// The exchange of the policy with the first store, and with the copies, which must not delay that.
    let policies: PeriodicTasks<PolicyResult>
    let copiedPolicies: PeriodicTasks<PolicyResult>

    /// The files of a backup store. Blocks.
    func files(of store: BackupLocation) throws(BackupError) -> any BackupFiles {
        try store.files(on: self.disk, buckets: self.buckets)
    }

    func forget(_ uid: String) {
        self.elections.forget(uid)
        self.records.forget(uid)
        self.hostFiles.forget(uid)
        self.policies.forget(uid)
        self.copiedPolicies.forget(uid)
    }
}

extension LiveExecutor {
    /// The same executor, which also takes part in the election of external clusters' writers, and stores their host files.
    /// - Parameter host: The name of this host.
    package func protectingExternalClusters(on host: String) -> LiveExecutor {
        var executor = self
        executor.externalTasks = ExternalTasks(
            host: host, clock: self.clock, disk: self.disk, buckets: self.buckets, elections: PeriodicTasks(self.clock),
            records: PeriodicTasks(self.clock), hostFiles: PeriodicTasks(self.clock),
            policies: PeriodicTasks(self.clock), copiedPolicies: PeriodicTasks(self.clock))
        return executor
    }
}
