internal import Backups
internal import ExternalBackups
internal import FakeBackupStore
internal import Platform
internal import TestSupport
internal import Testing

/// Two clusters with one name and one etcd cluster ID, their restored copies, and all their hosts, against one store.
///
/// The election, the claims, the fence and the record are the real ones. The world knows which cluster each host belongs to,
/// and which clusters the user has entitled to the store.
private struct SharedStoreWorld {
    struct Host {
        let name: String
        var cluster: ClusterFingerprint
        var election = WriterElection()
        var writer: StoreWriter
        var role: WriterElection.Role?
        var isRunning = true
    }

    let files = MemoryFiles()
    var random: SeededRandom
    var hosts: [Host] = []
    var now = Duration.zero
    /// The cluster that changed the backups last, and those that did before it.
    var owner = SharedStoreWorld.cluster("c1", of: "production")
    var formerOwners: Set<ClusterFingerprint> = []
    /// The restored cluster that may follow it, and whether it may do so while the owner's writer is alive.
    var heir: (cluster: ClusterFingerprint, isApproved: Bool)?
    var writers: [Int64: String] = [:]
    var restoreCount = 0

    static func cluster(_ id: String, of uid: String) -> ClusterFingerprint {
        var cluster = ClusterFingerprint(clusterID: id)
        cluster.kubeSystemUID = uid
        return cluster
    }

