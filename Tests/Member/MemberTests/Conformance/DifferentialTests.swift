import Glibc
import Platform
import TestSupport
import Testing

@testable import EtcdWire
@testable import Member
@testable import MemberCore
@testable import Network

/// A member of ours beside one of etcd: the same calls to both, and each field of each answer compared.
@Suite("The same answers as etcd's", .enabled(if: EtcdVersion.v35.isEnabled, "etcd 3.5 is not installed"))
struct DifferentialTests {
    /// How many calls, and those of which run.
    private static let count = unsafe getenv("QUORATE_OPERATIONS").flatMap { Int(unsafe String(cString: $0)) } ?? 2000
    private static let seed = unsafe getenv("QUORATE_SEED").flatMap { UInt64(unsafe String(cString: $0)) } ?? 1

    @Test("Calls of every kind", arguments: EtcdVersion.maintained)
    func calls(version: EtcdVersion) async throws {
        try await self.withMembers(version, self.compare)
    }

    @Test("A downgrade that is enabled, and then canceled", arguments: EtcdVersion.maintained.filter { $0 != .v35 })
    func downgrade(version: EtcdVersion) async throws {
        let (target, older) = version == .v37 ? ("3.6.0", "3.5.0") : ("3.5.0", "3.4.0")
        let checks: [ClientRequest] =
            [.status] + [target, older].map { .downgrade(DowngradeRequest(action: .validate, version: $0)) }
        let steps = [
            DowngradeRequest(action: .cancel), DowngradeRequest(action: .enable, version: target),
            DowngradeRequest(action: .enable, version: target), DowngradeRequest(action: .enable, version: older),
            DowngradeRequest(action: .cancel),
        ]
        try await self.withMembers(version) { ours, theirs, _ in
            let (ourNames, theirNames) = (try await ours.names(), try await theirs.names())
            for request in steps.flatMap({ [.downgrade($0)] + checks }) {
                let (mine, wanted) = (await ours.ask(request, ourNames), await theirs.ask(request, theirNames))
                #expect(mine == wanted, "\(request)")
                if case .downgrade = request { try await self.waitForStorageVersion(of: [ours, theirs], version) }
            }
        }
    }

    /// From 3.6 on, the cluster version and then the storage version follow an enabled or canceled downgrade in the background;
    /// etcd checks every 4 s. Until then the status and the next downgrade request depend on timing.
    private func waitForStorageVersion(of members: [RemoteMember], _ version: EtcdVersion) async throws {
        guard version != .v35 else { return }
        for member in members {
            try await poll("the storage version of \(member.endpoint) follows its downgrade state") {
                let status = try await member.call(Methods.status, StatusRequest())
                let target = status.downgradeInfo.flatMap { $0.enabled ? $0.targetVersion : nil }
                return status.storageVersion == target ?? "\(version).0" ? () : nil
            }
        }
    }

    private func withMembers(
        _ version: EtcdVersion, _ body: (_ ours: RemoteMember, _ theirs: RemoteMember, EtcdBinary) async throws -> Void
    ) async throws {
        let etcd = try await EtcdProcess.start(EtcdBinary.find(version), extra: ["--unsafe-no-fsync"])
        let bench = try await MemberBench.start(["--etcd-version=\(version)"])
        let (theirs, ours) = (try RemoteMember(etcd.clientURL), try RemoteMember(bench.clientURL))
        do {
            try await self.waitForStorageVersion(of: [ours, theirs], version)
            try await body(ours, theirs, etcd.binary)
        } catch {
            Issue.record(error, "seed \(Self.seed)")
        }
        // A log that ends with a panic says that etcd could not carry on.
        #expect(!etcd.log.contains("panic: "), "seed \(Self.seed): \(etcd.log.suffix(4000))")
        await theirs.close()
        await ours.close()
        try await bench.member.stop()
        etcd.kill()
    }

