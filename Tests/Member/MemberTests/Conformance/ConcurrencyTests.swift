import Platform
import Synchronization
import TestSupport
import Testing

@testable import EtcdWire
@testable import Member
@testable import MemberCore
@testable import Network

private enum Calls {
    static let campaign = Method<CampaignRequest, CampaignResponse>("Election", "Campaign", .write, package: "v3electionpb")
    static let proclaim = Method<ProclaimRequest, ProclaimResponse>("Election", "Proclaim", .write, package: "v3electionpb")
    static let leader = Method<LeaderRequest, LeaderResponse>("Election", "Leader", .write, package: "v3electionpb")
    static let observe = Method<LeaderRequest, LeaderResponse>(
        "Election", "Observe", .write, package: "v3electionpb")
    static let resign = Method<ResignRequest, ResignResponse>("Election", "Resign", .write, package: "v3electionpb")
    static let lock = Method<LockRequest, LockResponse>("Lock", "Lock", .write, package: "v3lockpb")
    static let unlock = Method<UnlockRequest, UnlockResponse>("Lock", "Unlock", .write, package: "v3lockpb")
}

extension RemoteMember {
    /// What came of a call; of the header only the revision.
    fileprivate func tell<Request: WireMessage, Response: WireMessage>(
        _ method: Method<Request, Response>, _ request: Request, _ header: WritableKeyPath<Response, ResponseHeader>
    ) async -> String {
        do throws(EtcdError) {
            var response = try await self.call(method, request)
            response[keyPath: header] = ResponseHeader(revision: response[keyPath: header].revision)
            return "\(response)"
        } catch {
            return "\(error.code): \(error.message)"
        }
    }

    fileprivate func campaign(_ name: String, _ lease: Int64, _ value: String) async -> String {
        let request = CampaignRequest(name: Array(name.utf8), lease: lease, value: Array(value.utf8))
        return await self.tell(Calls.campaign, request, \.header)
    }

    fileprivate func proclaim(_ leader: LeaderKey?, _ value: String) async -> String {
        await self.tell(Calls.proclaim, ProclaimRequest(leader: leader, value: Array(value.utf8)), \.header)
    }

    fileprivate func resign(_ leader: LeaderKey?) async -> String {
        await self.tell(Calls.resign, ResignRequest(leader: leader), \.header)
    }

    fileprivate func leader(_ name: String) async -> String {
        await self.tell(Calls.leader, LeaderRequest(name: Array(name.utf8)), \.header)
    }

    fileprivate func lock(_ name: String, _ lease: Int64) async -> String {
        await self.tell(Calls.lock, LockRequest(name: Array(name.utf8), lease: lease), \.header)
    }

    fileprivate func unlock(_ key: String) async -> String {
        await self.tell(Calls.unlock, UnlockRequest(key: Array(key.utf8)), \.header)
    }

    fileprivate func grant(_ leases: ClosedRange<Int64>) async throws {
        for lease in leases { _ = try await self.call(Methods.leaseGrant, LeaseGrantRequest(ttl: 600, id: lease)) }
    }

    fileprivate func wait(for key: String, isThere: Bool = true) async throws {
        try await poll("\(key) is there: \(isThere)") {
            let response = try await self.call(Methods.range, RangeRequest(key: Array(key.utf8)))
            return response.kvs.isEmpty == isThere ? nil : ()
        }
    }

    /// The values that an observer is told, until one is `end`.
    fileprivate func observe(_ name: String, _ told: Told) async throws {
        let transport = try MemberTransport(to: .init(endpoint: self.endpoint))
        let request = LeaderRequest(name: Array(name.utf8))
        try await transport.stream(Calls.observe, request, CallOptions(timeout: .seconds(20))) { response in
            let kv = response.kv ?? KeyValue()
            let value = String(decoding: kv.value, as: UTF8.self)
            told.add("\(response.header.revision) \(String(decoding: kv.key, as: UTF8.self)) \(value)")
            return value != "end"
        }
        transport.close()
    }
}

private final class Told: Sendable {
    private let state = Mutex<[String]>([])
    var all: [String] { self.state.withLock { $0 } }
    func add(_ text: String) { self.state.withLock { $0.append(text) } }
}

/// The same elections and locks on a member of ours and on one of etcd.
@Suite("Elections and locks as etcd's", .enabled(if: EtcdVersion.v35.isEnabled, "etcd 3.5 is not installed"))
struct ConcurrencyDifferentialTests {
    @Test("Each answer, also to who waits, gives up or has no lease any more")
    func answers() async throws {
        let etcd = try await EtcdProcess.start(EtcdBinary.find(.v35), extra: ["--unsafe-no-fsync"])
        let bench = try await MemberBench.start()
        let (theirs, ours) = (try RemoteMember(etcd.clientURL), try RemoteMember(bench.clientURL))
        for script in [self.elections, self.locks, self.observer] {
            let (mine, wanted) = (try await script(ours), try await script(theirs))
            #expect(mine == wanted)
        }
        await theirs.close()
        await ours.close()
        try await bench.member.stop()
        etcd.kill()
    }

