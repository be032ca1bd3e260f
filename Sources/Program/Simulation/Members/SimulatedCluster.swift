internal import EtcdWire
internal import MemberCore
internal import Platform
internal import Raft
internal import Store

/// Members and the network between them. Time goes in steps of 5 ms.
struct SimulatedCluster {
    static let stepLength = Duration.milliseconds(5)

    private(set) var members: [SimulatedMember] = []
    var network: SimulatedNetwork
    private(set) var now = Duration.zero
    private(set) var trace = Trace()
    private(set) var violations: [String] = []
    private(set) var crashes = 0
    /// How often a member ended because its disk failed it.
    private(set) var diskFailures = 0
    private(set) var snapshotsSent = 0
    /// How often a member started from the cache of its key index.
    private(set) var cachedStarts = 0
    private(set) var invariants = RaftInvariants()
    /// What was answered to clients in this step.
    var answers: [(member: Int, call: Int, answer: MemberCore.Response)] = []
    var watchMessages: [(member: Int, message: (stream: StreamID, response: WatchResponse))] = []
    var keepAlives: [(member: Int, stream: StreamID, answer: Result<LeaseKeepAliveResponse, StoreError>)] = []
    private var nextListening = Duration.zero
    /// When leaders are told next which releases the others are of; nil for never.
    private var nextVersions: Duration?
    private var random: SeededRandom
    /// Chooses the engine of each start; nil if no member saves its key index.
    private var engines: SeededRandom?
    /// Who votes in each cluster, and up to which entry others may have before them.
    private var voters: [UInt64: (ids: [UInt64], since: UInt64)] = [:]

    /// A network with nobody on it yet.
    /// - Parameter isCalm: Whether it loses, repeats and delays nothing.
    init(seed: UInt64, isCalm: Bool) {
        var random = SeededRandom(seed: seed)
        self.network = SimulatedNetwork(seed: random.next())
        if isCalm { self.network.mend() }
        self.random = random
        self.nextVersions = .zero
    }

    init(_ options: MemberSimulation.Options) {
        var random = SeededRandom(seed: options.seed ^ 0xC105)
        self.network = SimulatedNetwork(seed: random.next())
        let snapshotCount = UInt64.random(in: 5...100, using: &random)
        let catchUp = UInt64.random(in: 1...20, using: &random)
        let hasSmallBuffers = random.chance(0.3)
        var speeds = SeededRandom(seed: options.seed ^ 0xC9C9)
        // A burst of writes then takes seconds to apply, while leases must be renewed.
        let hasShortTurns = options.holdsLeases && speeds.chance(0.7)
        var engines = SeededRandom(seed: options.seed ^ 0xE7CD)
        let cacheInterval = [nil, 0, 60_000, 5000].randomElement(using: &engines) ?? nil
        if cacheInterval != nil { self.engines = engines }
        let names = (0..<options.members).map { "member-\($0)" }
        for number in 0..<options.members {
            var configuration = MemberConfiguration()
            configuration.name = names[number]
            configuration.dataDirectory = "/member-\(number)"
            configuration.heartbeatInterval = .milliseconds(50)
            configuration.electionTimeout = .milliseconds(500)
            configuration.snapshotCount = snapshotCount
            configuration.snapshotCatchUpEntries = catchUp
            configuration.segmentBytes = 32 << 10
            if hasSmallBuffers { (configuration.maximumQueuedLogBytes, configuration.maximumUnsyncedBytes) = (200, 2000) }
            if hasSmallBuffers || hasShortTurns { configuration.appliedBytesPerTurn = 100 }
            if let cacheInterval {
                (configuration.indexCacheBytes, configuration.indexCacheInterval) = (0, .milliseconds(cacheInterval))
            }
            configuration.initialAdvertisePeerURLs = ["http://\(names[number]):2380"]
            configuration.advertiseClientURLs = ["http://\(names[number]):2379"]
            configuration.initialCluster = names.map { .init(name: $0, peerURLs: ["http://\($0):2380"]) }
            self.members.append(
                SimulatedMember(number, configuration, seed: random.next(), syncs: options.syncs))
        }
        for member in self.members {
            member.diskDelay = (
                [0, 10, 40].randomElement(using: &random) ?? 0, [0, 50, 500].randomElement(using: &random) ?? 0
            )
        }
        for member in self.members { member.workTime = .microseconds([0, 200, 2000].randomElement(using: &speeds) ?? 0) }
        if options.hasSlowDisks {
            // From a fifth of the election timeout to a little more than all of it.
            let (syncTime, isOnAll) = (Duration.milliseconds(Int.random(in: 100...550, using: &random)), random.chance(0.7))
            for member in self.members where isOnAll || random.chance(0.5) { member.syncTime = syncTime }
        }
        if options.holdsLeases {
            for member in self.members {
                member.clockRate = 1 + Double.random(in: -MemberLeases.drift...MemberLeases.drift, using: &random)
            }
        }
        self.random = random
        if options.changesReleases { self.nextVersions = .zero }
        for member in self.members { self.start(member) }
    }

