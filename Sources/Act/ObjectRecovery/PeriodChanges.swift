internal import KubernetesStorage
internal import Platform
internal import Recovery

/// The changes of a period, reduced to one outcome for each Kubernetes object.
struct PeriodChanges {
    /// A revision, and when the WAL archive saw it.
    struct Point: Sendable, Hashable {
        var revision: Int64
        var time: Timestamp?
    }

    struct Outcome {
        var change: ObjectChangeKind
        /// The last change. For an object that was deleted, the last step of the deletion.
        var last: Point
        /// Whether the object did not exist before the period.
        var isNew: Bool
        /// Where its last deletion began.
        var deletion: Point?
        /// The first and the last of its changes that have no time.
        var undated: ClosedRange<Int64>?
        /// Nil if it existed before the period.
        var creation: Point?
        /// How often its key was removed.
        var deletionCount = 0
        /// For each deletion, the revisions from its beginning until the name was in use again.
        var absences: [Range<Int64>] = []
        /// Whether it has a version in the period that is not being deleted.
        var isWritten = false

        fileprivate mutating func track(_ change: HistoryReader.Change) {
            let open = self.absences.last.flatMap { $0.upperBound == .max ? $0.lowerBound : nil }
            if change.kind.isDeletion {
                if open == nil { self.absences.append(change.revision ..< .max) }
            } else {
                self.isWritten = true
                if let open { self.absences[self.absences.count - 1] = open..<max(open, change.revision) }
            }
        }
    }

    private(set) var outcomes: [(key: StorageKey, outcome: Outcome)] = []
    /// The first change and the last revision of any key; nil if the period has none.
    private(set) var first: Point?
    private(set) var lastRevision: Int64?
    /// The first and the last change that have a time.
    private(set) var dated: ClosedRange<Int64>?
    private(set) var firstTime: Timestamp?
    /// When each record of a Helm release was last written before the period.
    private(set) var helmWrites: [StorageKey: Timestamp] = [:]
    private(set) var hasSeenKeys = false
    private(set) var hasSeenObjects = false
    /// False if the cluster was rolled back in the period.
    private(set) var isOrdered = true
    /// See ``HistoryReader/missingRevisions``.
    private(set) var missingRevisions: [ClosedRange<Int64>] = []

    /// Blocks.
    /// - Parameters:
    ///   - includesTransient: Whether to keep Events and Leases, which are most of the writes.
    ///   - substitute: See ``HistoryReader/forEachChange(in:during:substitute:_:)``.
    init(
        _ history: HistoryReader, during period: HistoryPeriod, _ layout: KeyLayout, includesTransient: Bool = false,
        substitute: PastState? = nil
    ) throws(RecoveryError) {
        let transient = includesTransient ? [] : ["events/", "leases/"].map { Array((layout.root + $0).utf8) }
        let records = ["secrets/", "configmaps/"].map { Array((layout.root + $0).utf8) }
        let recordName = Array("sh.helm.".utf8)
        // Keys are parsed once, at the end.
        var byKey: [[UInt8]: Outcome] = [:]
        var summary = self
        summary.isOrdered = try history.forEachChange(in: KeyRange(prefix: []), during: period, substitute: substitute) {
            change in
            summary.note(change, layout)
            let key = change.key
            if !change.precedesPeriod {
                if !transient.contains(where: { key.starts(with: $0) }) { Self.add(change, to: &byKey[key]) }
            } else if let time = change.time, records.contains(where: { key.starts(with: $0) }),
                key[((key.lastIndex(of: UInt8(ascii: "/")) ?? 0) + 1)...].starts(with: recordName),
                let parsed = layout.parse(key)
            {
                summary.helmWrites[parsed] = time
            }
        }
        self = summary
        self.missingRevisions = history.missingRevisions
        self.outcomes = byKey.compactMap { key, outcome in layout.parse(key).map { ($0, outcome) } }
    }

    /// Reads the state before the period if nothing else has shown an object.
    mutating func lookForObjects(in history: HistoryReader, _ layout: KeyLayout) throws(RecoveryError) {
        if !self.hasSeenObjects { try history.forEachVersionAtStart { self.note($0, layout) } }
    }

    private mutating func note(_ change: HistoryReader.Change, _ layout: KeyLayout) {
        self.hasSeenKeys = true
        self.hasSeenObjects = self.hasSeenObjects || layout.parse(change.key) != nil
        guard !change.precedesPeriod else { return }
        if change.revision < self.first?.revision ?? .max { self.first = Point(revision: change.revision, time: change.time) }
        self.lastRevision = max(self.lastRevision ?? 0, change.revision)
        guard let time = change.time else { return }
        if change.revision < self.dated?.lowerBound ?? .max { self.firstTime = time }
        self.dated = Self.range(self.dated, with: change.revision)
    }

    private static func range(_ range: ClosedRange<Int64>?, with revision: Int64) -> ClosedRange<Int64> {
        min(range?.lowerBound ?? revision, revision)...max(range?.upperBound ?? revision, revision)
    }

    private static func add(_ change: HistoryReader.Change, to outcome: inout Outcome?) {
        let (kind, point) = (ObjectChangeKind(change.kind), Point(revision: change.revision, time: change.time))
        let isFirst = outcome == nil
        defer {
            if isFirst, kind == .created { outcome?.creation = point }
            if kind == .deleted { outcome?.deletionCount += 1 }
            outcome?.track(change)
            if change.time == nil {
                let undated = Self.range(outcome?.undated, with: change.revision)
                outcome?.undated = undated
            }
        }
        guard let earlier = outcome else {
            outcome = Outcome(
                change: kind, last: point, isNew: kind == .created, deletion: change.kind.isDeletion ? point : nil)
            return
        }
        if change.kind.isDeletion {
            if earlier.change != .terminating { outcome?.deletion = point }
            outcome?.change = kind
            outcome?.last = point
        } else if earlier.deletion != nil {
            outcome?.change = .recreated
        } else {
            outcome?.last = point
        }
    }
}

extension HistoryPeriod {
    /// One of the revisions without a time that may be outside this period. A revision is known to be inside if changes with a
    /// time in the period precede it and, where the period has an end, follow it.
    func uncertainRevision(among undated: ClosedRange<Int64>, dated: ClosedRange<Int64>?) -> Int64? {
        guard let dated, undated.lowerBound > dated.lowerBound else { return undated.lowerBound }
        return self.end != nil && undated.upperBound > dated.upperBound ? undated.upperBound : nil
    }
}

extension ObjectChangeKind {
    init(_ kind: KeyChangeKind) {
        self =
            switch kind {
            case .created: .created
            case .changed: .changed
            case .terminating: .terminating
            case .deleted: .deleted
            }
    }
}
