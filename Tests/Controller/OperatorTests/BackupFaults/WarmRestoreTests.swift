import Backups
import Bolt
import Domain
import Platform
import Recovery
import Resources
import Runtimes
import Testing

@testable import ClusterState
@testable import Operator

@Suite("The controller restores from the warm replica")
struct WarmRestoreTests {
    @Test(
        "The replica is copied into the restore's temporary directory, and is not used if it is damaged",
        arguments: [false, true])
    func copyOfReplica(isDamaged: Bool) async throws {
        let world = try BackupFaultWorld(seed: 0)
        world.addReplica()
        world.stored.cluster.spec.backup?.retention = Retention(keepLast: 10)
        world.startController()
        defer { world.killController() }
        try await world.run(for: .seconds(120))
        let revision = try #require(world.status.backup.replica).revision - 1
        let (host, paths, disk) = try world.openStore()
        try host.local.makeDirectory("/replica")
        for name in ["db", "history"] {
            let bytes: [UInt8] = try world.host.local.contents(of: "\(world.replicaDirectory)/\(name)")
            try host.local.replace("/replica/\(name)", with: bytes)
        }
        if isDamaged {
            let database = try BoltDatabase.open("/replica/db", disk: host.local)
            let transaction = try database.begin()
            var row = [UInt8](repeating: 0, count: 17)
            for byte in 0..<8 { row[7 - byte] = UInt8(truncatingIfNeeded: (revision - 1) >> Int64(8 * byte)) }
            row[8] = UInt8(ascii: "_")
            try transaction.remove(row, in: Array("key".utf8))
            try transaction.commit()
            try database.close()
        }
        var request = RestoreRequest(from: [paths.backups.path], to: "/restored", target: .revision(revision))
        request.input.replicaDirectory = "/replica"
        let report = try Restore.run(request, disk: disk)
        #expect(report.revision == revision && report.usesBuiltDatabase == !isDamaged)
        #expect(isDamaged || report.parts.first?.file == "/restored.part/replica")
        #expect(try host.local.list("/restored") == ["member"])
    }

    @Test("A preview leaves the replica, and a restore takes it unless it is in use", arguments: [false, true])
    func previewAndRestore(isInUse: Bool) async throws {
        let world = try BackupFaultWorld(seed: 0)
        world.addReplica()
        world.stored.cluster.spec.backup?.retention = Retention(keepLast: 10)
        world.startController()
        defer { world.killController() }
        try await world.run(for: .seconds(120))
        let revision = try #require(world.status.backup.replica).revision - 1
        let (host, paths, disk) = try world.openStore()
        try host.local.makeDirectory(paths.replicaDirectory)
        for name in ["db", "history"] {
            let bytes: [UInt8] = try world.host.local.contents(
                of: "\(world.replicaDirectory)/\(name)")
            try host.local.replace("\(paths.replicaDirectory)/\(name)", with: bytes)
        }
        let follower = try host.local.open("\(paths.replicaDirectory)/db", .readWrite)
        defer { try? follower.close() }
        if isInUse { try #require(try follower.tryFlock()) }

        let snapshots = try #require(try BackupSource(store: paths.backups.path, disk: disk)).snapshots
        for (isApproved, allowsDamage) in [(false, false), (true, true), (true, false)] {
            var question = TargetQuery(asker: "r", target: .revision(revision), snapshots: snapshots, clusterID: "")
            question.stagesData = isApproved
            question.allowsDamagedLog = allowsDamage
            let builder = RestoreBuilder(
                places: paths, staged: StagedData(paths.cluster, disk: disk), disk: disk, progress: nil)
            let resolved = try builder.build(question).resolved
            #expect(resolved.revision == revision)
            #expect(resolved.usesReplica == !allowsDamage && resolved.isSnapshotRead == allowsDamage)
            let isTaken = try host.local.stat("\(paths.replicaDirectory)/db") == nil
            #expect(isTaken == (isApproved && !allowsDamage && !isInUse))
        }
    }
}
