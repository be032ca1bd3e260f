import Backups
import Codecs
import FakeBackupStore
import Platform
import Resources
import Runtimes
import StateStore
import Synchronization
import TestSupport
import Testing

@testable import ClusterState
@testable import ExecutorFixtures
@testable import WALArchive
@testable import Workers

/// A disk with backup stores, on which a new cluster with `mode: Auto` looks for its backups.
private struct Site {
    let disk = SimulatedDisk(seed: 1)
    let clock = TestClock()

    func cluster(_ key: String, store: String? = nil, copy: String? = nil) throws -> EtcdCluster {
        let parts = key.split(separator: "/").map(String.init)
        let backup = [store.map { "store: \($0)" }, copy.map { "copies: [{name: far, store: \($0)}]" }].compactMap(\.self)
        let text =
            "apiVersion: quorate.dev/v1alpha1\nkind: EtcdCluster\nmetadata: {name: \(parts[1]), namespace: \(parts[0])}\n"
            + "spec: {bootstrap: {mode: Auto}, backup: {\(backup.joined(separator: ", "))}}"
        let resource = Manifest.read(Array(text.utf8), file: "spec").resources.first?.resource
        let found: EtcdCluster? = if case .cluster(let cluster)? = resource { cluster } else { nil }
        var cluster = try #require(found)
        cluster.metadata.uid = "uid-\(parts[0])-\(parts[1])"
        cluster.metadata.creationTimestamp = self.clock.now()
        cluster.metadata.annotations[baseDirectoryAnnotation] = "/srv"
        if parts[0] != "default" { cluster.metadata.annotations[directoryNameAnnotation] = "\(parts[0]).\(parts[1])" }
        return cluster
    }

    func store(at path: String) -> FileSnapshotStore {
        FileSnapshotStore(
            files: DirectoryFiles(path: path, disk: self.disk), path: path, disk: self.disk, known: KnownManifests()
        ) {
            _, _ throws(BackupError) in
            SnapshotContents(revision: 7, compactRevision: 1, raftIndex: 9, raftTerm: 2, keys: 3, rows: 4, members: [])
        }
    }

    /// Has a cluster take a snapshot now, in the directory that its spec names unless another is given.
    @discardableResult
    func backUp(
        _ cluster: EtcdCluster, to path: String? = nil, labelled: (inout SnapshotLabels) -> Void = { _ in }
    ) async throws -> SnapshotManifest {
        let (paths, image) = (ClusterPaths(cluster), [UInt8](repeating: 7, count: 1024))
        let store = try await self.store(at: path ?? paths.backups.path).claimed(by: paths.snapshotOwner)
        let writer = try await store.begin("\(cluster.metadata.uid)-\(self.clock.now().seconds)")
        try await writer.write(image + SHA256.hash(image))
        defer { self.clock.advance(by: .seconds(60)) }
        var labels = SnapshotLabels(
            cluster: cluster.metadata.name, uid: cluster.metadata.uid,
            clusterID: String(cluster.metadata.uid.utf8.reduce(0) { $0 + Int($1) }, radix: 16), member: "m",
            takenAt: self.clock.now())
        labelled(&labels)
        return try await writer.commit(labels)
    }

    func finder(disk: (any Disk)? = nil, permission: SourcePermission? = nil) -> OrphanFinder {
        OrphanFinder(
            disk: disk ?? self.disk, workers: WorkerGroup(Scheduler(clock: self.clock, isInline: true)), permission: permission)
    }

    func finder(in bucket: DirectoryBucket) -> OrphanFinder {
        self.finder(disk: BackupDisk(self.disk, stores: bucket, scratch: "/scratch"))
    }

    /// Why a cluster may not remove a snapshot from `/mnt/store`; nil if it may.
    func refusal(
        toRemove snapshot: SnapshotManifest, for cluster: EtcdCluster, among others: [EtcdCluster] = []
    ) async -> String? {
        let store = self.store(at: "/mnt/store")
        let environment = StoreEnvironment(
            store: { _ in store }, buckets: nil, archives: LogArchives(disk: self.disk, clock: self.clock), disk: self.disk)
        let access = StoreAccess(environment, workers: WorkerGroup(Scheduler(clock: self.clock, isInline: true))) { _ in }
        do {
            try await access.requireLostOwners([snapshot.labels], for: cluster, among: others + [cluster])
            return nil
        } catch {
            return "\(error)"
        }
    }

