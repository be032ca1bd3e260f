internal import Backups
internal import FakeBackupStore
internal import Platform
internal import Synchronization
internal import TestSupport
internal import Testing

/// A controller as far as the election concerns it: it steps, and then acts in the role and the term of the outcome.
struct Controller: Sendable {
    var election = WriterElection()
    var candidate: WriterElection.Candidate
    /// Uptimes of different hosts have nothing in common.
    var bootedAt: Duration

    init(_ name: String, bootedAt: Duration = .zero) {
        var lease = WriterLease(owner: StoreWriter(cluster: "default/cp", uid: name), holder: name, host: "host-\(name)")
        lease.access = .quorum
        lease.clusterID = "c1"
        lease.timelineID = name == "a" ? "71" : nil
        lease.position = WriterLease.Position(revision: 10, raftIndex: 20, raftTerm: 2)
        self.candidate = WriterElection.Candidate(lease, role: nil)
        self.candidate.cluster = ClusterFingerprint(clusterID: "c1")
        self.candidate.cluster?.kubeSystemUID = "production"
        self.bootedAt = bootedAt
    }

    var term: Int64? { if case .writer(let lease, _)? = self.election.outcome { lease.owner.term } else { nil } }

    mutating func step(in files: any BackupFiles, at time: Duration) throws(BackupError) {
        self.candidate.now = Timestamp(seconds: 1_800_000_000) + time
        try self.election.step(self.candidate, in: files, at: time - self.bootedAt)
        switch self.election.outcome {
        case .writer(let lease, _)?: self.follow(lease, as: .writer)
        case .passive(let lease, _)?, .excluded(let lease, _)?: self.follow(lease, as: .passive)
        case .noLease?, nil: break
        }
    }

    private mutating func follow(_ lease: WriterLease, as role: WriterElection.Role) {
        self.candidate.role = role
        self.candidate.lease.owner = lease.owner
        self.candidate.lease.timelineID = lease.timelineID
    }

    static func claim(_ owner: StoreWriter, in files: any BackupFiles) throws(BackupError) {
        guard try StoreOwners(reading: files)[owner.uid]?.term ?? -1 < owner.term else { return }
        let text = #"{"owners": [{"cluster": "\#(owner.cluster)", "uid": "\#(owner.uid)", "term": \#(owner.term)}]}"#
        try files.put(".owners.json", Array(text.utf8), if: .always)
    }
}

@Suite("The election of an external cluster's writer")
struct WriterElectionTests {
    private var files: any BackupFiles
    private let memory = MemoryFiles()
    private var all = [Controller("a"), Controller("b", bootedAt: .seconds(-86_400)), Controller("c", bootedAt: .seconds(-7))]
    private var now = Duration.zero

    init() throws {
        self.files = self.memory
        try Controller.claim(self.all[0].candidate.lease.owner, in: self.memory)
    }

    /// Steps some of the controllers every five seconds.
    private mutating func run(_ running: [Int], seconds: Int) {
        for _ in 0..<seconds / 5 {
            self.now += .seconds(5)
            for index in running { try? self.all[index].step(in: self.files, at: self.now) }
        }
    }