    private func compare(_ ours: RemoteMember, _ theirs: RemoteMember, _ binary: EtcdBinary) async throws {
        let (ourNames, theirNames) = (try await ours.names(), try await theirs.names())
        var requests = Requests(seed: Self.seed)
        requests.nestsWithoutSpace = !binary.predates35(patch: 33)
        requests.keysOnlyHasLeases = binary.version != .v37
        for index in 1...Self.count {
            let request = requests.draw()
            async let one = ours.ask(request, ourNames)
            async let other = theirs.ask(request, theirNames)
            let (mine, wanted) = (await one, await other)
            #expect(mine == wanted, "seed \(Self.seed), call \(index): \(request)")
            guard mine == wanted else { return }
            if case .downgrade = request { try await self.waitForStorageVersion(of: [ours, theirs], binary.version) }
            if index % 10 == 0 {
                let header = try await ours.call(Methods.range, RangeRequest(key: [0], serializable: true)).header
                requests.revision = header.revision
            }
            if case .compact(let compaction) = request, case .message = mine { requests.compacted = compaction.revision }
            if index % 100 == 0, requests.compacted < requests.revision {
                try await self.compareWatches(ours, theirs, requests.watch(), requests.revision)
            }
        }
    }

    private func compareWatches(
        _ ours: RemoteMember, _ theirs: RemoteMember, _ watch: WatchCreateRequest, _ revision: Int64
    ) async throws {
        let all = WatchCreateRequest(key: [0], rangeEnd: [0], startRevision: watch.startRevision)
        // Which events there are tells when the watch has been told the last of its own.
        let told = try await ours.history(all, until: revision)
        let last = told.flatMap(\.events).last { watch.wants($0) }?.kv.modRevision
        guard let last = told.contains(where: \.canceled) ? .max : last else { return }
        let mine = try await ours.history(watch, until: last)
        let wanted = try await theirs.history(watch, until: last)
        #expect(Self.told(mine) == Self.told(wanted), "seed \(Self.seed), at revision \(revision): \(watch)")
    }

    /// What a watch was told: events whatever their grouping, and everything else of the responses that have none.
    static func told(_ responses: [WatchResponse]) -> [WatchResponse] {
        var told: [WatchResponse] = []
        var events: [WatchEvent] = []
        for var response in responses {
            response.header = ResponseHeader()
            events += response.events
            response.events = []
            if response != WatchResponse(watchID: response.watchID) { told.append(response) }
        }
        return told + [WatchResponse(events: events)]
    }
}

/// A member of ours with a directory of its own.
struct MemberBench {
    let member: MemberServer
    let directory: TemporaryDirectory
    let clientURL: String

    var clientPort: Int { self.clientURL.split(separator: ":").last.flatMap { Int($0) } ?? 0 }

    /// - Parameter arguments: Flags of `quorate member`.
    static func start(
        _ arguments: [String] = [], _ change: (inout MemberConfiguration) -> Void = { _ in }
    ) async throws -> MemberBench {
        let directory = try TemporaryDirectory()
        let ports = try Loopback.freePorts(2)
        let settings = try MemberSettings(arguments: arguments, environment: [:]) { _ in [] }
        var configuration = settings.configuration
        configuration.name = "m1"
        configuration.dataDirectory = directory.path + "/data"
        configuration.listenClientURLs = ["http://127.0.0.1:\(ports[0])"]
        configuration.advertiseClientURLs = configuration.listenClientURLs
        configuration.listenPeerURLs = ["http://127.0.0.1:\(ports[1])"]
        configuration.initialAdvertisePeerURLs = configuration.listenPeerURLs
        configuration.initialCluster = [.init(name: "m1", peerURLs: configuration.listenPeerURLs)]
        change(&configuration)
        let member = try await MemberServer.start(configuration) { Issue.record("the member ended: \($0)") }
        try await poll("the member is healthy") {
            Loopback.get("/health", port: ports[0]) == 200 ? () : nil
        }
        return MemberBench(member: member, directory: directory, clientURL: configuration.listenClientURLs[0])
    }
}

extension WatchCreateRequest {
    func wants(_ event: WatchEvent) -> Bool {
        let key = event.kv.key
        if self.filters.contains(event.type == .put ? .noPut : .noDelete) { return false }
        if self.rangeEnd.isEmpty { return key == self.key }
        let isBefore = self.rangeEnd == [0] || key.lexicographicallyPrecedes(self.rangeEnd)
        return isBefore && !key.lexicographicallyPrecedes(self.key)
    }
}