    func search(
        for cluster: EtcdCluster, among others: [EtcdCluster] = [], with finder: OrphanFinder? = nil
    ) async -> OrphanSearch? {
        var observed = ObservedCluster()
        observed.snapshots = SnapshotListing(snapshots: [], damaged: [:])
        return await (finder ?? self.finder()).search(for: cluster, observed) { others + [cluster] }
    }

    /// `KEY in STORE` for each result, newest first.
    func orphans(of cluster: EtcdCluster, among others: [EtcdCluster] = [], with finder: OrphanFinder? = nil) async -> [String]?
    {
        guard case .finished(let found)? = await self.search(for: cluster, among: others, with: finder) else { return nil }
        return found.map { "\($0.cluster) in \($0.store)" }
    }
}

/// The folders of a bucket that were listed, as paths in `/bucket`.
private final class ListLog: Sendable {
    let paths = Mutex<[String]>([])

    func take() -> [String] { self.paths.withLock { exchange(&$0, with: []) } }
}

/// A prefix of a bucket, which can be listed, and perhaps not read.
private struct PrefixFiles: BackupFiles {
    let files: DirectoryFiles
    let path: String
    let mayRead: Bool
    let log: ListLog

    private var denial: BackupError { BackupError(.denied, "\(self.path): access denied") }
    var uri: String { self.files.uri }

    func entries(_ folder: String) throws(BackupError) -> [BackupFile] {
        self.log.paths.withLock { $0.append("\(self.path)/\(folder)") }
        return try self.files.entries(folder)
    }

    func read(_ name: String, at offset: Int64, count: Int) throws(BackupError) -> [UInt8] {
        guard self.mayRead else { throw self.denial }
        return try self.files.read(name, at: offset, count: count)
    }

    func read(_ file: BackupFile, at offset: Int64, count: Int) throws(BackupError) -> [UInt8] {
        try self.read(file.name, at: offset, count: count)
    }

    func list(_ prefix: String) throws(BackupError) -> [BackupFile] { try self.files.list(prefix) }
    func stat(_ name: String) throws(BackupError) -> BackupFile? { try self.files.stat(name) }
    func put(_ name: String, _ bytes: [UInt8], if condition: PutCondition) throws(BackupError) -> BackupFile {
        throw self.denial
    }
    func upload(_ name: String) throws(BackupError) -> any BackupUpload { throw self.denial }
    func remove(_ names: [String]) throws(BackupError) { throw self.denial }
    func freeBytes() -> Int64? { nil }
    func sweep() throws(BackupError) {}
}

/// The directory `/bucket` as the bucket `etcd`.
private struct DirectoryBucket: BackupStores {
    let disk: any Disk
    var place: S3Location?
    /// The error for each prefix that cannot be read.
    var failures: [String: BackupError.Code] = [:]
    /// The only prefix whose objects can be read, as under the documented IAM policy; nil for all.
    var readablePrefix: String?
    var log = ListLog()

    func files(of place: BackupLocation) throws(BackupError) -> any BackupFiles {
        Issue.record("\(place.path) would be read with this cluster's credentials from now on")
        throw BackupError(.refused, "not for a search")
    }

    func files(at uri: String) throws(BackupError) -> (files: any BackupFiles, name: String) {
        guard let place else { throw BackupError(.denied, "no credentials") }
        if let code = self.failures[place.prefix] { throw BackupError(code, "\(uri) failed") }
        let path = place.prefix.isEmpty ? "/bucket" : "/bucket/\(place.prefix)"
        let files = PrefixFiles(
            files: DirectoryFiles(path: path, disk: self.disk), path: path,
            mayRead: self.readablePrefix == nil || self.readablePrefix == place.prefix, log: self.log)
        return (files, String(uri.dropFirst(place.uri.count + 1)))
    }

    func reading(bucketOf place: S3Location) -> any BackupStores {
        var bucket = self
        bucket.place = place
        return bucket
    }
}

@Suite("The search for backups that no cluster accounts for")
struct OrphanFinderTests {
    private static let fixed = "{directory: {path: /mnt/store}}"
    private static let bucket = "{s3: {bucket: etcd}}"

    @Test("It finds those of the same name or namespace, in the same store and in default stores", arguments: [true, false])
    func similar(isFixed: Bool) async throws {
        let (site, store) = (Site(), isFixed ? Self.fixed : nil)
        var expected: [String] = []
        for key in ["shop/orders", "default/former", "shop/billing"] {
            let lost = try site.cluster(key, store: store)
            try await site.backUp(lost)
            if key != "shop/billing" { expected.insert("\(key) in \(ClusterPaths(lost).backups.path)", at: 0) }
        }
        var new = try site.cluster("default/orders", store: store)
        #expect(await site.orphans(of: new) == expected)
        guard case .finished(let found)? = await site.search(for: new) else { return }
        #expect(found.allSatisfy { ($0.timeline != nil) == isFixed })
        new.spec.bootstrap = nil
        #expect(await site.search(for: new) == nil)
    }

