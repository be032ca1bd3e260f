package import Backups
package import Codecs
internal import EtcdFiles
internal import EtcdWire
package import Platform
internal import Synchronization

/// Uploads the WAL archive that is being written from the spool to one copy, and reads that copy back.
///
/// It never uses the first store, and never changes the spool or delays its pruning. If the spool does not continue what the
/// copy has, it waits for an ``ArchiveCopier``. Every call blocks.
// Unchecked: `lock` guards all mutable state.
package final class CopyWriter: @unchecked Sendable {
    /// The result of one pass.
    package struct Outcome: Sendable {
        /// Whether the copy has reached the requested end of the spool.
        package var isReached = false
        /// Whether files of the copy are gone or have another size. Retention causes that too.
        package var hasFoundLoss = false
    }

    /// The time marks of an open segment. They are exact to the nanosecond, so they tell a spool from one that was rebuilt.
    private struct SpoolIdentity {
        var file: String
        var marks: [UInt8]

        func matches(_ spool: SpooledArchive) throws -> Bool {
            try spool.read(self.file, 0..<Int64(self.marks.count)) == self.marks
        }
    }

    private enum State {
        /// The copy must be compared with the spool before the next upload.
        case unknown
        case following(SentArchive, SpoolIdentity, Encoding)
        /// The spool does not continue the copy. They are compared again at this uptime, or after a catch-up.
        case waiting(until: Duration)
    }

    private static let retryInterval = Duration.seconds(30)

    let files: any BackupFiles
    let onChange: @Sendable () -> Void
    /// Others use it only within ``exclusively(in:_:)``.
    var readBack: ArchiveReadBack
    private let readsAtOnce: Int
    private let disk: any Disk
    private let mayContinue: @Sendable () -> Bool
    /// Held during requests to the copy, and never during one to the first store.
    private let lock = Mutex(())
    private var state = State.unknown
    /// The archive that the last pass reached the end of; nil if the next upload may follow a gap.
    private var reached: ArchiveLocation?
    private var readBackDue = Duration.zero
    /// The last record that the copy is known to have.
    private var storedOrigin: TimelineOrigin?

    /// - Parameters:
    ///   - files: The copy, fenced for its writer.
    ///   - disk: Has the spool.
    ///   - mayContinue: Asked before each upload.
    ///   - onChange: Called when a listing of the copy becomes out of date in more than its end.
    package init(
        _ files: any BackupFiles, readsAtOnce: Int = 1, disk: any Disk, mayContinue: @escaping @Sendable () -> Bool,
        onChange: @escaping @Sendable () -> Void
    ) {
        self.files = files
        self.readBack = ArchiveReadBack(storePath: files.uri, spool: nil, disk: disk)
        self.readsAtOnce = readsAtOnce
        self.disk = disk
        self.mayContinue = mayContinue
        self.onChange = onChange
    }

    /// Reads the copy back if that is due, and uploads what it lacks of the spool.
    /// - Parameters:
    ///   - end: Nil to only read back.
    ///   - newestEntry: The last entry of the copy's newest snapshot. The WAL after it is read back first.
    ///   - origin: The record to store beside the first archive of a restored timeline.
    package func send(
        through end: SpoolEnd?, encoding: Encoding, newestEntry: UInt64, origin: TimelineOrigin? = nil, now: Timestamp,
        uptime: Duration
    ) throws(BackupError) -> Outcome {
        try self.locked { () throws(BackupError) in
            var outcome = Outcome()
            if uptime >= self.readBackDue {
                let live: SentArchive? = if case .following(let archive, _, _) = self.state { archive } else { nil }
                let findings = try self.readBack.run(in: PiecedFiles(self.files), live: live, after: newestEntry)
                outcome.hasFoundLoss = findings.hasChanged || findings.isTailInDoubt
                self.readBackDue = uptime + ArchiveReadBack.interval
            }
            if outcome.hasFoundLoss {
                self.state = .unknown
                self.reached = nil
                self.onChange()
            }
            guard let end, let location = ArchiveLocation(end.archive) else { return outcome }
            if case .waiting(let until) = self.state, uptime < until { return outcome }
            do {
                outcome.isReached = try self.upload(location, through: end, encoding, now)
            } catch {
                self.state = .unknown
                // Other errors concern the spool, or files that differ from it. A catch-up repairs those.
                // A loss is found only once, so it is returned even if the upload fails.
                if let error = error as? BackupError, error.code != .damaged, !outcome.hasFoundLoss { throw error }
            }
            if !outcome.isReached { self.state = .waiting(until: uptime + Self.retryInterval) }
            if outcome.isReached, self.reached != location { self.onChange() }
            self.reached = outcome.isReached ? location : nil
            if let origin, origin != self.storedOrigin, origin.location == self.reached {
                try origin.store(in: self.files)
                self.storedOrigin = origin
                self.onChange()
            }
            return outcome
        }
    }

    /// - Returns: False if the spool does not continue the copy.
    private func upload(
        _ location: ArchiveLocation, through end: SpoolEnd, _ encoding: Encoding, _ now: Timestamp
    ) throws -> Bool {
        let spool = SpooledArchive(path: "\(end.root)/\(end.archive)", disk: self.disk)
        let times = ArchivedSegment.timesName(of: end.segment)
        let identity = SpoolIdentity(file: times, marks: try spool.read(times, 0..<end.timesBytes))
        guard identity.marks.count == end.timesBytes, let archive = try self.archive(location, spool, encoding, now) else {
            return false
        }
        archive.beforePiece = { [mayContinue = self.mayContinue] in
            guard mayContinue(), try identity.matches(spool) else { throw ArchiveError("\(spool.path): is no longer copied") }
        }
        defer { self.readBack.expect(exchange(&archive.uploaded, with: [])) }
        // A catch-up may have gone further than the end that was observed.
        if archive.segment <= end.segment, !(planted(.copySkipsWAL) && archive.log > 0) {
            var budget = Int64.max
            _ = try archive.sendClosed(before: end.segment, budget: &budget, now)
            try archive.send(end.segment, log: end.logBytes, times: end.timesBytes, manifest: [], now)
        }
        self.state = .following(archive, identity, encoding)
        return true
    }

    /// Where the copy's archive ends; nil if the spool does not continue it.
    private func archive(
        _ location: ArchiveLocation, _ spool: SpooledArchive, _ encoding: Encoding, _ now: Timestamp
    ) throws -> SentArchive? {
        if case .following(let archive, let identity, encoding) = self.state, archive.spool.path == spool.path,
            try identity.matches(spool)
        {
            // A segment without time marks is identified by the one before it.
            let manifest = try archive.closed.flatMap { try spool.read(ArchivedSegment.manifestName(of: $0.name)) }
            if !identity.marks.isEmpty || manifest.map(ArchiveDirectory.link) == archive.head { return archive }
        }
        try self.requirePermission()
        var settings = ArchiveMirror.Settings()
        settings.encoding = encoding
        let archive = SentArchive(
            location, spool: spool, files: PiecedFiles(self.files, readsAtOnce: self.readsAtOnce), settings: settings,
            writer: "copy since \(now)", now: now)
        let found = try archive.look(now)
        // To begin in the middle would record that as the archive's start, and the earlier segments would never be copied.
        let hasStart = try spool.first().flatMap { SegmentName($0) }?.sequence == 0
        guard archive.closed != nil || hasStart, try archive.reconcile(found) == .continues else { return nil }
        return archive
    }

    // MARK: For the catch-up

    /// Whether the spool continued this archive of the copy at the last pass.
    func isFollowing(_ location: ArchiveLocation) -> Bool { self.lock.withLock { _ in self.reached == location } }

    /// Works on an archive of the copy between two passes. The next one compares that archive with the spool again.
    func exclusively<Value: Sendable>(
        in location: ArchiveLocation, _ body: () throws(BackupError) -> Value
    ) throws(BackupError) -> Value {
        try self.locked { () throws(BackupError) in
            if case .following(let archive, _, _) = self.state, archive.location == location { self.state = .unknown }
            try self.requirePermission()
            return try body()
        }
    }

    func endWaiting() {
        self.lock.withLock { _ in if case .waiting = self.state { self.state = .unknown } }
    }

    private func requirePermission() throws(BackupError) {
        guard self.mayContinue() else { throw BackupError(.unavailable, "\(self.files.uri): copying was stopped") }
    }

    private func locked<Value: Sendable>(_ body: () throws(BackupError) -> Value) throws(BackupError) -> Value {
        try self.lock.withLock { _ throws(BackupError) in try body() }
    }
}