    mutating func violate(_ what: String) { self.violations.append("at \(self.now): \(what)") }

    private mutating func start(_ member: SimulatedMember) {
        member.standsInForEtcd = self.engines?.chance(0.25) ?? false
        do throws(MemberError) { try self.tryStart(member) } catch {
            self.violate("member \(member.number) cannot start: \(error)")
        }
        if self.engines != nil { self.checkIndex(of: member) }
        // The member could replay its WAL from an older snapshot, but only while those segments remain; etcd would not.
        let recorded = member.durableLog().recordedSnapshot
        if let applied = member.withCore({ $0.store.appliedIndex }), applied < recorded {
            self.violate("member \(member.number) recorded a snapshot at \(recorded), but its database ends at \(applied)")
        }
    }

    private mutating func checkIndex(of member: SimulatedMember) {
        do throws(StoreError) {
            let (isSame, usedCache) = try member.compareIndexWithRows()
            if usedCache { self.cachedStarts += 1 }
            if !isSame { self.violate("member \(member.number) started with other keys than its rows have") }
        } catch {
            self.violate("member \(member.number) started with a key index that does not fit its rows: \(error.message)")
        }
    }

    mutating func tryStart(_ member: SimulatedMember) throws(MemberError) {
        try member.start(at: self.now)
        self.trace.note(1, UInt64(member.number))
    }

    /// Adds a member that does not run yet.
    mutating func add(_ configuration: MemberConfiguration, on disk: SimulatedDisk) -> SimulatedMember {
        let member = SimulatedMember(self.members.count, configuration, seed: self.random.next(), disk: disk)
        self.members.append(member)
        return member
    }

    /// The process of a member has ended, and nobody starts it again by itself.
    mutating func end(_ member: SimulatedMember) {
        member.end(until: nil)
        self.network.forget(member.number)
        for other in self.members where other.isUp { self.disconnect(other, from: member) }
    }

    mutating func crash(_ member: SimulatedMember, until restart: Duration) {
        guard member.isUp else { return }
        let kind = CrashKind.all.randomElement(using: &self.random) ?? .everything
        self.crashes += 1
        self.trace.note(2, UInt64(member.number))
        if self.random.chance(0.5) { member.diskThreads?.interrupt(after: Int.random(in: 1...4, using: &self.random)) }
        member.crash(kind, until: restart)
        self.network.forget(member.number)
        // Others see their connections end, or the machine is gone without a word.
        let isSeen = self.random.chance(0.7)
        for other in self.members where isSeen && other.isUp { self.disconnect(other, from: member) }
    }

    /// Tells a member that its connections with another one are gone. They may be back at once.
    func disconnect(_ member: SimulatedMember, from other: SimulatedMember) { member.disconnect(from: other) }

    /// Ten times a second: who hears whom.
    private mutating func listen() {
        guard self.now >= self.nextListening else { return }
        self.nextListening = self.now + .milliseconds(100)
        for member in self.members where member.isUp {
            for other in self.members where other !== member && other.clusterID == member.clusterID {
                let isReachable = other.isUp && !self.network.isCut(other.number, member.number, at: self.now)
                member.listen(to: other, isReachable: isReachable, at: self.now)
            }
        }
    }

    /// Every four seconds: leaders ask all others which release they are of.
    private mutating func tellVersions() {
        guard let next = self.nextVersions, self.now >= next else { return }
        self.nextVersions = self.now + .seconds(4)
        for member in self.members {
            let ids = member.withCore { core in core.isLeader ? core.store.members.map(\.id) : [] } ?? []
            var versions: [UInt64: String?] = [:]
            for id in ids where id != member.id {
                let other = self.place(of: id).map { self.members[$0] }
                let responses = other.map { $0.isUp && !self.network.isCut($0.number, member.number, at: self.now) } ?? false
                versions[id] = .some(responses ? other?.configuration.level.server : nil)
            }
            if !versions.isEmpty { member.events.append(.versions(versions)) }
        }
    }

