import Backups
import Codecs
import FakeBackupStore
import Platform
import Resources
import Synchronization
import TestSupport
import Testing

@testable import ClusterState
@testable internal import ExecutorFixtures
@testable import Planning
@testable import WALArchive

@Suite("Copies and pins under faults")
struct BackupCopyTests {
    @Test("The copy heals when the pieces that stand in for a lost segment lack only its closing record")
    func missingClosingRecord() async throws {
        let seed: UInt64 = 103
        let world = try BackupFaultWorld(seed: seed)
        defer { world.killController() }
        do {
            let isHealed = try await Self.play(world, seed: seed)
            #expect(isHealed)
        } catch {
            let files = (try? world.copy.list("").map(\.name)) ?? []
            let lines = ["\(error)"] + world.trace + ["The copy has:"] + files
            Issue.record("\(lines.joined(separator: "\n"))")
        }
    }

    /// - Returns: Whether the copy is ready after the next scheduled snapshot.
    private static func play(_ world: BackupFaultWorld, seed: UInt64) async throws -> Bool {
        world.addCopy(retention: world.random.chance(0.5) ? nil : Retention(keepLast: .random(in: 1...6, using: &world.random)))
        world.startController()
        try await world.run(for: .seconds(90))
        guard try world.checkCopy(), let pinned = world.status.backup.lastSnapshot else {
            throw BrokenPromise("the copy is not ready before the first fault")
        }
        let file = FileName(pinned.uri).leaf
        world.setPinned(true, String(file.dropLast(".snapshot".count)))
        try await world.run(for: .seconds(30))
        // As when the manifest is applied again from Git.
        world.stored.cluster.metadata.annotations[PinRequest.pinAnnotation] = nil

        for fault in BackupFaultTests.faults(of: seed) {
            for _ in 0..<Int.random(in: 0...2, using: &world.random) {
                try await world.idle(for: .seconds(world.random.chance(0.4) ? 3600 : 600))
                try await world.run(for: .seconds(Int.random(in: 5...45, using: &world.random)))
            }
            _ = try await world.inject(fault)
            try world.checkCopy()
        }
        try world.checkNoDamageWasCopied()
        guard try world.inCopy({ try world.restore(.latest, from: "\(world.copy.uri)/\(file)") }) == pinned.revision else {
            throw BrokenPromise("the pinned snapshot restores another revision")
        }

        try world.inCopy { try world.damageStore(.truncateFile) }
        try await world.run(for: .seconds(120))
        try world.checkCopy()
        try await world.idle(for: .seconds(3600))
        try await world.run(for: .seconds(90))
        _ = try world.checkStatus()
        let isReady = try world.checkCopy()
        if !isReady { print("seed \(seed) ends without a ready copy:\n\(world.trace.joined(separator: "\n"))") }
        return isReady || world.backupReady?.status != .true
    }

    private static func passHours(_ count: Int, in world: BackupFaultWorld) async throws {
        for _ in 0..<count {
            try await world.idle(for: .seconds(3600))
            try await world.run(for: .seconds(45))
        }
    }

    private static func snapshots(in files: MemoryFiles) throws -> [String] {
        try files.list("").map(\.name).filter { $0.hasSuffix(".snapshot") }.map { String($0.dropLast(".snapshot".count)) }
    }

