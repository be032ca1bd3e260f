import Backups
import EtcdFiles
import EtcdWire
import Platform
import Recovery
import Resources
import Runtimes
import Testing

@testable import ClusterState
@testable import Controller
@testable internal import ExecutorFixtures
@testable import WALArchive

@Suite("What an earlier controller left")
struct UpgradeTests {
    private static let clock = SystemClock()

    private static func executor(_ disk: SimulatedDisk) -> LiveSupervisors {
        var settings = ProcessRuntime.Settings()
        settings.clusterID = { LogIdentity.clusterID(ofData: $0, disk) }
        return LiveSupervisors(
            runtime: ProcessRuntime(disk: disk, clock: self.clock, settings: settings), connector: FakeConnector { _ in [] },
            store: { place in
                DirectorySnapshotStore(path: place.path, disk: disk) { path, _ throws(BackupError) in
                    throw BackupError(.damaged, path)
                }
            },
            archives: LogArchives(disk: disk, clock: self.clock),
            clock: self.clock, disk: disk)
    }

    private static func write(_ text: String, _ path: String, _ disk: SimulatedDisk) throws {
        let file = try disk.open(path, .create)
        try file.write(Array(text.utf8), at: 0)
        try file.close()
    }

    /// A member's directory as it was made before places bore marks.
    private static func make(_ member: String, port: Int, of clusterID: UInt64, _ disk: SimulatedDisk) throws {
        let path = "/srv/data/orders/\(member)"
        try disk.makeDirectory("\(path)/data/member/snap")
        let place = """
            {"clientPort": \(port), "created": "2026-12-01T10:00:00Z", "engineVersion": "3.5.1", "host": "127.0.0.1",
            "name": "\(member)", "peerPort": \(port + 1), "ran": true, "stopped": false}
            """
        try Self.write(place, "\(path)/place.json", disk)
        try Self.write("database", "\(path)/data/member/snap/db", disk)
        let metadata = WALMetadata(nodeID: 7, clusterID: clusterID)
        try WriteAheadLog.create("\(path)/data/member/wal", metadata: metadata.encoded(), disk: disk).close()
    }

    @Test("Its members are found by the cluster id in their logs, and stay the cluster's when that changes")
    func members() async throws {
        let disk = SimulatedDisk(seed: 1)
        for number in 1...3 { try Self.make("orders-\(number)", port: 20_000 + 2 * number, of: 0xabc, disk) }
        try Self.make("orders-4", port: 20_010, of: 0xdef, disk)
        var cluster = EtcdCluster(metadata: ObjectMeta(name: "orders"), spec: EtcdClusterSpec())
        cluster.metadata.uid = "u1"
        cluster.metadata.annotations[baseDirectoryAnnotation] = "/srv"
        cluster.status.clusterID = "abc"
        for id in ["abc", "fff"] {
            cluster.status.clusterID = id
            let observed = await Self.executor(disk).beginTurn(cluster)
            #expect(observed.runtimeFailure == nil)
            #expect(observed.processes.map(\.place.name) == ["orders-1", "orders-2", "orders-3"])
            #expect(
                observed.strangers.count == 1
                    && observed.strangers[0].hasPrefix("/srv/data/orders/orders-4 has no recorded owner"))
        }
        var other = cluster
        (other.metadata.uid, other.metadata.namespace, other.status.clusterID) = ("u2", "team", "abc")
        #expect(await Self.executor(disk).beginTurn(other).processes.isEmpty)
    }
}
