import Backups
internal import Controller
import Platform
import Recovery
import Resources
import Runtimes
import StateStore
import Synchronization
import TestSupport
import Testing

@testable import ClusterState
@testable import Planning
@testable import PlanningTestSupport
@testable internal import Workers

@Suite("Snapshots in a bucket")
struct BucketTests {
    // MARK: Its place

    private static func places(_ name: String, namespace: String = "default", _ bucket: S3StoreSpec?) -> ClusterPaths {
        var spec = EtcdClusterSpec()
        spec.backup = BackupSpec.onRequest
        spec.backup?.store.s3 = bucket
        var metadata = ObjectMeta(name: name)
        metadata.namespace = namespace
        metadata.annotations[baseDirectoryAnnotation] = "/srv"
        return ClusterPaths(EtcdCluster(metadata: metadata, spec: spec))
    }

    private static func bucket(_ prefix: String? = nil, at endpoint: String? = nil) -> S3StoreSpec {
        var bucket = S3StoreSpec(bucket: "etcd-backups")
        (bucket.prefix, bucket.endpoint) = (prefix, endpoint)
        return bucket
    }

    @Test("Clusters keep apart by default, and the archive is read where the snapshots are")
    func defaults() {
        let places = Self.places("orders", namespace: "shop", Self.bucket())
        #expect(places.backups == .s3(S3Location(bucket: "etcd-backups", prefix: "shop/orders")))
        #expect(places.backups.path == "s3://etcd-backups/shop/orders")
        #expect(places.archives == "s3://etcd-backups/shop/orders/archive")
        #expect(places.spool == "/srv/backups/.spool/orders/archive")
        let local = Self.places("orders", nil)
        #expect(local.backups == .directory("/srv/backups/orders") && local.archives == "/srv/backups/orders/archive")
        #expect(local.spool == "\(local.cluster.dataDirectory)/.spool/archive")
    }

    @Test("An earlier version's spool is moved, and removed with the data; a store's archive is not", arguments: [false, true])
    func formerSpool(isStore: Bool) throws {
        let (places, disk) = (Self.places("orders", Self.bucket()), SimulatedDisk(seed: 1))
        let former = "/srv/backups/orders"
        try disk.makeDirectory("\(former)/archive/abc")
        if isStore { try disk.replace("\(former)/.owners.json", with: [1]) }
        for _ in 0..<2 { try places.migrateSpool(on: disk) }
        let moved = try disk.stat("\(places.spool)/abc")
        #expect((moved == nil) == isStore)
        // The spool is also removed after a change to a directory store.
        for paths in [Self.places("orders", nil), places] {
            try paths.removeSpools(on: disk)
            let (spool, archive) = (try disk.stat(places.spool), try disk.stat("\(former)/archive/abc"))
            #expect(spool == nil && (archive != nil) == isStore)
        }
    }

    @Test("Its files start where those of others do")
    func files() {
        var spec = Self.bucket("", at: "http://127.0.0.1:9000")
        (spec.credentialsFile, spec.caFile, spec.addressing, spec.region) = ("./keys", "/etc/ca.crt", .host, "auto")
        let place = S3Location(
            endpoint: "http://127.0.0.1:9000", bucket: "etcd-backups", region: "auto", credentialsFile: "/srv/keys",
            addressing: .host, caFile: "/etc/ca.crt")
        #expect(Self.places("orders", spec).backups == .s3(place) && place.uri == "s3://etcd-backups")
        spec.credentialsFile = "~/keys"
        var home = place
        home.credentialsFile = "~/keys"
        #expect(Self.places("orders", spec).backups == .s3(home), "Who reads it knows where that is")
    }

