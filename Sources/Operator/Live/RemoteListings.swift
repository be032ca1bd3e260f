internal import Backups
internal import Platform
internal import Synchronization

/// What backup stores across a network have listed. Whoever looks waits for an answer for a moment only: until there is one,
/// what was listed before counts, with its time. So a store that is away holds nobody up.
final class RemoteListings: Sendable {
    typealias List = @Sendable () async throws(BackupError) -> SnapshotListing

    /// How long one look waits.
    static let patience: Duration = .seconds(2)
    /// How long an answer counts while this controller changes nothing there. Stores take money for each request.
    static let lifetime: Duration = .seconds(60)
    /// How long after an error the store is left alone.
    static let pause: Duration = .seconds(5)

    /// What is known of a store.
    struct Look: Sendable, Hashable {
        var snapshots: SnapshotListing?
        /// Nil where they are as the store has them now.
        var trouble: StoreTrouble?
    }

    /// The last look at a store, which is one cluster's.
    private struct Seen {
        var owner: SnapshotOwner
        var snapshots: SnapshotListing?
        var listedAt: Timestamp?
        var error: BackupError?
        /// When the store was asked that gave this error.
        var erredAt: Timestamp?
        /// Since when no look found an answer without an error.
        var troubledSince: Timestamp?
        /// When the store was asked last, and whether that answer is still to come, or came when nobody waited any more.
        var askedAt: (time: Timestamp, uptime: Duration)?
        var isOut = false
        var isNews = false
        /// How often this controller changed the store before it was asked.
        var changes = 0

        init(_ owner: SnapshotOwner) { self.owner = owner }
    }

    /// By the path of the store.
    private struct State {
        var seen: [String: Seen] = [:]
        /// How often this controller changed it.
        var changes: [String: Int] = [:]
    }

    private let clock: any WallClock
    private let lifetime: Duration
    private let state = Mutex(State())

    /// - Parameter lifetime: Zero for those who want to see what is there now.
    init(_ clock: any WallClock, lifetime: Duration = RemoteListings.lifetime) {
        self.clock = clock
        self.lifetime = lifetime
    }

    /// Says that this controller has changed a store, or tried to: it is asked again at the next look.
    func change(_ place: BackupPlace) {
        self.state.withLock { $0.changes[place.path, default: 0] += 1 }
    }

    /// What a cluster has in a store.
    func look(at place: BackupPlace, for owner: SnapshotOwner, _ list: @escaping List) async -> Look {
        if self.begin(place.path, owner) {
            await within(Self.patience, self.clock) {
                let answer: Result<SnapshotListing, BackupError>
                do throws(BackupError) { answer = .success(try await list()) } catch { answer = .failure(error) }
                self.receive(answer, place.path, owner)
            }
        }
        return self.take(place.path)
    }

    /// Whether the store is to be asked now.
    private func begin(_ path: String, _ owner: SnapshotOwner) -> Bool {
        let (time, uptime) = (self.clock.now(), self.clock.uptime())
        return self.state.withLock { state in
            var seen = state.seen[path].flatMap { $0.owner == owner ? $0 : nil } ?? Seen(owner)
            guard !seen.isOut else { return false }
            let changes = state.changes[path] ?? 0
            if let askedAt = seen.askedAt, seen.changes == changes {
                let lasts = seen.isNews ? Self.lifetime : seen.error == nil ? self.lifetime : min(self.lifetime, Self.pause)
                if uptime - askedAt.uptime < lasts { return false }
            }
            seen.askedAt = (time, uptime)
            seen.isOut = true
            seen.changes = changes
            state.seen[path] = seen
            return true
        }
    }

    private func receive(_ answer: Result<SnapshotListing, BackupError>, _ path: String, _ owner: SnapshotOwner) {
        self.state.withLock { state in
            guard var seen = state.seen[path], seen.owner == owner else { return }
            seen.isOut = false
            seen.isNews = true
            switch answer {
            case .success(let snapshots):
                (seen.snapshots, seen.listedAt, seen.error) = (snapshots, seen.askedAt?.time, nil)
            case .failure(let error): (seen.error, seen.erredAt) = (error, seen.askedAt?.time)
            }
            state.seen[path] = seen
        }
    }

    private func take(_ path: String) -> Look {
        let now = self.clock.now()
        return self.state.withLock { state in
            guard var seen = state.seen[path] else { return Look() }
            defer { state.seen[path] = seen }
            seen.isNews = false
            let silence = BackupError(.unavailable, "\(path): the store has not answered yet")
            guard let error = seen.isOut ? seen.error ?? silence : seen.error else {
                seen.troubledSince = nil
                return Look(snapshots: seen.snapshots)
            }
            let since = seen.troubledSince ?? (seen.isOut ? seen.askedAt?.time : nil) ?? now
            seen.troubledSince = since
            let trouble = StoreTrouble(
                error, since: since, listedAt: seen.listedAt, askedAt: seen.error == nil ? seen.askedAt?.time : seen.erredAt)
            return Look(snapshots: seen.snapshots, trouble: trouble)
        }
    }
}

/// Waits for work, but no longer than so. The work goes on by itself then.
func within(_ limit: Duration, _ clock: any WallClock, _ work: @escaping @Sendable () async -> Void) async {
    let (ends, end) = AsyncStream.makeStream(of: Void.self)
    Task {
        await work()
        end.finish()
    }
    let alarm = Task {
        try? await clock.sleep(for: limit)
        end.finish()
    }
    for await _ in ends {}
    alarm.cancel()
}
