import EtcdWire
import Raft
import Testing

@testable import MemberCore

/// What others send that no member of the cluster would.
@Suite("Strangers' messages")
struct StrangerTests {
    @Test("A leader's state without its database, or for someone else, changes nothing", arguments: [0, 1] as [UInt64])
    func snapshot(offset: UInt64) throws {
        let cluster = try CoreCluster(1)
        #expect(try cluster.run { cluster.leader != nil })
        let id = cluster.machines[0].id
        var message = RaftMessage(.snapshot, to: id + offset, from: 7, term: 99)
        let metadata = RaftSnapshotMetadata(confState: ConfState(voters: [7, id]), index: 1000, term: 99)
        message.snapshot = RaftSnapshot(data: [], metadata: metadata)
        cluster.deliver(message, to: 0)
        try cluster.step()
        let term = cluster.machines[0].core.raft.term
        #expect(cluster.leader == 0 && term < 99)
        try cluster.restart(0)
        #expect(try cluster.run { cluster.leader != nil })
    }
}