    @Test("A standby takes over the timeline after 30 s without a renewal, and the old writer returns as a standby")
    mutating func takeover() throws {
        self.run([0, 1, 2], seconds: 300)
        #expect(self.all.map(\.term) == [0, nil, nil])
        self.run([1, 2], seconds: 25)
        #expect(self.all[1...].map(\.term) == [nil, nil])
        self.run([1, 2], seconds: 5)
        guard case .writer(let lease, let continuity)? = self.all[1].election.outcome else {
            throw BackupError(.refused, "no writer")
        }
        #expect(lease.owner.uid == "a" && lease.timelineID == "71" && lease.host == "host-b" && continuity == .confirmed)
        #expect(throws: (any Error).self) {
            try FencedFiles(files: self.files, writer: self.all[0].candidate.lease.owner).put("late", [1], if: .always)
        }
        self.run([0, 1, 2], seconds: 300)
        #expect(self.all.map(\.term) == [nil, 1, nil])
    }

    /// The hosts that a writer reports, with a mark after each that has stopped.
    private func standbys(of index: Int) -> [String] {
        guard case .writer? = self.all[index].election.outcome else { return ["no writer"] }
        return self.all[index].election.hosts.otherHosts.map { $0.name + ($0.state == .ready ? "" : " stopped") }
    }

    @Test("The writer reports its standbys, and one that is lost, shuts down or cannot read the cluster")
    mutating func standbyReports() throws {
        self.run([0, 1, 2], seconds: 600)
        #expect(self.standbys(of: 0) == ["host-b", "host-c"])
        self.run([0, 1], seconds: 300)
        #expect(self.standbys(of: 0) == ["host-b", "host-c stopped"])
        try self.all[1].election.release(in: self.files)
        self.run([2, 0], seconds: 5)
        #expect(self.standbys(of: 0) == ["host-b stopped", "host-c"])
        self.all[2].candidate.lease.access = .withoutQuorum
        self.run([0, 2], seconds: 300)
        #expect(self.standbys(of: 0) == ["host-b stopped", "host-c stopped"])
        self.run([0], seconds: 300)
        #expect(self.standbys(of: 0) == ["host-b stopped", "host-c stopped"])
        self.now += .seconds(7 * 86_400)
        self.run([0], seconds: 5)
        #expect(self.standbys(of: 0) == [])
    }

    @Test("A new writer reports the former one as stopped until it returns, and an outage of the store stops nobody")
    mutating func formerWriter() {
        self.run([0, 1, 2], seconds: 60)
        self.run([1, 2], seconds: 60)
        #expect(self.standbys(of: 1) == ["host-a stopped", "host-c"])
        self.run([0, 1, 2], seconds: 5)
        self.memory.fail { _, _ in .refusal(.unavailable) }
        self.run([0, 1, 2], seconds: 3600)
        self.memory.fail(nil)
        self.run([1], seconds: 5)
        #expect(self.standbys(of: 1) == ["host-a", "host-c"])
    }

    @Test("The record that commit a50b144 stored is read whole")
    func storedSample() throws {
        let text = TemporaryDirectory.readText(Repository.path("Tests/Project/EndToEndTests/Stored/a50b144.owners.json"))
        try self.files.put(".owners.json", Array(text.utf8), if: .always)
        let record = try StoreRecord.read(of: "control-plane", in: self.files)
        let lease = try #require(record.lease)
        #expect(lease.host == "h1" && record.restores.map(\.state) == [.completed, .completed])
        #expect(record.passiveHosts.map { "\($0.name) \($0.isStopped(under: lease))" } == ["h2 false", "h3 true"])
    }

    @Test("A host that missed a rollback is told how to join it", arguments: [["a", "b", "c"], ["a", "b"], ["a"]])
    mutating func missedRestore(members: [String]) throws {
        self.run([0, 1, 2], seconds: 20)
        var restore = RecordedRestore(clusterID: "c2", replacedClusterID: nil, host: "host-a")
        restore.members = members.map { "host-\($0)=https://\($0):2380" }.joined(separator: ",")
        try StoreRecord.record(restore, of: "cp", after: try self.record, in: self.files)
        self.all[0].candidate.cluster?.clusterID = "c2"
        self.run([0, 2], seconds: 20)
        #expect(self.all[2].election.hosts.missedRestores == [], "its cluster has a quorum")
        // After a reboot, its etcd serves no client.
        self.all[2].election = WriterElection()
        self.all[2].candidate.cluster = nil
        self.all[2].candidate.lease.access = .unreachable
        self.all[0].candidate.unstartedPeerURLs = ["https://c:2380"]
        self.run([0, 2], seconds: 5)
        let missed = try #require(self.all[2].election.hosts.missedRestores.first)
        #expect(missed.awaitsHost == members.contains("c") && missed.advice.contains("kubeadm join") != missed.awaitsHost)
        #expect(missed.advice.contains("restore-host --cluster-id c2 --approve") == (members.count > 1))
        #expect(self.all[0].election.hosts.missedRestores == (missed.awaitsHost ? [missed] : []))
    }

    @Test("A standby that may not write fails while the writer is still at work")
    mutating func readOnlyStandby() throws {
        self.run([0], seconds: 10)
        self.memory.fail { operation, _ in operation == .put ? .refusal(.refused) : nil }
        #expect(throws: BackupError.self) { try self.all[1].step(in: self.files, at: self.now) }
        self.memory.fail(nil)
        try self.all[1].step(in: self.files, at: self.now)
        #expect(try self.files.list("").map(\.name) == [".owners.json"])
    }

    @Test("A released lease is taken over at once")
    mutating func release() throws {
        self.run([0, 1], seconds: 20)
        try self.all[0].election.release(in: self.files)
        self.run([1], seconds: 5)
        #expect(self.all[1].term == 1)
    }

    @Test("An archive is not continued if the cluster went back, or the writer was never seen", arguments: [false, true])
    mutating func continuity(wasSeen: Bool) {
        self.run(wasSeen ? [0, 1] : [0], seconds: 20)
        if wasSeen { self.all[1].candidate.lease.position = WriterLease.Position(revision: 1010, raftIndex: 5, raftTerm: 2) }
        self.run([1], seconds: 40)
        guard case .writer(_, .unknown)? = self.all[1].election.outcome else {
            Issue.record("\(self.all[1].election)")
            return
        }
    }

    @Test("An outage of the store causes no takeover, because only the writer's spool has the writes")
    mutating func outage() {
        self.run([0, 1], seconds: 20)
        self.memory.fail { _, _ in .refusal(.unavailable) }
        self.run([0, 1], seconds: 600)
        self.memory.fail(nil)
        self.run([1], seconds: 20)
        self.run([0, 1], seconds: 60)
        #expect(self.all.map(\.term) == [0, nil, nil])
    }

    @Test("An error during the wait for a takeover does not end the timeline")
    mutating func errorWhileWaiting() {
        self.run([0, 1], seconds: 20)
        self.memory.fail { _, _ in .refusal(.unavailable) }
        self.run([1], seconds: 5)
        self.memory.fail(nil)
        self.run([1], seconds: 40)
        guard case .writer(_, .confirmed)? = self.all[1].election.outcome else {
            Issue.record("\(self.all[1].election)")
            return
        }
    }

    @Test("A writer that cannot read the cluster gives way only to a standby that can", arguments: [false, true])
    mutating func blindWriter(standbyCanRead: Bool) {
        self.run([0, 1], seconds: 20)
        self.all[0].candidate.lease.access = .unreachable
        self.all[1].candidate.lease.access = standbyCanRead ? .quorum : .unreachable
        self.run([0, 1], seconds: 60)
        #expect(self.all.map(\.term) == (standbyCanRead ? [nil, 1, nil] : [0, nil, nil]))
    }

    @Test("Another cluster of the same name takes no part, unless a restore produced it", arguments: [false, true])
    mutating func otherCluster(isRestored: Bool) throws {
        self.run([0], seconds: 20)
        self.all[1].candidate.cluster?.clusterID = "c2"
        if isRestored { try self.recordRestore(to: "c2") }
        self.run([1], seconds: 60)
        #expect(isRestored ? self.all[1].term == 1 : self.all[1].election.outcome == .noLease)
    }

    @Test("Nothing is written to an empty store")
    mutating func emptyStore() throws {
        try self.files.remove([".owners.json"])
        self.run([0, 1], seconds: 60)
        #expect(try self.files.list("") == [] && self.all[0].election.outcome == .noLease)
    }

    @Test("A damaged lease is written again by the writer")
    mutating func damagedLease() throws {
        self.run([0, 1], seconds: 20)
        try self.files.put(".owners.json", Array("{\"term\": -1".utf8), if: .always)
        self.run([1, 0], seconds: 60)
        #expect(self.all.map(\.term) == [0, nil, nil])
        #expect(try WriterLease.read(of: "default/cp", in: self.files)?.holder == "a")
    }

    @Test("Without conditional writes, only a standby that names the writer takes over")
    mutating func unconditionalStore() {
        self.files = UnconditionalFiles(files: self.memory)
        self.run([0, 1, 2], seconds: 20)
        self.run([1, 2], seconds: 300)
        guard case .passive(let lease, .expired)? = self.all[1].election.outcome, !lease.supportsFailover else {
            Issue.record("\(self.all[1].election)")
            return
        }
        self.all[2].candidate.supersedes = lease.holder
        self.run([1, 2], seconds: 5)
        #expect(self.all[1...].map(\.term) == [nil, 1])
    }

    @Test("Of two standbys that have both read the expired lease, one wins")
    mutating func race() {
        self.run([0, 1, 2], seconds: 20)
        self.run([1, 2], seconds: 25)
        let rival = Mutex(self.all[2])
        let (memory, time) = (self.memory, self.now + .seconds(5))
        memory.fail { operation, _ in
            guard operation == .put else { return nil }
            memory.fail(nil)
            rival.withLock { try? $0.step(in: memory, at: time) }
            return nil
        }
        self.run([1], seconds: 10)
        #expect(self.all[1].term == nil && rival.withLock { $0.term } == 1)
    }

    @Test("Through crashes, pauses and lost responses, a term has one writer, and one is left in the end", arguments: 1...60)
    mutating func faults(seed: Int) {
        var random = SeededRandom(seed: UInt64(seed))
        var writers: [Int64: Int] = [:]
        var running = [0, 1, 2]
        self.run(running, seconds: 10)
        for _ in 0..<300 {
            if Int.random(in: 0..<8, using: &random) == 0 { running = [0, 1, 2].filter { _ in Bool.random(using: &random) } }
            for index in running.shuffled(using: &random) {
                let fault = Int.random(in: 0..<40, using: &random)
                if fault == 0 { self.all[index].election = WriterElection() }
                self.memory.fail { operation, _ in
                    fault == 1 ? .refusal(.unavailable) : fault < 5 && operation == .put ? .lostAnswer : nil
                }
                try? self.all[index].step(in: self.files, at: self.now)
                guard let term = self.all[index].term else { continue }
                #expect(writers.updateValue(index, forKey: term) ?? index == index, "term \(term)")
            }
            self.now += .seconds(5)
        }
        self.memory.fail(nil)
        self.run([0, 1, 2], seconds: 45)
        #expect(self.all.compactMap(\.term).count == 1 && writers.count > 1)
    }
}

