internal import EtcdWire
internal import Platform
internal import StateStore
internal import Synchronization

/// One client's watch: what is there at first, then every change, as lines of JSON.
///
/// The stream never waits for a slow client. When its backlog is full, the client gets the error that its watch is too old
/// (410), and lists again.
struct WatchStream: Sendable {
    /// How many lines are kept for a slow reader.
    static let backlog = 1024
    static let bookmarkInterval: Duration = .seconds(30)

    let store: any StoreClient
    let clock: any WallClock
    let presentation: Presentation
    let selector: Selector
    let prefix: String
    let initial: [ObjectCollection.Item]
    /// The client knows all changes up to this revision, or finds them in `initial`.
    let revision: Int64
    let sendsBookmarks: Bool
    /// Whether a bookmark ends `initial`.
    let marksInitial: Bool
    let timeout: Duration

    private enum Line: Sendable {
        case change(String, ObjectCollection.Item)
        case bookmark(Int64)
        case failure(StatusError)
    }

    /// Whether the backlog was too full for a line.
    private final class Overrun: Sendable {
        private let flag = Atomic(false)
        private let (stream, source) = AsyncStream.makeStream(of: Void.self)

        var hasHappened: Bool { self.flag.load(ordering: .acquiring) }

        func happened() {
            self.flag.store(true, ordering: .releasing)
            self.source.finish()
        }

        func wait() async { for await _ in self.stream {} }
    }

    /// All changes up to this revision were sent, or are in the backlog.
    private final class Progress: Sendable {
        let revision: Atomic<Int64>

        init(_ revision: Int64) {
            self.revision = Atomic(revision)
        }
    }

    /// Writes lines until the watch ends: its time is over, the store ends it, the task is cancelled, or `write` throws.
    @concurrent
    func run(write: @concurrent ([UInt8]) async throws -> Void) async throws {
        var hasHead = true
        for item in self.initial {
            try await write(self.encode(.change("ADDED", item), hasHead: &hasHead))
        }
        if self.marksInitial {
            try await write(self.encode("BOOKMARK", self.presentation.bookmark(self.revision, endsInitial: true)))
        }
        let (lines, source) = AsyncStream.makeStream(of: Line.self, bufferingPolicy: .bufferingOldest(Self.backlog))
        let overrun = Overrun()
        let producer = Task {
            await self.produce(overrun) { line in
                guard case .dropped = source.yield(line) else { return }
                // After a line that was dropped, no other may follow.
                source.finish()
                overrun.happened()
            }
            source.finish()
        }
        defer { producer.cancel() }
        for await line in lines {
            try await write(self.encode(line, hasHead: &hasHead))
        }
        if overrun.hasHappened {
            try await write(self.encode(.failure(.gone("the watch is too old: its reader was too slow")), hasHead: &hasHead))
        }
    }

    /// Sends lines until there is a reason to end.
    private func produce(_ overrun: Overrun, _ send: @escaping @Sendable (Line) -> Void) async {
        let progress = Progress(self.revision)
        await withTaskGroup { group in
            group.addTask { await self.follow(progress, send) }
            group.addTask { try? await self.clock.sleep(for: self.timeout) }
            group.addTask { await overrun.wait() }
            if self.sendsBookmarks {
                group.addTask {
                    while (try? await self.clock.sleep(for: Self.bookmarkInterval)) != nil {
                        send(.bookmark(progress.revision.load(ordering: .relaxed)))
                    }
                }
            }
            await group.next()
            group.cancelAll()
        }
    }

    /// Follows the store until it ends the watch.
    private func follow(_ progress: Progress, _ send: @escaping @Sendable (Line) -> Void) async {
        let range = PrefixRange(prefix: self.prefix)
        let request = WatchCreateRequest(
            key: range.start, rangeEnd: range.end, startRevision: self.revision + 1, progressNotify: true, prevKv: true)
        do throws(EtcdError) {
            try await self.store.watch(request) { response in
                if response.compactRevision > 0 {
                    send(.failure(.gone("too old resource version: \(self.revision) (\(response.compactRevision))")))
                } else if response.canceled {
                    send(.failure(StatusError(500, "InternalError", "watch canceled: \(response.cancelReason)")))
                }
                for line in response.events.compactMap({ self.line($0) }) { send(line) }
                if response.fragment || response.canceled { return }
                let idle = response.created ? 0 : response.header.revision
                progress.revision.max(response.events.last?.kv.modRevision ?? idle, ordering: .relaxed)
            }
        } catch {
            if error.code == .outOfRange {
                send(.failure(.gone("too old resource version: \(self.revision)")))
            } else if error.code != .canceled {
                send(.failure(StatusError(503, "ServiceUnavailable", "the controller's state store: \(error)")))
            }
        }
    }

    /// What a change is to this client: an object that stops to match is gone for it, one that begins to is new.
    private func line(_ event: WatchEvent) -> Line? {
        let (isDeleted, isCreated) = (event.type == .delete, event.kv.createRevision == event.kv.modRevision)
        let new = isDeleted ? nil : self.item(event.kv.value, event)
        if !isDeleted, new == nil { return nil }
        if let new, self.selector.isEmpty { return .change(isCreated ? "ADDED" : "MODIFIED", new) }
        let old = event.prevKv.flatMap { self.item($0.value, event) }
        // What was before a change that is compacted already is not known: then it may have matched.
        let matched = old.map { self.selector.matches($0.document) } ?? (!isDeleted && !isCreated && event.prevKv == nil)
        guard let new, self.selector.matches(new.document) else {
            // As it was while it matched, with the revision of the change.
            return matched ? (old ?? new).map { .change("DELETED", $0) } : nil
        }
        return .change(matched ? "MODIFIED" : "ADDED", new)
    }

    private func item(_ value: [UInt8], _ event: WatchEvent) -> ObjectCollection.Item? {
        try? self.presentation.collection.read(String(decoding: event.kv.key, as: UTF8.self), value, event.kv.modRevision)
    }

    private func encode(_ line: Line, hasHead: inout Bool) -> [UInt8] {
        switch line {
        case .change(let type, let item):
            defer { hasHead = false }
            return self.encode(type, self.presentation.one(item, hasHead: hasHead))
        case .bookmark(let revision): return self.encode("BOOKMARK", self.presentation.bookmark(revision))
        case .failure(let error): return self.encode("ERROR", error.document)
        }
    }

    private func encode(_ type: String, _ object: Node) -> [UInt8] {
        Node.mapping(["type": .string(type), "object": object]).json() + [UInt8(ascii: "\n")]
    }
}