    private func elections(_ member: RemoteMember) async throws -> [String] {
        try await member.grant(17...19)
        var told = [await member.leader("e"), await member.campaign("e", 999, "x")]
        told += [await member.proclaim(nil, "x"), await member.resign(nil)]
        told += [await member.campaign("e", 17, "one"), await member.campaign("e", 17, "one")]
        told += [await member.campaign("e", 17, "two"), await member.leader("e")]
        let created = try await member.call(Methods.range, RangeRequest(key: Array("e/11".utf8))).kvs.first?.createRevision ?? 0
        let first = LeaderKey(name: Array("e".utf8), key: Array("e/11".utf8), rev: created, lease: 17)
        var other = first
        told.append(await member.proclaim(first, "three"))
        other.rev = 1
        told += [await member.proclaim(other, "x"), await member.resign(other)]
        (other.rev, other.lease) = (created, 999)
        told.append(await member.proclaim(other, "x"))
        other.key = []
        told.append(await member.resign(other))
        // One waits, one waits whose lease ends.
        async let second = member.campaign("e", 18, "b")
        try await member.wait(for: "e/12")
        async let third = member.campaign("e", 19, "c")
        try await member.wait(for: "e/13")
        _ = try await member.call(Methods.leaseRevoke, LeaseRevokeRequest(id: 19))
        told += [await member.resign(first), await second, await member.resign(first), await member.leader("e")]
        _ = try await member.call(Methods.leaseRevoke, LeaseRevokeRequest(id: 18))
        told += [await third, await member.leader("e")]
        return told
    }

    private func locks(_ member: RemoteMember) async throws -> [String] {
        try await member.grant(33...35)
        var told = [await member.lock("l", 999), await member.lock("l", 33), await member.lock("l", 33)]
        told += [await member.lock("", 33), await member.unlock("/21"), await member.unlock(""), await member.unlock("none")]
        async let second = member.lock("l", 34)
        try await member.wait(for: "l/22")
        told += [await member.unlock("l/21"), await second]
        async let third = member.lock("l", 35)
        try await member.wait(for: "l/23")
        _ = try await member.call(Methods.leaseRevoke, LeaseRevokeRequest(id: 35))
        told += [await member.unlock("l/22"), await third]
        return told
    }

    private func observer(_ member: RemoteMember) async throws -> [String] {
        try await member.grant(49...50)
        let told = Told()
        func wait(_ count: Int) async throws {
            try await poll("\(count) leaders are told") { told.all.count >= count ? () : nil }
        }
        func key(_ lease: Int64) async throws -> LeaderKey {
            let key = Array("o/\(String(lease, radix: 16))".utf8)
            let own = try await member.call(Methods.range, RangeRequest(key: key)).kvs.first
            return LeaderKey(name: Array("o".utf8), key: key, rev: own?.createRevision ?? 0, lease: lease)
        }
        _ = await member.campaign("o", 49, "a")
        async let observed: Void = member.observe("o", told)
        try await wait(1)
        async let second = member.campaign("o", 50, "b")
        try await member.wait(for: "o/32")
        _ = await member.proclaim(try await key(49), "a2")
        try await wait(2)
        _ = await member.resign(try await key(49))
        _ = await second
        try await wait(3)
        // Nobody leads for a while.
        _ = await member.resign(try await key(50))
        _ = await member.campaign("o", 49, "end")
        try await observed
        return told.all
    }
}

@Suite("Who waits for a lock")
struct LockOrderTests {
    /// What becomes of one who waits.
    private enum Fate: CaseIterable {
        case stays, leaves, loses
    }

    @Test("It goes by the order of coming, past who left and who lost the lease", arguments: [1, 2, 3] as [UInt64])
    func order(seed: UInt64) async throws {
        let bench = try await MemberBench.start()
        let member = try RemoteMember(bench.clientURL)
        var random = SeededRandom(seed: seed)
        try await member.grant(16...28)
        _ = await member.lock("l", 16)
        let owners = Told()
        var waiting: [(lease: Int64, fate: Fate, task: Task<String, Never>)] = []
        for lease in Int64(17)...28 {
            let task = Task {
                let response = await member.lock("l", lease)
                guard response.contains("LockResponse") else { return response }
                owners.add("\(lease)")
                return await member.unlock("l/\(String(lease, radix: 16))")
            }
            // The next one comes once this one stands in the queue.
            try await member.wait(for: "l/\(String(lease, radix: 16))")
            waiting.append((lease, Fate.allCases.randomElement(using: &random) ?? .stays, task))
        }
        for (lease, fate, task) in waiting.shuffled(using: &random) {
            switch fate {
            case .stays: continue
            case .leaves: task.cancel()
            case .loses: _ = try await member.call(Methods.leaseRevoke, LeaseRevokeRequest(id: lease))
            }
            try await member.wait(for: "l/\(String(lease, radix: 16))", isThere: false)
        }
        #expect(owners.all.isEmpty, "seed \(seed)")
        _ = await member.unlock("l/10")
        for (lease, fate, task) in waiting {
            let response = await task.value
            if fate == .loses { #expect(response.contains("mutex: session is expired"), "seed \(seed), \(lease): \(response)") }
        }
        #expect(owners.all == waiting.filter { $0.fate == .stays }.map { "\($0.lease)" }, "seed \(seed)")
        let left = try await member.call(Methods.range, RangeRequest(key: [0], rangeEnd: [0]))
        #expect(left.kvs.isEmpty, "seed \(seed)")
        await member.close()
        try await bench.member.stop()
    }
}
