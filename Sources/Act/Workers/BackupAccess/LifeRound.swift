package import Backups
package import Platform

/// What one cluster remembers of the signs of life in one store, from one read to the next. All times are its own uptimes.
struct LifeRound: Sendable {
    struct Job: Sendable, Equatable {
        var writer: StoreWriter
        /// Whether it may create its sign. It answers a request in any case, also in a store that it has lost.
        var ownsStore = false
        /// The uids of the clusters to ask.
        var others: Set<String> = []
        /// `spec.backup.supersedes`.
        var supersededUID: String?

        init(writer: StoreWriter) {
            self.writer = writer
        }

        /// A cluster that has been answered was not created to replace a lost one, so no later outage gives it the store. Only a
        /// person who names the other cluster says that it is lost.
        func mayExpire(_ sign: SignOfLife) -> Bool {
            !sign.answered.contains(self.writer.uid) || sign.uid == self.supersededUID
        }

        var interval: Duration { self.others.isEmpty ? SignOfLife.answerInterval : SignOfLife.answerInterval / 2 }
    }

    private struct Watch {
        let startedAt: Duration
        var renewals: Int64
        var readAt: Duration
        /// Since when the request has been seen unanswered; nil if there is none.
        var silentSince: Duration?
        var nextRequest = Duration.zero
    }

    /// Reads that are further apart do not show that the other cluster could have reached the store in between.
    private static let maxPause = Duration.seconds(20)
    private static let maxRequestInterval = Duration.seconds(600)

    private var renewedAt: Duration?
    private var watches: [String: Watch] = [:]
    private var failingSince: Duration?
    /// Set once the store has refused requests for as long as an answer would have been awaited.
    private(set) var askFailure: String?
    /// Whether this round has outdated the store's listing.
    private(set) var hasNews = false

    /// Renews the cluster's own sign if that is due, and asks for or expires the others. Blocks.
    func next(_ job: Job, in files: any BackupFiles, clock: any WallClock) -> LifeRound {
        var round = self
        round.hasNews = false
        // It is tried again in the next round. Other work reports a store that fails.
        try? round.renew(job, in: files, clock: clock)
        round.watches = [:]
        var refusal: BackupError?
        for uid in job.others.sorted() {
            do throws(BackupError) {
                let watch = try round.watch(uid, after: self.watches[uid], job, in: files, clock: clock)
                round.watches[uid] = watch
            } catch {
                if error.code != .unavailable, error.code != .conflict { refusal = error }
            }
        }
        let uptime = clock.uptime()
        round.failingSince = refusal == nil ? nil : self.failingSince ?? uptime
        round.askFailure = uptime - (round.failingSince ?? uptime) >= SignOfLife.timeout ? refusal?.message : nil
        return round
    }

    private mutating func renew(_ job: Job, in files: any BackupFiles, clock: any WallClock) throws(BackupError) {
        let (stored, uptime) = (try SignOfLife.read(of: job.writer.uid, in: files), clock.uptime())
        let renewedAt = self.renewedAt ?? uptime
        self.renewedAt = renewedAt
        var sign = stored ?? SignOfLife(uid: job.writer.uid)
        sign.renew(at: clock.now())
        if let stored, stored.state != .alive {
            // A recovered controller would answer its own request to the former one.
            if job.writer.term > 0, try StoreOwners(reading: files).hasEarlierTerm(than: job.writer) { return }
            try sign.write(to: files)
        } else if job.ownsStore, stored == nil || uptime - renewedAt >= SignOfLife.idleInterval {
            // The fence keeps it out of an empty mount point, and out of a store that was just released.
            try sign.write(to: FencedFiles(files: files, writer: job.writer, isClaimRequired: true))
        } else {
            return
        }
        self.renewedAt = uptime
    }

    /// - Returns: Nil once the sign is expired or gone, or stays fresh in any case.
    private mutating func watch(
        _ uid: String, after last: Watch?, _ job: Job, in files: any BackupFiles, clock: any WallClock
    ) throws(BackupError) -> Watch? {
        let before = clock.uptime()
        guard let sign = try SignOfLife.read(of: uid, in: files), sign.isFresh, job.mayExpire(sign) else {
            self.hasNews = true
            return nil
        }
        let uptime = clock.uptime()
        var watch = last ?? Watch(startedAt: uptime, renewals: sign.renewals, readAt: uptime)
        if sign.renewals != watch.renewals {
            // A cluster may wait beside a running one for days, and each request is two writes.
            let pause = min(max((uptime - watch.startedAt) / 4, SignOfLife.answerInterval), Self.maxRequestInterval)
            watch.nextRequest = uptime + pause
            self.hasNews = true
        }
        let isAsked = sign.state == .asked && sign.askedBy.contains(job.writer.uid)
        if !isAsked || sign.renewals != watch.renewals || uptime - watch.readAt > Self.maxPause { watch.silentSince = nil }
        watch.renewals = sign.renewals
        watch.readAt = uptime
        var changed = sign
        if !isAsked {
            guard uptime >= watch.nextRequest else { return watch }
            changed.ask(as: job.writer.uid)
            try sign.replace(with: changed, in: files)
        }
        let silentSince = watch.silentSince ?? clock.uptime()
        watch.silentSince = silentSince
        guard before - silentSince >= SignOfLife.timeout else { return watch }
        changed.state = .expired
        try sign.replace(with: changed, in: files)
        self.hasNews = true
        return nil
    }
}

extension SignOfLife {
    /// Asks for a renewal, and waits until there is one or the sign has expired.
    /// - Returns: Whether a controller has answered. False also if the store takes no request; the sign then stays fresh.
    package func isAnswered(in files: any BackupFiles, clock: any WallClock) async throws -> Bool {
        var job = LifeRound.Job(writer: StoreWriter(cluster: "", uid: "recovery"))
        job.others = [self.uid]
        // An answer to an earlier attempt says nothing about this one.
        job.supersededUID = self.uid
        let deadline = clock.uptime() + Self.timeout + Self.answerInterval
        var round = LifeRound()
        while clock.uptime() < deadline {
            round = try await blocking { [round, job] in round.next(job, in: files, clock: clock) }
            try await clock.sleep(for: .seconds(1))
            guard let sign = try await blocking({ Self.fresh(of: self.uid, in: files) }) else { return false }
            if sign.renewedAt != nil, sign.renewals != self.renewals { return true }
        }
        return false
    }
}
