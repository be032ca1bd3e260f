internal import EtcdWire
internal import Network
internal import Platform
internal import Resources
internal import Synchronization
internal import TestSupport
internal import Testing

extension EndToEnd {
    @Suite("etcd's users, moved to another engine", .enabled(if: EtcdVersion.v35.isEnabled))
    struct MovedUsersTests {
        @Test(
            "From etcd to native members and back: at every moment each client reads what it may, and nothing else",
            .timeLimit(.minutes(5)))
        func thereAndBack() async throws {
            try await Stage.play(.etcd35) { stage in
                var spec = stage.spec()
                spec.rootPasswordFile = "\(stage.path)/root-password"
                try Files.write("secret", to: "\(stage.path)/root-password")
                try stage.write(spec)
                let cluster = try await stage.awaitsSettled(3)
                try await Self.addUsers(stage, cluster.endpoints)

                let readers = Reader.all(stage.connector, cluster.endpoints)
                try await whilst(readers.map { reader in { await reader.run() } }) {
                    for engine in [StageEngine.native, .etcd35] {
                        spec.engine = engine
                        try stage.write(spec)
                        let kind = engine == .native ? EngineType.native : .etcd
                        try await stage.awaits("every member runs \(engine)") { cluster in
                            cluster.isSettled(3) && cluster.status.members.allSatisfy { $0.engine == kind.rawValue }
                        }
                        try await Self.expectAnswers(readers, on: engine)
                    }
                }
                #expect(readers.flatMap(\.complaints) == [])
            }
        }

        /// Two users, each with the rights to keys of its own.
        private static func addUsers(_ stage: Stage, _ endpoints: [String]) async throws {
            func asRoot(_ arguments: [String]) async throws {
                let all = ["--endpoints=\(endpoints.joined(separator: ","))", "--user=root:secret"] + arguments
                let output = try await Command.run(stage.tools.etcdctl, all)
                guard output.status == 0 else { throw TestSupportError("etcdctl \(arguments): \(output.text)") }
            }
            try await poll(every: Stage.slowPoll, "users are on") {
                (try? await asRoot(["user", "get", "root"])) != nil ? () : nil
            }
            for name in ["one", "two"] {
                try await asRoot(["put", "\(name)/key", "the value of \(name)"])
                try await asRoot(["role", "add", "reads-\(name)"])
                try await asRoot(["role", "grant-permission", "--prefix=true", "reads-\(name)", "read", "\(name)/"])
                try await asRoot(["user", "add", "\(name):password"])
                try await asRoot(["user", "grant-role", name, "reads-\(name)"])
            }
        }

        /// Every reader has learnt from each member, as it runs now, whether it may read.
        private static func expectAnswers(_ readers: [Reader], on engine: StageEngine) async throws {
            for reader in readers { reader.beginRound() }
            try await poll("all readers are answered by every member of \(engine)") {
                readers.allSatisfy(\.isAnsweredByAll) ? () : nil
            }
        }
    }
}

/// Reads one key all the time, as one user or as nobody, from one member after another.
private final class Reader: Sendable {
    private struct State {
        /// Members that have said since the round began whether the key may be read.
        var answered: Set<String> = []
        var complaints: Set<String> = []
    }
    private let state = Mutex(State())
    private let connector: GRPCConnector
    private let endpoints: [String]
    private let user: String?
    private let owner: String

    private init(_ connector: GRPCConnector, _ endpoints: [String], as user: String?, of owner: String) {
        (self.connector, self.endpoints, self.user, self.owner) = (connector, endpoints, user, owner)
    }

    /// Each user and nobody, on each user's key.
    static func all(_ connector: GRPCConnector, _ endpoints: [String]) -> [Reader] {
        [nil, "one", "two"].flatMap { user in
            ["one", "two"].map { Reader(connector, endpoints, as: user, of: $0) }
        }
    }

    var complaints: [String] { self.state.withLock { $0.complaints.sorted() } }
    var isAnsweredByAll: Bool { self.state.withLock { $0.answered.count == self.endpoints.count } }
    func beginRound() { self.state.withLock { $0.answered = [] } }

    func run() async {
        let credentials = self.user.map {
            ClientCredentials(certificate: nil, key: nil, authorities: nil, user: UserLogin(name: $0, password: "password"))
        }
        var turn = 0
        while !Task.isCancelled {
            let endpoint = self.endpoints[turn % self.endpoints.count]
            // What a member has itself, and what the cluster has.
            let request = RangeRequest(key: Array("\(self.owner)/key".utf8), serializable: turn / self.endpoints.count % 2 == 0)
            turn += 1
            let connection = self.connector.connect(to: [endpoint], timeout: .seconds(2), as: credentials)
            do throws(EtcdError) {
                let values = try await connection.range(request).kvs.map { String(decoding: $0.value, as: UTF8.self) }
                let isRight = self.user == self.owner && values == ["the value of \(self.owner)"]
                self.note(endpoint, "read \(values)", isRight: isRight)
            } catch {
                // A member that is not there says nothing of rights; nor does one that has forgotten a token.
                let isRefused = error.code == .permissionDenied || error.message == "etcdserver: user name is empty"
                if isRefused { self.note(endpoint, "was refused: \(error)", isRight: self.user != self.owner) }
            }
            try? await Task.sleep(for: .milliseconds(10))
        }
    }

    private func note(_ endpoint: String, _ what: String, isRight: Bool) {
        self.state.withLock { state in
            state.answered.insert(endpoint)
            if !isRight { state.complaints.insert("\(self.user ?? "nobody") \(what) of \(self.owner) at \(endpoint)") }
        }
    }
}
