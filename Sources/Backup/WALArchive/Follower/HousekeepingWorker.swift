internal import Backups
internal import Platform

/// Runs the ``ArchiveHousekeeper`` of one cluster on a thread of its own, so that archiving and uploading never wait for it.
actor HousekeepingWorker {
    /// The result of one turn.
    struct Report: Sendable {
        var findings: ArchiveHousekeeper.Findings?
        var failure: ArchiveError?
        /// Messages for the log: sentences without their full stops.
        var news: [String] = []
    }

    private let route: LogArchives.Source.Route
    private let buckets: (any BackupStores)?
    private let holds: BackupStoreHolds
    private let disk: any Disk
    private let thread: WorkerThread
    private var store: (housekeeper: ArchiveHousekeeper, files: PiecedFiles)?
    /// How many turns in a row have failed.
    private var failures = 0

    nonisolated var unownedExecutor: UnownedSerialExecutor { unsafe self.thread.asUnownedSerialExecutor() }

    init(
        _ route: LogArchives.Source.Route, in buckets: (any BackupStores)?, holds: BackupStoreHolds, disk: any Disk,
        on thread: WorkerThread
    ) {
        self.route = route
        self.buckets = buckets
        self.holds = holds
        self.disk = disk
        self.thread = thread
    }

    /// How long to wait before the next turn. A failed one may have listed the whole archive.
    var pause: Duration {
        self.failures == 0 ? .seconds(1) : Backoff(base: .seconds(30), cap: .seconds(900)).longestDelay(after: self.failures)
    }

    /// Does what is due, and reports the result to the follower.
    func turn(with follower: LogArchiveFollower, _ clock: any WallClock) async -> Report {
        guard let (end, kept) = await follower.housekeepingTask, !Task.isCancelled else { return Report() }
        if let entry = await follower.takeLostSegment() { self.store?.housekeeper.suspectLoss(at: entry) }
        let news = await self.storeKeyLists(of: follower, through: end)
        var report = self.run(end, kept, now: clock.now()) {
            // A turn may take minutes. The archiver may have stopped by now, or begun another archive.
            !Task.isCancelled && follower.isWriting(end.location) && !self.holds.isHeld(self.route.store.path)
        }
        report.news += news
        self.failures = report.failure == nil ? 0 : self.failures + 1
        await follower.receive(report, at: clock.now())
        return report
    }

    /// A list that cannot be stored is dropped, because a replay can rebuild it.
    /// - Returns: Messages for the log.
    private func storeKeyLists(of follower: LogArchiveFollower, through end: ArchiveEnd) async -> [String] {
        for (segment, list) in await follower.unstoredKeyLists(through: end) {
            guard !Task.isCancelled, follower.isWriting(end.location) else { break }
            let result = Result { () throws(ArchiveError) in
                try KeyListWriter(files: try self.opened().files, encoding: self.route.encoding)
                    .write(list, beside: segment, of: end.location)
            }
            await follower.forgetKeyLists(through: segment, of: end.location)
            if case .failure(let error) = result { return ["the key list of \(segment) was not stored: \(error)"] }
        }
        return []
    }

    private func run(_ end: ArchiveEnd, _ kept: KeptSnapshots?, now: Timestamp, mayRemove: () -> Bool) -> Report {
        let housekeeper: ArchiveHousekeeper
        do throws(ArchiveError) { housekeeper = try self.opened().housekeeper } catch { return Report(failure: error) }
        var report = Report()
        defer { self.store?.files.releaseBytes() }
        // Neither step depends on the success of the other.
        do throws(ArchiveError) {
            try housekeeper.check(end, kept: self.holds.isHeld(self.route.store.path) ? nil : kept, now: now)
        } catch {
            report.failure = error
        }
        do throws(ArchiveError) {
            if let kept { try housekeeper.retain(kept, end, mayRemove: mayRemove) }
        } catch {
            report.failure = error
        }
        report.findings = housekeeper.findings
        report.news = housekeeper.takeNews()
        return report
    }

    private func opened() throws(ArchiveError) -> (housekeeper: ArchiveHousekeeper, files: PiecedFiles) {
        if let store { return store }
        let mirror = ArchiveHousekeeper.Mirror(
            spool: ArchiveRoot(self.route.root, disk: self.disk), files: try self.route.files(in: self.buckets, on: self.disk),
            settings: self.route.mirrorSettings)
        let opened = (ArchiveHousekeeper(mirror, cluster: self.route.cluster, disk: self.disk), mirror.files)
        self.store = opened
        return opened
    }
}

/// The results of housekeeping, as far as they belong in the cluster's status.
struct HousekeepingState: Sendable {
    /// How long a failure lasts before it is reported. No entry waits for housekeeping.
    private static let failureThreshold: Duration = .seconds(60)

    private(set) var findings: ArchiveHousekeeper.Findings?
    private var failure: (message: String, since: Timestamp)?

    mutating func receive(_ report: HousekeepingWorker.Report, at now: Timestamp) {
        self.findings = report.findings ?? self.findings
        let since = self.failure?.since ?? now
        self.failure = report.failure.map { ($0.message, since) }
    }

    /// - Parameter location: The archive that the observation is of.
    func add(to observation: inout ArchiveObservation, of location: ArchiveLocation?, now: Timestamp) {
        if let failure, observation.failure == nil, now - failure.since >= Self.failureThreshold {
            observation.failure = "\(failure.message). The WAL is still archived, but old segments are not removed"
        }
        guard let findings, findings.location == location,
            String(findings.location.clusterID, radix: 16) == observation.clusterID
        else { return }
        if let start = findings.start, start.index > observation.base.index { observation.base = start }
        observation.loss = findings.loss.map { LostLog(message: $0.message, foundAt: $0.foundAt) }
    }
}