    @Test("It looks beside a store only if the path has the name or the namespace, also beside a copy")
    func paths() async throws {
        let site = Site()
        try await site.backUp(try site.cluster("default/former"), to: "/mnt/etcd-former/backups")
        let expected = ["default/former in /mnt/etcd-former/backups"]
        let named = "{directory: {path: /mnt/etcd-orders/backups}}"
        #expect(await site.orphans(of: try site.cluster("default/orders", store: named)) == expected)
        #expect(await site.orphans(of: try site.cluster("default/orders", copy: named)) == expected)
        #expect(await site.orphans(of: try site.cluster("default/order", store: named)) == [])
    }

    @Test("A cluster accounts for its backups until it is deleted, and for those that it was restored from")
    func accounted() async throws {
        let site = Site()
        var first = try site.cluster("default/first")
        let snapshot = try await site.backUp(first)
        let (new, expected) = (try site.cluster("default/second"), ["default/first in /srv/backups/first"])
        #expect(await site.orphans(of: new, among: [first]) == [])
        #expect(await site.orphans(of: new, among: [try site.cluster("default/first", store: Self.fixed)]) == [])
        first.metadata.deletionTimestamp = site.clock.now()
        #expect(await site.orphans(of: new, among: [first]) == expected)
        try await site.store(at: "/srv/backups/first").release(ClusterPaths(first).snapshotOwner)
        guard case .finished(let found)? = await site.search(for: new) else { throw TestSupportError("no result") }
        #expect(found.map(\.uid) == [first.metadata.uid] && found.map(\.cluster) == ["default/first"])

        var renamed = try site.cluster("default/renamed")
        renamed.status.lastRestore = LastRestore(name: "", startRevision: 1)
        renamed.status.lastRestore?.sourceClusterID = snapshot.labels.clusterID
        #expect(await site.orphans(of: new, among: [renamed]) == [])
    }

    @Test("A cluster that has backups under its own name is left to the other rules")
    func ownBackups() async throws {
        let site = Site()
        for key in ["default/orders", "default/former"] { try await site.backUp(try site.cluster(key)) }
        #expect(await site.orphans(of: try site.cluster("default/orders")) == [])
    }

    @Test("With bootstrap.restore, it reports the restores that have run, except for a deleted clone of an existing cluster")
    func restoreHistory() async throws {
        let site = Site()
        let earlier = try site.cluster("shop/sales", store: Self.bucket)
        try await site.backUp(earlier, to: "/bucket/shop/sales") { labels in
            labels.completedRestores = ["f1"]
            labels.ancestorClusterIDs = ["a1"]
        }
        func history(of key: String = "default/sales", among others: [EtcdCluster]) async throws -> [String]? {
            let copy = key == "shop/sales" ? Self.bucket : nil
            var new = try site.cluster(key, store: copy == nil ? Self.bucket : nil, copy: copy)
            new.spec.bootstrap?.restore = RestoreSource(from: "s3://etcd/shop/orders")
            let finder = site.finder(in: DirectoryBucket(disk: site.disk))
            guard case .finished(let found)? = await site.search(for: new, among: others, with: finder) else { return nil }
            return found.first?.completedRestores
        }
        var source = try site.cluster("shop/orders")
        source.status.clusterID = "a1"
        #expect(try await history(among: [source]) == ["f1"])
        #expect(try await history(of: "shop/sales", among: []) == ["f1"], "its own backups in a copy")
        try await site.store(at: "/bucket/shop/sales").release(ClusterPaths(earlier).snapshotOwner)
        #expect(try await history(among: []) == ["f1"])
        #expect(try await history(among: [source]) == [])
    }

    @Test("Another controller's cluster is recognized by a new backup, and not by a clock that was ahead")
    func otherController() async throws {
        let site = Site()
        let (new, other) = (try site.cluster("default/orders"), try site.cluster("default/other"))
        site.clock.advance(by: .seconds(60))
        try await site.backUp(other)
        let finder = site.finder()
        for _ in 0..<2 {
            #expect(await site.orphans(of: new, with: finder)?.count == 1)
            site.clock.advance(by: .seconds(600))
        }
        try await site.backUp(other)
        #expect(await site.orphans(of: new, with: finder) == [])
    }

