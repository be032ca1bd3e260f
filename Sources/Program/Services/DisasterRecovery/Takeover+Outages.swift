internal import Backups
internal import Platform
internal import Synchronization
internal import Workers

/// The probes of one takeover's backup stores. Each store is asked once, so that an outage delays the takeover once.
final class StoreProbes: Sendable {
    fileprivate let tasks = Mutex<[BackupLocation: Task<String?, Never>]>([:])
}

extension Takeover {
    /// Why each of these stores that does not respond is left out. They are asked at the same time.
    func outages(of stores: [BackupLocation]) async -> [BackupLocation: String] {
        let (buckets, timeout) = (self.buckets, self.storeTimeout)
        let probes = self.probes.tasks.withLock { tasks in
            for store in stores where tasks[store] == nil {
                tasks[store] = Task {
                    await StoreOutage.cause(timeout: timeout) { () throws(BackupError) in try buckets.files(of: store) }
                }
            }
            return tasks
        }
        var outages: [BackupLocation: String] = [:]
        for store in stores { outages[store] = await probes[store]?.value }
        return outages
    }
}
