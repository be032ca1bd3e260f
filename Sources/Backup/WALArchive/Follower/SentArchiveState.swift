internal import Backups
internal import Platform

/// What is known of the backup store's copy of an archive that is written to a spool.
struct SentArchiveState: Sendable {
    /// A failure that lasts as long is told, though no entry waits. Stores that do not answer come back by themselves, as a
    /// rule.
    private static let timeout: Duration = .seconds(60)
    /// Two conflicts within this time are no change of controllers any more.
    private static let conflictMemory: Duration = .seconds(600)

    private struct Failure {
        var message: String
        var since: Timestamp
        var needsPerson = false
    }

    /// The store, and the directory on this machine: for people to read.
    private let bucket: String
    private let spool: String
    private var clusterID = ""
    private var sent: ArchiveMirror.Sent?
    private var completeUntil: Timestamp?
    private var waiting = WaitingEntries()
    private var failure: Failure?
    private var conflict: (message: String, last: Timestamp, isRepeated: Bool)?
    /// How many calls in a row have failed.
    private(set) var failures = 0
    private var readBackFailure: Failure?
    /// See ``ArchiveObservation/storeChanges``.
    private var storeChanges = 0
    private var resizedFiles: Set<String> = []
    /// Whether the next upload repairs the store.
    private var awaitsRepair = false

    init(bucket: String, spool: String) {
        self.bucket = bucket
        self.spool = spool
    }

    /// Why the last upload failed; nil if it succeeded.
    var lastFailure: String? { self.failure?.message }

    var isReadBackFailing: Bool { self.readBackFailure != nil }

    /// How long to wait after failed calls. A store that refuses uploads will do so until somebody changes something.
    var retryDelay: Duration {
        let cap: Duration = .seconds(self.failure?.needsPerson == true ? 120 : 16)
        return self.failures == 0 ? .zero : Backoff(base: .seconds(1), cap: cap).longestDelay(after: self.failures)
    }

    // MARK: What happens

    /// The archive on this machine has grown, or is known to be complete until later.
    /// - Parameter time: Since when its new entries count as waiting.
    mutating func add(_ local: ArchiveObservation, at time: Timestamp) {
        // The entries of another cluster are counted anew.
        if local.clusterID != self.clusterID {
            self.clusterID = local.clusterID
            self.waiting = WaitingEntries()
        }
        self.waiting.add(local.position.index, at: time)
        // The store cannot be ahead of the spool, unless the clock was set back.
        if let until = local.completeUntil, self.completeUntil ?? until > until + .seconds(1) { self.completeUntil = nil }
        // While the bucket has all that there is, what this machine knows of the time holds for it too.
        if self.isOf(local), self.sent?.position == local.position {
            self.completeUntil = [self.completeUntil, local.completeUntil].compactMap(\.self).max()
        }
    }

    mutating func receive(_ delivery: ArchiveSender.Delivery, at now: Timestamp) {
        self.failures = 0
        if let sent = delivery.sent {
            let isNew = self.sent?.clusterID != sent.clusterID || self.sent?.base != sent.base
            self.completeUntil = [isNew ? nil : self.completeUntil, sent.completeUntil].compactMap(\.self).max()
            self.waiting.remove(through: sent.position.index)
        }
        self.sent = delivery.sent
        self.failure = nil
        if self.awaitsRepair || !delivery.news.isEmpty { self.noteStoreChange() }
        self.awaitsRepair = false
    }

    mutating func noteStoreChange() { self.storeChanges += 1 }

    mutating func receive(readBack result: Result<ArchiveReadBack.Findings, ArchiveError>, at now: Timestamp) {
        switch result {
        case .failure(let error):
            self.readBackFailure = Failure(message: error.message, since: self.readBackFailure?.since ?? now)
        case .success(let findings):
            self.readBackFailure = nil
            self.resizedFiles = findings.resizedFiles
            if findings.hasChanged || findings.isTailInDoubt { self.noteStoreChange() }
            if findings.isTailInDoubt { self.forgetStore() }
        }
    }

    /// Claims nothing about the store until an upload has compared it with the spool.
    private mutating func forgetStore() {
        self.sent = nil
        self.completeUntil = nil
        self.awaitsRepair = true
    }

    mutating func receive(_ error: ArchiveError, at now: Timestamp) {
        self.failures += 1
        if error.isConflict || error.isRefused { self.forgetStore() }
        guard error.isConflict else {
            // A store that was missing is used again as soon as it is back. Finding that out takes one request.
            let needsPerson = error.needsPerson && !error.isRefused
            self.failure = Failure(message: error.message, since: self.failure?.since ?? now, needsPerson: needsPerson)
            return
        }
        // A controller that led before may have been the last to write: what is here is made to follow that.
        let isRepeated = self.conflict.map { now - $0.last < Self.conflictMemory } ?? false
        self.conflict = (error.message, now, isRepeated)
    }

    // MARK: What is told