    @Test("Each store has its own retention, a pin keeps a snapshot without its WAL, and a removal is not mirrored")
    func retentionAndPins() async throws {
        let world = try BackupFaultWorld(seed: 6)
        defer { world.killController() }
        world.stored.cluster.spec.backup?.retention = Retention(keepLast: 2)
        var window = Retention(keepLast: 1)
        window.window = .seconds(3 * 3600)
        world.addCopy(retention: window)
        world.startController()
        try await world.run(for: .seconds(60))
        let pinned = try #require(try Self.snapshots(in: world.bucket).first)
        world.setPinned(true, pinned)
        try await Self.passHours(8, in: world)

        let names = try Self.snapshots(in: world.bucket)
        #expect(names.count == 3 && names[0] == pinned)
        #expect(try Self.snapshots(in: world.copy).first == pinned && Self.snapshots(in: world.copy).count < 9)
        let covered = world.clock.now() - (try #require(world.copyStatus?.recoveryWindow).earliest)
        #expect((Duration.seconds(3 * 3600)...Duration.seconds(6 * 3600)).contains(covered))
        for files in [world.bucket, world.copy] {
            #expect(try !files.list("archive/").contains { $0.name.contains("/0000000000000000-") }, "the pin keeps no WAL")
        }
        #expect(try world.checkStatus() && world.checkCopy())
        #expect(try world.restore(.latest, from: "\(world.bucket.uri)/\(pinned).snapshot") > 1)

        let report = try #require(world.controller?.lastInput.map { BackupAccount.report($0) })
        let row = report.snapshots[1]
        let lost = try #require(row.dependentPoints)
        #expect(report.snapshots[0].isPinned && report.snapshots[2].dependentPoints == nil)
        world.setPinned(false, pinned)
        try await world.run(for: .seconds(90))
        world.stored.cluster.metadata.annotations[BackupRemovalRequest.annotation] =
            BackupRemovalRequest.text(for: world.stored.cluster.metadata, removingOnly: row)
        try await world.run(for: .seconds(90))
        #expect(try Self.snapshots(in: world.bucket) == [names[2]])
        #expect(try Self.snapshots(in: world.copy).contains(row.name) && !Self.snapshots(in: world.copy).contains(pinned))
        #expect(world.status.backup.recoveryWindow?.earliest == lost.latest)
        #expect(try world.checkStatus() && world.checkCopy())
    }

    // A managed cluster with a plain directory, and an external one with an encrypted bucket.
    @Test(
        "After ten minutes without the first store and the loss of the host, the copy lacks at most 30 s", arguments: [12, 11])
    func firstStoreOutage(seed: Int) async throws {
        let world = try BackupFaultWorld(seed: UInt64(seed))
        defer { world.killController() }
        world.addCopy()
        world.startController()
        try await world.run(for: .seconds(90))
        let before = try world.copy.list("").map(\.name)
        world.bucketError = .unavailable
        world.setMounted(false)
        try await world.run(for: .seconds(300))
        if !world.configuration.isExternal {
            world.killController()
            world.startController()
        }
        try await world.run(for: .seconds(300))
        #expect(try world.checkCopy() && world.backupReady?.status != .true, "\(world.trace)")
        #expect(try Set(world.copy.list("").map(\.name)).isSuperset(of: before))

        world.killController()
        try world.removeSpool()
        let restored = try world.inCopy { try world.restore(.latest) }
        #expect(restored >= world.ledger.revision(atUptime: world.clock.uptime() - .seconds(30)))

        // The next spool continues the first store, which is ten minutes behind the copy.
        world.bucketError = nil
        world.setMounted(true)
        world.startController()
        try await world.run(for: .seconds(120))
        #expect(try world.checkCopy(), "\(world.trace)")
        try world.checkNoDamageWasCopied()
    }

    @Test("A copy that has vanished is reported, and filled again only under another name")
    func vanishedCopy() async throws {
        let world = try BackupFaultWorld(seed: 6)
        defer { world.killController() }
        world.addCopy()
        world.startController()
        try await world.run(for: .seconds(90))
        try world.copy.remove(try world.copy.list("").map(\.name))
        try await world.run(for: .seconds(120))
        #expect(try world.copyStatus?.reason == "StoreMissing" && world.copy.list("").isEmpty)
        world.stored.cluster.spec.backup?.copies[0].name = "again"
        try await world.run(for: .seconds(90))
        #expect(try world.checkCopy())
    }

    @Test("A snapshot is copied again after an interrupted upload, and after damage in the copy", arguments: [true, false])
    func repair(isInterrupted: Bool) async throws {
        let world = try BackupFaultWorld(seed: 6)
        defer { world.killController() }
        world.addCopy()
        world.startController()
        try await world.run(for: .seconds(60))
        try await Self.passHours(1, in: world)
        let names = try Self.snapshots(in: world.copy)
        let name = try #require(isInterrupted ? names.last : names.first)
        try world.copy.put("\(name).snapshot", [1, 2, 3], if: .always)
        if isInterrupted {
            try world.copy.put(".\(name).manifest.json.tmp", [1], if: .always)
            try world.copy.remove(["\(name).manifest.json"])
        }
        try await world.run(for: .seconds(120))
        #expect(try world.checkCopy() && Self.snapshots(in: world.copy) == names)
        #expect(!world.status.backup.findings.contains { $0.reason == "OlderFilesDamaged" })
        try world.checkNoDamageWasCopied()
    }

    @Test("Following the WAL takes the same requests with 22,680 older segments as with none")
    func costAtAge() async throws {
        var costs: [Int] = []
        for age in [0, 22_680] {
            let world = try BackupFaultWorld(seed: 6)
            defer { world.killController() }
            world.startController()
            try await world.run(for: .seconds(60))
            let timeline = try #require(world.status.currentTimeline.flatMap { UInt64($0, radix: 16) })
            let (source, copy) = (MemoryFiles(), MemoryFiles())
            let older = (0..<UInt64(age)).flatMap { number in
                let digits = hexadecimal(number, digits: 16)
                return ["", ".manifest.json", ".times"].map { "\(PagedFiles.olderFolder)\(digits)-\(digits).wal\($0)" }
            }.map { BackupFile(name: $0, size: 1, modified: Timestamp(seconds: 0), tag: "") }
            let requests = RequestCounter()
            let writer = CopyWriter(
                PagedFiles(copy, older, requests), disk: world.host.local, mayContinue: { true }, onChange: {})
            try ArchiveCopier(from: PagedFiles(source, older, requests), to: writer)
                .run(ArchiveCopier.Request(timeline: timeline, oldestEntries: [1: 0]))
            func send(at uptime: Duration) throws -> Bool {
                let end = world.controller?.lastInput?.observed.archive?.spool?.end
                return try writer.send(through: end, encoding: .plain, newestEntry: 0, now: world.clock.now(), uptime: uptime)
                    .isReached
            }
            for pass in 0...11 {
                let isReached = try send(at: .seconds(5 * pass))
                #expect(isReached)
                if pass == 0 { requests.count.store(0, ordering: .relaxed) }
                if pass == 5 { try await world.idle(for: .seconds(600)) }
                try await world.run(for: .seconds(20))
            }
            costs.append(requests.count.exchange(0, ordering: .relaxed))
            _ = try send(at: .seconds(60))
            let readBack = requests.count.load(ordering: .relaxed)
            #expect(readBack <= 4 + 6, "a read-back adds at most four requests to a pass")
        }
        #expect(costs[0] > 0 && costs[0] == costs[1])
    }
}

private final class RequestCounter: Sendable {
    let count = Atomic(0)
}

/// Counts requests as a bucket would, which lists a thousand files in each.
private struct PagedFiles: BackupFiles, BulkOperations {
    static let olderFolder = "archive/1-0000000000000000/"

