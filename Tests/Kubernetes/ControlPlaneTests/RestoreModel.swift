internal import Backups
internal import ControlPlane
internal import FakeBackupStore
internal import Platform
internal import Synchronization

/// A host on which `restore-host` runs, with its view of etcd and of the backups. A member's database holds its cluster ID.
final class RestoreModel: HostRestoreIO, HostRestoreSource {
    /// The host, with something that happens whenever time passes.
    private struct System: HostSystem {
        let host: ModelHost
        let tick: @Sendable () -> Void

        var disk: any Disk { self.host.disk }
        func run(_ command: [String]) throws(CommandError) -> String { try self.host.run(command) }
        func processes() -> [HostProcess] { self.host.processes() }
        func terminate(_ process: HostProcess, force: Bool) { self.host.terminate(process, force: force) }
        func sleep(for duration: Duration) { self.tick() }
    }

    static let original = "a1"
    static let uid = "11111111-1111-1111-1111-111111111111"
    static let members = (1...3).map { "cp-\($0)=https://10.0.0.\($0):2380" }.joined(separator: ",")
    static let keysPath = "/etc/kubernetes/enc/keys.yaml"

    let host: ModelHost
    let hostName: String
    var commands = HostRestoreCommands()
    let journal: LineageStore
    var now: Timestamp
    var store: LineageStore
    var destination: LineageStore?
    var liveUID = RestoreModel.uid
    var responding = ["cp-1", "cp-2", "cp-3"]
    /// The IDs of the clusters that have no quorum.
    var withoutQuorum: Set<String> = []
    var liveRevision: Int64 = 0
    /// The highest revision that the host's controller has seen in the original cluster.
    var seenRevision: Int64?
    var voters = RestoreModel.members
    var unstartedPeerURLs: [String] = []
    /// Runs before the control plane is stopped.
    var beforeStop: (() throws -> Void)?
    /// The other hosts whose etcd can be reached.
    var peers: [RestoreModel] = []
    /// The last revision in the backups of the original cluster.
    var backedUp: Int64?
    var hasUnacceptedRollback = false
    /// What the warm replica has besides the backups' data; nil without a replica.
    var replica: String?
    private(set) var lastBuild: MemberBuild?
    /// Whether each pass over restored data has computed a digest.
    private(set) var scans: [Bool] = []
    var liveNodes = ["cp-1"]
    var values = ["/registry/namespaces/kube-system": Array(RestoreModel.uid.utf8), "/registry/minions/cp-1": []]
    /// The stored host files, in the order in which they are tried.
    var versions: [HostFiles]
    var duringBuild: (() throws -> Void)?
    var tick: @Sendable () -> Void = {}
    private(set) var output = ""

    init(_ number: Int, _ files: MemoryFiles, isNew: Bool = false) throws {
        let plane = try ModelHost.controlPlane()
        let flags = ["--name=cp-\(number)", "--initial-advertise-peer-urls=https://10.0.0.\(number):2380"]
        try plane.put(ModelHost.manifest(ModelHost.etcdArguments + flags), at: "\(StaticPod.directory)/etcd.yaml")
        try plane.put(Self.original, at: "/mnt/etcd/member/snap/db")
        try plane.put(Self.keys("key2"), at: Self.keysPath)
        self.versions = [HostFiles.readWithNamedFiles(try KubeadmHost.hostFiles(on: plane), host: "cp-1", on: plane.disk).files]
        self.host = isNew ? ModelHost() : plane
        self.hostName = "cp-\(number)"
        let journal = MemoryFiles()
        self.journal = LineageStore(path: "/journal", cluster: "host") { journal }
        self.now = Timestamp(seconds: 1_800_000_000 + Int64(number))
        self.store = LineageStore(path: "/store", cluster: "cp") { files }
        self.destination = isNew ? nil : self.store
    }

    /// Writes the lease of the original cluster's writer, in the earlier format, whose writers renew without a request.
    @discardableResult
    static func renewLease(in files: MemoryFiles, renewals: Int = 1) throws -> MemoryFiles {
        let lease = """
            {"cluster": "cp", "uid": "u", "term": 0, "holder": "u", "host": "cp-1", "access": 2, "renewals": \(renewals),
             "clusterID": "\(self.original)", "members": "\(self.members)"}
            """
        try files.put(".lease.cp.json", Array(lease.utf8), if: .always)
        return files
    }

    /// A configuration with one key, whose secret is its name, repeated to 32 bytes.
    static func keys(_ name: String) -> String {
        """
        kind: EncryptionConfiguration
        resources:
        - resources: [secrets]
          providers:
          - secretbox: {keys: [{name: \(name), secret: "\(Base64.encode(Array(String(repeating: name, count: 8).utf8)))"}]}
        """
    }