    /// - Parameters:
    ///   - local: The archive on this machine; nil while there is none.
    ///   - maxLag: An entry that waits for longer makes a failure worth telling.
    func observation(of local: ArchiveObservation?, maxLag: Duration, now: Timestamp) -> ArchiveObservation? {
        var seen: ArchiveObservation
        if let local, let sent, self.isOf(local) {
            seen = local
            seen.base = sent.base
            seen.openedAt = sent.openedAt
            seen.position = sent.position
            seen.completeUntil = self.completeUntil
            seen.markedUntil = sent.markedUntil
            seen.lacksSince = [self.waiting.since(after: sent.position.index), sent.backlogSince].compactMap(\.self).min()
        } else {
            // What the bucket has is not known yet: what was told of it before still holds.
            let nowhere = LogPosition(index: 0, term: 0)
            seen = ArchiveObservation(base: nowhere, position: nowhere, clusterID: "", openedAt: now)
            seen.failure = local?.failure
            seen.unreachablePath = local?.unreachablePath
            seen.disagreement = local?.disagreement
            seen.disagreementRevision = local?.disagreementRevision ?? .max
        }
        seen.spool = local.map {
            SpooledLog(clusterID: $0.clusterID, position: $0.position, completeUntil: $0.completeUntil, base: $0.base.index)
        }
        let lacksSince = self.sent == nil ? self.waiting.since(after: 0) : seen.lacksSince
        seen.isSpooling = local != nil && local?.failure == nil
        seen.storeChanges = self.storeChanges
        seen.resizedFiles = self.resizedFiles
        seen.failure = seen.failure ?? self.problem(local, lacksSince, maxLag, now)
        return local == nil && seen.failure == nil ? nil : seen
    }

    /// What the bucket lacks of the log, and why, for a person to read; nil where that is nothing.
    func unsent(of local: ArchiveObservation?) -> String? {
        guard let local, !local.clusterID.isEmpty else {
            return self.failure.map { "the WAL is not archived yet: \($0.message)" }
        }
        var what = "the WAL archive"
        var since: Timestamp?
        if let sent, self.isOf(local) {
            guard local.position.index > sent.position.index else { return nil }
            since = self.waiting.since(after: sent.position.index)
            what = "the last \(local.position.index - sent.position.index) entries of the WAL"
        }
        let why = self.failure.map { ": \($0.message)" } ?? self.conflict.map { ": \($0.message)" } ?? ""
        return "\(what), up to entry \(local.position.index)\(since.map { " and since \($0)" } ?? ""), could not be "
            + "uploaded to \(self.bucket), and may exist only in \(self.spool) on this host\(why)"
    }

    private func isOf(_ local: ArchiveObservation) -> Bool {
        self.sent.map { String($0.clusterID, radix: 16) == local.clusterID } ?? false
    }

    private func problem(
        _ local: ArchiveObservation?, _ lacksSince: Timestamp?, _ maxLag: Duration, _ now: Timestamp
    ) -> String? {
        if let conflict, conflict.isRepeated, now - conflict.last < Self.conflictMemory {
            return "\(conflict.message). Only one cluster may: give the other its own bucket or prefix"
        }
        guard let failure else {
            guard let unread = self.readBackFailure, now - unread.since >= Self.timeout / 2 else { return nil }
            return "The WAL archive in \(self.bucket) cannot be read back, so it may not be restorable: \(unread.message)"
        }
        guard local != nil else {
            return "\(failure.message). Archiving starts once \(self.bucket) responds, since it may hold the start of "
                + "the archive"
        }
        let isLate = lacksSince.map { now - $0 > maxLag } ?? false
        guard isLate || now - failure.since >= Self.timeout else { return nil }
        // The outage may have begun before this process started.
        let since = min(lacksSince ?? failure.since, failure.since)
        return "\(failure.message). The WAL is still archived on this host, in \(self.spool); nothing has been "
            + "uploaded to \(self.bucket) since at least \(since)"
    }
}

/// Since when entries wait to be sent.
struct WaitingEntries: Sendable {
    /// How many moments are told apart. A bucket may be away for days.
    private static let most = 512

    /// Up to which entry the archive came, and when. Both rise.
    private var marks: [(index: UInt64, time: Timestamp)] = []

    mutating func add(_ index: UInt64, at time: Timestamp) {
        guard index > self.marks.last?.index ?? 0 else { return }
        self.marks.append((index, time))
        guard self.marks.count > Self.most else { return }
        // Of two neighbours the later entries count as old as the earlier ones.
        self.marks = stride(from: 0, to: self.marks.count, by: 2).map { place in
            (self.marks[min(place + 1, self.marks.count - 1)].index, self.marks[place].time)
        }
    }

    mutating func remove(through index: UInt64) {
        self.marks.removeAll { $0.index <= index }
    }

    /// When the first entry after another one came; nil where there is none.
    func since(after index: UInt64) -> Timestamp? {
        self.marks.first { $0.index > index }?.time
    }
}