    /// The machine stopped in the midst of what it wrote.
    private mutating func losePower(_ member: SimulatedMember) {
        self.crash(member, until: self.now + .milliseconds(.random(in: 50...1500, using: &self.random)))
    }

    func place(of id: UInt64) -> Int? { self.members.firstIndex { $0.id == id } }

    /// How long a step may be now: where nothing is on its way, nothing happens between two ticks.
    var nextStep: Duration {
        let isQuiet = self.network.isQuiet && self.members.allSatisfy { $0.events.isEmpty && !$0.hasWork }
        guard isQuiet else { return Self.stepLength }
        let grid: Int64 = 50_000_000
        return .nanoseconds(grid - self.now.nanoseconds % grid)
    }

    /// Lets one step of time pass.
    mutating func step(_ length: Duration = Self.stepLength) {
        self.now += length
        self.answers = []
        self.watchMessages = []
        self.keepAlives = []
        for member in self.members {
            if let at = member.restartAt, at <= self.now { self.start(member) }
        }
        self.listen()
        self.tellVersions()
        self.deliver()
        for member in self.members.shuffled(using: &self.random) where member.pausedUntil <= self.now { self.turn(member) }
    }

    private mutating func deliver() {
        for delivery in self.network.due(at: self.now) {
            let member = self.members[delivery.to]
            if member.withCore({ $0.store.removedMembers.contains(delivery.message.from) }) == true {
                // Whoever was removed and has not heard of it is told by others.
                self.end(self.members[delivery.from])
                continue
            }
            guard member.isUp else {
                if delivery.database != nil { self.tell(delivery.from, .snapshotSent(member.id, succeeded: false)) }
                continue
            }
            if let database = delivery.database, let index = delivery.message.snapshot?.metadata.index {
                let isThere: ()? = try? member.receive(database, at: index)
                self.tell(delivery.from, .snapshotSent(member.id, succeeded: isThere != nil))
                if member.disk.isStopped { self.losePower(member) }
                guard isThere != nil else { continue }
                self.snapshotsSent += 1
            }
            member.events.append(.message(delivery.message))
        }
    }

    private func tell(_ number: Int, _ event: MemberCore.Event) {
        if self.members[number].isUp { self.members[number].events.append(event) }
    }

    private mutating func endAfterDiskFailure(_ member: SimulatedMember) {
        if member.disk.isStopped { return self.losePower(member) }
        self.diskFailures += 1
        self.trace.note(5, UInt64(member.number))
        member.end(until: self.now + .milliseconds(.random(in: 50...1500, using: &self.random)))
        self.network.forget(member.number)
    }

    private mutating func turn(_ member: SimulatedMember) {
        var sent: [RaftMessage] = []
        var broken: RaftMessage?
        do throws(MemberError) {
            guard
                let effects = try member.turn(
                    at: self.now,
                    { messages in
                        broken = broken ?? messages.first { !member.hasDurable($0) }
                        sent += messages
                    })
            else { return }
            self.take(effects, of: member)
        } catch {
            // What was sent before the disk failed is on its way.
            if member.disk.isStopped || member.diskFails {
                self.endAfterDiskFailure(member)
            } else {
                self.violate("member \(member.number) had to stop: \(error)")
                self.end(member)
            }
        }
        if let broken {
            self.violate(
                "member \(member.number) said what is not durable on its disk: \(broken.kind), term \(broken.term), "
                    + "index \(broken.index)")
        }
        for message in sent {
            if let violation = self.invariants.check(sent: message, by: member) { self.violate(violation) }
            self.send(message, from: member.number)
        }
        if let violation = self.invariants.check(member) { self.violate(violation) }
    }

    private mutating func take(_ effects: MemberCore.Effects, of member: SimulatedMember) {
        if !effects.answers.isEmpty || !effects.watches.isEmpty || !effects.keepAlives.isEmpty {
            self.checkDurability(of: member)
        }
        for (call, response) in effects.answers {
            let response = response.decoded
            self.answers.append((member.number, call, response))
            self.trace.note(3, UInt64(call), response.traceWord)
        }
        for (stream, response) in effects.keepAlives { self.keepAlives.append((member.number, stream, response)) }
        for forward in effects.forwards { self.pass(forward, of: member) }
        for message in effects.watches.flatMap(\.responses) { self.watchMessages.append((member.number, message)) }
        for transfer in effects.snapshots {
            guard let bytes = try? transfer.readAll(), let to = self.place(of: transfer.message.to) else { continue }
            if !self.network.send(transfer.message, from: member.number, to: to, at: self.now, database: bytes) {
                self.tell(member.number, .snapshotSent(transfer.message.to, succeeded: false))
            }
        }
        if effects.isRemoved { self.end(member) }
    }

