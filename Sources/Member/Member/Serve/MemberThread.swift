internal import EtcdFiles
internal import EtcdWire
internal import HTTPServer
internal import MemberCore
internal import NIOCore
internal import NIOHTTP1
internal import Platform
internal import Store

/// The thread that owns a member's core: it takes all that is waiting, lets the core do its turn, and hands the answers back
/// to the event loops in one batch. While the member is idle, other threads take short turns in its place; see
/// ``MemberScheduler``. A turn must therefore never wait for an event loop or for the WAL's thread.
struct MemberThread: ~Copyable {
    var core: MemberCore
    let mailbox: Mailbox<MemberMessage>
    private let scheduler: MemberScheduler
    let transport: PeerTransport
    private let disk: DiskThreads
    private let leader: ServingState
    private let users: ServingState
    private var leaderless = LeaderlessStreams()
    let server: HTTPServer
    private let clock: any WallClock
    private var eventLogger: MemberEventLogger
    private var watches: [StreamID: StreamCall] = [:]
    private var keepAlives: [StreamID: KeepAliveStream] = [:]
    private var paused: Set<StreamID> = []
    private var waiters = Waiters()
    /// For one response after the other.
    private var writer = ProtoWriter()
    private var lastNumber: UInt64 = 0
    /// Peers that have a lease kept alive for a client of theirs.
    var peerKeepAlives: [StreamID: @Sendable (PeerReply) -> Void] = [:]
    /// When this member, as the leader, last asked the others for their releases.
    var askedVersions: Duration?
    /// Whether a peer has connected since then. It may have been restarted with another release.
    var hasNewContact = false
    /// When the members' keys were last compared, or this one started.
    var askedHashes: Duration?
    /// Hashes to be worked out, by a thread of their own.
    let hashing = Mailbox<@Sendable () -> Void>()
    let passwords = PasswordThreads(number: max(1, min(4, System.coreCount / 2)))
    /// Long ranges to be read, by another.
    private let reading = Mailbox<@Sendable () -> Void>()
    private var health = HealthProbes()
    private var stopping: [@Sendable (MemberError?) -> Void] = []
    /// Whether clients are let in: once the cluster knows this member by its name and client URLs, as etcd does.
    private var isOpen = false
    /// Nil once it has been told that the member has rejoined its cluster.
    private var readiness: Readiness?
    private let pastHashes = PastHashes()

    init(
        _ core: consuming MemberCore, _ services: MemberServices, _ server: HTTPServer,
        _ transport: PeerTransport, _ meter: DiskMeter, _ clock: any WallClock, _ eventLogger: MemberEventLogger
    ) {
        self.disk = DiskThreads(core.logWriter, services.scheduler, meter)
        self.core = core
        self.eventLogger = eventLogger
        self.scheduler = services.scheduler
        self.mailbox = services.scheduler.mailbox
        self.leader = services.leader
        self.users = services.users
        self.readiness = services.readiness
        self.server = server
        self.transport = transport
        self.clock = clock
    }

    /// Runs until it is told to stop, or cannot go on.
    /// - Returns: Why it could not.
    consuming func run() -> MemberError? {
        var failure: MemberError?
        self.users.show(self.core.isAuthEnabled)
        let (hashing, reading, passwords) = (self.hashing, self.reading, self.passwords)
        for (name, work) in [("hash", hashing), ("read", reading)] {
            startThread(named: name) {
                while let jobs = work.receive() { for job in jobs { job() } }
            }
        }
        defer {
            hashing.close()
            reading.close()
            passwords.close()
        }
        let scheduler = self.scheduler
        scheduler.run { messages in
            do throws(MemberError) { try self.handle(messages) } catch {
                failure = error
                self.mailbox.close()
                return .stop
            }
            return self.demand
        }
        // Who asked after a failure waits too.
        while let rest = self.mailbox.receive(blocking: false) {
            for message in rest {
                if case .defragmented(.success(let copy)) = message { copy.discard() }
                if case .stop(let reply) = message { self.stopping.append(reply) }
                if case .resign(let reply) = message { reply() }
            }
        }
        for case .closure(let respond) in self.waiters.removeAll() { respond(.failure(.stopped)) }
        let (stopping, diskFailure) = (self.stopping, self.disk.finish())
        failure = failure ?? diskFailure
        if failure == nil {
            do throws(MemberError) { try self.core.close(freeBytes: freeBytes(at:)) } catch { failure = error }
        }
        for reply in stopping { reply(failure) }
        return failure
    }

    private var demand: MemberScheduler.Demand {
        if self.core.hasWork { return .turn }
        return self.waiters.count <= MemberCore.shortTurnLimit && self.core.hasShortBacklog ? .idle : .busy
    }

