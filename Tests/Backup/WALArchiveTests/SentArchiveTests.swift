import Backups
import EtcdFiles
import EtcdWire
import FakeBackupStore
import Platform
import Recovery
import Resources
import Runtimes
import Synchronization
import TestSupport
import Testing
import Workers

@testable import ClusterState
@testable import Controller
@testable internal import ExecutorFixtures
@testable import Planning
@testable import PlanningTestSupport
@testable import WALArchive

/// A controller's machine: a member's log, the archive that follows it, and what sends that to a bucket. Nothing happens by
/// itself.
private final class Machine {
    static let spool = "/backups/archive"

    let disk = SimulatedDisk(seed: 1)
    let clock: TestClock
    private let bucket: OneBucket
    private let log: WriteAheadLog
    private(set) var follower: LogArchiveFollower
    private(set) var last: UInt64 = 0

    init(_ bucket: OneBucket, _ clock: TestClock = TestClock(now: Timestamp(seconds: 1_795_000_000))) throws {
        (self.bucket, self.clock) = (bucket, clock)
        try bucket.memory.recordOwner()
        try self.disk.makeDirectory("/m/member")
        self.log = try WriteAheadLog.create(
            "/m/member/wal", metadata: WALMetadata(nodeID: 7, clusterID: 0xabc).encoded(), disk: self.disk,
            configuration: .small)
        self.follower = Self.controller(bucket, self.disk, Self.source(nil))
    }

    private static func controller(
        _ bucket: OneBucket, _ disk: SimulatedDisk, _ source: LogArchives.Source
    ) -> LogArchiveFollower {
        let everywhere = BackupDisk(disk, stores: bucket, scratch: "/scratch")
        let sender = ArchiveSender(source.route, in: bucket, disk: everywhere, on: WorkerThread(named: "archives.send"))
        return LogArchiveFollower(source, sender: sender, disk: everywhere, on: WorkerThread(named: "archives"))
    }

    static func source(_ commit: LogArchiver.Commit?) -> LogArchives.Source {
        LogArchives.Source(
            cluster: "default/orders/u1", root: Self.spool, store: .s3(S3Location(bucket: "etcd", prefix: "orders")),
            log: "/m/member/wal", endpoints: [], commit: commit, maxLag: .seconds(5),
            writer: StoreWriter(cluster: "default/orders", uid: "u1"))
    }

    /// Another controller goes on with what is on this machine.
    func restart() async {
        await self.follower.close()
        self.follower = Self.controller(self.bucket, self.disk, Self.source(nil))
    }

    func write(through index: UInt64, value: [UInt8] = [7]) throws {
        let entries = (self.last + 1...index).map { index in
            let put = PutRequest(key: Array("orders/\(index)".utf8), value: value)
            return RaftEntry(term: 1, index: index, data: InternalRaftRequest(operation: .put(put)).encoded())
        }
        try self.log.append(entries, HardState(term: 1, vote: 7, commit: index))
        self.last = index
    }

    /// What the status is made of, after a look at the cluster and a round of the archiver.
    @discardableResult
    func look() async -> ArchiveObservation? {
        _ = await self.follower.redirect(to: Self.source(.init(index: self.last, at: self.clock.now())))
        _ = await self.follower.round(now: self.clock.now())
        return await self.follower.observation
    }

    /// - Returns: What was done to the archive here.
    @discardableResult
    func send() async -> String? { await self.follower.sync(self.clock) }

    /// Sends the rest, as before the end of the program.
    func finish() async { await self.follower.flush(self.clock) }

    /// Has the archive begin, and all that there is sent.
    func begin() async {
        await self.send()
        await self.look()
        await self.send()
    }
}

@Suite("An archive that is sent to a bucket", .timeLimit(.minutes(5)))
struct SentArchiveTests {
    @Test("The status says what the bucket has; while that is all, it is as complete as what is here")
    func observation() async throws {
        let bucket = OneBucket()
        let machine = try Machine(bucket)
        try machine.write(through: 3)
        #expect(await machine.look() == nil)
        await machine.begin()
        let begin = machine.clock.now()
        let first = try #require(await machine.look())
        #expect(first.clusterID == "abc" && first.base.index == 0 && first.position.index == 3)
        #expect(first.failure == nil && first.lacksSince == nil && first.completeUntil == begin)

        machine.clock.advance(by: .seconds(2))
        #expect(await machine.look()?.completeUntil == begin + .seconds(2))
        try machine.write(through: 5)
        machine.clock.advance(by: .seconds(1))
        await machine.look()
        await machine.send()
        // An entry waits for others, but not for long.
        let waiting = try #require(await machine.look())
        #expect(waiting.position.index == 3 && waiting.completeUntil == begin + .seconds(2))
        #expect(waiting.lacksSince == begin + .seconds(3) && waiting.spool?.position.index == 5)
        #expect(waiting.spool?.completeUntil == begin + .seconds(3))

        machine.clock.advance(by: .seconds(3))
        await machine.look()
        await machine.send()
        let sent = try #require(await machine.look())
        #expect(sent.position.index == 5 && sent.lacksSince == nil && sent.completeUntil == begin + .seconds(6))
        #expect(try bucket.archives == ["abc-0000000000000000"])
    }

