import EtcdFiles
import EtcdWire
import Platform
import Raft
import Store
import Testing

@testable import MemberCore

/// Data of etcd 3.5.1 to 3.5.19, whose database does not say who is a member now.
@Suite("Members of the log") struct LoggedMembersTests {
    @Test("A member goes by its .snap file and log, not by rows that are behind them", arguments: [true, false])
    func opened(hasStates: Bool) throws {
        let cluster = try CoreCluster(1) { $0.snapshotCount = 10 }
        #expect(try cluster.run { cluster.leader != nil })
        for number in 0..<30 { _ = try cluster.ask(0, .put(PutRequest(key: [1], value: [UInt8(number)])))?.get() }
        let expected = cluster.machines[0].core.store.members
        let id = try #require(expected.first).id
        let disk = cluster.machines[0].disk.afterCrash(.nothingUnsynced)
        if !hasStates {
            for name in try disk.list("/m0/member/snap") where name.hasSuffix(".snap") {
                try disk.flip(0xFF, at: 20, of: "/m0/member/snap/\(name)")
            }
        }
        let database = try BoltDatabase.open("/m0/member/snap/db", disk: disk)
        let transaction = try database.begin()
        for row in [
            ClusterMember(id: id, peerURLs: ["http://old:2380"], isLearner: true),
            ClusterMember(id: 0x99, peerURLs: ["http://ghost:2380"]),
        ] {
            try transaction.put(Array(String(row.id, radix: 16).utf8), row.json(), in: Array("members".utf8))
        }
        try transaction.commit()
        try database.close()
        var configuration = MemberConfiguration()
        (configuration.name, configuration.dataDirectory) = ("m0", "/m0")
        configuration.segmentBytes = CoreCluster.segmentBytes
        configuration.initialAdvertisePeerURLs = ["http://m0:2380"]
        configuration.initialCluster = [.init(name: "m0", peerURLs: ["http://m0:2380"])]
        let circumstances = MemberParts.Circumstances(seed: 1, firstRequestID: 1 << 40, uptime: .zero)
        let parts = try MemberParts.open(configuration, disk: disk, circumstances)
        let (members, remarks) = (parts.store.members, parts.remarks)
        #expect(members == expected)
        #expect(remarks.contains { $0.contains("older than the log's") && $0.hasSuffix("99, \(String(id, radix: 16))") })
    }

    @Test("Of a leader's snapshot the tree counts, and who votes by its configuration")
    func installed() throws {
        let backend = MemoryBackend()
        let stale = ClusterMember(id: 3, peerURLs: ["http://c:1"], isLearner: true)
        try backend.put(Array("3".utf8), stale.json(), in: .members)
        var store = try Store(backend: backend)
        let members = [ClusterMember(id: 3, peerURLs: ["http://c:2"], name: "c", clientURLs: ["http://c:3"])]
        let metadata = RaftSnapshotMetadata(confState: ConfState(voters: [3]), index: 9, term: 2)
        let tree = V2Membership(members: members).json()
        try MemberCore.restoreMembers(&store, RaftSnapshot(data: tree, metadata: metadata))
        #expect(store.members == members && store.confState == ConfState(voters: [3]))
        // Without a tree the rows count.
        try MemberCore.restoreMembers(&store, RaftSnapshot(data: [], metadata: metadata))
        #expect(store.members == members)
    }
}
