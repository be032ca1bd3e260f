internal import EtcdWire
internal import MemberCore
internal import Platform
internal import Runtimes
internal import Store

/// The machine that a cluster's members run on, in virtual time: one disk, their processes, the network between them, and
/// clients that write and read all the while. All time passes here.
actor Machine {
    /// A member's place, and what runs there.
    struct Place {
        var place: MemberLocation
        /// The directory that `place.json` and the data are in.
        var directory: String
        /// Its cluster's key.
        var owner: String
        var process: SimulatedMember?
        var pid: Int32 = 0
        var startedAt = Timestamp(seconds: 0)
        var tuning: MemberTuning?
        var engine = EngineType.native
        var lastEngine: EngineChoice?
        /// Whether data was ever seen here.
        var ran = false
        var origin: DataOrigin?
        var originReport: RestoredData?
        /// Whether somebody else made it, and looks after it.
        var isForeign = false
    }

    /// A version of etcd that can be started, and exits at once.
    static let brokenVersion = "3.6.999"

    let clock: VirtualClock
    /// A power cut leaves another one.
    private(set) var disk: SimulatedDisk
    var cluster: SimulatedCluster
    /// By member.
    var places: [String: Place] = [:]
    var movedAside: [RemovedData] = []
    var clients = ClusterClients()
    /// How many of the controller's requests could have changed a cluster.
    private(set) var changeRequests = 0
    /// How many places, processes and moves there were: each gets a number of its own.
    var count = 0
    private var lastCall = 1 << 40
    private var random: SeededRandom
    /// Entries after which members write a snapshot of the raft state, whatever they are told: with few, those that join are
    /// sent the database.
    let snapshotCount: UInt64

    init(_ options: MachineOptions, clock: VirtualClock) {
        var random = SeededRandom(seed: options.seed)
        self.clock = clock
        self.disk = SimulatedDisk(seed: random.next())
        self.cluster = SimulatedCluster(seed: random.next(), isCalm: options.isCalm)
        self.snapshotCount = UInt64.random(in: 20...200, using: &random)
        self.random = random
    }

    // MARK: Time

    /// Lets time pass.
    func pass(_ duration: Duration) {
        let end = self.cluster.now + duration
        while self.cluster.now < end { self.step(atMost: end - self.cluster.now) }
    }

    private func step(atMost limit: Duration = .seconds(1)) {
        self.clients.act(on: &self.cluster)
        // Time goes in whole steps, so that it always comes to where nothing but ticks happens.
        let length = min(self.cluster.nextStep, max(limit, SimulatedCluster.stepLength))
        self.cluster.step(length)
        self.clients.receive(from: self.cluster)
        self.clock.advance(by: length)
    }

    // MARK: Calls

    /// The member that serves a client URL.
    private func member(at endpoint: String) -> SimulatedMember? {
        self.places.values.first { $0.place.clientURL == endpoint }?.process.flatMap { $0.isUp ? $0 : nil }
    }

    /// Asks the first of the members that is there, and waits for its answer.
    func call(_ endpoints: [String], _ request: ClientRequest, timeout: Duration) throws(EtcdError) -> [UInt8] {
        switch request {
        case .range, .memberList, .hashKV: break
        case .alarm(let alarm) where alarm.action == .get: break
        default: self.changeRequests += 1
        }
        for endpoint in endpoints {
            guard let member = self.member(at: endpoint) else { continue }
            switch self.ask(member, request, timeout: timeout) {
            case .success(let response): return response.encoded()
            case .failure(let error): throw EtcdError(EtcdError.Code(rawValue: error.code) ?? .unknown, error.message)
            case nil: throw EtcdError(.deadlineExceeded, "\(endpoint) does not answer")
            }
        }
        throw Self.refused(endpoints)
    }

    private static func refused(_ endpoints: [String]) -> EtcdError {
        EtcdError(.unavailable, "\(endpoints.joined(separator: ", ")): connection refused", isUnsent: true)
    }

    /// - Returns: Nil where no answer came.
    func ask(_ member: SimulatedMember, _ request: ClientRequest, timeout: Duration) -> MemberCore.Response? {
        self.answer(of: member, timeout: timeout) { .call($0, request) }
    }

    /// Has a member hand over its leadership, as it does before it ends.
    func resign(_ member: SimulatedMember) {
        _ = self.answer(of: member, timeout: .seconds(2)) { .resign($0) }
    }

    private func answer(
        of member: SimulatedMember, timeout: Duration, to event: (Int) -> MemberCore.Event
    ) -> MemberCore.Response? {
        self.lastCall += 1
        let (call, end) = (self.lastCall, self.cluster.now + timeout)
        member.events.append(event(call))
        while self.cluster.now < end, member.isUp {
            self.step()
            if let answer = self.cluster.answers.first(where: { $0.call == call }) { return answer.answer }
        }
        return nil
    }

    /// What a member says of itself. No time passes: members are asked side by side.
    func status(_ endpoints: [String]) throws(EtcdError) -> StatusResponse {
        for endpoint in endpoints {
            guard let member = self.member(at: endpoint) else { continue }
            guard member.pausedUntil <= self.cluster.now, let status = member.withCore({ $0.status() }) else {
                throw EtcdError(.deadlineExceeded, "\(endpoint) does not answer")
            }
            return status
        }
        throw Self.refused(endpoints)
    }

    /// A member's whole database.
    func database(_ endpoints: [String]) throws(EtcdError) -> [UInt8] {
        for endpoint in endpoints {
            guard let member = self.member(at: endpoint) else { continue }
            guard member.pausedUntil <= self.cluster.now, let image = member.image() else {
                throw EtcdError(.deadlineExceeded, "\(endpoint) does not answer")
            }
            return image
        }
        throw Self.refused(endpoints)
    }

    // MARK: What goes wrong

    /// A process that runs and answers nobody any more.
    func hang(_ member: String) { self.places[member]?.process?.pausedUntil = .seconds(1 << 32) }

    /// Suspends a process, or resumes it if `duration` is zero.
    func pause(_ member: String, for duration: Duration) {
        self.places[member]?.process?.pausedUntil = self.cluster.now + duration
    }

    func kill(_ member: String) {
        guard let process = self.places[member]?.process, process.isUp else { return }
        self.cluster.end(process)
    }

    /// The data of a member is gone, and its process with it.
    func loseData(of member: String) {
        guard let place = self.places[member] else { return }
        self.kill(member)
        self.places[member]?.ran = true
        try? self.disk.removeTree(place.place.dataDirectory)
    }

    /// Cuts a member off from the others; whoever calls it still reaches it.
    func isolate(_ member: String, for duration: Duration) {
        guard let process = self.places[member]?.process else { return }
        for other in self.cluster.members where other !== process {
            self.cluster.network.cut(process.number, other.number, until: self.cluster.now + duration)
            self.cluster.network.cut(other.number, process.number, until: self.cluster.now + duration)
        }
    }

    /// All processes end at once, and the disk has what was synced, and perhaps some of the rest.
    func losePower() {
        for name in self.places.keys.sorted() { self.kill(name) }
        self.disk = self.disk.afterCrash(CrashKind.all.randomElement(using: &self.random) ?? .nothingUnsynced)
        for member in self.cluster.members { member.move(to: self.disk) }
    }

    // MARK: Clients

    /// Whether clients write and read while time passes.
    func setBusy(_ isBusy: Bool) { self.clients.isBusy = isBusy }

    /// - Returns: How many of so many writes were acknowledged.
    func write(_ count: Int) -> Int {
        var acknowledged = 0
        for _ in 0..<count {
            guard let member = self.leader else { continue }
            let (key, request) = self.clients.nextWrite()
            let response = self.ask(member, .put(request), timeout: .seconds(7))
            if self.clients.note(key, response) { acknowledged += 1 }
        }
        return acknowledged
    }

    /// Writes until members refuse, since their databases have reached their quota.
    /// - Parameter overwritesOneKey: Whether compaction frees the space again. Otherwise each write has a key of its own.
    /// - Returns: Whether they came to.
    func fill(overwritesOneKey: Bool = true) -> Bool {
        for number in 0..<500 {
            // A client waits out an election, for as long as its request may take.
            let end = self.cluster.now + .seconds(7)
            while self.leader == nil, self.cluster.now < end { self.step() }
            guard let member = self.leader else { return false }
            let key = overwritesOneKey ? "full" : "full\(number)"
            let put = PutRequest(key: Array(key.utf8), value: Array(repeating: 1, count: 32 << 10))
            guard case .failure(.noSpace)? = self.ask(member, .put(put), timeout: .seconds(7)) else { continue }
            // Without quorum the alarm is never committed.
            let deadline = self.cluster.now + .seconds(60)
            while self.cluster.now < deadline, member.withCore({ $0.store.alarms.isEmpty }) == true { self.step() }
            return true
        }
        return false
    }

    /// Reads all keys, and compares them with what was acknowledged.
    /// - Returns: What does not hold.
    func checkKeys() -> [String] {
        guard let member = self.leader else { return ["no member leads, so the keys cannot be read"] }
        guard case .success(.range(let range))? = self.ask(member, .range(ClusterClients.all), timeout: .seconds(7)) else {
            return ["the keys cannot be read"]
        }
        self.clients.check(range, since: nil)
        return self.clients.violations
    }

    var leader: SimulatedMember? {
        self.cluster.members.last { member in
            member.pausedUntil <= self.cluster.now && member.withCore { $0.isLeader } == true
        }
    }

    /// A cluster goes on from a revision of the one before it.
    func noteRestore(to revision: Int64) { self.clients.noteRestore(to: revision, of: self.leader?.clusterID ?? 0) }

    var violations: [String] { self.cluster.violations + self.clients.violations }
    var trace: UInt64 { self.cluster.trace.value }
}

/// What a machine is made from.
package struct MachineOptions: Sendable, Hashable {
    package var seed: UInt64
    /// Whether the network between members loses, repeats and delays nothing.
    var isCalm = true

    package init(seed: UInt64 = 1) {
        self.seed = seed
    }
}

extension ClientResponse {
    fileprivate func encoded() -> [UInt8] {
        var writer = ProtoWriter()
        self.encode(into: &writer)
        return writer.bytes
    }
}

extension SimulatedDisk {
    /// Deletes a directory with all that is in it. Nothing when nothing is there.
    func removeTree(_ path: String) throws(DiskError) {
        guard let info = try self.stat(path) else { return }
        if info.isDirectory { for name in try self.list(path) { try self.removeTree("\(path)/\(name)") } }
        try self.remove(path)
    }
}
