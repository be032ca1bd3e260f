internal import Backups
internal import StateStore

/// The background work for an external cluster that a running controller does, and a plan does not: it elects the writer of its
/// backups, and stores its host files.
package struct ExternalTasks: Sendable {
    let host: String
    let stores: StoreAccess
    let elections: PeriodicTask<[String], ElectionState>
    /// Read only while another cluster responds at the endpoints.
    let records: PeriodicTask<[String], StoreRecord>
    let hostFiles: PeriodicTask<[String], HostFileState>
    /// The exchange of the policy with the first store, and with the copies, which must not delay that.
    let policies: PeriodicTask<[String], PolicyResult>
    let copiedPolicies: PeriodicTask<[String], PolicyResult>

    package init(host: String, stores: StoreAccess) {
        self.host = host
        self.stores = stores
        self.elections = PeriodicTask(in: stores.workers)
        self.records = PeriodicTask(in: stores.workers)
        self.hostFiles = PeriodicTask(in: stores.workers)
        self.policies = PeriodicTask(in: stores.workers)
        self.copiedPolicies = PeriodicTask(in: stores.workers)
    }
}