    @Test("A prefix that is another cluster's, lies in one or holds one is refused, at whichever endpoint")
    func collisions() {
        let first = Self.places("first", Self.bucket("a/b", at: "http://127.0.0.1:9000"))
        for prefix in ["a/b", "a", "a/b/c", ""] {
            let collisions = Self.places("second", Self.bucket(prefix)).collisions(with: first)
            #expect(collisions.map(\.field) == ["spec.backup.store.s3.prefix"], "\(prefix)")
            #expect(collisions.first?.message.contains("default/first") == true)
        }
        for prefix in [nil, "a/bc", "b"] {
            #expect(Self.places("second", Self.bucket(prefix)).collisions(with: first).isEmpty)
        }
        #expect(!first.isWhere(Self.places("first", Self.bucket("a"))))
    }

    @Test("A restore reads the archives of its own clusters, in the store and on this host, each once")
    func archives() {
        let local = Self.places("orders", nil).backupSource([], current: "abc")
        #expect(
            local.archiveRoots == ["/srv/backups/orders/archive", Self.places("orders", nil).spool]
                && local.clusterIDs == ["abc"])
        let remote = Self.places("orders", Self.bucket("a")).backupSource([], current: "")
        #expect(remote.archiveRoots.map { $0.hasPrefix("s3://") } == [true, false] && remote.clusterIDs == [])
    }

    // MARK: Looking at it

    private static let owner = SnapshotOwner(uid: "u1", key: "default/orders", clusterID: nil)
    private static let place = BackupLocation.s3(S3Location(bucket: "etcd-backups"))

    private static func listing(_ mark: Int) -> SnapshotListing { SnapshotListing(snapshots: [], damaged: ["mark": "\(mark)"]) }

    @Test("It is asked once a minute, and at once after a change of ours")
    func lifetime() async {
        let (clock, store) = (TestClock(), CountedStore())
        let listings = RemoteListings(WorkerGroup(Scheduler(clock: clock)))
        func look() async -> RemoteListings.Listing {
            await listings.listing(of: Self.place, for: Self.owner) { () throws(BackupError) in Self.listing(store.ask()) }
        }
        #expect(await look() == .init(snapshots: Self.listing(1)))
        clock.advance(by: .seconds(59))
        #expect(await look().snapshots == Self.listing(1))
        clock.advance(by: .seconds(1))
        #expect(await look().snapshots == Self.listing(2))
        listings.invalidate(Self.place)
        #expect(await look().snapshots == Self.listing(3))
    }

    @Test("While it does not answer, nobody waits, and what it had before counts, with its age")
    func silence() async throws {
        let (clock, store) = (TestClock(), CountedStore())
        let listings = RemoteListings(WorkerGroup(Scheduler(clock: clock)))
        let begin = clock.now()
        let (gate, open) = AsyncStream.makeStream(of: Void.self)
        func look() async -> RemoteListings.Listing {
            await listings.listing(of: Self.place, for: Self.owner) { () throws(BackupError) in
                let count = store.ask()
                if count == 2 { for await _ in gate {} }
                return Self.listing(count)
            }
        }
        #expect(await look().trouble == nil)
        clock.advance(by: .seconds(60))
        await clock.endingSleeps(upTo: RemoteListings.timeout) {
            // A listing that is only being refreshed is no problem until it is late.
            #expect(await look() == .init(snapshots: Self.listing(1)))
            clock.advance(by: RemoteListings.timeout)
            for _ in 0..<3 {
                let seen = await look()
                #expect(seen.snapshots == Self.listing(1) && seen.trouble?.error.code == .unavailable)
                #expect(seen.trouble?.listedAt == begin && seen.trouble?.since == begin + .seconds(60))
            }
        }
        #expect(store.count <= 2)
        open.finish()
        let seen = try await poll("the store responds") {
            let seen = await look()
            return seen.trouble == nil ? seen : nil
        }
        #expect(seen == .init(snapshots: Self.listing(2)) && store.count == 2)
    }

    @Test("Nobody waits for a store that is known not to respond, also if its owner changes")
    func knownOutage() async {
        let clock = TestClock()
        let listings = RemoteListings(WorkerGroup(Scheduler(clock: clock)), timeout: .seconds(3600))
        let (gate, open) = AsyncStream.makeStream(of: Void.self)
        defer { open.finish() }
        _ = await listings.listing(of: Self.place, for: Self.owner) { Self.listing(1) }
        listings.noteOutage(of: Self.place)
        var restored = Self.owner
        restored.clusterID = "another"
        await clock.endingSleeps(upTo: .milliseconds(250)) {
            for owner in [Self.owner, restored] {
                let seen = await listings.listing(of: Self.place, for: owner) {
                    if owner == Self.owner { for await _ in gate {} } else { try? await clock.sleep(for: .seconds(1)) }
                    return Self.listing(2)
                }
                #expect(seen.trouble?.error.code == .unavailable)
            }
        }
        clock.advance(by: .seconds(1))
    }

    @Test("An error is told at once, and the store is asked again some seconds later")
    func errors() async {
        let (clock, store) = (TestClock(), CountedStore())
        let listings = RemoteListings(WorkerGroup(Scheduler(clock: clock)))
        let error = BackupError(.denied, "AccessDenied")
        func look() async -> RemoteListings.Listing {
            await listings.listing(of: Self.place, for: Self.owner) { () throws(BackupError) in
                if store.ask() == 1 { throw error }
                return Self.listing(store.count)
            }
        }
        let since = clock.now()
        #expect(await look() == .init(trouble: BackupStoreProblem(error, since: since, askedAt: since)))
        clock.advance(by: .seconds(4))
        let again = await look().trouble
        #expect(again?.since == since && again?.askedAt == since && store.count == 1)
        clock.advance(by: .seconds(1))
        #expect(await look() == .init(snapshots: Self.listing(2)))
    }

    // MARK: What comes of it

    private static func order(_ name: String) -> EtcdSnapshot {
        EtcdSnapshot(metadata: ObjectMeta(name: name), spec: EtcdSnapshotSpec(clusterRef: "orders"))
    }

    @Test("BackupReady says what is wrong; a store that is away is given a minute")
    func conditions() {
        var play = Play(replicas: 1) { $0.backup = BackupSpec.onRequest }
        play.requests.snapshots = [Self.order("s")]
        #expect(play.run { $0.isSettled && $0.requests.snapshots.isEmpty })
        func ready(_ code: BackupError.Code, since seconds: Int64) -> Condition? {
            var input = play.input
            input.observed.storeTrouble = BackupStoreProblem(
                BackupError(code, "s3://b: no"), since: input.now - .seconds(seconds))
            return decide(input).status.conditions.first { $0.type == "BackupReady" }
        }
        #expect(ready(.unavailable, since: 59)?.status == .true)
        let codes: [(BackupError.Code, String)] = [
            (.unavailable, "StoreUnavailable"), (.denied, "StoreDenied"), (.full, "StoreFull"), (.conflict, "StoreChanged"),
            (.refused, "StoreUnreadable"),
        ]
        for (code, reason) in codes {
            let condition = ready(code, since: 60)
            #expect(condition?.status == .unknown && condition?.reason.rawValue == reason)
            #expect(condition?.message.hasPrefix("s3://b: no") == true)
        }
    }

    @Test("A bucket that does not exist is told at once")
    func missingBucket() {
        var play = Play(replicas: 1) { $0.backup = BackupSpec.onRequest }
        #expect(play.run { $0.isSettled })
        var input = play.input
        input.observed.storeTrouble = BackupStoreProblem(
            BackupError(.unavailable, "there is no bucket", isLasting: true), since: input.now)
        let condition = decide(input).status.conditions.first { $0.type == "BackupReady" }
        #expect(condition?.reason == "StoreUnavailable" && condition?.message.hasPrefix("there is no bucket") == true)
    }

    @Test("A snapshot that waits for a store says whether that is of use, by an answer that is newer than the order")
    func refusedOrders() throws {
        var play = Play(replicas: 1) { $0.backup = BackupSpec.onRequest }
        #expect(play.run { $0.isSettled })
        var input = play.input
        var order = Self.order("s")
        order.metadata.creationTimestamp = input.now - .seconds(3)
        input.requests.snapshots = [order]
        func ordered(_ error: BackupError, asked seconds: Int64) throws -> EtcdSnapshotStatus {
            input.observed.storeTrouble = BackupStoreProblem(error, since: input.now, askedAt: input.now - .seconds(seconds))
            return try #require(decide(input).snapshots.first).status
        }
        let denied = BackupError(.denied, "the key may not list")
        let cases: [(BackupError, Int64, String)] = [
            (denied, 3, "RefusedByStore"), (denied, 4, ""), (BackupError(.unavailable, "no answer"), 0, ""),
            (BackupError(.unavailable, "there is no bucket", isLasting: true), 0, "RefusedByStore"),
        ]
        for (error, seconds, reason) in cases {
            let status = try ordered(error, asked: seconds)
            #expect(status.phase == .pending && status.reason == reason && status.message == error.message)
        }
        // Once the store is right, nothing of that is left.
        input.observed.storeTrouble = nil
        (order.status.reason, order.status.message) = ("RefusedByStore", denied.message)
        input.requests.snapshots = [order]
        let status = try #require(decide(input).snapshots.first).status
        #expect(status.phase == .inProgress && status.reason.isEmpty)
    }

    @Test("Where the store cannot be listed now, no snapshot is taken or removed; one that was asked for waits")
    func nothingIsRemoved() {
        var play = Play(replicas: 1) { $0.backup = BackupSpec.onRequest }
        #expect(play.run { $0.isSettled })
        for name in ["a", "b"] {
            play.model.put()
            play.requests.snapshots = [Self.order(name)]
            #expect(play.run { $0.requests.snapshots.isEmpty })
        }
        play.cluster.spec.backup?.retention.keepLast = 1
        var input = play.input
        #expect(decide(input).action?.name == "RemoveSnapshot")
        input.observed.storeTrouble = BackupStoreProblem(BackupError(.unavailable, "no answer"), since: input.now)
        #expect(decide(input).action == nil)
        input.requests.snapshots = [Self.order("c")]
        let decision = decide(input)
        #expect(decision.action == nil && decision.status.blocked.contains { $0.reason == "no answer" })
    }

    @Test("A restore waits ten minutes for the listing of a store that responds")
    func restoreWaits() {
        var play = Play(replicas: 1) { $0.backup = BackupSpec.onRequest }
        #expect(play.run { $0.isSettled })
        play.requests.restores = [EtcdRestore(metadata: ObjectMeta(name: "r"), spec: EtcdRestoreSpec(clusterRef: "orders"))]
        var input = play.input
        (input.observed.snapshots, input.observed.backupFailure) = (nil, "no answer")
        for (seconds, phase) in [(599, RestorePhase.pending), (600, .failed)] {
            input.observed.storeTrouble = BackupStoreProblem(
                BackupError(.unavailable, "no answer"), since: input.now - .seconds(seconds))
            if let action = decide(input).action {
                input.memory.record(.resolved(.refused("the store has not been listed yet")), of: action, at: input.now)
            }
            #expect(decide(input).restores.map(\.status.phase) == [phase])
        }
    }

    @Test("A failure is final after three tries; where the store is away, after ten minutes")
    func timeout() {
        let first = Timestamp(seconds: 1_795_000_000)
        var failure = ClusterMemory.Failure(reason: .storeAway, message: "", first: first, last: first, count: 9)
        #expect(!failure.isFinal(at: first + .seconds(599)) && failure.isFinal(at: first + .seconds(600)))
        (failure.reason, failure.count) = (.storeDenied, 2)
        #expect(!failure.isFinal(at: first + .seconds(600)))
        failure.count = 3
        #expect(failure.isFinal(at: first))
    }
}

private final class CountedStore: Sendable {
    private let asked = Atomic(0)

    var count: Int { self.asked.load(ordering: .relaxed) }
    func ask() -> Int { self.asked.add(1, ordering: .relaxed).newValue }
}
