import EtcdFiles
import EtcdWire
import Platform
import Testing

@testable import MemberCore

@Suite("Restarts")
struct RestartTests {
    @Test("A member that lost power before anything stood in its log begins anew", arguments: CrashKind.all)
    func beforeTheFirstEntry(kind: CrashKind) throws {
        var configuration = MemberConfiguration()
        (configuration.name, configuration.dataDirectory) = ("a", "/a")
        configuration.segmentBytes = CoreCluster.segmentBytes
        configuration.initialAdvertisePeerURLs = ["http://a:2380"]
        configuration.initialCluster = [.init(name: "a", peerURLs: ["http://a:2380"])]
        let disk = SimulatedDisk(seed: 1)
        _ = try Self.open(configuration, disk, run: 1)
        var core = try Self.open(configuration, disk.afterCrash(kind), run: 2)
        var (uptime, writes) = (Duration.zero, [LogWrite]())
        for _ in 0..<100 {
            uptime += .milliseconds(100)
            let events = core.logWriter.write(writes).map { [$0] } ?? []
            writes = []
            _ = try core.turn(events, uptime: uptime, now: Timestamp(seconds: 1), send: { _ in }, write: { writes.append($0) })
        }
        let isLeader = core.isLeader
        #expect(isLeader)
    }

    @Test("A member starts without its database only if its WAL is the whole history", arguments: [false, true])
    func withoutDatabase(isRestored: Bool) throws {
        var configuration = MemberConfiguration()
        (configuration.name, configuration.dataDirectory) = ("a", "/a")
        configuration.segmentBytes = CoreCluster.segmentBytes
        let disk = SimulatedDisk(seed: 1)
        try disk.makeDirectory("/a/member")
        let log = try WriteAheadLog.create(
            "/a/member/wal", metadata: WALMetadata(nodeID: 7, clusterID: 9).encoded(), disk: disk,
            configuration: WALConfiguration(preallocates: false))
        let member = #"{"id":7,"peerURLs":["http://a:2380"],"name":"a"}"#
        let change = ConfChange(kind: .addNode, nodeID: 7, context: Array(member.utf8))
        try log.append(
            [RaftEntry(kind: .confChange, term: 1, index: 1, data: change.encoded())], HardState(term: 1, vote: 0, commit: 1))
        if isRestored { try log.append(WALSnapshot(index: 1, term: 1, confState: ConfState(voters: [7]))) }
        try log.append([RaftEntry(term: 2, index: 2, data: [])], HardState(term: 2, vote: 7, commit: 2))
        try log.close()
        var failure: MemberError?
        do { _ = try Self.open(configuration, disk, run: 1) } catch { failure = error as? MemberError }
        #expect(failure?.message.contains("began with a restore") == (isRestored ? true : nil))
    }

    @Test("Neither damaged states nor half a database that a peer was sending keep a member from starting")
    func leftovers() throws {
        let cluster = try CoreCluster(1) { $0.snapshotCount = 10 }
        #expect(try cluster.run { cluster.leader != nil })
        for number in 0..<30 { _ = try cluster.ask(0, .put(PutRequest(key: [1], value: [UInt8(number)])))?.get() }
        let (disk, directory) = (cluster.machines[0].disk, "/m0/member/snap")
        let states = try disk.list(directory).filter { $0.hasSuffix(".snap") }
        #expect(states.count > 1)
        for name in states { try disk.flip(0xFF, at: 20, of: "\(directory)/\(name)") }
        let part = try disk.open("\(directory)/0000000000000064.snap.db.1.part", .create)
        try part.write([1, 2, 3], at: 0)
        try part.sync()
        try part.close()
        try disk.syncDirectory(directory)
        try cluster.restart(0)
        #expect(try cluster.run { cluster.leader != nil })
        #expect(cluster.machines[0].revision == 31)
        #expect(try !cluster.machines[0].disk.list(directory).contains { $0.hasSuffix(".part") })
    }

    private static func open(_ configuration: MemberConfiguration, _ disk: SimulatedDisk, run: UInt64) throws -> MemberCore {
        let circumstances = MemberParts.Circumstances(seed: run, firstRequestID: run << 32, uptime: .zero)
        return MemberCore(try MemberParts.open(configuration, disk: disk, circumstances), configuration, uptime: .zero)
    }

    @Test("No two runs and no two members use the same read context", arguments: [(1, 2), (2, 1)] as [(UInt64, UInt64)])
    func questions(member: UInt64, run: UInt64) {
        var (one, next) = (Reads(memberID: 1, start: 1 << 32), Reads(memberID: member, start: run << 32))
        one.add(.call(1, .leaseLeases, nil), until: .seconds(1))
        next.add(.call(1, .leaseLeases, nil), until: .seconds(1))
        #expect(one.question(at: .zero) != next.question(at: .zero))
    }
}