    @Test("While the bucket is away the log goes on being archived here, and the condition says so")
    func away() async throws {
        let bucket = OneBucket()
        let machine = try Machine(bucket)
        try machine.write(through: 3)
        await machine.begin()
        bucket.isAway(true)
        machine.clock.advance(by: .seconds(1))
        try machine.write(through: 9)
        await machine.look()
        let since = machine.clock.now()
        for _ in 0..<2 {
            machine.clock.advance(by: .seconds(3))
            #expect(await machine.look()?.failure == nil)
            await machine.send()
        }
        let seen = try #require(await machine.look())
        #expect(seen.position.index == 3 && seen.spool?.position.index == 9 && seen.lacksSince == since)
        let message = "The WAL is still archived on this host, in /backups/archive; nothing has been uploaded to s3://etcd/"
        #expect(seen.failure?.hasSuffix("\(message)orders since at least \(since)") == true, "\(seen.failure ?? "")")

        var play = Play(replicas: 1) { spec in
            spec.backup = BackupSpec.onRequest
            spec.backup?.archive = ArchiveSpec()
        }
        #expect(play.run { $0.isSettled })
        var input = play.input
        input.observed.archive = seen
        let condition = decide(input).status.conditions.first { $0.type == "BackupReady" }
        #expect(condition?.status == .false && condition?.reason == "ArchiveFailed" && condition?.message == seen.failure)
        // The event is not repeated while the condition has another reason.
        input.observed.hasIdentityMismatch = true
        for expected in [1, 0] {
            let decision = decide(input)
            #expect(decision.events.count { $0.reason == "ArchiveFailed" } == expected)
            (input.memory, input.cluster.status) = (decision.memory, decision.status)
        }

        bucket.isAway(false)
        await machine.send()
        let after = try #require(await machine.look())
        #expect(after.failure == nil && after.position.index == 9 && after.lacksSince == nil)
    }

    @Test("Entries that were committed while the archiver did not run are as old as that interruption")
    func lagAfterInterruption() async throws {
        let machine = try Machine(OneBucket())
        try machine.write(through: 3)
        await machine.begin()
        let since = machine.clock.now()
        try machine.write(through: 9)
        machine.clock.advance(by: .seconds(120))
        let seen = try #require(await machine.look())
        #expect(seen.position.index == 3 && seen.lacksSince == since)
        await machine.send()
        machine.clock.advance(by: .seconds(3))
        await machine.look()
        await machine.send()
        #expect(await machine.look()?.lacksSince == nil)
    }

    @Test("Before the end all is sent, due or not, with what the member wrote meanwhile")
    func finishing() async throws {
        let bucket = OneBucket()
        let machine = try Machine(bucket)
        try machine.write(through: 3)
        await machine.begin()
        try machine.write(through: 5)
        await machine.look()
        await machine.send()
        #expect(await machine.follower.observation?.position.index == 3)
        #expect(await !machine.follower.isSent)
        try machine.write(through: 7)
        await machine.finish()
        #expect(await machine.follower.observation?.position.index == 7)
        #expect(await machine.follower.unsent == nil)
        // Nothing is left to do but to read the store back.
        _ = bucket.memory.takeCalls()
        await machine.finish()
        #expect(bucket.memory.takeCalls() == [.list: 1, .read: 1])
        let piece = try #require(try bucket.memory.list("archive/").first).name
        try bucket.memory.remove([piece])
        await machine.finish()
        #expect(try bucket.memory.stat(piece) != nil, "a lost piece is uploaded again")
    }

