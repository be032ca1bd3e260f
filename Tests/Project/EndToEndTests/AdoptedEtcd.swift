internal import EtcdWire
internal import Network
internal import Synchronization
internal import TestSupport

/// What an etcd cluster is like that somebody runs by hand.
struct HandmadeShape: Sendable, Hashable, CustomStringConvertible {
    var version = EtcdVersion.v35
    /// Voters.
    var size = 3
    /// For clients and peers, by an authority that its owner made.
    var hasTLS = false
    /// Everybody needs a user: there are `root`, and `app`, who may do what the load does.
    var hasUsers = false
    /// A member more, which is never promoted.
    var hasLearner = false
    /// The last voter has ended and does not come back.
    var hasMemberDown = false
    /// How much its database holds besides the load, in values of 100 KB.
    var gigabytes = 0

    var description: String {
        var words = ["etcd \(self.version)", self.size == 1 ? "1 member" : "\(self.size) members"]
        if self.hasTLS { words.append("TLS") }
        if self.hasUsers { words.append("users") }
        if self.hasLearner { words.append("a learner") }
        if self.hasMemberDown { words.append("1 down") }
        if self.gigabytes > 0 { words.append("\(self.gigabytes) GB") }
        return words.joined(separator: ", ")
    }
}

/// An etcd member that somebody started by hand: a process, and a data directory that no controller knows.
final class HandmadeMember: Sendable {
    let name: String
    let clientURL: String
    let peerURL: String
    /// Holds the data directory (`data`) and the log (`log`).
    let directory: String
    private let binary: EtcdBinary
    private let flags: [String]
    private let child = Mutex<ChildProcess?>(nil)

    var dataDirectory: String { "\(self.directory)/data" }
    var log: String { Files.read("\(self.directory)/log") }
    var pid: Int32? { self.child.withLock { $0?.status == nil ? $0?.pid : nil } }
    var isRunning: Bool { self.pid != nil }

    init(_ name: String, of cluster: String, _ binary: EtcdBinary, ports: ArraySlice<Int>, scheme: String, flags: [String]) {
        precondition(ports.count == 2, "a member has a client port and a peer port")
        (self.name, self.binary, self.flags) = (name, binary, flags)
        self.directory = "\(cluster)/\(name)"
        self.clientURL = "\(scheme)://127.0.0.1:\(ports[ports.startIndex])"
        self.peerURL = "\(scheme)://127.0.0.1:\(ports[ports.startIndex + 1])"
    }

    /// Starts it, or starts it again over the same data.
    /// - Parameter cluster: All members that it begins among, as `name=peerURL`, itself included.
    func start(among cluster: [String], isJoining: Bool = false, extraFlags: [String] = []) throws {
        try Files.makeDirectory(self.directory)
        try self.child.withLock { child in
            precondition(child == nil || child?.status != nil, "\(self.name) runs already")
            child = try ChildProcess(
                self.binary.etcd,
                [
                    "--name=\(self.name)", "--data-dir=\(self.dataDirectory)",
                    "--listen-client-urls=\(self.clientURL)", "--advertise-client-urls=\(self.clientURL)",
                    "--listen-peer-urls=\(self.peerURL)", "--initial-advertise-peer-urls=\(self.peerURL)",
                    "--initial-cluster=\(cluster.joined(separator: ","))", "--initial-cluster-token=by-hand",
                    "--initial-cluster-state=\(isJoining ? "existing" : "new")",
                ] + self.flags + extraFlags, output: "\(self.directory)/log")
        }
    }

    /// `kill -9`.
    func kill() { self.child.withLock { $0?.killAndWait() } }
}

/// An etcd cluster that somebody started by hand, below a stage's directory: what is left of it ends with the stage.
struct HandmadeCluster: Sendable {
    static let rootPassword = "the root of it all"
    private static let appPassword = "apples"

    let shape: HandmadeShape
    let binary: EtcdBinary
    /// Voters, then the learner.
    let members: [HandmadeMember]
    /// Hexadecimal, as etcdctl prints it.
    private(set) var id = ""
    private let path: String
    private let connector: GRPCConnector

    /// The voters that run.
    var endpoints: [String] { self.members.prefix(self.shape.size).filter(\.isRunning).map(\.clientURL) }
    /// The member that never votes.
    var learner: HandmadeMember? { self.shape.hasLearner ? self.members.last : nil }

