import Backups
import EtcdFiles
import Platform
import Resources
import Runtimes
import TestSupport
import Testing

@testable import ClusterState
@testable import Controller
@testable internal import ExecutorFixtures
@testable import Recovery
@testable internal import Workers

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
        let revision = try #require(world.replicaStatus).revision - 1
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
        let request = RestoreRequest(from: [paths.backups.path], to: "/restored", target: .revision(revision))
        let report = try Restore.run(request, context: ReadContext(replicaDirectory: "/replica"), disk: disk)
        #expect(report.revision == revision && report.usesBuiltDatabase == !isDamaged)
        #expect(isDamaged || report.parts.first?.file == "/restored.part/replica")
        #expect(try host.local.list("/restored") == ["member"])
    }

    @Test("A replica that is handed over applies what it lacks, and needs no other replay", arguments: [nil, 1] as [Int64?])
    func handover(writesBack: Int64?) async throws {
        let world = try BackupFaultWorld(seed: 0)
        world.addReplica()
        world.stored.cluster.spec.backup?.retention = Retention(keepLast: 10)
        world.startController()
        defer { world.killController() }
        try await world.run(for: .seconds(120))
        let behind = world.host.local.afterCrash(.everything)
        try await world.changeLeasesAndUsers(1...2)
        try await world.run(for: .seconds(45))
        let latest = try world.content(at: .latest, replica: nil).content.revision
        let (host, paths, disk) = try world.openStore()
        try host.local.makeDirectory("/replica")
        for name in ["db", "history"] {
            let bytes: [UInt8] = try behind.contents(of: "\(world.replicaDirectory)/\(name)")
            try host.local.replace("/replica/\(name)", with: bytes)
        }
        let (files, now) = (ReplicaFiles("/replica", disk: disk), SystemClock().now())
        let database = try ReplicaDatabase.open(files, releases: [], now: now)
        try #require(database.revision < latest - 1)

        try #require(try database.beginCheckIfDue(at: now)).requireNoDamage(for: IOJob(.background))
        try database.endCheck(begunAt: now, hasPassed: true)
        let check = try #require(files.lastCheck)
        #expect(check.isRecent(at: now, size: 0) && !check.isRecent(at: now + .seconds(901), size: 0))

        let target = writesBack.map { RestoreTarget.revision(latest - $0) } ?? .latest
        var request = RestoreRequest(from: [paths.backups.path], to: "/cold", target: target)
        let cold = try Restore.materialize(request, disk: disk).report
        request.dataDirectory = "/warm"
        let context = ReadContext(replicaDirectory: files.directory, replicaUse: .take, replicaHandover: ReplicaHandover())
        context.replicaHandover?.offer(database)
        let (file, warm) = try Restore.materialize(request, context: context, disk: disk)
        #expect(warm.usesBuiltDatabase && warm.parts.count == 1 && !files.exists)
        #expect(warm.revision == cold.revision && warm.index == cold.index)
        let facts = try DatabaseSurvey.run(file, disk: disk)
        try facts.findings.requireNoDamage()
        #expect(facts.hashKV == cold.hashKV)
    }

    @Test("An open replica to which another program writes is not used")
    func foreignWrite() async throws {
        let world = try BackupFaultWorld(seed: 0)
        world.addReplica()
        world.startController()
        defer { world.killController() }
        try await world.run(for: .seconds(120))
        let files = ReplicaFiles(world.replicaDirectory, disk: world.host.local.afterCrash(.everything))
        let database = try ReplicaDatabase.open(files, releases: [], now: SystemClock().now())
        try database.commit()
        let file = try files.disk.open(files.database, .readWrite)
        try file.write(try file.read(at: 0, count: 1), at: 0)
        try file.close()
        #expect(files.lastCheck == nil)
        let errors = [
            #expect(throws: RecoveryError.self) { try database.commit() },
            #expect(throws: RecoveryError.self) { try database.apply { nil } },
        ]
        #expect(errors.map { $0?.code } == [.damaged, .damaged])
    }

    @Test("The replica finds the same compacted deletions as the backups, under a prefix and within a period")
    func deletions() async throws {
        let world = try BackupFaultWorld(seed: 2)
        world.addReplica()
        world.stored.cluster.spec.backup?.retention = Retention(keepLast: 10)
        world.startController()
        defer { world.killController() }
        try await world.run(for: .seconds(75))
        world.customWriter = { try $0.write([1], [1]) }
        let keys = ["gone/a", "gone/b"].map { Array($0.utf8) }
        for key in keys { try world.source.write(key, [1]) }
        try await world.idle(for: .seconds(3600))
        try await world.run(for: .seconds(75))
        let (revision, start) = (world.source.revision, world.clock.now() - .seconds(60))
        for key in keys { try world.source.write(key, nil) }
        try await world.changeLeasesAndUsers(1...2)
        try await world.run(for: .seconds(45))

        let restored = try world.content(at: .beforeDelete("gone/"), replica: world.host.local)
        #expect(restored.isWarm && restored.content.revision == revision)
        #expect(try restored.content == world.content(at: .beforeDelete("gone/"), replica: nil).content)

        let (host, paths, disk) = try world.openStore()
        try host.local.makeDirectory("/replica")
        for name in ["db", "history"] {
            let bytes: [UInt8] = try world.host.local.contents(of: "\(world.replicaDirectory)/\(name)")
            try host.local.replace("/replica/\(name)", with: bytes)
        }
        let source = try #require(try BackupSource(store: paths.backups.path, disk: disk))
        let traced = try ReplicaFiles("/replica", disk: disk)
            .trace(of: KeyRange(prefix: Array("gone/".utf8)), along: try ReplicaPlan(source, disk: disk).path)
        #expect(traced?.0.last?.revision == revision + 2)

        func search(replica: String?, scratch: String) throws -> Deletion? {
            var input = HistoryInput(backups: source)
            input.ignoresKeyLists = true
            return try HistoryReader(input, context: ReadContext(replicaDirectory: replica), scratch: scratch, disk: disk)
                .lastDeletion(of: keys[0], since: start)
        }
        let cold = try #require(try search(replica: nil, scratch: "/cold"))
        let warm = try #require(try search(replica: "/replica", scratch: "/warm"))
        #expect(warm.revision == revision + 1 && cold.revision == warm.revision)
        #expect(warm.time != nil && warm.time == cold.time)
        #expect(warm.database == nil, "no snapshot was replayed")
    }

    @Test("A fenced promotion copies the replica alone if the source's store cannot restore its writes", arguments: 0...3)
    func promotionWithoutStore(variant: Int) async throws {
        let world = try BackupFaultWorld(seed: 0)
        world.addReplica()
        world.startController()
        defer { world.killController() }
        try await world.run(for: .seconds(120))
        let replica = try #require(world.replicaStatus)
        let (host, paths, disk) = try world.openStore()
        try host.local.makeDirectory(paths.replicaDirectory)
        for name in ["db", "history"] {
            let bytes: [UInt8] = try world.host.local.contents(of: "\(world.replicaDirectory)/\(name)")
            try host.local.replace("\(paths.replicaDirectory)/\(name)", with: bytes)
        }
        var question = TargetQuery(
            asker: "r", source: RestoreSource(from: variant == 1 ? "/lost" : paths.backups.path), snapshots: [], clusterID: "")
        question.mayUseReplicaAlone = true
        if variant == 2 { question.sourceFailure = "timeout" }
        if variant == 3 { try world.host.volume.deleteTree(paths.archives) }
        for use in [ReplicaUse.outline, .take] {
            var builder = RestoreBuilder(
                places: paths, staged: StagedData(paths.cluster, disk: disk), disk: disk, progress: nil)
            builder.context.replicaUse = use
            let built = try builder.build(question)
            let isAlone = built.resolved.omitted.contains { $0.contains("only the replica is restored") }
            #expect(isAlone == (variant > 0) && built.resolved.revision >= replica.revision, "\(built.resolved)")
            #expect(built.resolved.snapshot?.labels.clusterID == replica.timelineID)
            guard isAlone else { continue }
            #expect(ReplicaFiles(paths.replicaDirectory, disk: disk).exists && (built.database != nil) == (use == .take))
            if let path = built.database { #expect(try DatabaseSummary.open(path, disk: disk).revision == replica.revision) }
        }
    }

    @Test("A switchover does not promote data that differs from the hash that was handed over", arguments: [false, true])
    func handedOverHash(isStoreWrong: Bool) async throws {
        let world = try BackupFaultWorld(seed: 0)
        world.addReplica()
        world.startController()
        defer { world.killController() }
        try await world.run(for: .seconds(120))
        let (host, paths, disk) = try world.openStore()
        let path = "\(paths.replicaDirectory)/db"
        try host.local.makeDirectory(paths.replicaDirectory)
        for name in ["db", "history"] {
            let bytes: [UInt8] = try world.host.local.contents(of: "\(world.replicaDirectory)/\(name)")
            try host.local.replace("\(paths.replicaDirectory)/\(name)", with: bytes)
        }
        let revision = try DatabaseSummary.open(path, disk: disk).revision
        let sound = try #require(try KeyHash.ofLiveKeys(path, at: revision, disk: disk))
        let database = try BoltDatabase.open(path, disk: host.local)
        let transaction = try database.begin()
        let row = (0..<8).map { UInt8(truncatingIfNeeded: revision >> (56 - 8 * $0)) } + [UInt8(ascii: "_")]
        let key = row + [UInt8](repeating: 0, count: 8)
        var value = try #require(try transaction.value(key, in: Array("key".utf8)))
        value[value.count - 1] ^= 1
        try transaction.put(key, value, in: Array("key".utf8))
        try transaction.commit()
        try database.close()
        let changed = try #require(try KeyHash.ofLiveKeys(path, at: revision, disk: disk))
        try #require(changed != sound)

        var question = TargetQuery(asker: "r", source: RestoreSource(from: paths.backups.path), snapshots: [], clusterID: "")
        var builder = RestoreBuilder(places: paths, staged: StagedData(paths.cluster, disk: disk), disk: disk, progress: nil)
        builder.context.replicaUse = .take
        question.sourceHash = sound
        if isStoreWrong {
            question.sourceHash?.hash = sound.hash ^ changed.hash
            let error = #expect(throws: RecoveryError.self) { try builder.build(question) }
            #expect(error?.code == .damaged)
        } else {
            let built = try builder.build(question)
            let restored = try KeyHash.ofLiveKeys(try built.requireDatabase(), at: revision, disk: disk)
            #expect(restored == sound && !built.resolved.usesReplica)
        }
    }

    @Test("The log names a snapshot only if the action reads it")
    func logLine() {
        var restoration = Restoration(member: "m", token: "t", plan: ResolvedRestore(revision: 1))
        restoration.snapshot = .init(uri: "/s.db", sha256: nil, clusterID: "")
        #expect(Action.restore(restoration).description == "Restore m from /s.db")
        restoration.staged = "1.db"
        #expect(!Action.restore(restoration).description.contains("/s.db"))
    }

    @Test("A preview leaves the replica, and a restore takes it unless it is in use", arguments: [false, true])
    func previewAndRestore(isInUse: Bool) async throws {
        let world = try BackupFaultWorld(seed: 0)
        world.addReplica()
        world.stored.cluster.spec.backup?.retention = Retention(keepLast: 10)
        world.startController()
        defer { world.killController() }
        try await world.run(for: .seconds(120))
        let revision = try #require(world.replicaStatus).revision - 1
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
            var question = TargetQuery(
                asker: "r", source: RestoreSource(target: .revision(revision)), snapshots: snapshots, clusterID: "")
            question.stagesData = isApproved
            question.options.allowsDamagedLog = allowsDamage
            var builder = RestoreBuilder(
                places: paths, staged: StagedData(paths.cluster, disk: disk), disk: disk, progress: nil)
            // This is how a restore builds its data again if the staged database is lost.
            if !isApproved { #expect(try builder.build(question).database != nil) }
            builder.context.replicaUse = isApproved ? .take : .outline
            let built = try builder.build(question)
            let resolved = built.resolved
            #expect((built.database != nil) == isApproved)
            #expect(resolved.revision == revision)
            #expect(resolved.usesReplica == !allowsDamage && resolved.isSnapshotRead == allowsDamage)
            let isTaken = try host.local.stat("\(paths.replicaDirectory)/db") == nil
            #expect(isTaken == (isApproved && !allowsDamage && !isInUse))
        }
    }
}