// MARK: Identity, cost and earlier versions

extension WriterElectionTests {
    private var record: StoreRecord { get throws { try StoreRecord.read(of: "cp", in: self.files) } }

    private func recordRestore(to id: String, isApproved: Bool = false, after seen: StoreRecord? = nil) throws {
        var restore = RecordedRestore(clusterID: id, replacedClusterID: nil, host: "spare", time: Timestamp(seconds: 7))
        restore.replacesRunningCluster = isApproved
        restore.parameters = ["token": "t"]
        try StoreRecord.record(restore, of: "cp", after: try seen ?? self.record, in: self.files)
    }

    /// Leaves the store as an earlier version did: with a lease file, and only the owners in the record.
    private func storeEarlierLease(term: Int64, holder: String) throws {
        let text = """
            {"cluster": "default/cp", "uid": "a", "term": \(term), "holder": "\(holder)", "renewals": 9, "access": 2,
             "failover": true, "clusterID": "c1", "timelineID": "71"}
            """
        try self.files.put(".lease.cp.json", Array(text.utf8), if: .always)
        try Controller.claim(StoreWriter(cluster: "default/cp", uid: "a", term: term), in: self.files)
    }

    @Test("A writer without a standby writes once an hour, and a standby that joins later takes over as quickly as ever")
    mutating func idleWriter() throws {
        self.run([0, 1], seconds: 10)
        self.run([0], seconds: 1800)
        var tags: Set<String?> = []
        for index: UInt64 in 0..<720 {
            self.all[0].candidate.lease.position = WriterLease.Position(revision: 10, raftIndex: 20 + index, raftTerm: 2)
            self.run([0], seconds: 5)
            tags.insert(try self.files.stat(".owners.json")?.tag)
        }
        #expect(tags.count == 2)
        self.run([2, 0], seconds: 60)
        #expect(try self.record.lease?.position == self.all[0].candidate.lease.position && self.all[2].term == nil)
        self.run([2], seconds: 35)
        #expect(self.all[2].term == 1)
    }