    /// Starts it, and waits until it is as its shape says.
    static func start(_ shape: HandmadeShape, on stage: Stage) async throws -> HandmadeCluster {
        var cluster = try HandmadeCluster(shape, on: stage)
        if shape.hasTLS { try await Self.issueCertificates(in: cluster.path) }
        let voters = cluster.members.prefix(shape.size)
        let names = voters.map { "\($0.name)=\($0.peerURL)" }
        for member in voters { try member.start(among: names) }
        for member in voters { try await cluster.waitUntilServing(member) }
        if let learner = cluster.learner {
            // For the first five seconds etcd takes a cluster for unhealthy, and no member more.
            _ = try await poll(every: .milliseconds(200), "etcd takes a learner") {
                try? await cluster.etcdctl("member", "add", learner.name, "--learner", "--peer-urls=\(learner.peerURL)")
            }
            try learner.start(among: names + ["\(learner.name)=\(learner.peerURL)"], isJoining: true)
            try await poll("the learner has its name in the list; its log:\n\(learner.log.suffix(2000))") {
                try await cluster.list().contains { $0.name == learner.name && $0.isLearner } ? () : nil
            }
        }
        if shape.gigabytes > 0 { try await cluster.fill() }
        if shape.hasUsers { try await cluster.addUsers() }
        if shape.hasMemberDown { voters.last?.kill() }
        // This timeout only guards against a hang. That of `connect` is short, so that a client leaves a member that is down.
        let connection = stage.connector.connect(to: cluster.endpoints, timeout: .seconds(120), as: cluster.app)
        let response = try await connection.memberList(MemberListRequest())
        cluster.id = String(response.header.clusterID, radix: 16)
        return cluster
    }

    private init(_ shape: HandmadeShape, on stage: Stage) throws {
        let count = shape.size + (shape.hasLearner ? 1 : 0)
        let (path, ports) = ("\(stage.path)/by-hand", try Loopback.freePorts(2 * count))
        let binary = try EtcdBinary.find(shape.version)
        (self.shape, self.path, self.connector, self.binary) = (shape, path, stage.connector, binary)
        var flags = shape.hasTLS ? ["", "peer-"].flatMap { Self.flags($0, in: path) } : []
        if shape.gigabytes > 0 {
            // etcd holds what came since its last snapshot in memory, too.
            flags += ["--quota-backend-bytes=\((shape.gigabytes + 1) << 31)", "--snapshot-count=1000"]
        }
        self.members = (0..<count).map { index in
            HandmadeMember(
                "etcd-\(index)", of: path, binary, ports: ports[(2 * index)...(2 * index + 1)],
                scheme: shape.hasTLS ? "https" : "http", flags: flags)
        }
    }

    private func waitUntilServing(_ member: HandmadeMember) async throws {
        _ = try await poll("\(member.name) serves; its log:\n\(member.log.suffix(4000))") {
            () -> RangeResponse? in
            guard member.isRunning else { throw TestSupportError("\(member.name) ended; its log:\n\(member.log.suffix(4000))") }
            return try? await self.connect(to: [member.clientURL]).range(RangeRequest(key: [1]))
        }
    }

    /// Takes note of members that ended, until the task is cancelled: until whoever started a process does, it is still there.
    func reap() async {
        while !Task.isCancelled {
            for member in self.members { _ = member.isRunning }
            try? await Task.sleep(for: .milliseconds(50))
        }
    }

    // MARK: Who its clients are

    /// Who writes and reads: a program with a certificate and a user of its own, where there are such.
    var app: ClientCredentials? { self.credentials(UserLogin(name: "app", password: Self.appPassword, cluster: "by hand")) }
    private var root: ClientCredentials? {
        self.credentials(UserLogin(name: "root", password: Self.rootPassword, cluster: "by hand"))
    }

    private func credentials(_ user: UserLogin) -> ClientCredentials? {
        guard self.shape.hasTLS || self.shape.hasUsers else { return nil }
        func text(_ name: String) -> String? { self.shape.hasTLS ? Files.read(self.file(name)) : nil }
        return ClientCredentials(
            certificate: text("client.crt"), key: text("client.key"), authorities: text("ca.crt"),
            user: self.asksForUsers ? user : nil)
    }

    func connect(to endpoints: [String]? = nil, isRoot: Bool = false) -> any EtcdConnection {
        self.connector.connect(to: endpoints ?? self.endpoints, timeout: .seconds(5), as: isRoot ? self.root : self.app)
    }

    func list(at endpoints: [String]? = nil) async throws -> [Member] {
        try await self.connect(to: endpoints, isRoot: true).memberList(MemberListRequest(linearizable: true)).members
    }

