import EtcdFiles
import Glibc
import Platform
import Store
import TestSupport
import Testing

@testable import EtcdWire
@testable import Member
@testable import MemberCore
@testable import Network

/// A member of ours beside one of etcd while users, roles and permissions change: each call by one of five users, by nobody or
/// with a token that nobody has. Every answer and every refusal is compared, code and message.
@Suite("The same rights as etcd's", .enabled(if: EtcdVersion.v35.isEnabled, "etcd 3.5 is not installed"))
struct UserDifferentialTests {
    /// How many calls, and those of which run.
    private static let count = unsafe getenv("QUORATE_USER_CALLS").flatMap { Int(unsafe String(cString: $0)) } ?? 400
    private static let seed = unsafe getenv("QUORATE_SEED").flatMap { UInt64(unsafe String(cString: $0)) } ?? 1

    @Test(
        "Calls of every kind by users of every kind; etcd's WAL replays to its HashKV",
        arguments: EtcdVersion.maintained.filter { !$0.isOutdated })
    func calls(version: EtcdVersion) async throws {
        // Hashes that cost nothing, and tokens that outlive the run.
        let flags = ["--bcrypt-cost=4", "--auth-token-ttl=3600"]
        let etcd = try await EtcdProcess.start(EtcdBinary.find(version), extra: ["--unsafe-no-fsync"] + flags)
        let bench = try await MemberBench.start(flags + ["--etcd-version=\(version)"])
        let (theirs, ours) = (try RemoteMember(etcd.clientURL), try RemoteMember(bench.clientURL))
        do {
            var trial = UserTrial(
                ours: ours, ourNames: try await ours.names(), theirs: theirs, theirNames: try await theirs.names(),
                binary: etcd.binary, seed: Self.seed)
            try await trial.begin()
            for _ in 1...Self.count { try await trial.step() }
            // Where either is rare little was compared.
            #expect(min(trial.refused, trial.allowed) * 10 > Self.count, "\(trial.refused) and \(trial.allowed)")
            let hash = try await trial.hashOfEtcd()
            await theirs.close()
            try await etcd.stop()
            #expect(try Self.replayedHash(of: etcd) == hash, "seed \(Self.seed)")
        } catch {
            Issue.record(error, "seed \(Self.seed)")
        }
        #expect(!etcd.log.contains("panic: "), "seed \(Self.seed): \(etcd.log.suffix(4000))")
        await theirs.close()
        await ours.close()
        try await bench.member.stop()
        etcd.kill()
    }

    private static func replayedHash(of etcd: EtcdProcess) throws -> UInt32 {
        var store = try Store(backend: MemoryBackend())
        store.txnRules = try #require(TxnRules(release: etcd.binary.release))
        let log = try LogReader.read("\(etcd.dataDirectory)/member/wal", after: WALSnapshot(), disk: RealDisk())
        for entry in log.entries { _ = store.apply(entry, uptime: .zero) }
        return try store.hashKV(HashKVRequest()).hash
    }
}

/// The two members, and who is logged in to them.
struct UserTrial {
    typealias Answer = RemoteMember.Answer

    enum Caller: Hashable {
        case user(String)
        case nobody
        /// Shows a token that no member gave.
        case stranger(String)

        static let root = Caller.user("root")
    }

    let ours: RemoteMember
    let ourNames: MemberNames
    let theirs: RemoteMember
    let theirNames: MemberNames
    private var tokens: [String: (ours: String, theirs: String)] = [:]
    /// Whether users count.
    private var isOn = false
    /// Whether a NOSPACE alarm is raised. etcd 3.5 then skips the permission checks when it applies entries; we do not.
    private var hasNoSpace = false
    private let binary: EtcdBinary
    private var requests: Requests
    private var users: AuthRequests
    private var index = 0
    private(set) var (allowed, refused) = (0, 0)

    init(
        ours: RemoteMember, ourNames: MemberNames, theirs: RemoteMember, theirNames: MemberNames, binary: EtcdBinary,
        seed: UInt64
    ) {
        self.binary = binary
        (self.ours, self.ourNames, self.theirs, self.theirNames) = (ours, ourNames, theirs, theirNames)
        (self.requests, self.users) = (Requests(seed: seed), AuthRequests(seed: seed))
        self.requests.keysOnlyHasLeases = binary.version != .v37
        self.requests.nestsWithoutSpace = !binary.predates35(patch: 33)
    }

