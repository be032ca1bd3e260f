import Backups
import EtcdFiles
import EtcdWire
import Platform
import Testing
import WALArchive

@testable import Recovery

/// A member's WAL and a controller that archives it once a second, with a record of what was committed when.
private final class ArchivedCluster {
    private static let epoch = Timestamp(seconds: 1_800_000_000)

    /// How far the controller's clock is ahead, in seconds.
    var clockError: Int64 = 0
    /// The last entry at each second.
    private(set) var ledger: [UInt64] = []
    private var index: UInt64 = 0
    private let disk = SimulatedDisk(seed: 1)
    private let log: WriteAheadLog
    private var archiver: LogArchiver?

    init() throws {
        try self.disk.makeDirectory("/member")
        self.log = try WriteAheadLog.create(
            "/member/wal", metadata: WALMetadata(nodeID: 7, clusterID: 0xabc).encoded(), disk: self.disk,
            configuration: WALConfiguration(preallocates: false))
        let member = Array(#"{"id":7,"peerURLs":["http://127.0.0.1:2380"],"name":"m"}"#.utf8)
        try self.commit(.confChange, ConfChange(kind: .addNode, nodeID: 7, context: member).encoded())
    }

    private func commit(_ kind: RaftEntry.Kind, _ data: [UInt8]) throws {
        self.index += 1
        try self.log.append(
            [RaftEntry(kind: kind, term: 2, index: self.index, data: data)], HardState(term: 2, vote: 7, commit: self.index))
    }

    /// - Returns: The seconds that have passed.
    @discardableResult
    func run(for seconds: Int, isIdle: Bool = false, isArchived: Bool = true) throws -> Range<Int> {
        if !isArchived {
            self.archiver?.close()
            self.archiver = nil
        } else if self.archiver == nil {
            var settings = LogArchiver.Settings()
            settings.segmentAge = .seconds(8)
            self.archiver = LogArchiver(root: "/store/archive", cluster: "c", disk: self.disk, settings: settings)
        }
        for _ in 0..<seconds {
            let put = InternalRaftRequest(operation: .put(PutRequest(key: [1], value: [2])), header: RequestHeader(id: 1))
            if !isIdle { try self.commit(.normal, put.encoded()) }
            let now = Self.epoch + .seconds(Int64(self.ledger.count) + self.clockError)
            _ = try self.archiver?.round(following: "/member/wal", commit: .init(index: self.index, at: now), now: now)
            self.ledger.append(self.index)
        }
        return (self.ledger.count - seconds)..<self.ledger.count
    }

    /// The last entry of a restore to a second; nil if that is refused for its timestamps.
    func restore(to second: Int) throws -> UInt64? {
        var request = RestoreRequest(from: [], to: "/out", target: .time(Self.epoch + .seconds(second)))
        request.sources.append(.backups(BackupSource(snapshots: [], archiveRoots: ["/store/archive"])))
        do throws(RecoveryError) { return try Restore.resolve(request, disk: self.disk).index } catch {
            guard error.what.contains("no reliable timestamps") else { throw error }
            return nil
        }
    }
}

@Suite("Restoring to a time after an outage or a wrong clock")
struct PointInTimeTests {
    @Test("A wrong clock affects only the writes of that period", arguments: [7200, 40, -40, -7200] as [Int64], [false, true])
    func wrongClock(error: Int64, beginsIdle: Bool) throws {
        let cluster = try ArchivedCluster()
        let before = try cluster.run(for: 60)
        cluster.clockError = error
        if beginsIdle { try cluster.run(for: 1, isIdle: true) }
        let during = try cluster.run(for: 4)
        cluster.clockError = 0
        let after = try cluster.run(for: 60)
        for second in stride(from: 0, to: before.count, by: 11) + [22, 59] + stride(from: after.lowerBound, to: 124, by: 19) {
            #expect(try cluster.restore(to: second) == cluster.ledger[second], "second \(second)")
        }
        #expect(try cluster.restore(to: during.lowerBound + 2) == nil)
    }

    @Test("A time in an outage is refused, unless nothing was written in it")
    func outage() throws {
        let cluster = try ArchivedCluster()
        try cluster.run(for: 40)
        let busy = try cluster.run(for: 20, isArchived: false)
        try cluster.run(for: 30)
        let idle = try cluster.run(for: 20, isIdle: true, isArchived: false)
        try cluster.run(for: 1, isIdle: true)
        try cluster.run(for: 40)
        #expect(try cluster.restore(to: busy.lowerBound + 10) == nil)
        for second in [busy.lowerBound - 1, busy.upperBound, idle.lowerBound + 10] {
            #expect(try cluster.restore(to: second) == cluster.ledger[second], "second \(second)")
        }
    }
}
