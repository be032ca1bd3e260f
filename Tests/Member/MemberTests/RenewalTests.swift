import EtcdWire
import Network
import TestSupport
import Testing

@Suite("Renewals of leases", .serialized, .enabled(if: !EtcdVersion.enabled.isEmpty, "no etcd is installed"))
struct RenewalTests {
    @Test(
        "Many more at once through a follower than it has connections to the leader are all answered", .timeLimit(.minutes(5)))
    func crowd() async throws {
        let cluster = try await MixedCluster(EtcdBinary.find(try #require(EtcdVersion.enabled.last)), [.ours, .ours, .ours])
        let follower = cluster.seats[(try await cluster.leader() + 1) % 3].etcd.clientURL
        let connector = GRPCConnector()
        let connection = connector.connect(to: [follower], timeout: .seconds(20), as: nil)
        let leases = Array(Int64(1)...300)
        try await withThrowingTaskGroup(of: Void.self) { group in
            for id in leases { group.addTask { _ = try await connection.leaseGrant(LeaseGrantRequest(ttl: 600, id: id)) } }
            try await group.waitForAll()
        }
        let renewed = try await withThrowingTaskGroup(of: Int64.self) { group in
            for id in leases { group.addTask { try await connection.leaseKeepAlive(LeaseKeepAliveRequest(id: id)).ttl } }
            return try await group.reduce(0) { $0 + ($1 == 600 ? 1 : 0) }
        }
        #expect(renewed == leases.count)
        await connector.close()
        try await cluster.stop()
    }
}