    @Test("A new archiver uploads what the store lacks without waiting for a timer", .timeLimit(.minutes(1)))
    func startsAtOnce() async throws {
        let bucket = OneBucket()
        let machine = try Machine(bucket)
        let disk = BackupDisk(machine.disk, stores: bucket, scratch: "/scratch")
        // The later ones find a spool, and the last needs several rounds to read the WAL.
        for (last, size) in [(3, 1), (5, 1), (15, 1 << 20)] as [(UInt64, Int)] {
            try machine.write(through: last, value: [UInt8](repeating: 7, count: size))
            let archives = LogArchives(disk: disk, clock: machine.clock, buckets: bucket)
            archives.begin()
            _ = await archives.follow("orders", Machine.source(.init(index: last, at: machine.clock.now())), FakeConnector())
            try await waitUntil("entry \(last) is uploaded") {
                await archives.observation(of: "orders")?.position.index == last
            }
            await archives.end()
            try await waitUntil("the archiver has ended") { archives.isIdle }
        }
    }

    @Test("The end waits for a bucket for so long, and says what that lacks", arguments: [false, true])
    func ending(isAway: Bool) async throws {
        let clock = TestClock(now: Timestamp(seconds: 1_795_000_000))
        try await clock.endingSleeps(upTo: .seconds(60)) { try await Self.end(isAway: isAway, clock) }
    }

    private static func end(isAway: Bool, _ clock: TestClock) async throws {
        let bucket = OneBucket()
        let machine = try Machine(bucket)
        try machine.write(through: 3)
        let told = Mutex<[String]>([])
        let archives = LogArchives(
            disk: BackupDisk(machine.disk, stores: bucket, scratch: "/scratch"), clock: clock, buckets: bucket
        ) { news in told.withLock { $0.append(news) } }
        archives.begin()
        // The clock ends every time-out at once, so a single observation may be missing.
        @discardableResult
        func wait(_ isDone: (ArchiveObservation) -> Bool) async throws -> ArchiveObservation {
            while true {
                let source = Machine.source(.init(index: machine.last, at: clock.now()))
                if let seen = await archives.follow("orders", source, FakeConnector()), isDone(seen) { return seen }
                try await Task.sleep(for: .milliseconds(2))
            }
        }
        try await wait { $0.position.index == 3 }
        bucket.isAway(isAway)
        try machine.write(through: 9)
        let spooled = try await wait { $0.spool?.position.index == 9 }
        #expect(spooled.position.index == 3, "nothing is due while no time passes")
        // As a rule the task was cancelled that ends them.
        let limit: Duration = isAway ? .milliseconds(50) : .seconds(600)
        let end = Task { _ = await archives.end("orders", sendingFor: limit) }
        end.cancel()
        await end.value
        bucket.isAway(false)
        let news = told.withLock { $0 }
        if isAway {
            #expect(news.count == 1, "\(news)")
            #expect(news.first?.hasPrefix("orders: the last 6 entries of the WAL, up to entry 9 and since ") == true, "\(news)")
        } else {
            #expect(news.isEmpty, "\(news)")
            let there = "s3://etcd/orders/archive/abc-0000000000000000"
            let everywhere = BackupDisk(SimulatedDisk(seed: 2), stores: bucket, scratch: "/scratch")
            #expect(try LogReader.read(there, after: WALSnapshot(), disk: everywhere).entries.last?.index == 9)
        }
    }

    @Test("What is gone from both places is told for an hour, and while no snapshot leads on")
    func loss() {
        var play = Play(replicas: 1) { spec in
            spec.backup = BackupSpec.onRequest
            spec.backup?.archive = ArchiveSpec()
        }
        #expect(play.run { $0.isSettled && $0.status.backup.lastSnapshot != nil && $0.requests.snapshots.isEmpty })
        func ready(base: UInt64, after seconds: Int64) -> Condition? {
            var input = play.input
            var archive = ArchiveObservation(
                base: LogPosition(index: base, term: 1), position: LogPosition(index: .max, term: 1),
                clusterID: play.status.clusterID ?? "", openedAt: input.now)
            archive.completeUntil = input.now
            archive.loss = LostLog(message: "s3://b has lost it", foundAt: input.now - .seconds(seconds))
            input.observed.archive = archive
            return decide(input).status.conditions.first { $0.type == "BackupReady" }
        }
        #expect(ready(base: 0, after: 3599)?.reason == "ArchiveIncomplete")
        #expect(ready(base: 0, after: 3600)?.status == .true)
        let message = ready(base: .max - 1, after: 3600)?.message
        #expect(message == "s3://b has lost it. Take a snapshot: point-in-time recovery is possible from then on.")
    }

