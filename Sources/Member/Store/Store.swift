package import EtcdWire

/// etcd's multi-version store as a state machine: log entries in, responses and watch responses out, rows in a ``Backend``.
/// It takes no clock and no randomness and does no I/O of its own, so that equal entries make equal stores, here and in a
/// simulation; and equal bytes in the backend, which are those etcd itself would have written.
///
/// The caller appends a request to its log first (``validate(_:)`` tells whether it is worth it), then applies it, then
/// answers. Watch responses pile up until ``nextWatchResponses(limit:)`` is called, which is to be done after the entries
/// that caused them are durable. What was applied reaches the disk when the caller commits the backend, which it may do
/// between any two entries, after ``prepareCommit()``: entries up to ``appliedIndex`` need not be applied again.
///
/// In memory are the key index (which row is which key's, at which revision), leases, users and roles, alarms, members and
/// watches; values are read from the backend.
package struct Store: ~Copyable {
    /// What differs between stores that hold the same data.
    package struct Options: Sendable, Hashable {
        package var clusterID: UInt64
        package var memberID: UInt64
        /// The shortest time a lease lives, in seconds; a shorter wish is raised to it.
        package var minimumLeaseTTL: Int64
        /// How many comparisons, and how many operations in a branch, a transaction may have.
        package var maximumTxnOps: Int
        /// Learners that a cluster may have at a time. All members must agree on it: each judges a change when its turn comes.
        package var maximumLearners: Int
        /// Whether ``Store/txnRules`` starts with the current rules, or with none.
        package var checksAllOfTxn: Bool
        /// Whether a put in a transaction reports a missing lease before a missing key, as etcd does from 3.7 on.
        package var checksLeaseFirstInTxn = false

        package init(
            clusterID: UInt64 = 0, memberID: UInt64 = 0, minimumLeaseTTL: Int64 = 2, maximumTxnOps: Int = 128,
            maximumLearners: Int = 1, checksAllOfTxn: Bool = true
        ) {
            self.clusterID = clusterID
            self.memberID = memberID
            self.minimumLeaseTTL = minimumLeaseTTL
            self.maximumTxnOps = maximumTxnOps
            self.maximumLearners = maximumLearners
            self.checksAllOfTxn = checksAllOfTxn
        }
    }

    package let options: Options
    package let backend: any Backend
    /// The rules by which the next entries are applied.
    package var txnRules: TxnRules
    /// Why nothing may be committed any more: a row could not be read or written, or was damaged. The caller stops.
    package internal(set) var failure: StoreError?
    /// The revision of the last change; 1 when there was none.
    package internal(set) var revision: Int64 = 1
    /// History up to here is gone; -1 when none is.
    package internal(set) var compactRevision: Int64 = -1
    /// Index and term of the last entry applied; 0 when there was none.
    package internal(set) var appliedIndex: UInt64 = 0
    package internal(set) var appliedTerm: UInt64 = 0

    /// Which rows each key has.
    var index = SortedMap<Key, History>()
    /// The changes of the transaction being written.
    var written: [Row] = []
    /// The compaction whose rows are being removed.
    var compaction: Compaction?
    var leases = SortedMap<Int64, Lease>()
    /// The leases again, by when they expire.
    var deadlines = SortedMap<Deadline, Int64>()
    package internal(set) var alarms: [AlarmMember] = []
    var auth = AuthState()
    var membership = Membership()
    var hub = WatchHub()
    package internal(set) var counts = StoreCounts()

    /// The store whose rows are in a backend. Leases begin their time at `uptime`.
    ///
    /// - Parameter image: Must fit the backend. Nil to read every row.
    /// - Throws: ``StoreError/isFatal`` errors alone: of the backend, and where its rows make no sense.
    package init(
        backend: any Backend, options: Options = Options(), uptime: Duration = .zero, image: consuming IndexImage? = nil
    ) throws(StoreError) {
        self.backend = backend
        self.options = options
        self.txnRules = options.checksAllOfTxn ? .current : []
        let saved = image.map { (revision: $0.revision, compactRevision: $0.compactRevision) }
        // Moved, because an index that is held twice is copied as it changes.
        if var image = image.take() { swap(&self.index, &image.index) }
        try self.load(uptime: uptime, after: saved)
    }

    /// A store in the same state, over the same backend. It shares the index until either changes a part of that. Only one of
    /// them may apply entries, unless the backend is rolled back in between.
    package init(copying other: borrowing Store) {
        self.options = other.options
        self.backend = other.backend
        self.txnRules = other.txnRules
        self.failure = other.failure
        self.revision = other.revision
        self.compactRevision = other.compactRevision
        self.appliedIndex = other.appliedIndex
        self.appliedTerm = other.appliedTerm
        self.index = other.index
        self.written = other.written
        self.compaction = other.compaction
        self.leases = other.leases
        self.deadlines = other.deadlines
        self.alarms = other.alarms
        self.auth = other.auth
        self.membership = other.membership
        self.hub = other.hub
        self.counts = other.counts
    }

    /// The header of a response made now.
    package var header: ResponseHeader {
        ResponseHeader(
            clusterID: self.options.clusterID, memberID: self.options.memberID, revision: self.revision,
            raftTerm: self.appliedTerm)
    }

    /// What applying an entry came to.
    package typealias ApplyResult = Result<ApplyResponse, StoreError>

    /// The response to an entry that was applied.
    package enum ApplyResponse: Sendable, Hashable {
        case range(RangeResponse)
        case put(PutResponse)
        case deleteRange(DeleteRangeResponse)
        case txn(TxnResponse)
        case compaction(CompactionResponse)
        case leaseGrant(LeaseGrantResponse)
        case leaseRevoke(LeaseRevokeResponse)
        case leaseCheckpoint(LeaseCheckpointResponse)
        case alarm(AlarmResponse)
        case auth(AuthResponse)
        /// The members after a change of them.
        case members([ClusterMember])
        /// The entry asked for nothing that is answered, as a new leader's first does.
        case nothing
    }
}
