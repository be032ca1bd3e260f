internal import EtcdWire

/// Groups the responses of one watch on all keys into whole revisions. Every revision has an event, so none may be skipped.
struct RevisionCollector {
    /// Why the watch cannot deliver the next revision.
    enum Failure: Hashable {
        case compacted
        /// A restore bumped the revision, or an older etcd omitted the deletions of a compacted revision.
        case skipped
        /// With etcd's reason.
        case canceled(String)
        case otherCluster
        case tooLarge
    }

    /// The largest revision, in bytes. Its record must fit into one piece of a segment.
    static let maxRevisionBytes = 56 << 20
    /// An upper bound of the bytes that a deletion takes in a record, besides its key.
    private static let eventOverhead = 32

    /// The whole revisions so far, without their leases.
    private(set) var records: [RevisionRecord] = []
    private(set) var failure: Failure?
    /// Whether the member has accepted the watch.
    private(set) var isCreated = false
    /// The revision that is being received. A fragment can end in the middle of it.
    private var partial = RevisionRecord()
    private var partialBytes = 0
    private var next: Int64
    private var remainingBytes: Int
    private let goal: Int64
    private let clusterID: UInt64

    /// - Parameter maxBytes: After this many bytes of events, it ends with the last whole revision.
    init(after revision: Int64, through goal: Int64, of clusterID: UInt64, maxBytes: Int = 8 << 20) {
        self.next = revision + 1
        self.goal = goal
        self.clusterID = clusterID
        self.remainingBytes = maxBytes
    }

    var isDone: Bool { self.failure != nil || self.next > self.goal || self.remainingBytes <= 0 && !self.records.isEmpty }

    mutating func receive(_ response: WatchResponse) {
        guard !self.isDone else { return }
        guard response.header.clusterID == self.clusterID else { return self.failure = .otherCluster }
        guard !response.canceled else {
            return self.failure = response.compactRevision > 0 ? .compacted : .canceled(response.cancelReason)
        }
        self.isCreated = true
        for event in response.events {
            if event.kv.modRevision != self.next { self.finishRevision() }
            guard event.kv.modRevision == self.next else { return self.failure = .skipped }
            self.partial.events.append(event)
            let bytes = event.kv.key.count + event.kv.value.count
            self.remainingBytes -= MemoryLayout<WatchEvent>.size + bytes
            self.partialBytes += Self.eventOverhead + bytes
            guard self.partialBytes <= Self.maxRevisionBytes else { return self.failure = .tooLarge }
        }
        if !response.fragment { self.finishRevision() }
    }

    private mutating func finishRevision() {
        guard !self.partial.events.isEmpty else { return }
        self.records.append(exchange(&self.partial, with: RevisionRecord()))
        self.partialBytes = 0
        self.next &+= 1
    }
}