    struct Difference: Error, CustomStringConvertible {
        let description: String
    }

    /// Users with random roles, and roles with random permissions.
    mutating func begin() async throws {
        try await self.change(.userAdd(.init(name: "root", password: AuthRequests.passwords[0])), by: .nobody)
        try await self.change(.roleAdd("root"), by: .nobody)
        try await self.change(.userGrantRole(.init(user: "root", role: "root")), by: .nobody)
        for role in AuthRequests.roles { try await self.change(.roleAdd(role), by: .nobody) }
        for user in AuthRequests.users {
            try await self.change(.userAdd(.init(name: user, password: AuthRequests.passwords[0])), by: .nobody)
        }
        for _ in 1...30 { try await self.change(self.users.draw(isOn: false), by: .nobody) }
        try await self.change(.enable, by: .nobody)
    }

    mutating func step() async throws {
        self.index += 1
        switch self.users.roll(100) {
        case 0..<12: try await self.logIn(self.users.pick(AuthRequests.users), self.users.pick(AuthRequests.passwords))
        case 12..<26:
            let caller = self.users.roll(10) < 7 ? .root : self.caller()
            try await self.change(self.users.draw(isOn: self.isOn), by: caller)
        case 26..<29: try await self.watch(by: self.caller())
        default:
            let request = self.requests.draw()
            var caller = self.caller()
            switch (request, caller) {
            // An alarm that its caller may not end would stay.
            case (.alarm(let alarm), _) where alarm.action == .deactivate: caller = .root
            // 3.5.28 to 3.5.31 tell their status to root alone.
            case (.status, .user) where self.binary.predates35(patch: 32): caller = .root
            default: break
            }
            try await self.ask(request, by: caller)
        }
        if !self.isOn, self.users.roll(10) == 0 { try await self.change(.enable, by: .nobody) }
        if self.index % 10 == 0 { self.requests.revision = try await self.ourRevision() }
    }

    private mutating func caller() -> Caller {
        let caller = self.anyCaller()
        return self.hasNoSpace && self.binary.version == .v35 ? .root : caller
    }

    private mutating func anyCaller() -> Caller {
        switch self.users.roll(20) {
        case 0: .nobody
        case 1: .stranger(self.users.pick(["", "x", "stranger.1", "a.b.c"]))
        case 2..<5: .root
        default: .user(self.users.pick(AuthRequests.users))
        }
    }

    // MARK: Calls

    private mutating func change(_ request: AuthRequest, by caller: Caller) async throws {
        let mine = await self.atOurs(caller) { await $0.ask(request, $1) }
        let wanted = await self.atTheirs(caller) { await $0.ask(request, $1) }
        try self.compare(mine, wanted, "\(request)", caller)
        guard case .message = wanted else { return }
        if case .disable = request { self.isOn = false }
        guard case .enable = request, !self.isOn else { return }
        self.isOn = true
        try await self.logIn("root", AuthRequests.passwords[0])
        for user in AuthRequests.users {
            for password in AuthRequests.passwords { try await self.logIn(user, password) }
        }
    }

    private mutating func logIn(_ user: String, _ password: String) async throws {
        let request = AuthenticateRequest(name: user, password: password)
        let (mine, ours) = await self.atOurs(.nobody) { await $0.logIn(request, $1) }
        let (wanted, theirs) = await self.atTheirs(.nobody) { await $0.logIn(request, $1) }
        try self.compare(mine, wanted, "a login of \(user) with \(password)", .nobody)
        if let ours, let theirs { self.tokens[user] = (ours, theirs) }
    }

    private mutating func ask(_ request: ClientRequest, by caller: Caller) async throws {
        let mine = await self.atOurs(caller) { await $0.ask(request, $1) }
        let wanted = await self.atTheirs(caller) { await $0.ask(request, $1) }
        try self.compare(mine, wanted, "\(request)", caller)
        if case .alarm(let alarm) = request, alarm.alarm == .noSpace, alarm.action != .get, !mine.isFailure {
            self.hasNoSpace = alarm.action == .activate
        }
        if case .compact(let compaction) = request, !mine.isFailure { self.requests.compacted = compaction.revision }
    }

    func hashOfEtcd() async throws -> UInt32 {
        try await self.atTheirs(.root) { member, _ in try await member.call(Methods.hashKV, HashKVRequest()).hash }
    }