    /// Has the leader answer what only it can. Clients ask it themselves for renewals.
    private mutating func pass(_ forward: MemberCore.Forward, of member: SimulatedMember) {
        let (call, request): (Int, ClientRequest)
        switch forward {
        case .keepAlive: return
        case .timeToLive(let caller, let ask, _): (call, request) = (caller, .leaseTimeToLive(ask))
        case .promote(let caller, let id, _): (call, request) = (caller, .memberPromote(MemberPromoteRequest(id: id)))
        }
        guard let leader = member.withCore({ $0.leader }), let place = self.place(of: leader) else { return }
        self.tell(place, .call(call, request))
    }

    /// Whatever a member tells its clients, it has applied; and what is applied must be durable on a quorum, even should all
    /// machines lose power now.
    private mutating func checkDurability(of member: SimulatedMember) {
        let told = member.withCore { core in (core.store.appliedIndex, core.store.appliedTerm, core.store.confState) }
        guard let (index, term, members) = told else { return }
        if let misplaced = member.durableLog().misplacedSnapshot {
            self.violate("member \(member.number) recorded the snapshot at \(misplaced) after a newer one")
        }
        guard index > self.lastOfOtherVoters(members.voters, in: member.clusterID) else { return }
        let holders = members.voters.filter { id in
            guard let place = self.place(of: id) else { return false }
            return self.members[place].durableLog().holds(index, term: term)
        }
        if holders.count < members.voters.count / 2 + 1 {
            self.violate(
                "member \(member.number) answers with entry \(index) of term \(term), durable on \(holders.count) only")
        }
    }

    /// The last entry that may have been committed by others than those who vote now.
    private mutating func lastOfOtherVoters(_ ids: [UInt64], in cluster: UInt64) -> UInt64 {
        let known = self.voters[cluster]
        if let known, known.ids == ids { return known.since }
        let last = self.members.compactMap { other in
            other.clusterID == cluster ? other.withCore { $0.raft.lastIndex } : nil
        }
        self.voters[cluster] = (ids, known == nil ? 0 : last.max() ?? 0)
        return self.voters[cluster]?.since ?? 0
    }

    private mutating func send(_ message: RaftMessage, from: Int) {
        guard let to = self.place(of: message.to) else { return }
        self.trace.note(4, UInt64(from), UInt64(to), UInt64(message.kind.rawValue), message.term, message.index)
        _ = self.network.send(message, from: from, to: to, at: self.now)
    }

    // MARK: After the chaos

    /// Ends all faults. Disks that are steadily slow stay so.
    mutating func mend() {
        self.network.mend()
        for member in self.members {
            member.pausedUntil = .zero
            member.workTime = .zero
            member.diskThreads?.stallLog(until: .zero)
            member.diskThreads?.stallDatabase(until: .zero)
            // A failure that is still on its way to the member would stop it later, on a disk that works.
            if member.diskThreads?.hasFailure == true { self.endAfterDiskFailure(member) }
            member.mendDisk()
            if !member.isUp { member.restartAt = self.now }
        }
    }

    /// Stops the members, and checks every page of their databases.
    func checkDatabases(_ report: inout MemberSimulation.Report) {
        for member in self.members {
            if let spare = member.spareDatabases.first {
                report.violations.append("member \(member.number) keeps a copy of the database that it does not use: \(spare)")
            }
            do { try member.checkDatabase() } catch {
                report.violations.append("the database of member \(member.number) is damaged: \(error)")
            }
        }
    }

    /// All members hold the same.
    mutating func compareMembers(_ report: inout MemberSimulation.Report) {
        var hashes: [HashKVResponse] = []
        for member in self.members {
            guard let hash = member.withCore({ core in try? core.store.hashKV(HashKVRequest()) }), let hash else {
                return report.violations.append("member \(member.number) has no hash at the end")
            }
            hashes.append(hash)
        }
        report.revision = hashes.first?.header.revision ?? 0
        guard let first = hashes.first else { return }
        for (number, hash) in hashes.enumerated()
        where hash.hash != first.hash || hash.header.revision != first.header.revision {
            report.violations.append(
                "member \(number) has revision \(hash.header.revision), hash \(hash.hash); member 0 has "
                    + "\(first.header.revision), \(first.hash)")
        }
    }
}

extension Result<ClientResponse, StoreError> {
    fileprivate var traceWord: UInt64 {
        switch self {
        case .success: 1
        case .failure(let error): 2 + UInt64(clamping: error.code)
        }
    }
}