    @Test("A command learns whether an idle writer is alive, unless it may not write")
    mutating func liveness() throws {
        self.run([0], seconds: 20)
        let files = self.files
        #expect(try StoreRecord.writerLiveness(of: "cp", in: files, mayWrite: false) { _ in } == .unknown)
        let found = try StoreRecord.writerLiveness(of: "cp", in: files, mayWrite: true) { _ in self.run([0], seconds: 5) }
        #expect(try found == self.record.lease.map { .alive($0) })
        #expect(try StoreRecord.writerLiveness(of: "cp", in: files, mayWrite: true) { _ in } == .stopped)
    }

    @Test("A cluster with the same cluster ID and another UID takes no part")
    mutating func twin() {
        self.run([0], seconds: 20)
        self.all[1].candidate.cluster?.kubeSystemUID = "staging"
        self.run([1], seconds: 60)
        #expect(self.all[1].election.outcome == .noLease)
    }

    @Test("A cluster that is created again on the writer's host is not backed up until the user says so, each time")
    mutating func recreated() throws {
        self.run([0], seconds: 20)
        for uid in ["second", "third"] {
            self.all[0].candidate.cluster?.kubeSystemUID = uid
            self.run([0], seconds: 60)
            #expect(self.all[0].term == nil)
            let token = try self.record.lease?.takeoverToken
            self.all[0].candidate.supersedes = token
            self.run([0], seconds: 10)
            #expect(try self.record.current?.kubeSystemUID == uid && self.all[0].term != nil)
        }
    }

