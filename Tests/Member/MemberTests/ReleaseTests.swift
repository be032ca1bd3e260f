import EtcdWire
import MemberCore
import Platform
import TestSupport
import Testing

@testable import Network

/// Members of ours that are of etcd 3.6, and etcd's own of 3.5, which decide whether ours can be lived with.
@Suite("Releases", .serialized, .enabled(if: EtcdVersion.enabled.contains(.v35), "no etcd 3.5 is installed"))
struct ReleaseTests {
    private func storage(_ cluster: MixedCluster, becomes version: String) async throws {
        let member = try RemoteMember(cluster.seats[0].etcd.clientURL)
        _ = try await poll("the storage is of \(version)") {
            try await member.call(Methods.status, StatusRequest()).storageVersion == version ? true : nil
        }
        await member.close()
    }

    @Test("What etcd 3.5 wrote goes on as 3.6, and etcd 3.5 goes on with it after a downgrade", .timeLimit(.minutes(5)))
    func thereAndBack() async throws {
        let cluster = try await MixedCluster(EtcdBinary.find(.v35), [.etcd], snapshotCount: 20) { $0.level = .v36 }
        let seat = cluster.seats[0]
        try await cluster.put(30, through: 0, "old")
        try await seat.stop()

        try await seat.start(as: .ours)
        try await seat.etcd.waitUntilHealthyOnPort()
        try await self.storage(cluster, becomes: "3.6.0")
        try await cluster.put(30, through: 0, "new")
        // etcdctl 3.5.1 has no command for it.
        let downgrade = Method<DowngradeRequest, DowngradeResponse>("Maintenance", "Downgrade", .memberWrite)
        let member = try RemoteMember(seat.etcd.clientURL)
        #expect(try await member.call(downgrade, DowngradeRequest(action: .enable, version: "3.5")).version == "3.6")
        await member.close()
        try await self.storage(cluster, becomes: "3.5.0")
        try await seat.stop()

        try await seat.start(as: .etcd)
        try await seat.etcd.waitUntilHealthyOnPort()
        #expect(try await seat.etcd.etcdctl("get", "new16", "--print-value-only") == "new 16\n")
        try await cluster.put(3, through: 0, "newest")
        try await cluster.stop()
    }

    @Test("One of ours of 3.6 lives in a cluster of etcd 3.5, which stays one", .timeLimit(.minutes(5)))
    func mixed() async throws {
        let cluster = try await MixedCluster(EtcdBinary.find(.v35), [.ours, .etcd, .ours]) { $0.level = .v36 }
        for seat in 0..<3 {
            try await cluster.lead(seat)
            try await cluster.put(5, through: seat, "a\(seat)-")
        }
        try await cluster.expectEqual()
        try await self.storage(cluster, becomes: "3.5.0")
        let members = try await cluster.seats[1].etcd.etcdctl("member", "list")
        #expect(members.split(separator: "\n").count(where: { $0.contains("started") }) == 3, "\(members)")
        try await cluster.stop()
    }
}