    private mutating func handle(_ messages: [MemberMessage]) throws(MemberError) {
        var batch = ReplyBatch()
        var events: [MemberCore.Event] = []
        events.reserveCapacity(messages.count)
        for message in messages { try self.handle(message, &events, &batch) }
        let (uptime, transport, disk) = (self.clock.uptime(), self.transport, self.disk)
        self.endLeaderless(uptime, &events, &batch)
        let isShort = messages.isShortTurn && !self.core.hasDeferredCommit
        let effects = try self.core.turn(
            events, uptime: uptime, now: self.clock.now(), isShort: isShort, send: transport.send,
            write: disk.write)
        if let sync = effects.databaseSync { disk.run(sync) }
        if let index = effects.indexCache { disk.save(index) }
        if let recovery = effects.freePageRecovery {
            startThread(named: "free-pages") { [mailbox] in mailbox.send(.disk(recovery.run())) }
        }
        self.eventLogger.write(self.core, effects, uptime)
        self.leader.show(self.core.leader != 0)
        self.users.show(self.core.isAuthEnabled)
        if effects.hasNewMembers { transport.update(self.core) }
        if !self.isOpen, self.core.hasReplayed, self.core.isPublished {
            self.isOpen = true
            self.server.open()
        }
        if self.core.hasRejoined { self.readiness.take()?.reach(.rejoined) }
        for transfer in effects.snapshots { transport.send(transfer) }
        for forward in effects.forwards { self.forward(forward) }
        for check in effects.passwordChecks { self.check(check) }
        if let step = effects.defragmentation { self.run(step) }
        self.requestVersions(uptime)
        self.requestHashes(uptime)
        for (caller, response) in effects.answers { self.respond(caller, response, &batch) }
        for (stream, response) in effects.keepAlives { self.respond(stream, response, &batch) }
        self.send(effects.watches, &batch)
        if !batch.isEmpty { self.server.send(batch) }
        if effects.isRemoved { throw MemberError.removed }
    }

    private mutating func handle(
        _ message: MemberMessage, _ events: inout [MemberCore.Event], _ batch: inout ReplyBatch
    ) throws(MemberError) {
        switch message {
        case .call(let id, .hashKV(let request), let who) where !self.core.isLearner: self.hash(request, for: id, who, &batch)
        case .call(let id, .auth(let call), let who) where call.hasPasswordToHash: self.hash(call, for: id, who)
        case .call(let id, let request, let who): events.append(.call(self.waiters.add(.call(id)), request, who))
        case .rangeStream(let id, .success(let request), let who):
            events.append(.call(self.waiters.add(.rangeStream(id)), .range(request), who))
        case .rangeStream(let id, .failure(let status), _): batch.finish(id, status)
        case .hashed(let id, let call, let who): events.append(.call(self.waiters.add(.call(id)), .auth(call), who))
        case .passwordChecked(let check, let isRight?): events.append(.passwordChecked(check, isRight: isRight))
        case .passwordChecked(let check, nil): self.respond(check.caller, .failure(.tooManyRequests), &batch)
        case .watchOpened(let stream, let call):
            self.watches[stream] = call
            // However long it lasts: users may be needed later.
            events.append(.watchOpened(stream, Credentials(call.context)))
        case .watch(let stream, let request): events.append(.watch(stream, request))
        case .keepAliveOpened(let stream, let call):
            self.keepAlives[stream] = KeepAliveStream(call: call)
        case .keepAlive(let stream, let request):
            self.keepAlives[stream]?.waiting += 1
            let call = self.core.isAuthEnabled ? self.keepAlives[stream]?.call : nil
            events.append(.keepAlive(stream, request, call.flatMap { Credentials($0.context) }))
        case .writable(let stream):
            if self.paused.remove(stream) != nil { events.append(.watchResumed(stream)) }
        case .halfClosed(let stream):
            // Watches go on for as long as the client reads, as etcd's do.
            self.keepAlives[stream]?.isHalfClosed = true
            self.endIfAnswered(stream, &batch)
        case .streamEnded(let stream, let status): self.end(stream, status, &events, &batch)
        case .snapshot(let call, let sender): try self.send(sender, call, &batch)
        case .probe(let probe, let respond): self.begin(probe, respond, &events)
        case .metrics(let respond):
            let stats = self.stats
            self.server.countCalls { respond(stats, $0) }
        case .version(let respond):
            respond(HTTP1Response(.ok, "application/json", String(decoding: self.core.version.json(), as: UTF8.self)))
        case .peer(let messages): for message in messages { events.append(.message(message)) }
        case .unreachable(let id): events.append(.unreachable(id))
        case .disconnected(let id): events.append(.disconnected(id))
        case .contact(let id, let isThere):
            if isThere { self.hasNewContact = true }
            events.append(.contact(id, isThere: isThere))
        case .resign(let reply): events.append(.resign(self.caller { _ in reply() }))
        case .snapshotSent(let id, let succeeded): events.append(.snapshotSent(id, succeeded: succeeded))
        case .noted(let event): self.eventLogger.write(event, self.clock.uptime())
        case .removedByPeers: throw .removed
        case .peerRequest(let request, let body, let respond): self.handle(request, body, respond, &events)
        case .forwarded(let forward, let result): self.handle(forward, result, &batch)
        case .versions(let versions): events.append(.versions(versions))
        case .hashes(let hashes, let isSettled): self.raiseAlarms(hashes, isSettled: isSettled, &events)
        case .defragmented(let result): events.append(.defragmented(result))
        case .disk(let event): events.append(event)
        case .tick: break
        case .stop(let reply):
            self.stopping.append(reply)
            self.mailbox.close()
        }
    }