    @Test("Another cluster that has the token takes the store only once the current one's writer has stopped")
    mutating func supersedesRunningCluster() throws {
        self.run([0], seconds: 20)
        self.all[1].candidate.cluster?.kubeSystemUID = "staging"
        let token = try self.record.lease?.takeoverToken
        self.all[1].candidate.supersedes = token
        self.run([0, 1], seconds: 300)
        guard case .excluded? = self.all[1].election.outcome else { throw BackupError(.refused, "it is not excluded") }
        #expect(try self.record.current?.kubeSystemUID == "production" && self.all[0].term == 0)
        self.run([1], seconds: 35)
        #expect(try self.record.current?.kubeSystemUID == "staging" && self.all[1].term == 1)
    }

    @Test("Plain etcd is told apart by its CAs, and survives their rotation")
    mutating func authorities() {
        func cluster(_ body: String) -> ClusterFingerprint {
            ClusterFingerprint(
                clusterID: "c1", authorities: "-----BEGIN CERTIFICATE-----\n\(body)\n-----END CERTIFICATE-----\n")
        }
        for (index, body) in ["AAAA", "BBBB", "CCCC"].enumerated() { self.all[index].candidate.cluster = cluster(body) }
        self.run([0], seconds: 10)
        self.all[0].candidate.cluster = cluster("BBBB")
        self.run([0, 1, 2], seconds: 10)
        #expect(self.all.map(\.candidate.role) == [.writer, .passive, nil])
    }

    @Test("A restored copy replaces a running cluster only with approval", arguments: [false, true])
    mutating func rehearsal(isApproved: Bool) throws {
        self.run([0], seconds: 20)
        try self.recordRestore(to: "c2", isApproved: isApproved)
        self.all[1].candidate.cluster?.clusterID = "c2"
        self.run([1, 0], seconds: 60)
        for index in [0, 1] { try self.all[index].election.release(in: self.files) }
        self.run([isApproved ? 0 : 1], seconds: 120)
        self.run([0, 1], seconds: 10)
        #expect(self.all.map(\.term) == (isApproved ? [nil, 1, nil] : [0, nil, nil]))
        #expect(try self.record.restores.map(\.state) == [isApproved ? .completed : .abandoned])
    }

    @Test("Of two hosts that begin a restore, the second finds that of the first")
    mutating func concurrentRestores() throws {
        self.run([0], seconds: 10)
        let seen = try self.record
        for _ in 0..<2 { try self.recordRestore(to: "c2", after: seen) }
        #expect(throws: BackupError.self) { try self.recordRestore(to: "c3", after: seen) }
        #expect(try self.record.restores.map(\.parameters) == [["token": "t"]])
    }