    private let files: MemoryFiles
    /// Those of an earlier timeline, in order. They sort before all others, and each has one byte.
    private let older: [BackupFile]
    private let counter: RequestCounter

    init(_ files: MemoryFiles, _ older: [BackupFile], _ counter: RequestCounter) {
        self.files = files
        self.older = older
        self.counter = counter
    }

    var uri: String { self.files.uri }
    private func counted(_ count: Int = 1) -> MemoryFiles {
        self.counter.count.add(count, ordering: .relaxed)
        return self.files
    }

    func list(_ prefix: String) throws(BackupError) -> [BackupFile] {
        try self.bulkList(prefix, after: "", firstPageOnly: false).files
    }
    func stat(_ name: String) throws(BackupError) -> BackupFile? { try self.counted().stat(name) }
    func upload(_ name: String) throws(BackupError) -> any BackupUpload { try self.counted().upload(name) }
    func remove(_ names: [String]) throws(BackupError) { try self.counted(names.count).remove(names) }
    func bulkRemove(_ names: [String]) throws(BackupError) { try self.remove(names) }
    func freeBytes() -> Int64? { nil }
    func sweep() {}

    func read(_ name: String, at offset: Int64, count: Int) throws(BackupError) -> [UInt8] {
        let files = self.counted()
        if name.hasPrefix(Self.olderFolder), name.contains(".wal") { return [1] }
        return try files.read(name, at: offset, count: count)
    }

    func put(_ name: String, _ bytes: [UInt8], if condition: PutCondition) throws(BackupError) -> BackupFile {
        try self.counted().put(name, bytes, if: condition)
    }

    func bulkList(_ prefix: String, after name: String, firstPageOnly: Bool) throws(BackupError) -> ListingPage {
        let all = try ((Self.olderFolder.hasPrefix(prefix) ? self.older : []) + self.files.list(prefix)).drop {
            $0.name <= name
        }
        let page = Array(all.prefix(firstPageOnly ? 1000 : .max))
        _ = self.counted(max(1, (page.count + 999) / 1000))
        return ListingPage(files: page, isLast: page.count == all.count)
    }
}