    private mutating func watch(by caller: Caller) async throws {
        let revision = try await self.ourRevision()
        self.requests.revision = revision
        let watch = self.requests.watch()
        // A watch needs the permissions of a range. Before 3.5.33 etcd checked only the first key of an open-ended one.
        let range = RangeRequest(key: watch.key, rangeEnd: watch.rangeEnd, serializable: true, countOnly: true)
        let response = await self.atTheirs(caller) { await $0.ask(.range(range), $1) }
        // What ends it: the last event of all that there are, where the watch may be and wants one.
        let all = WatchCreateRequest(key: [0], rangeEnd: [0], startRevision: watch.startRevision)
        let told = try await self.atTheirs(.root) { member, _ in try await member.history(all, until: revision) }
        let last = told.flatMap(\.events).last { watch.wants($0) }?.kv.modRevision
        guard let last = response.isRefusal || told.contains(where: \.canceled) ? .max : last else { return }
        let mine = try await self.atOurs(caller) { member, _ in try await member.history(watch, until: last) }
        let wanted: [WatchResponse]
        if let reason = response.watchReason {
            wanted = [WatchResponse(watchID: -1, created: true, canceled: true, cancelReason: reason)]
        } else {
            wanted = try await self.atTheirs(caller) { member, _ in try await member.history(watch, until: last) }
        }
        let (one, other) = (DifferentialTests.told(mine), DifferentialTests.told(wanted))
        guard one == other else {
            throw Difference(description: "call \(self.index), \(watch) by \(caller): \(one), not \(other)")
        }
        if response.isRefusal { self.refused += 1 } else { self.allowed += 1 }
    }

    // MARK: Both members

    private mutating func compare(_ mine: Answer, _ wanted: Answer, _ what: String, _ caller: Caller) throws {
        guard mine == wanted else {
            throw Difference(description: "call \(self.index), \(what) by \(caller): \(mine), not \(wanted)")
        }
        if wanted.isRefusal { self.refused += 1 }
        if !wanted.isFailure { self.allowed += 1 }
    }

    private func ourRevision() async throws -> Int64 {
        try await self.atOurs(.root) { member, _ in
            try await member.call(Methods.range, RangeRequest(key: [0], serializable: true)).header.revision
        }
    }

    private func atOurs<Value>(
        _ caller: Caller, _ body: (RemoteMember, MemberNames) async throws -> Value
    ) async rethrows -> Value {
        let token: String? =
            switch caller {
            case .user(let name): self.tokens[name]?.ours
            case .nobody: nil
            case .stranger(let token): token
            }
        return try await RemoteMember.$token.withValue(token) { try await body(self.ours, self.ourNames) }
    }

    private func atTheirs<Value>(
        _ caller: Caller, _ body: (RemoteMember, MemberNames) async throws -> Value
    ) async rethrows -> Value {
        let token: String? =
            switch caller {
            case .user(let name): self.tokens[name]?.theirs
            case .nobody: nil
            case .stranger(let token): token
            }
        return try await RemoteMember.$token.withValue(token) { try await body(self.theirs, self.theirNames) }
    }
}

extension RemoteMember {
    /// The answer without its token, and the token.
    fileprivate func logIn(_ request: AuthenticateRequest, _ names: MemberNames) async -> (Answer, String?) {
        do throws(EtcdError) {
            var response = try await self.call(Methods.authenticate, request)
            let token = response.token
            response.token = ""
            return (Answer(response, names, \.header), token)
        } catch {
            return (.failure(error.code, error.message), nil)
        }
    }
}

extension RemoteMember.Answer {
    fileprivate var isFailure: Bool {
        if case .failure = self { true } else { false }
    }

    /// Whether it is about who asked.
    fileprivate var isRefusal: Bool {
        guard case .failure(let code, let message) = self else { return false }
        return EtcdError(code, message).needsUser
    }

    /// The refusal as the cancel reason of a watch.
    fileprivate var watchReason: String? {
        guard self.isRefusal, case .failure(let code, let message) = self else { return nil }
        let name =
            switch code {
            case .permissionDenied: "PermissionDenied"
            case .unauthenticated: "Unauthenticated"
            default: "InvalidArgument"
            }
        return "rpc error: code = \(name) desc = \(message)"
    }
}
