import EtcdFiles
import EtcdWire
import Platform
import Raft
import Testing

@testable import MemberCore

/// A crash can keep the entries or the snapshot record of a WAL write, and lose the hard state that follows them.
struct InterruptedWriteTests {
    @Test("A follower that crashes at any point of installing a snapshot restarts, catches up, and keeps no spare database")
    func installation() throws {
        for operations in 0..<24 {
            let cluster = try CoreCluster(3) { ($0.snapshotCount, $0.snapshotCatchUpEntries) = (10, 2) }
            #expect(try cluster.run { cluster.leader != nil })
            let leader = try #require(cluster.leader)
            let follower = (leader + 1) % 3
            cluster.cutOff = [follower]
            for _ in 0..<25 { _ = try cluster.ask(leader, .put(PutRequest(key: [1], value: [1])))?.get() }
            cluster.cutOff = []
            cluster.machines[follower].isLogStalled = true
            #expect(try cluster.run { cluster.snapshotsSent == 1 })
            let disk = cluster.machines[follower].disk
            disk.stop(after: disk.operationCount + operations)
            cluster.machines[follower].isLogStalled = false
            // The member exits if the disk stops before the installation is complete.
            for _ in 0..<3 where !disk.isStopped { try? cluster.step() }
            try cluster.restart(follower)

            let restarted = cluster.machines[follower]
            let log = try LogReader.read("/m\(follower)/member/wal", disk: restarted.disk)
            #expect(log.validSnapshots == log.snapshots, "after \(operations) operations")
            #expect(try !restarted.disk.list("/m\(follower)/member/snap").contains { $0.hasSuffix(".snap.db") })
            #expect(try cluster.run { restarted.revision == 26 }, "after \(operations) operations")
        }
    }

    @Test("A member whose first write lost its hard state begins the cluster again")
    func firstWrite() throws {
        let cluster = try CoreCluster(1)
        cluster.machines[0].isLogStalled = true
        try cluster.step()
        var write = try #require(cluster.machines[0].writes.first)
        write.hardState = nil
        _ = cluster.machines[0].core.logWriter.write([write])
        try cluster.restart(0)
        #expect(try cluster.run { cluster.leader != nil })
    }

    @Test("The term is that of the last entry at least, and all membership changes but the last count as committed")
    func recoveredHardState() {
        func recover(_ entries: [(term: UInt64, kind: RaftEntry.Kind)]) -> HardState {
            var contents = LogContents()
            contents.state = HardState(term: 2, vote: 7, commit: 1)
            contents.entries = entries.enumerated().map {
                RaftEntry(kind: $1.kind, term: $1.term, index: UInt64($0 + 1), data: [])
            }
            return RecoveredHardState.of(contents, from: WALSnapshot(), applied: 0)
        }
        #expect(recover([(2, .normal), (2, .confChange), (2, .normal)]) == HardState(term: 2, vote: 7, commit: 1))
        #expect(recover([(2, .normal), (2, .confChange), (3, .confChange)]) == HardState(term: 3, vote: 0, commit: 2))
        #expect(recover([(1, .confChange), (1, .confChange), (1, .confChange)]).commit == 1)
    }
}
