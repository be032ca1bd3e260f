internal import Bolt
internal import EtcdWire
internal import Platform
internal import Store

/// The store as a replayer: what members run, over a copy of one's database.
final class StoreReplay: Replayer {
    private let path: String
    private let backend: BoltBackend
    private let staleRevokes: StaleRevokes
    private let disputed: DisputedTransactions
    private let keepsHistory: Bool
    private var store: Store

    /// - Parameters:
    ///   - path: The database; made where it is not there.
    ///   - keepsHistory: Whether to leave out compactions, to look at what they would remove.
    init(
        _ path: String, disk: any Disk, staleRevokes: StaleRevokes, disputed: DisputedTransactions, keepsHistory: Bool = false
    ) throws(RecoveryError) {
        self.path = path
        self.staleRevokes = staleRevokes
        self.disputed = disputed
        self.keepsHistory = keepsHistory
        let database = try inDatabase { () throws(BoltError) in try BoltDatabase.open(path, disk: disk) }
        do throws(StoreError) {
            self.backend = try BoltBackend(database)
            // Members accepted these entries, whatever their limits were. `disputed` applies the newer rules.
            self.store = try Store(backend: self.backend, options: .init(maximumTxnOps: .max, checksAllOfTxn: false))
        } catch {
            throw RecoveryError(.damaged, path, error.message)
        }
    }

    var revision: Int64 { self.store.revision }

    func apply(_ entry: RaftEntry, _ content: EntryContent?) throws(RecoveryError) {
        var content = content
        if self.keepsHistory, case .request(let request)? = content, case .compaction = request.operation { content = .nothing }
        if case .request(let request)? = content, case .leaseRevoke(let revoke) = request.operation,
            self.store.isRefusedByOlderReleases(request),
            try self.staleRevokes.isRefused(revoke.id, at: entry.index)
        {
            content = .nothing
        }
        if case .request(let request)? = content, try self.disputed.isRejected(request, at: entry.index, by: self.store) {
            content = .nothing
        }
        let result = content.map { self.store.apply(entry, $0, uptime: .zero) } ?? self.store.apply(entry, uptime: .zero)
        guard case .failure(let error) = result else { return }
        if error.isFatal { throw RecoveryError(.damaged, self.path, "entry \(entry.index): \(error.message)") }
        // A request that a member refused is refused here too; but one that is not understood was carried out there.
        if error == .unknownRequest {
            throw RecoveryError(
                .refused, self.path,
                "entry \(entry.index) holds a request that this version does not support; restore to a point "
                    + "before it, or use a newer version")
        }
    }

    func commit() throws(RecoveryError) {
        do throws(StoreError) {
            try self.store.finishCompaction()
            try self.store.prepareCommit()
            try self.backend.commit()
        } catch {
            throw RecoveryError(.damaged, self.path, error.message)
        }
    }

    func close() throws(RecoveryError) {
        do throws(StoreError) { try self.backend.close() } catch { throw RecoveryError(.disk, self.path, error.message) }
    }
}