    @Test("A restore that the store was not told of is recorded by the writer, or by a standby", arguments: [0, 1])
    mutating func restoreFromCopy(survivor: Int) throws {
        self.run([0, 1], seconds: 20)
        self.all[survivor].candidate.cluster?.clusterID = "c2"
        self.run([survivor], seconds: 40)
        let copy = MemoryFiles()
        try StoreRecord.copyLineage(of: "cp", from: self.files, to: copy)
        let record = try StoreRecord.read(of: "cp", in: copy)
        #expect(record.current?.clusterID == "c2" && record.restores.map(\.replacedClusterID) == ["c1"] && record.lease == nil)
    }

    @Test("A store that is set back neither revives a former writer nor repeats a term", arguments: [0, 2])
    mutating func setBack(survivor: Int) throws {
        self.run([0, 1, 2], seconds: 20)
        let earlier = try self.files.read(".owners.json", at: 0, count: 1 << 20)
        self.run([1], seconds: 40)
        self.run([0, 1, 2], seconds: 20)
        try self.files.put(".owners.json", earlier, if: .always)
        self.run([survivor], seconds: 10)
        #expect(self.all.map(\.term) == [nil, 1, nil])
        self.run([survivor], seconds: 40)
        #expect(self.all[survivor].term == 2)
    }

    @Test("A copy that becomes the store admits only its own cluster", arguments: ["production", "recreated"])
    mutating func promotedCopy(uid: String) throws {
        self.run([0], seconds: 20)
        let copy = MemoryFiles()
        try Controller.claim(self.all[0].candidate.lease.owner, in: copy)
        try StoreRecord.copyLineage(of: "cp", from: self.files, to: copy)
        self.files = copy
        self.all[0].election = WriterElection()
        self.all[0].candidate.cluster?.kubeSystemUID = uid
        self.run([0], seconds: 60)
        #expect((self.all[0].term != nil) == (uid == "production"))
        #expect(try self.record.current?.kubeSystemUID == "production")
    }

    @Test("A restored copy's controller may not share the policy, even after a restart without its cluster")
    mutating func restoredCopyStandsBy() throws {
        self.run([0, 2], seconds: 20)
        try self.recordRestore(to: "c2")
        self.all[1].candidate.cluster?.clusterID = "c2"
        self.run([1], seconds: 10)
        #expect(self.all.map(\.election.servesCurrentCluster) == [true, false, true])
        self.all[1].election = WriterElection()
        self.all[1].candidate.cluster = nil
        self.run([0, 1, 2], seconds: 20)
        #expect(self.all.map(\.election.servesCurrentCluster) == [true, false, true])
    }

    @Test("A cluster that returns after another was in its place is not assumed to continue the archive")
    mutating func restoredAfterExclusion() {
        self.run([0, 1], seconds: 20)
        for uid in ["production", "recreated", "production"] {
            self.all[1].candidate.cluster?.kubeSystemUID = uid
            self.run([1], seconds: 40)
        }
        guard case .writer(_, .unknown)? = self.all[1].election.outcome else {
            Issue.record("\(self.all[1].election)")
            return
        }
    }