    /// Runs etcdctl as its owner does.
    @discardableResult
    func etcdctl(at endpoints: [String]? = nil, _ arguments: String...) async throws -> String {
        let user = self.asksForUsers ? ["--user=root:\(Self.rootPassword)"] : []
        let places = "--endpoints=\((endpoints ?? self.endpoints).joined(separator: ","))"
        let output = try await Command.run(self.binary.etcdctl, [places] + self.certificateFlags + user + arguments)
        guard output.status == 0 else { throw TestSupportError("etcdctl \(arguments): \(output.text)") }
        return output.text
    }

    /// `--cacert`, `--cert` and `--key`: etcdctl and `quorate adopt` take the same.
    var certificateFlags: [String] {
        guard self.shape.hasTLS else { return [] }
        return ["--cacert=\(self.file("ca.crt"))", "--cert=\(self.file("client.crt"))", "--key=\(self.file("client.key"))"]
    }

    // MARK: What it holds

    static let valuesPerGigabyte = 10_000

    /// Writes values below `bulk/`, eight at a time.
    private func fill() async throws {
        let value = [UInt8](repeating: UInt8(ascii: "v"), count: 100_000)
        let connection = self.connector.connect(to: self.endpoints, timeout: .seconds(30), as: self.app)
        try await withThrowingTaskGroup(of: Void.self) { group in
            for lane in 0..<8 {
                group.addTask {
                    for number in stride(from: lane, to: self.shape.gigabytes * Self.valuesPerGigabyte, by: 8) {
                        _ = try await connection.put(PutRequest(key: Array("bulk/\(number)".utf8), value: value))
                    }
                }
            }
            try await group.waitForAll()
        }
    }

    // MARK: Users

    /// A file with the password of `root`, as its owner would make it.
    var passwordFile: String { self.file("root-password") }
    /// The file is there once authentication is enabled.
    private var asksForUsers: Bool { self.shape.hasUsers && Files.exists(self.passwordFile) }

    private func addUsers() async throws {
        try await self.etcdctl("user", "add", "root:\(Self.rootPassword)")
        try await self.etcdctl("role", "add", "load")
        try await self.etcdctl("role", "grant-permission", "--prefix=true", "load", "readwrite", Writer.prefix)
        try await self.etcdctl("user", "add", "app:\(Self.appPassword)")
        try await self.etcdctl("user", "grant-role", "app", "load")
        try await self.etcdctl("auth", "enable")
        try Files.makeDirectory("\(self.path)/files")
        try Files.write(Self.rootPassword + "\n", to: self.passwordFile)
    }

    // MARK: Certificates

    func file(_ name: String) -> String { "\(self.path)/files/\(name)" }

    /// What a member is started with.
    /// - Parameter prefix: Empty for its clients, `peer-` for other members.
    static func flags(_ prefix: String, in path: String) -> [String] {
        [
            "--\(prefix)cert-file=\(path)/files/server.crt", "--\(prefix)key-file=\(path)/files/server.key",
            "--\(prefix)trusted-ca-file=\(path)/files/ca.crt", "--\(prefix)client-cert-auth",
        ]
    }

    /// What its owner made with openssl: an authority, a certificate for members and one for clients; `ca`, `server` and
    /// `client`, each `.crt` and `.key`. The keys are RSA, as kubeadm's are.
    static func issueCertificates(in path: String, addresses: [String] = ["127.0.0.1"]) async throws {
        let files = "\(path)/files"
        try Files.makeDirectory(files)
        func openssl(_ words: String) async throws {
            let output = try await Command.run("/usr/bin/openssl", words.split(separator: " ").map(String.init))
            guard output.status == 0 else { throw TestSupportError("openssl \(words): \(output.text)") }
        }
        try await openssl(
            "req -x509 -newkey rsa:2048 -nodes -days 365 -subj /CN=etcd-ca -keyout \(files)/ca.key -out \(files)/ca.crt")
        let names = (addresses.map { "IP:\($0)" } + ["DNS:localhost"]).joined(separator: ",")
        for (name, usage) in [("server", "serverAuth,clientAuth"), ("client", "clientAuth")] {
            let file = "\(files)/\(name)"
            try Files.write("subjectAltName=\(names)\nextendedKeyUsage=\(usage)\n", to: "\(file).ext")
            try await openssl("req -newkey rsa:2048 -nodes -subj /CN=\(name) -keyout \(file).key -out \(file).csr")
            try await openssl(
                "x509 -req -days 30 -in \(file).csr -extfile \(file).ext -CA \(files)/ca.crt -CAkey \(files)/ca.key "
                    + "-CAcreateserial -out \(file).crt")
        }
    }
}
