import EtcdWire
import Platform
import Store
import Testing

@testable import MemberCore

struct QuotaTests {
    private static let put = ClientRequest.put(PutRequest(key: [1], value: [UInt8](repeating: 7, count: 100_000)))

    private static func isRefused(_ response: MemberCore.Response?) -> Bool {
        if case .failure(.noSpace) = response { true } else { false }
    }

    /// Writes until the leader refuses, and waits for the alarm.
    private static func fill(_ cluster: CoreCluster, _ leader: Int) throws {
        for _ in 0..<200 where cluster.machines[leader].core.store.alarms.isEmpty {
            _ = try cluster.ask(leader, Self.put)
        }
        #expect(cluster.machines[leader].core.store.alarms.map(\.alarm) == [.noSpace])
    }

    @Test("A full database refuses writes and raises one alarm, and deletions still succeed")
    func fullDatabase() throws {
        let cluster = try CoreCluster(3) { $0.quotaBytes = 2_000_000 }
        #expect(try cluster.run { cluster.leader != nil })
        let leader = try #require(cluster.leader)
        try Self.fill(cluster, leader)
        for number in 0..<3 { #expect(Self.isRefused(try cluster.ask(number, Self.put))) }
        _ = try #require(try cluster.ask(leader, .deleteRange(DeleteRangeRequest(key: [1])))).get()
        #expect(cluster.machines[leader].core.store.alarms.count == 1)
    }

    @Test("A member that replays the history of a full cluster raises no alarm, whenever a write reaches it", arguments: 0..<12)
    func replayedHistory(steps: Int) throws {
        // The history exceeds the quota by more than the 4 MB that a replay may leave uncommitted.
        let cluster = try CoreCluster(3) { ($0.quotaBytes, $0.appliedBytesPerTurn) = (3_900_000, 100_000) }
        #expect(try cluster.run { cluster.leader != nil })
        let leader = try #require(cluster.leader)
        let late = (leader + 1) % 3
        cluster.cutOff = [late]
        // Writes that arrive together all pass the quota check, which makes the history that long.
        let burst = (0..<85).map { _ in cluster.call(leader, Self.put) }
        #expect(try cluster.run { burst.allSatisfy { cluster.answers[$0] != nil } })
        try Self.fill(cluster, leader)
        let disarm = AlarmRequest(action: .deactivate, memberID: cluster.machines[leader].id, alarm: .noSpace)
        let compaction = CompactionRequest(revision: cluster.machines[leader].revision, physical: true)
        for request in [.compact(compaction), .defragment, .alarm(disarm)] as [ClientRequest] {
            _ = try #require(try cluster.ask(leader, request)).get()
        }
        cluster.cutOff = []
        #expect(try cluster.run { cluster.machines[late].revision > 1 })
        for _ in 0..<steps { try cluster.step() }
        _ = try #require(try cluster.ask(late, Self.put)).get()
        _ = try #require(try cluster.ask(late, Self.put)).get()
        #expect(cluster.snapshotsSent == 0 && cluster.machines[late].core.files.sizeBytes > 3_900_000)
        #expect(cluster.machines.allSatisfy { $0.core.store.alarms.isEmpty })
    }
}
