import Backups
import EtcdWire
import Platform
import Resources
import Runtimes
import Synchronization
import Testing
import Workers

@testable import ClusterState
@testable import Controller
@testable internal import ExecutorFixtures
@testable import WALArchive

@Suite("The controller as root")
struct RootLoginTests {
    private static func cluster() -> EtcdCluster {
        var spec = EtcdClusterSpec()
        spec.auth = AuthSpec(rootPasswordFile: "/password")
        return EtcdCluster(metadata: ObjectMeta(name: "orders"), spec: spec)
    }

    private static func executor(_ etcd: FakeUsers, _ passwords: Passwords) -> LiveSupervisors {
        let (disk, clock) = (SimulatedDisk(seed: 1), SystemClock())
        let connector = FakeConnector(
            status: { _ throws(EtcdError) in
                var status = StatusResponse()
                (status.header.memberID, status.leader, status.header.clusterID) = (7, 7, 9)
                return status
            },
            authStatus: { _ throws(EtcdError) in etcd.isEnabled },
            changeUsers: { change throws(EtcdError) in try etcd.change(change) },
            rangeAs: { user throws(EtcdError) in
                try etcd.admit(user)
                return RangeResponse()
            })
        return LiveSupervisors(
            runtime: OneMember(), connector: connector, archives: LogArchives(disk: disk, clock: clock),
            authorities: passwords, clock: clock, disk: disk)
    }

    @Test("A crash after any step of enabling authentication goes on, and leaves nobody locked out", arguments: 0..<6)
    func enabling(steps: Int) async throws {
        let (etcd, passwords) = (FakeUsers(), Passwords(wanted: "new", kept: ["old"]))
        // Root was there, and can have no password.
        etcd.state.withLock { $0.passwords["root"] = .some(nil) }
        let executor = Self.executor(etcd, passwords)
        _ = await executor.observe(Self.cluster())
        etcd.state.withLock { $0.stepsLeft = steps }
        _ = try? await executor.perform(.enableAuthentication(via: ["http://127.0.0.1:1"]), on: Self.cluster())
        etcd.state.withLock { $0.stepsLeft = nil }
        let observed = await executor.observe(Self.cluster())
        #expect(observed.isAuthEnabled == (steps >= 5) && observed.root?.login == .asSpecified)
        if !etcd.isEnabled {
            _ = try await executor.perform(.enableAuthentication(via: ["http://127.0.0.1:1"]), on: Self.cluster())
        }
        #expect(etcd.isEnabled && etcd.password == "new" && passwords.all == ["new", "old"])
        #expect(await executor.observe(Self.cluster()).root?.login == .asSpecified)
    }

    @Test("With an earlier password the controller comes in, and gives root the one that the spec names")
    func changing() async throws {
        let (etcd, passwords) = (FakeUsers(), Passwords(wanted: "new", kept: ["older", "old"]))
        etcd.state.withLock { ($0.passwords["root"], $0.isEnabled) = ("old", true) }
        let executor = Self.executor(etcd, passwords)
        let observed = await executor.observe(Self.cluster())
        #expect(observed.root?.login == .otherwise && observed.isAuthEnabled == true && observed.userRefusal == nil)
        _ = try await executor.perform(.changeRootPassword(via: ["http://127.0.0.1:1"]), on: Self.cluster())
        #expect(etcd.password == "new" && passwords.all == ["new", "older", "old"])
        #expect(await executor.observe(Self.cluster()).root?.login == .asSpecified)
        // Whoever was let in shows no other password, which would be refused and remembered as wrong.
        let before = etcd.refusals
        _ = await executor.observe(Self.cluster())
        #expect(etcd.refusals == before)
    }

    @Test("A password that people gave root themselves is kept; one that is wrong is not")
    func kept() async {
        for isRight in [true, false] {
            let (etcd, passwords) = (FakeUsers(), Passwords(wanted: "mine", kept: []))
            etcd.state.withLock { ($0.passwords["root"], $0.isEnabled) = (isRight ? "mine" : "theirs", true) }
            let observed = await Self.executor(etcd, passwords).turn(Self.cluster())
            #expect(observed.root?.login == (isRight ? .asSpecified : .refused))
            #expect((observed.userRefusal == nil) == isRight && passwords.all == (isRight ? ["mine"] : []))
        }
    }

    @Test("What a file has is a password, or it is said why not")
    func read() throws {
        #expect(try RootPasswords.read(Array("secret\r\n".utf8), from: "f") == "secret")
        #expect(try RootPasswords.read(Array("\u{FEFF}'se #cret'\r\n \t\r\n\n".utf8), from: "f") == "'se #cret'")
        #expect(try RootPasswords.read(Array(" with spaces ".utf8), from: "f") == " with spaces ")
        for bytes in [[], [0x0A], Array("a\nb".utf8), [0x61, 0], [0xFF], [UInt8](repeating: 0x61, count: 73)] {
            let error = #expect(throws: ActionError.self) { try RootPasswords.read(bytes, from: "/password") }
            #expect(error?.message.hasPrefix("/password ") == true)
        }
    }

