import Member
import MemberCore
import Platform
import TestSupport
import Testing

/// Before etcd 3.5 a log does not say who voted at its snapshots, so their files are needed.
@Suite("Damaged states of old logs", .enabled(if: EtcdVersion.enabled.contains(.v34), "etcd 3.4 is not installed"))
struct DamagedSnapshotTests {
    private enum Damage: CaseIterable { case newest, missing, all }

    @Test("The log is read from an older state that is whole, and the damaged ones are moved aside", arguments: Damage.allCases)
    private func older(damage: Damage) async throws {
        let etcd = try EtcdProcess(
            EtcdBinary.find(.v34), name: "m1", ports: Loopback.freePorts(2), extra: ["--snapshot-count=10"])
        try etcd.start()
        try await etcd.waitUntilHealthy()
        for number in 1...45 { try await etcd.etcdctl("put", "k", "\(number)") }
        try await etcd.stop()

        let (disk, directory) = (RealDisk(), etcd.dataDirectory + "/member/snap")
        let states = try disk.list(directory).filter { $0.hasSuffix(".snap") }.sorted()
        #expect(states.count > 2)
        let damaged = damage == .all ? states : Array(states.suffix(1))
        for name in damaged {
            if damage == .missing {
                try disk.remove("\(directory)/\(name)")
                continue
            }
            let file = try disk.open("\(directory)/\(name)", .readWrite)
            try file.write([0xFF, 0xFF, 0xFF], at: 20)
            try file.close()
        }

        var configuration = MemberConfiguration()
        (configuration.name, configuration.dataDirectory) = (etcd.name, etcd.dataDirectory)
        (configuration.listenClientURLs, configuration.advertiseClientURLs) = ([etcd.clientURL], [etcd.clientURL])
        (configuration.listenPeerURLs, configuration.initialAdvertisePeerURLs) = ([etcd.peerURL], [etcd.peerURL])
        configuration.initialCluster = [.init(name: etcd.name, peerURLs: [etcd.peerURL])]
        let member = try await MemberServer.start(configuration) { Issue.record("the member ended: \($0)") }
        #expect(try await etcd.etcdctl("get", "k", "--print-value-only") == "45\n")
        #expect(
            member.remarks.count == damaged.count && member.remarks.allSatisfy { $0.contains(directory) }, "\(member.remarks)")
        let broken = try disk.list(directory).filter { $0.hasSuffix(".broken") }.sorted()
        #expect(broken == (damage == .missing ? [] : damaged.map { $0 + ".broken" }))
        try await member.stop()
    }
}
