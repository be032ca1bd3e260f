internal import EtcdFiles
internal import EtcdWire
internal import Platform
internal import Store
internal import WALArchive

/// Finds out whether members carried out a transaction that older etcd releases accept and newer ones reject (see
/// ``TxnRules``). The WAL does not say, so the evidence is, in this order:
///
/// 1. A database that has applied the entry. If its next revision is not this transaction's, the transaction was rejected. If
///    it is, and no later entry could have written the same, it was carried out.
/// 2. The releases that the members ran, if all of them agree.
///
/// Without either the restore is refused: a guess would add or lose a write, and shift every later revision.
final class DisputedTransactions {
    private let part: HistoryPart
    /// The entries that were decided, by the outcome and its evidence.
    private var decided: [String: [UInt64]] = [:]

    init(_ part: HistoryPart) {
        self.part = part
    }

    /// What was decided, for the report.
    var notes: [String] {
        self.decided.sorted { $0.key < $1.key }.map { outcome, entries in
            let list = entries.prefix(5).map { "\($0)" }.joined(separator: ", ") + (entries.count > 5 ? ", …" : "")
            return "transactions that only older etcd versions accept were \(outcome) (entries: \(list))"
        }
    }

    /// Whether the entry that the store is about to apply must be skipped. The store itself applies by the oldest rules.
    func isRejected(_ request: InternalRaftRequest, at index: UInt64, by store: borrowing Store) throws(RecoveryError) -> Bool {
        guard case .txn(let txn) = request.operation, !store.admits(txn, by: request.header, under: .current),
            store.admits(txn, by: request.header, under: []), !Store.isReadOnly(txn)
        else { return false }
        var verdicts: Set<Bool> = []
        for rules in self.part.input.sourceReleases.compactMap({ TxnRules(release: $0) }) {
            verdicts.insert(store.admits(txn, by: request.header, under: rules))
        }
        let byRelease = verdicts.count == 1 ? verdicts.first : nil
        let byDatabase = try self.verdictOfDatabase(request, at: index, after: store.revision)
        guard let isCarriedOut = byDatabase ?? byRelease else {
            throw RecoveryError(
                .refused, "",
                "entry \(index) is a transaction that older etcd versions apply and newer ones reject, and the "
                    + "sources do not show which happened. Add a later snapshot or a member's data directory; or restore "
                    + "up to revision \(store.revision); or give the members' version: quorate restore-files "
                    + "--source-version 3.5.30")
        }
        let basis =
            byDatabase != nil
            ? "as a later database shows"
            : "as by etcd \(Set(self.part.input.sourceReleases).sorted().joined(separator: " and "))"
        self.decided["\(isCarriedOut ? "applied" : "rejected"), \(basis)", default: []].append(index)
        return !isCarriedOut
    }

    /// Whether the transaction was carried out; nil if no database shows it.
    private func verdictOfDatabase(
        _ request: InternalRaftRequest, at index: UInt64, after revision: Int64
    ) throws(RecoveryError) -> Bool? {
        let later = self.part.evidence.databases.filter { $0.index >= index && $0.compactRevision <= revision }
        guard let database = later.min(by: { $0.index < $1.index }) else { return nil }
        let rows = try LoggedRevisions(database.file, after: revision, disk: self.part.disk)
        guard let next = try rows.next(), EntryContent.request(request).couldHaveMade(next.events) else { return false }
        // The client may have repeated the transaction once it had the permission.
        var stream = EntryStream(self.part, after: index)
        for _ in 0..<Self.maxLookAhead {
            guard stream.next <= database.index else { return true }
            guard let entry = try stream.nextEntry(), (try? EntryContent(entry))?.couldHaveMade(next.events) != true else {
                break
            }
        }
        return nil
    }

    /// How many later entries are searched for a repetition. It keeps a WAL full of such transactions from taking for ever.
    private static let maxLookAhead = 10_000
}
