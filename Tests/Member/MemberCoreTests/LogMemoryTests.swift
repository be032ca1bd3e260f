import EtcdWire
import Platform
import Testing

@testable import MemberCore

/// What a member keeps of its log in memory, so that others can catch up from it.
@Suite("The log in memory")
struct LogMemoryTests {
    private static let (valueBytes, snapshotBytes, catchUpBytes) = (50_000, 500_000, 1_000_000)

    private func cluster() throws -> CoreCluster {
        let cluster = try CoreCluster(3) {
            ($0.snapshotBytes, $0.snapshotCatchUpBytes) = (Self.snapshotBytes, Self.catchUpBytes)
        }
        #expect(try cluster.run { cluster.leader != nil })
        return cluster
    }

    /// Puts so many values, ten at a time, and returns the most bytes that a member held.
    private func put(_ count: Int, _ cluster: CoreCluster) throws -> Int {
        var limit = 0
        for round in 0..<count / 10 {
            let leader = try #require(cluster.leader)
            let calls = (0..<10).map { number in
                let value = [UInt8](repeating: UInt8(truncatingIfNeeded: round), count: Self.valueBytes)
                return cluster.call(leader, .put(PutRequest(key: [1, UInt8(number)], value: value)))
            }
            #expect(try cluster.run { calls.allSatisfy { cluster.answers[$0] != nil } })
            for call in calls {
                if case .failure(let error) = cluster.answers[call] { Issue.record(error) }
            }
            limit = max(limit, cluster.machines.map(\.logBytes).max() ?? 0)
        }
        return limit
    }

    @Test("Trimming keeps the newest entries, those after the snapshot, and those that a follower lacks")
    func trimming() throws {
        func logBytes(cutsOffFollower: Bool) throws -> Int {
            let cluster = try CoreCluster(3) {
                $0.snapshotBytes = 40 * Self.valueBytes
                $0.snapshotCatchUpEntries = 30
            }
            #expect(try cluster.run { cluster.leader != nil })
            let leader = try #require(cluster.leader)
            _ = try self.put(20, cluster)
            if cutsOffFollower { cluster.cutOff = [(leader + 1) % 3] }
            _ = try self.put(50, cluster)
            let end = cluster.uptime + .seconds(6)
            #expect(try cluster.run { cluster.uptime >= end })
            return cluster.machines[leader].logBytes
        }
        #expect(try logBytes(cutsOffFollower: false) / Self.valueBytes == 30)
        #expect(try logBytes(cutsOffFollower: true) / Self.valueBytes == 50)
    }

    @Test("Large values do not pile up, and who misses more than is kept is sent the database")
    func largeValues() throws {
        let cluster = try self.cluster()
        let limit = try self.put(200, cluster)
        // What is kept, what comes until the next snapshot, and what is not applied yet.
        #expect(limit <= Self.catchUpBytes + Self.snapshotBytes + 10 * (Self.valueBytes + 100), "\(limit) bytes")
        #expect(cluster.snapshotsSent == 0, "nobody was behind")

        let absent = (try #require(cluster.leader) + 1) % 3
        cluster.cutOff = [absent]
        _ = try self.put(60, cluster)
        cluster.cutOff = []
        #expect(try cluster.run { Set(cluster.machines.map(\.revision)).count == 1 })
        #expect(cluster.snapshotsSent > 0)
        _ = try self.put(10, cluster)
        #expect(try cluster.run { Set(cluster.machines.map(\.revision)).count == 1 })
    }

    @Test("The log is kept for whom a database is on its way, up to a limit", arguments: [(100, true), (250, false)])
    func slowTransfer(puts: Int, isKept: Bool) throws {
        let cluster = try self.cluster()
        cluster.cutOff = [(try #require(cluster.leader) + 1) % 3]
        _ = try self.put(60, cluster)
        cluster.cutOff = []
        cluster.holdsTransfers = true
        #expect(try cluster.run { !cluster.transfers.isEmpty })
        #expect(try self.put(puts, cluster) <= 9 * Self.catchUpBytes)
        cluster.holdsTransfers = false
        #expect(try cluster.run { Set(cluster.machines.map(\.revision)).count == 1 })
        #expect(isKept ? cluster.snapshotsSent == 1 : cluster.snapshotsSent > 1)
        _ = try self.put(20, cluster)
        #expect(try self.put(20, cluster) <= 2 * Self.catchUpBytes + 1000)
    }

    @Test("Who misses little has it from the log")
    func littleBehind() throws {
        let cluster = try self.cluster()
        _ = try self.put(100, cluster)
        let absent = (try #require(cluster.leader) + 1) % 3
        cluster.cutOff = [absent]
        _ = try self.put(10, cluster)
        cluster.cutOff = []
        #expect(try cluster.run { Set(cluster.machines.map(\.revision)).count == 1 })
        #expect(cluster.snapshotsSent == 0)
    }
}