    @Test("Open files refuse changes as soon as a store with another ID is in place, although it lists the writer")
    func swappedStore() throws {
        var fenced = FencedFiles(files: self.files, writer: self.all[0].candidate.lease.owner, isClaimRequired: true)
        fenced.requiredStoreID = { "own" }
        func mount(_ fields: String) throws {
            let text = #"{\#(fields) "owners": [{"cluster": "default/cp", "uid": "a", "term": 0}]}"#
            try self.files.put(".owners.json", Array(text.utf8), if: .always)
        }
        for fields in ["", #""storeID": "own","#, #""storeID": "new", "formerStoreIDs": ["own"],"#] {
            try mount(fields)
            try fenced.put("piece", [1], if: .always)
        }
        try mount(#""storeID": "other","#)
        #expect(throws: BackupError.self) { try fenced.put("piece", [2], if: .always) }
        #expect(throws: BackupError.self) { try fenced.remove(["piece"]) }
    }

    @Test("A standby does not take over in another store until that is accepted")
    mutating func takeoverInSwappedStore() throws {
        self.run([0, 1], seconds: 20)
        let text = #"{"storeID": "copy", "owners": [{"cluster": "default/cp", "uid": "a", "term": 0}]}"#
        try self.files.put(".owners.json", Array(text.utf8), if: .always)
        self.all[1].candidate.storeID = "own"
        self.run([1], seconds: 120)
        #expect(try StoreOwners(reading: self.files)["a"]?.term == 0)
        #expect(self.all[1].term == nil)
        self.all[1].candidate.storeID = nil
        self.run([1], seconds: 40)
        #expect(self.all[1].term == 1)
    }

    @Test(
        "A cluster that is restored during a failover does not continue the archive by outrunning it", arguments: [true, false])
    mutating func restoredDuringFailover(isSeenDown: Bool) {
        self.run([0, 1], seconds: 60)
        self.all[1].candidate.lease.access = isSeenDown ? .unreachable : .quorum
        self.all[1].candidate.lease.position = isSeenDown ? nil : .init(revision: 6, raftIndex: 4, raftTerm: 2)
        self.run([1], seconds: 5)
        self.all[1].candidate.lease.access = .quorum
        self.all[1].candidate.lease.position = .init(revision: 30, raftIndex: 40, raftTerm: 2)
        self.run([1], seconds: 60)
        guard case .writer(_, .unknown)? = self.all[1].election.outcome else {
            Issue.record("\(self.all[1].election)")
            return
        }
    }

    @Test("A standby repairs a damaged record if the writer is lost too")
    mutating func damagedWithoutWriter() throws {
        self.run([0, 1], seconds: 20)
        try self.files.put(".owners.json", [0], if: .always)
        self.run([1], seconds: 40)
        #expect(try StoreOwners(reading: self.files)["a"]?.term == 1 && self.all[1].term == 1)
    }

    @Test("An earlier version's lease is continued by its holder, or taken over in the next term", arguments: ["a", "lost"])
    mutating func earlierLease(holder: String) throws {
        try self.storeEarlierLease(term: 0, holder: holder)
        self.run([1, 0], seconds: 20)
        #expect(self.all.map(\.term) == [holder == "a" ? 0 : nil, nil, nil])
        self.run([0, 1], seconds: 120)
        #expect(self.all.map(\.term) == [holder == "a" ? 0 : 1, nil, nil])
        try self.files.remove([".lease.cp.json"])
        #expect(try self.record.lease?.timelineID == "71" && self.record.current?.kubeSystemUID == "production")
    }

    @Test("A lease file that outlasts the record does not let another cluster with the same ID write")
    mutating func leftoverLease() throws {
        try self.storeEarlierLease(term: 0, holder: "a")
        self.run([0], seconds: 20)
        try self.files.remove([".owners.json"])
        try Controller.claim(self.all[0].candidate.lease.owner, in: self.files)
        self.all[0].candidate.cluster?.kubeSystemUID = "staging"
        self.run([0], seconds: 60)
        #expect(self.all[0].term == nil)
    }
}

/// A store that ignores the conditions of writes, and says so.
private struct UnconditionalFiles: BackupFiles {
    let files: MemoryFiles

    var uri: String { self.files.uri }
    var limitation: String? { "no conditional writes" }

    func list(_ prefix: String) throws(BackupError) -> [BackupFile] { try self.files.list(prefix) }
    func stat(_ name: String) throws(BackupError) -> BackupFile? { try self.files.stat(name) }
    func upload(_ name: String) throws(BackupError) -> any BackupUpload { try self.files.upload(name) }
    func remove(_ names: [String]) throws(BackupError) { try self.files.remove(names) }
    func sweep() throws(BackupError) { try self.files.sweep() }
    func freeBytes() -> Int64? { nil }

    func read(_ name: String, at offset: Int64, count: Int) throws(BackupError) -> [UInt8] {
        try self.files.read(name, at: offset, count: count)
    }

    func put(_ name: String, _ bytes: [UInt8], if condition: PutCondition) throws(BackupError) -> BackupFile {
        try self.files.put(name, bytes, if: .always)
    }
}