    var data: String? { self.clusterID(of: "/mnt/etcd/member") }
    var wasStopped: Bool { self.host.state.withLock { $0.commands.contains("systemctl stop kubelet") } }

    func addVersion(with text: String, at path: String) {
        var contents = self.versions[0].contents
        contents[path] = Array(text.utf8)
        self.versions.append(HostFiles(host: "cp-1", contents: contents))
    }

    func restore(_ change: (inout HostRestoreOptions) -> Void = { _ in }) throws {
        var options = HostRestoreOptions()
        options.isApproved = true
        options.advertiseAddress = "10.0.0.9"
        change(&options)
        defer { self.now = self.now + .seconds(10) }
        try HostRestore(options, from: self, destination: self.destination, io: self).run()
    }

    // MARK: HostRestoreIO

    var system: any HostSystem { System(host: self.host, tick: self.tick) }

    func observe(_ endpoints: String) -> LiveCluster {
        if let peer = self.peers.first(where: { endpoints.contains(".\($0.hostName.suffix(1)):") }),
            endpoints.hasPrefix("https")
        {
            return peer.observe("127.0.0.1")
        }
        var live = LiveCluster()
        guard endpoints.hasPrefix("127."), let data else { return live }
        live.fingerprint = ClusterFingerprint(clusterID: data, kubeSystem: Array(self.liveUID.utf8))
        live.hasQuorum = !self.withoutQuorum.contains(data)
        live.revision = self.liveRevision
        live.voters = self.voters
        live.unstartedPeerURLs = self.unstartedPeerURLs
        live.responding = self.responding
        live.nodes = self.liveNodes
        return live
    }

    func withoutInterruption(_ work: () throws -> Void) throws {
        let failure = self.beforeStop.take()
        try failure?()
        try work()
    }

    func decryption(of member: String, with configuration: EncryptionConfiguration) -> SecretDecryption {
        var result = SecretDecryption(configuration: configuration)
        for (key, value) in self.values { result.add(key: Array(key.utf8), value: value) }
        return result
    }

    func highestSeenRevision(of clusterID: String, named name: String) -> Int64? {
        clusterID == Self.original ? self.seenRevision : nil
    }

    func isAPIServerReady(at url: String) -> Bool { true }
    func clusterID(of member: String) -> String? { self.host.text(at: "\(member)/snap/db") }
    func print(_ lines: [String]) { self.output += lines.map { "\($0)\n" }.joined() }
    func print(field: String, _ values: [String]) { self.print(values.map { "\(field): \($0)" }) }
    func note(_ line: String) {}

    // MARK: HostRestoreSource

    func checkTimeline(of selection: HostRestoreOptions.Selection) throws {
        if self.hasUnacceptedRollback { throw CommandError(.unsafe, "choose a timeline") }
    }

    func build(_ request: MemberBuild) throws -> RestoredMember {
        self.lastBuild = request
        let interruption = self.duringBuild.take()
        try interruption?()
        // The cluster keeps taking writes, so whatever is not pinned differs between hosts.
        var revision = self.now.seconds
        if case .revision(let wanted) = request.selection.target { revision = wanted }
        let bump = request.selection.bump ?? self.now.seconds
        let replica = request.mayUseReplica ? self.replica : nil
        let seed =
            "\(revision) \(bump) \(request.selection.token ?? "") \(request.selection.initialCluster ?? "")\(replica ?? "")"
        var data = RestoredMember(
            scratch: request.isStaged ? KubeadmHost.stagingDirectory(in: request.dataDirectory) : "/var/tmp/preview",
            clusterID: String(CRC32C.checksum(Array(seed.utf8)), radix: 16), revision: revision)
        data.bump = bump
        data.isFromReplica = replica != nil
        data.snapshot = request.readsOwnData ? nil : "s1"
        data.timeline = request.readsOwnData ? nil : "f1"
        if request.isStaged { data.parentTimeline = request.ownTimeline ?? data.timeline }
        try self.host.put(data.clusterID, at: "\(data.dataDirectory)/member/snap/db")
        return data
    }

    func forEachKey(in data: RestoredMember, digesting: Bool, _ body: ([UInt8], [UInt8]) -> Void) -> String? {
        for (key, value) in self.values { body(Array(key.utf8), value) }
        self.scans.append(digesting)
        return digesting ? "digest of \(self.hostName)" : nil
    }

    func hostFiles(at time: Timestamp?, where isAcceptable: (HostFiles) -> Bool) -> HostFiles? {
        self.versions.first(where: isAcceptable) ?? self.versions.first
    }

    func lastRevision(continuedBy member: String, of clusterID: String) -> Int64? {
        clusterID == Self.original ? self.backedUp : nil
    }
    func endsAt(_ revision: Int64, of timeline: String) -> Bool { self.backedUp ?? 0 <= revision }
    func timeline(of clusterID: String) -> String? { clusterID == Self.original ? "f1" : nil }
}