    private mutating func end(
        _ stream: StreamID, _ status: GRPCStatus?, _ events: inout [MemberCore.Event], _ batch: inout ReplyBatch
    ) {
        if let call = self.watches[stream] ?? self.keepAlives[stream]?.call, let status { batch.finish(call.id, status) }
        self.keepAlives[stream] = nil
        self.paused.remove(stream)
        if self.watches.removeValue(forKey: stream) != nil { events.append(.watchClosed(stream)) }
    }

    // MARK: Without a leader

    /// Ends the streams whose clients want a member with a leader, and have waited long enough for one.
    private mutating func endLeaderless(
        _ uptime: Duration, _ events: inout [MemberCore.Event], _ batch: inout ReplyBatch
    ) {
        let election = self.core.configuration.electionTimeout
        guard self.leaderless.isDue(hasLeader: self.core.leader != 0, at: uptime, election: election) else { return }
        let calls = self.watches.merging(self.keepAlives.mapValues(\.call)) { watch, _ in watch }
        let streams = calls.filter { $0.value.context.metadata.requiresLeader }.keys
        let timeout = self.leaderless.hasHadLeader ? election * 3 : self.core.requestTimeout
        for stream in self.leaderless.overdue(streams, at: uptime, timeout: timeout) {
            self.end(stream, GRPCStatus(.noLeader), &events, &batch)
        }
    }

    /// Answers one renewal of a lease.
    mutating func respond(
        _ stream: StreamID, _ answer: Result<LeaseKeepAliveResponse, StoreError>, _ batch: inout ReplyBatch
    ) {
        if self.respondToPeer(stream, answer) { return }
        guard let call = self.keepAlives[stream]?.call else { return }
        self.keepAlives[stream]?.waiting -= 1
        switch answer {
        case .success(let response): batch.message(call, response.encoded())
        case .failure(let error):
            self.keepAlives[stream] = nil
            batch.finish(call.id, GRPCStatus(error))
        }
        self.endIfAnswered(stream, &batch)
    }

    private mutating func endIfAnswered(_ stream: StreamID, _ batch: inout ReplyBatch) {
        guard let renewals = self.keepAlives[stream], renewals.isHalfClosed, renewals.waiting == 0 else { return }
        self.keepAlives[stream] = nil
        batch.finish(renewals.call.id, .ok)
    }

    mutating func respond(_ caller: MemberCore.Caller, _ answer: MemberCore.Response, _ batch: inout ReplyBatch) {
        switch (self.waiters.remove(caller), answer) {
        case (nil, _): break
        case (.call(let id), .success(.longRange(let range, let snapshot))):
            self.read(range, &batch) { $0.reply(id, range, from: snapshot) }
        case (.call(let id), .success(.longTxn(let txn, let snapshot))):
            self.read(txn, &batch) { $0.reply(id, txn, from: snapshot) }
        case (.rangeStream(let id), .success(.longRange(let range, let snapshot))):
            let chunkBytes = self.core.configuration.maximumRequestBytes
            self.read(range, &batch) { $0.stream(id, range, from: snapshot, chunkBytes: chunkBytes) }
        case (.rangeStream(let id), .success(let response)): batch.stream(id, response)
        case (.call(let id), .success(let response)):
            response.encode(into: &self.writer)
            batch.reply(id, self.writer.bytes)
            self.writer.removeAll()
        case (.call(let id), .failure(let error)), (.rangeStream(let id), .failure(let error)):
            batch.finish(id, GRPCStatus(error))
        case (.closure(let respond), _): respond(answer)
        case (.probe(let number), .success): self.health.completeRead(number, failure: nil)
        case (.probe(let number), .failure(let error)): self.health.completeRead(number, failure: error.message)
        }
    }