    @Test("Where nothing is here yet, the bucket is asked before the archive begins")
    func firstAnswer() async throws {
        let bucket = OneBucket()
        let machine = try Machine(bucket)
        try machine.write(through: 3)
        bucket.isAway(true)
        await machine.send()
        let seen = try #require(await machine.look())
        #expect(seen.failure?.contains("Archiving starts once s3://etcd/orders responds") == true)
        #expect(seen.spool == nil && seen.clusterID.isEmpty)
        #expect(try machine.disk.stat("\(Machine.spool)/abc-0000000000000000") == nil)
        bucket.isAway(false)
        await machine.begin()
        #expect(await machine.look()?.position.index == 3)
    }

    @Test("An archive that is here goes on at once, whether or not the bucket answers")
    func goesOn() async throws {
        let bucket = OneBucket()
        let machine = try Machine(bucket)
        try machine.write(through: 3)
        await machine.begin()
        await machine.restart()
        bucket.isAway(true)
        try machine.write(through: 5)
        await machine.send()
        #expect(await machine.look()?.spool?.position.index == 5)
        bucket.isAway(false)
        await machine.send()
        #expect(await machine.look()?.position.index == 5)
        #expect(try bucket.archives == ["abc-0000000000000000"])
    }

    @Test("Another machine goes on with the bucket's archive, and so does the first one later")
    func machines() async throws {
        let bucket = OneBucket()
        let first = try Machine(bucket)
        let second = try Machine(bucket, first.clock)
        try first.write(through: 3)
        await first.begin()

        try second.write(through: 6)
        #expect(await second.send()?.isEmpty == false)
        await second.look()
        await second.send()
        #expect(await second.look()?.position.index == 6)

        // It still takes itself for the one that archives.
        try first.write(through: 9)
        await first.look()
        for _ in 0..<6 {
            first.clock.advance(by: .seconds(3))
            await first.look()
            await first.send()
        }
        let seen = try #require(await first.look())
        #expect(seen.position.index == 9 && seen.base.index == 0 && seen.failure == nil, "\(seen)")
        #expect(try bucket.archives == ["abc-0000000000000000"])
    }

