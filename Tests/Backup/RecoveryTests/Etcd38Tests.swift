import Platform
import Recovery
import TestSupport
import Testing

@Suite("etcd 3.8", .enabled(if: EtcdVersion.v38.isEnabled, "QUORATE_ETCD_38 names no etcd 3.8"))
struct Etcd38Tests {
    /// The first directory has no `.snap` file. The second has only the outdated one that the restore wrote.
    @Test("A data directory is verified and restored, and etcd serves the result")
    func dataDirectory() async throws {
        let (binary, flags) = (try EtcdBinary.find(.v38), ["--snapshot-count=10"])
        var etcd = try await EtcdProcess.start(binary, extra: flags)
        for round in 0..<2 {
            for number in 0..<35 { try Gateway(etcd).put("key/\(round)/\(number)", "v") }
            let keys = try Gateway(etcd).all()
            try await etcd.stop()
            let inspection = try Inspect.run(etcd.dataDirectory, disk: RealDisk())
            #expect(inspection.isSound && inspection.facts.snaps.count <= round, "\(inspection.findings)")

            let restored = try EtcdProcess(binary, name: "m1", ports: Loopback.freePorts(2), extra: flags)
            let cluster = NewCluster(name: "m1", members: [NewCluster.Member(name: "m1", peerURLs: [restored.peerURL])])
            let request = RestoreRequest(from: [etcd.dataDirectory], to: restored.dataDirectory, cluster: cluster)
            _ = try Restore.run(request, disk: RealDisk())
            try restored.start()
            try await restored.waitUntilHealthy()
            #expect(try Gateway(restored).all() == keys)
            etcd = restored
        }
        etcd.kill()
    }
}