    @Test("In a bucket, it waits for a prefix that does not respond, but not for one that it may not read")
    func inBucket() async throws {
        let site = Site()
        for key in ["shop/orders", "default/former", "shop/billing"] {
            try await site.backUp(try site.cluster(key), to: "/bucket/\(key)")
        }
        let new = try site.cluster("default/orders", store: Self.bucket)
        func finder(_ failures: [String: BackupError.Code]) -> OrphanFinder {
            site.finder(in: DirectoryBucket(disk: site.disk, failures: failures))
        }
        let expected = ["default/former in s3://etcd/default/former", "shop/orders in s3://etcd/shop/orders"]
        #expect(await site.orphans(of: new, with: finder([:])) == expected)
        #expect(await site.orphans(of: new, with: finder(["": .denied])) == [expected[0]])
        #expect(await site.search(for: new, with: finder(["": .unavailable])) == .failed("s3://etcd failed"))
    }

    @Test("It skips a prefix that its credentials can list but not read")
    func listOnly() async throws {
        let site = Site()
        try await site.backUp(try site.cluster("default/former"), to: "/bucket/default/former")
        let finder = site.finder(in: DirectoryBucket(disk: site.disk, readablePrefix: "default/orders"))
        #expect(await site.orphans(of: try site.cluster("default/orders", store: Self.bucket), with: finder) == [])
    }

    @Test("It lists no store that is in use, and an empty folder again only before the cluster starts")
    func requests() async throws {
        let site = Site()
        let (used, lost) = (try site.cluster("default/used", store: Self.bucket), try site.cluster("default/lost"))
        try await site.backUp(used, to: "/bucket/default/used")
        try await site.backUp(lost, to: "/bucket/default/lost")
        try DirectoryFiles(path: "/bucket", disk: site.disk).put("default/late/notes", [1], if: .always)
        let (new, bucket) = (try site.cluster("default/orders", store: Self.bucket), DirectoryBucket(disk: site.disk))
        let finder = site.finder(in: bucket)
        for isFirst in [true, false] {
            #expect(await site.orphans(of: new, among: [used], with: finder) == ["default/lost in s3://etcd/default/lost"])
            let listed = bucket.log.take()
            #expect(!listed.contains("/bucket/default/used/") && listed.contains("/bucket/default/late/") == isFirst)
            site.clock.advance(by: .seconds(600))
        }
        try await site.backUp(try site.cluster("default/late"), to: "/bucket/default/late")
        #expect(await site.orphans(of: new, among: [used, lost], with: finder) == ["default/late in s3://etcd/default/late"])
    }

    @Test("It examines every folder, however many there are")
    func manyFolders() async throws {
        let site = Site()
        try await site.backUp(try site.cluster("default/zebra"))
        for number in 0..<2001 { try site.disk.makeDirectory("/srv/backups/folder-\(number)") }
        #expect(await site.orphans(of: try site.cluster("default/orders")) == ["default/zebra in /srv/backups/zebra"])
    }

    @Test("A permission that cannot be checked fails the search, without naming the store", arguments: [true, false])
    func uncheckedPermission(failsFirst: Bool) async throws {
        let site = Site()
        try await site.backUp(try site.cluster("shop/former"))
        let finder = site.finder { path, use, _ in SourceRefusal(path, isCheckFailure: (use == .search) == failsFirst) }
        guard case .failed(let cause)? = await site.search(for: try site.cluster("shop/orders"), with: finder) else {
            throw TestSupportError("the search did not fail")
        }
        #expect(cause.contains("cannot be checked") && !cause.contains("former"))
    }

    @Test("A tenant learns only of backups that it may read, or that its own namespace wrote")
    func tenants() async throws {
        let site = Site()
        for key in ["bank/orders", "mail/orders", "shop/former", "shared/orders"] {
            try await site.backUp(try site.cluster(key))
        }
        // Another tenant's store, whose files claim to be this namespace's.
        try await site.backUp(try site.cluster("shop/forged"), to: "/srv/backups/bank.forged")
        let finder = site.finder { path, use, _ in
            let isPermitted = use == .search ? path.contains("/shared.") : !path.contains("/bank.")
            return isPermitted ? nil : SourceRefusal("no")
        }
        let expected = ["shared/orders in /srv/backups/shared.orders", "shop/former in /srv/backups/shop.former"]
        #expect(await site.orphans(of: try site.cluster("shop/orders"), with: finder) == expected)
    }

