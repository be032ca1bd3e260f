public import Domain

/// Selects the keys to restore into a running cluster: those that existed at a point in time and are missing now.
public struct UndeleteRequest: Sendable, Hashable {
    /// All keys that begin so; bytes that are not printable ASCII stand as `\xNN`. Empty for all keys.
    public var prefix: String
    /// The latest means a snapshot alone: the newest, or the one that is named.
    public var target: RestoreTarget
    /// A snapshot's path or URI.
    public var from: String?
    /// Whether keys whose lease has ended come back too, without a lease.
    public var takesEndedLeases = false
    /// Keys that a later revision deleted stay away.
    public var deletedUntil: Int64?
    /// The names of the checks of Kubernetes objects that do not hold a key back.
    package var skippedChecks: [String] = []
    /// Whether to write.
    public var isApproved = false
    /// The list that was approved; nil to write whatever there is.
    public var list: String?

    public init(prefix: String, target: RestoreTarget = .latest, from: String? = nil) {
        self.prefix = prefix
        self.target = target
        self.from = from
    }
}

/// One message of the stream that reports an undelete. Exactly one field is set.
public struct UndeleteEvent: Sendable, Hashable {
    public var progress: UndeleteProgress?
    /// A sentence about what is done, or waited for.
    public var note: String?
    /// One key of the list.
    public var key: UndeleteKey?
    /// Ends the list.
    public var findings: UndeleteFindings?
    /// Writing is over.
    public var result: UndeleteResult?
    /// Nothing more is done, and why.
    public var failure: UndeleteFailure?

    init() {}

    public static func progress(_ phase: String, done: Int64, total: Int64) -> UndeleteEvent {
        var news = UndeleteEvent()
        news.progress = UndeleteProgress(phase: phase, done: done, total: total)
        return news
    }

    public static func note(_ text: String) -> UndeleteEvent {
        var news = UndeleteEvent()
        news.note = text
        return news
    }

    public static func key(_ key: UndeleteKey) -> UndeleteEvent {
        var news = UndeleteEvent()
        news.key = key
        return news
    }

    public static func findings(_ findings: UndeleteFindings) -> UndeleteEvent {
        var news = UndeleteEvent()
        news.findings = findings
        return news
    }

    public static func result(_ result: UndeleteResult) -> UndeleteEvent {
        var news = UndeleteEvent()
        news.result = result
        return news
    }

    /// - Parameter isRefusal: Whether it would have been unsafe.
    public static func failure(_ message: String, isRefusal: Bool = false) -> UndeleteEvent {
        var news = UndeleteEvent()
        news.failure = UndeleteFailure(message: message, isRefusal: isRefusal)
        return news
    }
}

/// How far a long work has come.
public struct UndeleteProgress: Sendable, Hashable {
    public var phase: String
    public var done: Int64
    /// 0 where nobody knows.
    public var total: Int64
}

/// Why nothing more is done.
public struct UndeleteFailure: Sendable, Hashable {
    public var message: String
    /// Whether it would have been unsafe.
    public var isRefusal: Bool
}

/// One key, and what becomes of it.
public struct UndeleteKey: Sendable, Hashable {
    public enum Fate: String, Sendable, Hashable, CaseIterable {
        case comesBack = "ComesBack"
        /// Stays away: its lease has ended.
        case leaseEnded = "LeaseEnded"
        /// Stays away: a later revision deleted it than was asked for.
        case deletedLater = "DeletedLater"
        /// Was written again since, and stays as it is.
        case writtenAgain = "WrittenAgain"
        /// Was to come back, but somebody wrote it meanwhile.
        case changedMeanwhile = "ChangedMeanwhile"
        /// Was to come back, and could not be written. Before the findings, it means that a check holds the key back.
        case failed = "Failed"
    }

    /// Bytes that are not printable ASCII stand as `\xNN`.
    public var key: String
    public var fate: Fate
    /// Bytes of its value at the moment.
    public var size: Int64
    /// The revision that wrote it then, and the one that deleted it, where that is known.
    public var revision: Int64
    public var deletedAt: Int64?
    /// Whether it was on a lease that has ended. If it comes back, then without one.
    public var hadEndedLease = false
    /// Why, where its fate does not say it.
    public var reason: String?

    public init(key: String, fate: Fate, size: Int64, revision: Int64, deletedAt: Int64? = nil) {
        self.key = key
        self.fate = fate
        self.size = size
        self.revision = revision
        self.deletedAt = deletedAt
    }
}

/// What the list comes to.
public struct UndeleteFindings: Sendable, Hashable {
    /// The moment's revision.
    public var revision: Int64
    /// How the moment was found: a sentence each.
    public var reasons: [String] = []
    /// What may go wrong with the Kubernetes objects among the keys: a sentence each.
    package var warnings: [String] = []
    /// The revision at which the cluster was looked at.
    public var seenRevision: Int64
    /// What an approval names. The same for the same keys, values and leases.
    public var list: String
    /// Keys that stay as they are: those changed since, and new ones.
    public var changed: Int64 = 0
    public var new: Int64 = 0
    /// Further keys that were deleted before the moment, and the last revision that deleted one.
    public var deletedBefore: Int64 = 0
    public var lastDeletedBefore: Int64 = 0

    public init(revision: Int64, seenRevision: Int64, list: String) {
        self.revision = revision
        self.seenRevision = seenRevision
        self.list = list
    }
}

/// What was written.
public struct UndeleteResult: Sendable, Hashable {
    /// Keys that are there again as they were.
    public var back: Int64 = 0
    /// Keys that somebody wrote meanwhile, and that stay so.
    public var changedMeanwhile: Int64 = 0
    /// Keys that could not be written.
    public var failed: Int64 = 0
    /// Keys that were not tried, and why.
    public var untried: Int64 = 0
    public var stopped: String?

    public init() {}
}