    @Test("No text that is made of a login has the password")
    func hidden() {
        let user = UserLogin(name: "root", password: "hunter2", cluster: "c")
        let credentials = ClientCredentials(certificate: nil, key: nil, authorities: nil, user: user)
        let passwords = RootPasswords(wanted: .success("hunter2"), kept: ["hunter2"])
        let change = UserChange.addUser("root", password: "hunter2")
        for value: Any in [user, credentials, passwords, change, [credentials], Optional(user) as Any] {
            var dumped = ""
            dump(value, to: &dumped)
            #expect(!"\(value) \(String(reflecting: value)) \(dumped)".contains("hunter2"))
        }
    }
}

/// etcd's users, as far as the controller changes them.
private final class FakeUsers: Sendable {
    struct State {
        /// A nil password: the user was made without one, and can have none.
        var passwords: [String: String?] = [:]
        var hasRole = false
        var isEnabled = false
        var refusals = 0
        /// After so many changes nobody answers any more.
        var stepsLeft: Int?
    }

    let state = Mutex(State())

    var isEnabled: Bool { self.state.withLock { $0.isEnabled } }
    var refusals: Int { self.state.withLock { $0.refusals } }
    var password: String? { self.state.withLock { $0.passwords["root"] ?? nil } }

    func admit(_ user: UserLogin?) throws(EtcdError) {
        try self.state.withLock { state throws(EtcdError) in
            guard state.isEnabled else { return }
            guard let user else { throw EtcdError(.invalidArgument, "etcdserver: user name is empty") }
            guard state.passwords[user.name] == .some(.some(user.password)) else {
                state.refusals += 1
                throw EtcdError(.invalidArgument, "etcdserver: authentication failed, invalid user ID or password")
            }
        }
    }

    func change(_ change: UserChange) throws(EtcdError) {
        try self.state.withLock { state throws(EtcdError) in
            if let left = state.stepsLeft {
                guard left > 0 else { throw EtcdError(.unavailable, "nobody answers") }
                state.stepsLeft = left - 1
            }
            switch change {
            case .addUser(let name, let password): state.passwords[name] = .some(password)
            case .deleteUser(let name):
                guard state.passwords.removeValue(forKey: name) != nil else {
                    throw EtcdError(.failedPrecondition, "etcdserver: user name not found")
                }
            case .addRole:
                guard !state.hasRole else { throw EtcdError(.failedPrecondition, "etcdserver: role name already exists") }
                state.hasRole = true
            case .grantRole: break
            case .changePassword(let name, let password): state.passwords[name] = .some(password)
            case .enableAuthentication: state.isEnabled = true
            }
        }
    }
}

/// Knows passwords, and issues nothing.
private final class Passwords: CertificateAuthorities {
    private let wanted: String
    private let kept: Mutex<[String]>
    private let others = NoAuthorities()

    init(wanted: String, kept: [String]) {
        self.wanted = wanted
        self.kept = Mutex(kept)
    }

    var all: [String] { self.kept.withLock { $0 } }

    func rootPasswords(of cluster: EtcdCluster) async throws(ActionError) -> RootPasswords {
        RootPasswords(wanted: .success(self.wanted), kept: self.all)
    }
    func keepRootPassword(of cluster: EtcdCluster) async throws(ActionError) -> String {
        self.kept.withLock { kept in kept = [self.wanted] + kept.filter { $0 != self.wanted } }
        return self.wanted
    }

    func list(of cluster: EtcdCluster) throws(ActionError) -> [AuthorityStatus] { [] }
    func make(for cluster: EtcdCluster, ends: Timestamp, signs: Bool) throws(ActionError) {}
    func change(to id: String, for cluster: EtcdCluster) throws(ActionError) {}
    func remove(_ id: String, of cluster: EtcdCluster) throws(ActionError) {}
    func removeAll(of cluster: EtcdCluster) throws(ActionError) {}
    func issue(
        to member: String, hosts: [String], of cluster: EtcdCluster, ends: Timestamp
    ) throws(ActionError) -> MemberCertificates { try self.others.issue(to: member, hosts: hosts, of: cluster, ends: ends) }
    func certify(_ name: String, publicKey: String, for cluster: EtcdCluster) throws(ActionError) -> ClientCertificate {
        try self.others.certify(name, publicKey: publicKey, for: cluster)
    }
    func credentials(for cluster: EtcdCluster, by authority: String?, isOnly: Bool) throws(ActionError) -> ClientCredentials {
        try self.others.credentials(for: cluster, by: authority, isOnly: isOnly)
    }
    func credentials(from files: CertificateFiles) throws(ActionError) -> ClientCredentials {
        try self.others.credentials(from: files)
    }
    func expiry(of file: String) throws(ActionError) -> Timestamp { try self.others.expiry(of: file) }
}