    /// `.owners.json` after another controller has recovered the cluster.
    private static let laterTerm = Array(#"{"owners":[{"cluster":"default/orders","uid":"u1","term":7}]}"#.utf8)

    @Test("Nothing is sent to a bucket that another controller has taken over")
    func lostBucketOwnership() async throws {
        let bucket = OneBucket()
        let machine = try Machine(bucket)
        try machine.write(through: 3)
        await machine.begin()
        try bucket.memory.put(".owners.json", Self.laterTerm, if: .always)
        let before = try bucket.memory.list("")
        try machine.write(through: 9)
        for _ in 0..<4 {
            machine.clock.advance(by: .seconds(3))
            await machine.look()
            await machine.send()
        }
        #expect(try bucket.memory.list("") == before)
        #expect(await machine.look()?.failure?.contains("another controller took over") == true)
    }

    @Test("An upload takes one read to check ownership")
    func ownershipCost() async throws {
        let bucket = OneBucket()
        let machine = try Machine(bucket)
        try machine.write(through: 3)
        await machine.begin()
        try machine.write(through: 5)
        _ = bucket.memory.takeCalls()
        for _ in 0..<2 {
            await machine.look()
            await machine.send()
            machine.clock.advance(by: .seconds(3))
        }
        #expect(bucket.memory.takeCalls() == [.read: 1, .put: 1])
    }

    // MARK: Reading it

    private static var places: ClusterPaths {
        var spec = EtcdClusterSpec()
        spec.backup = BackupSpec.onRequest
        spec.backup?.store.s3 = S3StoreSpec(bucket: "etcd")
        spec.backup?.store.s3?.prefix = "orders"
        var metadata = ObjectMeta(name: "orders")
        metadata.annotations[baseDirectoryAnnotation] = "/srv"
        return ClusterPaths(EtcdCluster(metadata: metadata, spec: spec))
    }

    @Test("A restore reads the bucket's archive and the one here, and does with one of them")
    func reading() throws {
        let (bucket, disk) = (OneBucket(), SimulatedDisk(seed: 1))
        let everywhere = BackupDisk(disk, stores: bucket, scratch: "/scratch")
        func find() -> CatalogReader { CatalogReader(Self.places.backupSource([], current: "abc"), disk: everywhere) }
        let (name, segment) = ("abc-0000000000000000", "0000000000000000-0000000000000000.wal")
        let (there, here) = ("s3://etcd/orders/archive/\(name)", "/srv/backups/.spool/orders/archive/\(name)")
        _ = try bucket.memory.put("archive/\(name)/\(segment)", [1], if: .absent)
        _ = try bucket.memory.put("archive/def-0000000000000000/\(segment)", [1], if: .absent)
        #expect(find().contents.segments.map(\.directory) == [there], "another cluster's archive is not read")
        try disk.makeDirectory(here)
        try disk.replace("\(here)/\(segment)", with: [1])
        let both = find()
        #expect(both.contents.segments.map(\.directory) == [there, here] && both.unreadableRoots.isEmpty)

        bucket.isAway(true)
        let rest = find()
        #expect(rest.contents.segments.map(\.directory) == [here] && rest.unreadableRoots.map(\.code) == [.unavailable])
        // What it lacks may be in the bucket, which may come back.
        var request = RestoreRequest(from: [], to: "/out", target: .revision(7))
        request.sources.append(.backups(Self.places.backupSource([], current: "abc")))
        let error = #expect(throws: RecoveryError.self) { try Restore.resolve(request, disk: everywhere) }
        #expect(error?.isStoreAway == true)
    }

    @Test("A bucket that goes away while it is read is given time, and is not taken for a disk that failed")
    func lostBucket() async throws {
        let (bucket, disk, clock) = (OneBucket(), SimulatedDisk(seed: 1), SystemClock())
        bucket.isAway(true)
        let everywhere = BackupDisk(disk, stores: bucket, scratch: "/scratch")
        let executor = LiveSupervisors(
            runtime: ProcessRuntime(disk: disk, clock: clock), connector: FakeConnector(),
            archives: LogArchives(disk: everywhere, clock: clock), clock: clock, disk: everywhere, buckets: bucket)
        var metadata = ObjectMeta(name: "orders")
        metadata.annotations[baseDirectoryAnnotation] = "/srv"
        let cluster = EtcdCluster(metadata: metadata, spec: EtcdClusterSpec())
        var question = TargetQuery(
            asker: "r", source: RestoreSource(from: "s3://etcd/orders/a.snapshot", target: .revision(7)), snapshots: [],
            clusterID: "abc")
        // A preview says so at once.
        guard case .resolved(.refused) = try await executor.perform(.resolveTarget(question), on: cluster) else {
            Issue.record("the preview is not refused")
            return
        }
        question.stagesData = true
        let error = await #expect(throws: ActionError.self) {
            try await executor.perform(.resolveTarget(question), on: cluster)
        }
        #expect(error?.reason == .storeAway, "\(error?.message ?? "")")
    }

    @Test("A moment that has not arrived in the bucket yet can be restored from here")
    func window() {
        var play = Play(replicas: 1) { spec in
            spec.backup = BackupSpec.onRequest
            spec.backup?.archive = ArchiveSpec()
        }
        #expect(play.run { $0.isSettled && $0.status.backup.lastSnapshot != nil && $0.requests.snapshots.isEmpty })
        var input = play.input
        let id = input.cluster.status.clusterID ?? ""
        let (start, position) = (input.now - .seconds(600), LogPosition(index: .max, term: 1))
        var archive = ArchiveObservation(
            base: LogPosition(index: 0, term: 0), position: position, clusterID: id, openedAt: start)
        input.observed.snapshots?.snapshots[0].labels.takenAt = start
        archive.completeUntil = input.now - .seconds(300)
        archive.spool = SpooledLog(clusterID: id, position: position, completeUntil: input.now)
        input.observed.archive = archive
        var builder = DecisionBuilder(input)
        builder.backups { $0.measureArchive() }
        #expect(builder.status.backup.recoveryWindow?.latest == input.now - .seconds(300))
        #expect(builder.restorableWindow?.latest == input.now)
        input.observed.archive?.spool?.clusterID = "another"
        builder = DecisionBuilder(input)
        builder.backups { $0.measureArchive() }
        #expect(builder.restorableWindow?.latest == input.now - .seconds(300))

        // In a directory store, a later time mark does not show that the writes before it were archived.
        var segment = SegmentSummary(directory: "/archive", name: "0.wal", clusterID: id, after: 0, last: position.index)
        segment.times = (input.now - .seconds(400))...input.now
        input.observed.archives.segments = [segment]
        input.observed.archive?.spool = nil
        let report = BackupAccount.report(input)
        #expect(report.window?.latest.seconds == input.now.seconds - 300)
        #expect(report.stretches.last?.latest == report.window?.latest)

        // An archive that has not caught up since a restart adds nothing to what the status recorded.
        input.observed.archive?.completeUntil = nil
        #expect(BackupAccount.report(input).window?.latest == start)
        input.cluster.status.backup.recoveryWindow = RecoveryWindow(earliest: start, latest: input.now - .seconds(200))
        #expect(BackupAccount.report(input).window?.latest.seconds == input.now.seconds - 200)
    }
}

