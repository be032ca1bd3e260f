import EtcdWire
import Glibc
import Platform
import Synchronization
import TestSupport
import Testing

@testable import Member
@testable import MemberCore
@testable import Network

extension MemberConfiguration {
    /// The members of a new cluster on free loopback ports.
    static func cluster(of count: Int, in directory: String) throws -> [MemberConfiguration] {
        let urls = try Loopback.freePorts(2 * count).map { "http://127.0.0.1:\($0)" }
        return (0..<count).map { number in
            var settings = MemberConfiguration()
            settings.name = "m\(number)"
            settings.dataDirectory = "\(directory)/m\(number)"
            settings.listenClientURLs = [urls[number]]
            settings.advertiseClientURLs = settings.listenClientURLs
            settings.listenPeerURLs = [urls[count + number]]
            settings.initialAdvertisePeerURLs = settings.listenPeerURLs
            settings.initialCluster = (0..<count).map { .init(name: "m\($0)", peerURLs: [urls[count + $0]]) }
            return settings
        }
    }
}

@Suite("Starting a member")
struct StartupTests {
    /// Starts a member, and waits until it reports that it is ready.
    private func start(
        _ settings: MemberConfiguration, disk: any Disk = RealDisk(), onServing: @escaping @Sendable () -> Void = {}
    ) async throws -> MemberServer {
        let isReady = Mutex(false)
        let member = try await MemberServer.start(
            settings, disk: disk,
            onServing: {
                onServing()
                isReady.withLock { $0 = true }
            }, onEnd: { Issue.record("the member ended: \($0)") })
        try await waitUntil("the member is ready") { isReady.withLock(\.self) }
        return member
    }

    /// - Returns: The revision of the write.
    private func put(_ settings: MemberConfiguration) async throws -> Int64 {
        let client = try RemoteMember(settings.listenClientURLs[0])
        let response = try await client.call(Methods.put, PutRequest(key: [1], value: [2]))
        await client.close()
        return response.header.revision
    }

    @Test("An existing WAL directory is used if it is empty, and refused once it has lost its files", arguments: [false, true])
    func walDirectory(hasLostAndFound: Bool) async throws {
        let (directory, disk) = (try TemporaryDirectory(), RealDisk())
        var settings = try MemberConfiguration.cluster(of: 1, in: directory.path)[0]
        settings.walDirectory = directory.path + "/wal"
        try disk.makeDirectory(settings.walDirectory + (hasLostAndFound ? "/lost+found" : ""))
        let inode = try disk.stat(settings.walDirectory)?.inode
        for revision in [2, 3] as [Int64] {
            let member = try await self.start(settings)
            #expect(try await self.put(settings) == revision)
            try await member.stop()
        }
        // A mount point could not be replaced.
        #expect(try disk.stat(settings.walDirectory)?.inode == inode)

        for name in try disk.list(settings.walDirectory) where name != "lost+found" {
            try disk.remove("\(settings.walDirectory)/\(name)")
        }
        let error = await #expect(throws: MemberError.self) { try await self.start(settings).stop() }
        #expect(error?.code == .corrupt && error?.message.contains("the WAL is missing") == true)
        #expect(try disk.list(settings.walDirectory) == (hasLostAndFound ? ["lost+found"] : []))
    }

    @Test("A member with an empty WAL directory is still checked against what its cluster knows")
    func emptiedVolumes() async throws {
        let directory = try TemporaryDirectory()
        var settings = try MemberConfiguration.cluster(of: 2, in: directory.path)
        let first = try await MemberServer.start(settings[0]) { Issue.record("the member ended: \($0)") }
        let second = try await self.start(settings[1])
        let port = try #require(settings[0].listenPeerURLs[0].split(separator: ":").last.flatMap { Int($0) })
        try await waitUntil("the first knows that the second has started") {
            try Loopback.exchange("GET", "/members", port: port).body.contains(settings[1].listenClientURLs[0])
        }
        try await second.stop()
        settings[1].dataDirectory += "-emptied"
        settings[1].walDirectory = directory.path + "/wal"
        try RealDisk().makeDirectory(settings[1].walDirectory)
        let error = await #expect(throws: MemberError.self) {
            try await MemberServer.start(settings[1]) { _ in }.stop()
        }
        #expect(error?.message.contains("etcdctl member remove") == true)
        try await first.stop()
    }

    @Test("Readiness is reported once, after all conditions", arguments: Readiness.Condition.allCases)
    func readiness(last: Readiness.Condition) {
        let count = Mutex(0)
        let readiness = Readiness { count.withLock { $0 += 1 } }
        for condition in Readiness.Condition.allCases where condition != last {
            for _ in 0..<2 { readiness.reach(condition) }
        }
        #expect(count.withLock(\.self) == 0)
        for _ in 0..<2 { readiness.reach(last) }
        #expect(count.withLock(\.self) == 1)
    }

    @Test("A hash can be asked for again after its revision was compacted")
    func hashAfterCompaction() async throws {
        let directory = try TemporaryDirectory()
        let settings = try MemberConfiguration.cluster(of: 1, in: directory.path)[0]
        let member = try await self.start(settings)
        for _ in 0..<5 { _ = try await self.put(settings) }
        let client = try RemoteMember(settings.listenClientURLs[0])
        let before = try await client.call(Methods.hashKV, HashKVRequest(revision: 4))
        _ = try await client.call(Methods.compact, CompactionRequest(revision: 4, physical: true))
        let after = try await client.call(Methods.hashKV, HashKVRequest(revision: 4))
        #expect(after.hash == before.hash && after.compactRevision == before.compactRevision)
        #expect(try await client.call(Methods.hashKV, HashKVRequest()).compactRevision == 4)
        await client.close()
        try await member.stop()
    }

    @Test("After a crash every client port accepts connections when the member reports that it is ready")
    func readyAfterCrash() async throws {
        let disk = SimulatedDisk(seed: 1)
        var settings = try MemberConfiguration.cluster(of: 1, in: "/data")[0]
        settings.segmentBytes = 1 << 20
        let member = try await self.start(settings, disk: disk)
        for _ in 0..<2 { _ = try await self.put(settings) }
        // The member has entries to apply at once, and many ports to bind meanwhile.
        let crashed = disk.afterCrash(.everything)
        try await member.stop()
        let ports = try Loopback.freePorts(20)
        settings.listenClientURLs += ports.dropLast().map { "http://127.0.0.1:\($0)" }
        settings.listenClientHTTPURLs = ["http://127.0.0.1:\(ports[ports.count - 1])"]
        let closed = Mutex<[Int]?>(nil)
        let restarted = try await self.start(settings, disk: crashed) {
            closed.withLock { $0 = ports.reversed().filter { !Self.accepts($0) } }
        }
        #expect(closed.withLock(\.self) == [])
        try await restarted.stop()
    }

    private static func accepts(_ port: Int) -> Bool {
        guard let socket = Sockets.connect(to: port) else { return false }
        close(socket)
        return true
    }
}
