package import BackupAccess
internal import ExternalBackups

/// The background work for external clusters that a running controller does, and a plan does not: it elects the writer of their
/// backups, and stores their host files.
package struct ExternalTasks: Sendable {
    let host: String
    let stores: StoreAccess
    let elections: PeriodicTasks<ElectionState>
    /// Read only while another cluster responds at the endpoints.
    let records: PeriodicTasks<StoreRecord>
    let hostFiles: PeriodicTasks<HostFileState>
    /// The exchange of the policy with the first store, and with the copies, which must not delay that.
    let policies: PeriodicTasks<PolicyResult>
    let copiedPolicies: PeriodicTasks<PolicyResult>

    package init(host: String, stores: StoreAccess) {
        self.host = host
        self.stores = stores
        self.elections = PeriodicTasks(stores.clock)
        self.records = PeriodicTasks(stores.clock)
        self.hostFiles = PeriodicTasks(stores.clock)
        self.policies = PeriodicTasks(stores.clock)
        self.copiedPolicies = PeriodicTasks(stores.clock)
    }

    package func forget(_ uid: String) {
        self.elections.forget(uid)
        self.records.forget(uid)
        self.hostFiles.forget(uid)
        self.policies.forget(uid)
        self.copiedPolicies.forget(uid)
    }
}
