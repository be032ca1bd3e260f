package import Platform

/// Selects the keys to restore into a running cluster: those that existed at a point in time and are missing now.
package struct UndeleteRequest: Sendable, Hashable {
    /// All keys that begin so; bytes that are not printable ASCII stand as `\xNN`. Empty for all keys.
    package var prefix: String
    /// The latest means a snapshot alone: the newest, or the one that is named.
    package var target: RestoreTarget
    /// A snapshot's path or URI.
    package var from: String?
    /// Whether keys whose lease has ended come back too, without a lease.
    package var takesEndedLeases = false
    /// Keys that a later revision deleted stay away.
    package var deletedUntil: Int64?
    /// The names of the checks of Kubernetes objects that do not hold a key back.
    package var skippedChecks: [String] = []
    /// Whether to write.
    package var isApproved = false
    /// The list that was approved; nil to write whatever there is.
    package var list: String?

    package init(prefix: String, target: RestoreTarget = .latest, from: String? = nil) {
        self.prefix = prefix
        self.target = target
        self.from = from
    }
}

/// One message of the stream that reports an undelete. Exactly one field is set.
package struct UndeleteEvent: Sendable, Hashable {
    package var progress: UndeleteProgress?
    /// A sentence about what is done, or waited for.
    package var note: String?
    /// One key of the list.
    package var key: UndeleteKey?
    /// Ends the list.
    package var findings: UndeleteFindings?
    /// Writing is over.
    package var result: UndeleteResult?
    /// Nothing more is done, and why.
    package var failure: UndeleteFailure?

    init() {}

    package static func progress(_ phase: String, done: Int64, total: Int64) -> UndeleteEvent {
        var news = UndeleteEvent()
        news.progress = UndeleteProgress(phase: phase, done: done, total: total)
        return news
    }

    package static func note(_ text: String) -> UndeleteEvent {
        var news = UndeleteEvent()
        news.note = text
        return news
    }

    package static func key(_ key: UndeleteKey) -> UndeleteEvent {
        var news = UndeleteEvent()
        news.key = key
        return news
    }

    package static func findings(_ findings: UndeleteFindings) -> UndeleteEvent {
        var news = UndeleteEvent()
        news.findings = findings
        return news
    }

    package static func result(_ result: UndeleteResult) -> UndeleteEvent {
        var news = UndeleteEvent()
        news.result = result
        return news
    }

    /// - Parameter isRefusal: Whether it would have been unsafe.
    package static func failure(_ message: String, isRefusal: Bool = false) -> UndeleteEvent {
        var news = UndeleteEvent()
        news.failure = UndeleteFailure(message: message, isRefusal: isRefusal)
        return news
    }
}

/// How far a long work has come.
package struct UndeleteProgress: Sendable, Hashable {
    package var phase: String
    package var done: Int64
    /// 0 where nobody knows.
    package var total: Int64
}

/// Why nothing more is done.
package struct UndeleteFailure: Sendable, Hashable {
    package var message: String
    /// Whether it would have been unsafe.
    package var isRefusal: Bool
}

/// One key, and what becomes of it.
package struct UndeleteKey: Sendable, Hashable {
    package enum Fate: String, Sendable, Hashable, CaseIterable {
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
    package var key: String
    package var fate: Fate
    /// Bytes of its value at the moment.
    package var size: Int64
    /// The revision that wrote it then, and the one that deleted it, where that is known.
    package var revision: Int64
    package var deletedAt: Int64?
    /// Whether it was on a lease that has ended. If it comes back, then without one.
    package var hadEndedLease = false
    /// Why, where its fate does not say it.
    package var reason: String?

    package init(key: String, fate: Fate, size: Int64, revision: Int64, deletedAt: Int64? = nil) {
        self.key = key
        self.fate = fate
        self.size = size
        self.revision = revision
        self.deletedAt = deletedAt
    }
}

/// What the list comes to.
package struct UndeleteFindings: Sendable, Hashable {
    /// The moment's revision.
    package var revision: Int64
    /// How the moment was found: a sentence each.
    package var reasons: [String] = []
    /// What may go wrong with the Kubernetes objects among the keys: a sentence each.
    package var warnings: [String] = []
    /// The revision at which the cluster was looked at.
    package var seenRevision: Int64
    /// What an approval names. The same for the same keys, values and leases.
    package var list: String
    /// Keys that stay as they are: those changed since, and new ones.
    package var changed: Int64 = 0
    package var new: Int64 = 0
    /// Further keys that were deleted before the moment, and the last revision that deleted one.
    package var deletedBefore: Int64 = 0
    package var lastDeletedBefore: Int64 = 0

    package init(revision: Int64, seenRevision: Int64, list: String) {
        self.revision = revision
        self.seenRevision = seenRevision
        self.list = list
    }
}

/// What was written.
package struct UndeleteResult: Sendable, Hashable {
    /// Keys that are there again as they were.
    package var back: Int64 = 0
    /// Keys that somebody wrote meanwhile, and that stay so.
    package var changedMeanwhile: Int64 = 0
    /// Keys that could not be written.
    package var failed: Int64 = 0
    /// Keys that were not tried, and why.
    package var untried: Int64 = 0
    package var stopped: String?

    package init() {}
}