    init(seed: UInt64) async throws {
        self.random = SeededRandom(seed: seed)
        for _ in 0..<3 { self.addHost(of: self.owner) }
        for _ in 0..<2 { self.addHost(of: Self.cluster("c1", of: "staging")) }
        try #require(await self.claim(as: self.hosts[0]))
        try await self.store.keep(Array(#"{"cluster":"default/cp","term":0,"uid":"h0"}"#.utf8), of: self.hosts[0].writer)
        for index in self.hosts.indices { await self.step(index) }
    }

    private var store: FileSnapshotStore {
        FileSnapshotStore(files: self.files, path: "/store", disk: SimulatedDisk(seed: 1), known: KnownManifests()) {
            (_, _) throws(BackupError) in throw BackupError(.refused, "no snapshot is read")
        }
    }

    private mutating func addHost(of cluster: ClusterFingerprint) {
        let name = "h\(self.hosts.count)"
        self.hosts.append(Host(name: name, cluster: cluster, writer: StoreWriter(cluster: "default/cp", uid: name)))
    }

    private func claim(as host: Host) async -> Bool {
        var owner = SnapshotOwner(uid: host.writer.uid, key: host.writer.cluster, clusterID: host.cluster.clusterID)
        owner.writer = host.writer
        owner.succession = .supersedes(nil)
        do { return try await self.store.conflict(of: owner, among: [], claiming: true) == nil } catch { return false }
    }

    /// One turn of a controller. If its election fails, it goes on in the role that it had.
    mutating func step(_ index: Int, isFailing: Bool = false) async {
        var host = self.hosts[index]
        var lease = WriterLease(owner: host.writer, holder: host.name, host: host.name)
        lease.access = .quorum
        lease.clusterID = host.cluster.clusterID
        var candidate = WriterElection.Candidate(lease, role: host.role)
        candidate.cluster = host.cluster
        if isFailing { self.files.fail { _, _ in .refusal(.unavailable) } }
        try? host.election.step(candidate, in: self.files, at: self.now)
        self.files.fail(nil)
        switch host.election.outcome {
        case .writer(let lease, _)?: (host.writer, host.role) = (lease.owner, .writer)
        case .standby(let lease, _)?, .excluded(let lease, _)?: (host.writer, host.role) = (lease.owner, .standby)
        case .noLease?, nil: break
        }
        self.hosts[index] = host
        guard host.role != .standby else { return }
        _ = await self.claim(as: host)
        let fenced = FencedFiles(files: self.files, writer: host.writer, isClaimRequired: true)
        let hasPruned = (try? fenced.remove(["backup"])) != nil
        guard (try? fenced.put("backup", Array(host.cluster.description.utf8), if: .always)) != nil || hasPruned else { return }
        let earlier = self.writers.updateValue(host.name, forKey: host.writer.term)
        #expect(earlier ?? host.name == host.name, "two writers in term \(host.writer.term)")
        if host.cluster != self.owner {
            #expect(host.cluster == self.heir?.cluster, "\(host.cluster) changed the backups of \(self.owner)")
            self.formerOwners.insert(self.owner)
            self.owner = host.cluster
            self.heir = nil
        } else if !isFailing, self.heir?.isApproved == false {
            self.heir = nil
        }
    }

    /// Restores the backups in place or on a new host. A restore from a copy of the store is not recorded.
    mutating func restore(inPlace: Bool, isRecorded: Bool, isApproved: Bool) throws {
        let record = try StoreRecord.read(of: "cp", in: self.files)
        // What a restore is told about the backups and the cluster of each host must be true.
        for host in self.hosts where record.current == self.owner {
            let standing = record.standing(of: host.cluster)
            #expect((standing == .foreign) == (host.cluster.kubeSystemUID == "staging"))
            #expect((standing == .current) == (host.cluster == self.owner))
        }
        guard record.current == self.owner, self.hosts.contains(where: { $0.cluster == self.owner }),
            isRecorded || !inPlace || record.pendingRestore == nil
        else { return }
        self.restoreCount += 1
        let cluster = Self.cluster("d\(self.restoreCount)", of: "production")
        var restore = RecordedRestore(clusterID: cluster.clusterID, replacedClusterID: nil, host: "")
        restore.replacesRunningCluster = inPlace || isApproved
        if isRecorded { try StoreRecord.record(restore, of: "cp", after: record, in: self.files) }
        if isRecorded || inPlace { self.heir = (cluster, restore.replacesRunningCluster) }
        guard inPlace else { return self.addHost(of: cluster) }
        for index in self.hosts.indices where self.hosts[index].cluster == self.owner { self.hosts[index].cluster = cluster }
    }

    private mutating func oneIn(_ count: Int) -> Bool { Int.random(in: 0..<count, using: &self.random) == 0 }

    mutating func round(withFaults: Bool) async throws {
        self.now += .seconds(5)
        if withFaults, self.oneIn(12) {
            let (inPlace, isRecorded, isApproved) = (self.oneIn(3), !self.oneIn(4), self.oneIn(3))
            try self.restore(inPlace: inPlace, isRecorded: isRecorded, isApproved: isApproved)
        }
        let indices = Array(self.hosts.indices)
        for index in indices.shuffled(using: &self.random) {
            if withFaults, self.oneIn(12) {
                // A pause, a crash or a shutdown, or the end of one.
                if self.hosts[index].isRunning, self.oneIn(2) {
                    if self.oneIn(2) { try self.hosts[index].election.release(in: self.files) }
                    self.hosts[index].election = WriterElection()
                }
                self.hosts[index].isRunning.toggle()
            }
            let isFailing = withFaults && self.oneIn(20)
            if self.hosts[index].isRunning || !withFaults { await self.step(index, isFailing: isFailing) }
        }
    }
}

@Suite("Several clusters, hosts and restores against one store")
struct StoreLineageTests {
    @Test(
        "No cluster writes or prunes another's backups, or is told that they are its own", arguments: 1...(isLongRun ? 200 : 6))
    func seeded(seed: Int) async throws {
        var world = try await SharedStoreWorld(seed: UInt64(seed))
        for round in 0..<120 { try await world.round(withFaults: round < 100) }
        #expect(world.hosts.filter { $0.role == .writer }.map(\.cluster) == [world.owner])
        #expect(try StoreRecord.read(of: "cp", in: world.files).current == world.owner)
        #expect(!world.formerOwners.contains(world.owner))
    }

    @Test("The UID of kube-system is read from protobuf and JSON, but not from ciphertext")
    func kubeSystemUID() {
        let uid = "0f8fad5b-d9cb-469f-a165-70867728950e"
        let values = ["k8s\0\n\u{b}kube-system*$\(uid)2\0", #"{"metadata":{"uid":"\#(uid)"}}"#, "k8s:enc:kms:v2:\(uid):x", ""]
        #expect(
            values.map { ClusterFingerprint(clusterID: "1", kubeSystem: Array($0.utf8)).kubeSystemUID } == [uid, uid, nil, nil])
    }
}