@Suite("What is told of an archive in a bucket")
struct SentArchiveStateTests {
    private static let start = Timestamp(seconds: 1_795_000_000)

    private static func local(_ index: UInt64, until time: Timestamp = Self.start) -> ArchiveObservation {
        var local = ArchiveObservation(
            base: LogPosition(index: 0, term: 0), position: LogPosition(index: index, term: 1), clusterID: "abc",
            openedAt: Self.start)
        local.completeUntil = time
        return local
    }

    private static func delivery(_ index: UInt64) -> ArchiveSender.Delivery {
        ArchiveSender.Delivery(
            sent: ArchiveMirror.Sent(
                base: LogPosition(index: 0, term: 0), openedAt: Self.start, position: LogPosition(index: index, term: 1),
                completeUntil: Self.start, clusterID: 0xabc))
    }

    private static func failure(_ state: SentArchiveState, after seconds: Int64) -> String? {
        state.observation(of: Self.local(3), maxLag: .seconds(5), now: Self.start + .seconds(seconds))?.failure
    }

    @Test("One conflict is a change of controllers; two in ten minutes are two controllers")
    func conflicts() {
        var state = SentArchiveState(bucket: "s3://b", spool: "/s")
        state.add(Self.local(3), at: Self.start)
        state.receive(ArchiveError("another controller writes this archive", isConflict: true), at: Self.start)
        #expect(Self.failure(state, after: 0) == nil)
        state.receive(Self.delivery(3), at: Self.start + .seconds(1))
        state.receive(ArchiveError("another controller writes this archive", isConflict: true), at: Self.start + .seconds(599))
        state.receive(Self.delivery(3), at: Self.start + .seconds(600))
        #expect(Self.failure(state, after: 600)?.hasPrefix("another controller writes this archive") == true)
        #expect(Self.failure(state, after: 1199) == nil)
    }

    @Test("In a quiet cluster a failure is told after a minute")
    func timeout() {
        var state = SentArchiveState(bucket: "s3://b", spool: "/s")
        state.add(Self.local(3), at: Self.start)
        state.receive(Self.delivery(3), at: Self.start)
        state.receive(ArchiveError("no answer"), at: Self.start)
        state.receive(ArchiveError("no answer"), at: Self.start + .seconds(30))
        #expect(Self.failure(state, after: 59) == nil && state.failures == 2)
        #expect(
            Self.failure(state, after: 60)?.hasSuffix("nothing has been uploaded to s3://b since at least \(Self.start)")
                == true)
        state.receive(Self.delivery(3), at: Self.start + .seconds(60))
        #expect(Self.failure(state, after: 120) == nil && state.failures == 0)
    }

    @Test("A failure of housekeeping is reported after a minute, and says that entries are still archived")
    func housekeepingFailure() {
        var state = HousekeepingState()
        func failure(after seconds: Int64) -> String? {
            var seen = Self.local(3)
            state.add(to: &seen, of: nil, now: Self.start + .seconds(seconds))
            return seen.failure
        }
        state.receive(.init(failure: ArchiveError("AccessDenied")), at: Self.start)
        state.receive(.init(failure: ArchiveError("AccessDenied")), at: Self.start + .seconds(30))
        #expect(failure(after: 59) == nil)
        #expect(failure(after: 60)?.hasPrefix("AccessDenied. The WAL is still archived") == true)
        state.receive(.init(), at: Self.start + .seconds(60))
        #expect(failure(after: 61) == nil)
    }

    @Test("It is known since when the first entry waits, however many come after it")
    func waiting() {
        var entries = WaitingEntries()
        #expect(entries.since(after: 0) == nil)
        for index in 1...5000 as ClosedRange<Int64> { entries.add(UInt64(index), at: Self.start + .seconds(index)) }
        #expect(entries.since(after: 0) == Self.start + .seconds(1))
        entries.add(5000, at: Self.start)
        entries.remove(through: 4999)
        #expect(entries.since(after: 4999).map { $0 <= Self.start + .seconds(5000) } == true)
        #expect(entries.since(after: 5000) == nil)
    }
}