    mutating func nextNumber() -> UInt64 {
        self.lastNumber += 1
        return self.lastNumber
    }

    /// Has another thread find many rows: heartbeats do not wait for them.
    private func read(
        _ range: some LongAnswer, _ batch: inout ReplyBatch, reply: @escaping @Sendable (inout ReplyBatch) -> Void
    ) {
        guard !range.isQuickToFind else { return reply(&batch) }
        self.reading.send { [server] in
            var batch = ReplyBatch()
            reply(&batch)
            server.send(batch)
        }
    }

    private func run(_ step: DefragmentationStep) {
        let (mailbox, directory) = (self.mailbox, self.core.configuration.dataDirectory)
        startThread(named: "defragment") {
            let result = Result { () throws(StoreError) in try step.run(freeBytes: freeBytes(at: directory)) }
            if !mailbox.send(.defragmented(result)), case .success(let copy) = result { copy.discard() }
        }
    }

    /// A caller whose answer `respond` gets.
    mutating func caller(_ respond: @escaping @Sendable (MemberCore.Response) -> Void) -> MemberCore.Caller {
        self.waiters.add(.closure(respond))
    }

    private mutating func send(_ messages: [WatchStreams.Message], _ batch: inout ReplyBatch) {
        for message in messages {
            WatchBytes.forEach(of: message) { stream, bytes in
                guard let call = self.watches[stream] else { return }
                batch.messages(call, count: bytes.messageCount, from: bytes)
                guard !call.canWrite, self.paused.insert(stream).inserted else { return }
                self.core.withWatches { $0.pause(stream, &$1) }
            }
        }
    }

    private mutating func send(_ sender: SnapshotSender, _ call: StreamCall, _ batch: inout ReplyBatch) throws(MemberError) {
        if let refusal = self.core.refusal(ofRootWork: Credentials(call.context)) {
            return batch.finish(call.id, GRPCStatus(refusal))
        }
        do throws(StoreError) {
            let version = self.core.configuration.level < .v36 ? "" : self.core.store.storageVersion ?? ""
            sender.run(try self.core.snapshot(), version: version, self.server, self.transport.meter)
        } catch {
            throw MemberError(.corrupt, error.message)
        }
    }

    private mutating func hash(
        _ request: HashKVRequest, for call: CallID, _ who: Credentials?, _ batch: inout ReplyBatch
    ) {
        if let refusal = self.core.refusal(ofRootWork: who) { return batch.finish(call, GRPCStatus(refusal)) }
        let (server, level, pastHashes) = (self.server, self.core.configuration.level, self.pastHashes)
        // The newest revision is always hashed again: that is how damage to an idle member is found.
        if request.revision <= min(self.core.store.compactRevision, self.core.store.revision - 1),
            var past = pastHashes[request.revision]
        {
            past.header = self.core.store.header
            return batch.reply(call, past.said(by: level).encoded())
        }
        self.hash(request) { answer in
            var batch = ReplyBatch()
            switch answer {
            case .success(let response):
                pastHashes.add(response)
                batch.reply(call, response.said(by: level).encoded())
            case .failure(let error): batch.finish(call, GRPCStatus(error))
            }
            server.send(batch)
        }
    }

    // MARK: Health, metrics

    private mutating func begin(
        _ probe: HealthProbe, _ respond: @escaping HealthProbes.Respond, _ events: inout [MemberCore.Event]
    ) {
        let condition = HealthProbes.Condition(
            alarms: self.core.store.alarms.map(\.alarm), hasLeader: self.core.leader != 0, isLearner: self.core.isLearner)
        for read in self.health.begin(probe, condition, respond) {
            events.append(.probe(self.waiters.add(.probe(read.number)), isSerializable: read.isSerializable))
        }
    }

    private var stats: MemberStats {
        var stats = self.core.stats
        stats.watchStreams = self.watches.count
        stats.health = self.health
        return stats
    }
}

/// A stream on which a client renews leases.
private struct KeepAliveStream {
    let call: StreamCall
    /// Renewals that are not answered yet.
    var waiting = 0
    /// The client asks for no more: the stream ends with the last answer.
    var isHalfClosed = false
}

extension GRPCStatus {
    init(_ error: StoreError) {
        self.init(GRPCStatus.Code(rawValue: UInt8(clamping: error.code)), error.message)
    }
}