    @Test("The backups of a cluster that has another name and is still backed up are not removed", arguments: [true, false])
    func removal(isRunning: Bool) async throws {
        let site = Site()
        let former = try site.cluster("default/former", store: Self.fixed)
        let old = try await site.backUp(former)
        var new = try site.cluster("default/orders", store: Self.fixed)
        new.spec.backup?.supersedes = former.metadata.uid
        new.status.lastRestore = LastRestore(name: "", startRevision: 1)
        new.status.lastRestore?.sourceClusterID = old.labels.clusterID
        try await site.backUp(new)
        if isRunning { try await site.backUp(former) }
        #expect(await (site.refusal(toRemove: old, for: new) != nil) == isRunning)
    }

    @Test("Nor are those of one whose controller may only be down", arguments: ["default/other", "shop/orders"])
    func removalWithoutData(key: String) async throws {
        let site = Site()
        let other = try site.cluster(key, store: Self.fixed)
        let old = try await site.backUp(other)
        var new = try site.cluster("default/orders", store: Self.fixed)
        new.spec.backup?.supersedes = other.metadata.uid
        try await site.backUp(new)
        #expect(await site.refusal(toRemove: old, for: new)?.contains("was never deleted") == true)

        // After a second restore, only the manifests of the first timeline name the source.
        try await site.backUp(new) { $0.ancestorClusterIDs = [old.labels.clusterID] }
        #expect(await site.refusal(toRemove: old, for: new) == nil)

        var successor = other
        successor.metadata.uid = "successor"
        successor.spec.backup?.supersedes = other.metadata.uid
        #expect(await site.refusal(toRemove: old, for: successor) == nil)
    }

    @Test("Nor are those of a cluster that exists, is hibernated, or was created again, however long ago they were written")
    func removalBesideOwner() async throws {
        let site = Site()
        let prod = try site.cluster("default/prod", store: Self.fixed)
        var old = try await site.backUp(prod)
        let clone = try site.cluster("default/clone", store: Self.fixed)
        try await site.backUp(clone)
        var recreated = prod
        recreated.metadata.uid = "re-created"
        for owner in [prod, recreated] {
            #expect(await site.refusal(toRemove: old, for: clone, among: [owner])?.contains("that cluster exists") == true)
        }
        let files = DirectoryFiles(path: "/mnt/store", disk: site.disk)
        try HibernationRecord(clusterID: old.labels.clusterID, raftIndex: 9, since: site.clock.now()).write(
            of: "prod", to: files)
        #expect(await site.refusal(toRemove: old, for: clone)?.contains(".hibernation.prod.json") == true)

        try await site.store(at: "/mnt/store").release(ClusterPaths(prod).snapshotOwner)
        old.labels.mark(as: "default/prod")
        #expect(await site.refusal(toRemove: old, for: clone, among: [recreated])?.contains("that cluster exists") == true)
        #expect(await site.refusal(toRemove: old, for: clone) == nil)
    }
}

@Suite("The deletion of an external cluster's writer")
struct StoreReleaseTests {
    @Test("The backups become a predecessor's only if the store lists no other host", arguments: [["a"], ["a", "b"]])
    func release(hosts: [String]) async throws {
        let site = Site()
        var cluster = try site.cluster("default/cp", store: "{directory: {path: /mnt/store}}")
        cluster.spec.external = ExternalSpec()
        cluster.status.backup.writer = BackupWriter(uid: cluster.metadata.uid, term: 0, host: "a", isPassive: false)
        try await site.backUp(cluster)
        let paths = ClusterPaths(cluster)
        let owner = paths.snapshotOwner
        let files = DirectoryFiles(path: paths.backups.path, disk: site.disk)
        for host in hosts {
            var lease = WriterLease(owner: StoreWriter(cluster: owner.key, uid: owner.uid), holder: host, host: host)
            lease.access = .quorum
            var candidate = WriterElection.Candidate(lease, role: nil)
            candidate.cluster = ClusterFingerprint(clusterID: "c1")
            var election = WriterElection()
            try election.step(candidate, in: files, at: .zero)
        }
        let others: [String] = try StoreRecord.read(of: owner.key, in: files).otherHosts.map(\.name)
        try #require(others == Array(hosts.dropFirst()))

        let store = site.store(at: paths.backups.path)
        let environment = StoreEnvironment(
            store: { _ in store }, buckets: nil, archives: LogArchives(disk: site.disk, clock: site.clock), disk: site.disk)
        let access = StoreAccess(environment, workers: WorkerGroup(Scheduler(clock: site.clock, isInline: true))) { _ in }
        try await access.releaseStore(of: cluster, paths, LifecycleMembers())
        let marks: [String] = try await store.list().snapshots.map(\.labels.uid)
        #expect(marks == [others.isEmpty ? owner.key : owner.uid])
    }
}
