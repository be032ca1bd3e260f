import Backups
import Platform
import Resources
import Runtimes
import Testing

@testable import ClusterState
@testable import Planning
@testable import PlanningTestSupport

@Suite("Applying the same manifests again")
struct InitialDataTests {
    /// A cluster of one that was restored to revision 10 by `request`, and has written up to 20 since, with a snapshot.
    private static func recovered(by request: Request) -> Play {
        var play = Play(replicas: 1) { $0.backup = BackupSpec.onRequest }
        #expect(play.run { $0.isSettled })
        Self.write(upTo: 10, snapshot: "early", &play)
        let source = RestoreSource(from: play.model.snapshots.first?.uri)
        if request == .bootstrap {
            play = Self.recreated(play, retainsData: false) { $0.restore = source }
        } else {
            Self.request(source, in: &play)
        }
        #expect(play.run { $0.isSettled && $0.status.lastRestore != nil && $0.requests.restores.isEmpty })
        Self.write(upTo: 20, snapshot: "late", &play)
        return play
    }

    @Test func fromNamesAnEtcdSnapshot() throws {
        var play = Play(replicas: 1) { $0.backup = BackupSpec.onRequest }
        #expect(play.run { $0.isSettled })
        Self.write(upTo: 10, snapshot: "early", &play)
        Self.write(upTo: 20, snapshot: "late", &play)
        let early = try #require(play.model.snapshots.first { $0.name == "early" })
        var status = EtcdSnapshotStatus()
        status.phase = .succeeded
        status.artifact = early.artifact
        play.requests.namedSnapshots["late"] = status
        Self.request(RestoreSource(from: "late"), in: &play)
        #expect(play.run { $0.requests.restores.first?.status.report?.artifact?.uri == early.uri })
        #expect(play.run { $0.isSettled && $0.status.lastRestore != nil })
    }

    @Test(
        "A name without an EtcdSnapshot is read as a path, unless the location policy refused that", arguments: [true, false])
    func fromPath(isRefused: Bool) {
        var play = Play(replicas: 1) { $0.backup = BackupSpec.onRequest }
        #expect(play.run { $0.isSettled })
        Self.write(upTo: 10, snapshot: "backups", &play)
        Self.request(RestoreSource(from: "backups"), in: &play)
        play.requests.restores[0].metadata.annotations[RestoreSource.refusedPathAnnotation] = isRefused ? "backups" : nil
        let decision = decide(play.input)
        var path: String?
        if case .resolveTarget(let query)? = decision.action { path = query.from }
        #expect(path == (isRefused ? nil : "backups"))
        #expect(decision.restores.contains { $0.status.phase == .failed } == isRefused)
    }

    @Test("The WALs of an adopted cluster are not known to begin with an empty store", arguments: [true, false])
    func adoptedOrigin(isAdopted: Bool) {
        var play = Play(replicas: 1) { $0.backup = BackupSpec.onRequest }
        #expect(play.run { $0.isSettled })
        Self.write(upTo: 10, snapshot: "backups", &play)
        if isAdopted {
            var adoption = AdoptionStatus(source: AdoptSpec())
            adoption.completedAt = play.input.now
            play.cluster.status.adoption = adoption
        }
        Self.request(RestoreSource(from: "backups"), in: &play)
        var wasAdopted: Bool?
        if case .resolveTarget(let query)? = decide(play.input).action { wasAdopted = query.wasAdopted }
        #expect(wasAdopted == isAdopted)
    }

    @Test("A reused snapshot name fails, unless the cluster was re-created too", arguments: [true, false])
    func reusedName(isClusterNew: Bool) {
        var play = Play(replicas: 1) { $0.backup = BackupSpec.onRequest }
        play.cluster.metadata.creationTimestamp = play.now
        #expect(play.run { $0.isSettled })
        Self.write(upTo: 10, snapshot: "gate", &play)
        play.now = play.now + .seconds(5)
        if isClusterNew { play.cluster.metadata.creationTimestamp = play.now }
        play.requestSnapshot("gate")
        play.requests.snapshots[0].metadata.creationTimestamp = play.now
        let request = decide(play.input).snapshots.first { $0.metadata.name == "gate" }
        #expect(request?.readiness.reason == (isClusterNew ? "Succeeded" : "AlreadyExists"))
    }

    enum Request { case bootstrap, object }

    private static func write(upTo revision: Int64, snapshot: String, _ play: inout Play) {
        #expect(play.run { $0.requests.snapshots.isEmpty })
        for _ in (play.model.agreements.last?.revision ?? 0)..<revision { play.model.put() }
        play.requestSnapshot(snapshot)
        #expect(play.run { $0.requests.snapshots.isEmpty && $0.isSettled })
    }

    private static func request(_ source: RestoreSource, named name: String = "back", in play: inout Play) {
        var restore = EtcdRestore(metadata: ObjectMeta(name: name), spec: EtcdRestoreSpec(clusterRef: "orders"))
        restore.metadata.creationTimestamp = play.now
        (restore.spec.source, restore.spec.approved) = (source, true)
        play.requests.restores.append(restore)
    }

    /// A new object for the same cluster. If the old one was lost, its snapshots keep its uid.
    private static func recreated(
        _ old: Play, retainsData: Bool, wasLost: Bool = false, _ change: (inout BootstrapSpec) -> Void = { _ in }
    ) -> Play {
        var bootstrap = old.cluster.spec.bootstrap ?? BootstrapSpec()
        change(&bootstrap)
        var play = Play(replicas: 1) { ($0.backup, $0.bootstrap) = (BackupSpec.onRequest, bootstrap) }
        (play.model, play.now) = (old.model, old.now + .seconds(60))
        play.model.change("orders-1") { $0.pid = nil }
        if retainsData { play.recordedRestores = old.status.completedRestores } else { play.model.nodes = [] }
        if wasLost {
            play.cluster.metadata.uid = "new"
            play.lostUID = old.cluster.metadata.uid
        }
        return play
    }

    private static func obstacle(_ play: Play) -> String {
        play.status.blocked.first { $0.action == "Bootstrap" }.map { "\($0.reason); \($0.unblockedWhen)" } ?? ""
    }

    @Test("A leftover bootstrap.restore does not replace retained data, unless its requestID changes")
    func leftoverBootstrap() {
        let old = Self.recovered(by: .bootstrap)
        var same = Self.recreated(old, retainsData: true)
        #expect(!Planner.plan(same.input).steps.contains { $0.action.hasPrefix("Restore") })
        #expect(same.run { $0.isSettled })
        #expect(same.model.agreements.last?.revision == 20 && same.model.movedAside.isEmpty)
        #expect(same.events.contains { $0.reason == "BootstrapRestoreIgnored" })
        #expect(same.status.completedRestores == old.status.completedRestores)

        var changed = Self.recreated(old, retainsData: true) { $0.restore?.requestID = "2" }
        #expect(changed.run { $0.isSettled })
        #expect(changed.model.agreements.last?.revision == 10 && changed.status.completedRestores.count == 2)
    }

    @Test("A restore that an earlier version ran for the spec counts as run")
    func earlierVersion() throws {
        var play = Self.recovered(by: .bootstrap)
        let history = play.status.completedRestores
        play.cluster.status.completedRestores = []
        let decoded = try EtcdCluster(json: play.cluster.json())
        #expect(decoded.status.completedRestores == history && history.count == 1)
    }

    @Test("After a loss, a leftover bootstrap.restore waits for a decision, and with mode Auto gives way to newer backups")
    func leftoverAfterLoss() {
        let old = Self.recovered(by: .bootstrap)
        var play = Self.recreated(old, retainsData: false, wasLost: true)
        play.step(for: .seconds(30))
        #expect(play.actions.isEmpty && Self.obstacle(play).contains("requestID"), "\(Self.obstacle(play))")
        play.cluster.spec.bootstrap?.mode = .auto
        let summary = Planner.plan(play.input).summary
        #expect(
            summary.contains("it is ignored. The plan assumes that \(ClusterPaths(play.cluster).backups.path) can"),
            "\(summary)")
        #expect(play.run { $0.isSettled })
        #expect(play.model.agreements.last?.revision == 20)
    }

    @Test(
        "With mode Auto, a bootstrap.restore waits if it has run under another name or namespace",
        arguments: ["shop/orders", "default/former"])
    func leftoverUnderAnotherKey(key: String) throws {
        func input(_ source: RestoreSource, hasRun: Bool = true, timeline: String? = nil) -> DecisionInput {
            var bootstrap = BootstrapSpec()
            bootstrap.mode = .auto
            bootstrap.restore = source
            var input = Play(replicas: 1) { ($0.backup, $0.bootstrap) = (BackupSpec.onRequest, bootstrap) }.input
            var (earlier, ran) = (input.cluster, source)
            earlier.metadata.namespace = String(key.split(separator: "/")[0])
            earlier.metadata.name = String(key.split(separator: "/")[1])
            ran.requestID = nil
            var orphan = OrphanedBackups(
                store: "s3://etcd/\(key)", cluster: key, uid: "u1", takenAt: input.now, timeline: timeline)
            if hasRun { orphan.completedRestores = [ran.fingerprint(named: "", for: earlier)] }
            input.observed.orphanSearch = .finished([orphan])
            return input
        }
        func restores(_ input: DecisionInput) -> Bool { decide(input).action?.name == "ResolveTarget" }
        var source = RestoreSource(from: "s3://etcd/shop/first")
        let decision = decide(input(source))
        let available = try #require(decision.status.conditions[.available])
        #expect(decision.action == nil && available.reason == "ExistingBackups")
        #expect(available.message.contains("restore.from: s3://etcd/\(key)") && available.message.contains("requestID"))
        #expect(decision.status.backup.findings.contains { $0.severity == .critical && $0.reason == "ExistingBackups" })
        let plan = Planner.plan(input(source))
        #expect(plan.steps.isEmpty && plan.summary.contains(key) && !plan.summary.contains("assumes"), "\(plan.summary)")

        // A clone, and the remedies.
        #expect(restores(input(source, hasRun: false)))
        #expect(Planner.plan(input(source, hasRun: false)).summary.contains("assumes that s3://etcd/shop/first can"))
        source.requestID = "again"
        #expect(restores(input(source)))
        source = RestoreSource(from: "s3://etcd/\(key)")
        #expect(restores(input(source)))
        source.options.timeline = "a1"
        #expect(restores(input(source, timeline: "a1")) && !restores(input(source, timeline: "b2")))

        var unsearched = input(source)
        unsearched.observed.orphanSearch = .failed("no response")
        #expect(!restores(unsearched))
        source = RestoreSource(from: ClusterPaths(unsearched.cluster).backups.path)
        unsearched.cluster.spec.bootstrap?.restore = source
        #expect(restores(unsearched))
    }

    @Test("A finished EtcdRestore that is created again is refused, in every state of the cluster", arguments: 0..<3)
    func recreatedRequest(state: Int) {
        let old = Self.recovered(by: .object)
        var play = state == 0 ? old : Self.recreated(old, retainsData: state == 1, wasLost: state == 2) { $0.mode = .auto }
        var source = RestoreSource(from: old.model.snapshots.first?.uri)
        Self.request(source, in: &play)
        #expect(play.run { $0.isSettled && $0.requests.restores.isEmpty })
        #expect(play.model.agreements.last?.revision == 20)
        let cause = state == 0 ? "has already run" : "left over"
        #expect(play.events.contains { $0.reason == "RecoveryRefused" && $0.message.contains(cause) })

        source.requestID = play.cluster.metadata.uid
        Self.request(source, in: &play)
        #expect(play.run { $0.isSettled && $0.requests.restores.isEmpty })
        #expect(play.model.agreements.last?.revision == 10)
    }

    @Test("Mode Auto starts empty, resumes on retained data, or restores the latest point")
    func automatic() {
        var first = Play(replicas: 1) {
            $0.backup = BackupSpec.onRequest
            $0.bootstrap = BootstrapSpec()
            $0.bootstrap?.mode = .auto
        }
        #expect(first.run { $0.isSettled } && first.status.lastRestore == nil)
        Self.write(upTo: 10, snapshot: "s", &first)
        first.model.put()

        var resumed = Self.recreated(first, retainsData: true)
        #expect(resumed.run { $0.isSettled } && resumed.model.agreements.last?.revision == 11)
        for wasLost in [true, false] {
            var restored = Self.recreated(first, retainsData: false, wasLost: wasLost)
            #expect(Planner.plan(restored.input).steps.contains { $0.action.hasPrefix("Restore") })
            #expect(restored.run { $0.isSettled } && restored.model.agreements.last?.revision == 10)
            let questions = restored.actions.compactMap { if case .resolveTarget(let question) = $0 { question } else { nil } }
            #expect(ClusterPaths(restored.cluster).snapshotOwner.predecessorUID == first.cluster.metadata.uid)
            #expect(questions.map(\.includesLaterWrites) == [true])
            #expect(!restored.events.contains { $0.type == .warning }, "\(restored.events)")
        }
    }

    @Test("Mode Auto creates nothing while the data may be somewhere that it cannot read", arguments: 0..<6)
    func undecided(obstacle: Int) {
        let play = Self.recreated(Self.recovered(by: .object), retainsData: false) { $0.mode = .auto }
        var input = play.input
        #expect(decide(input).action != nil)
        switch obstacle {
        case 0:
            input.observed.snapshots = nil
            input.observed.storeTrouble = BackupStoreProblem(
                BackupError(.unavailable, "no bucket", isLasting: true), since: input.now)
        case 1: input.observed.storeTrouble = BackupStoreProblem(BackupError(.denied, "no key"), since: input.now)
        case 2: input.observed.snapshots?.damaged = ["s": "its manifest cannot be read"]
        case 4: input.observed.snapshots?.conflict = .unknown("403")
        case 3: input.observed.strangers = ["/data/orders-1 belongs to cluster default/orders"]
        default:
            input.observed.hosts = [Host(name: "a")]
            input.observed.hosts[0].isReady = false
        }
        let decision = decide(input)
        #expect(decision.action == nil && decision.status.operation == nil)
        #expect(decision.status.blocked.contains { $0.action == "Bootstrap" })
    }

    @Test(
        "A lost cluster is not restored while only its controller may be lost, and that is reported", arguments: [true, false])
    func forgottenMembers(isOnHosts: Bool) {
        let play = Self.recreated(Self.recovered(by: .object), retainsData: false, wasLost: true) { $0.mode = .auto }
        var input = play.input
        if isOnHosts {
            input.cluster.spec.runtime.hosts = HostsSpec()
            input.observed.hosts = []
        } else {
            input.observed.strangers = ["/data/orders-1 belongs to cluster default/orders"]
        }
        let decision = decide(input)
        #expect(decision.action == nil && decision.status.operation == nil && decision.status.token == nil)
        let finding = decision.status.backup.findings.first
        #expect(finding?.reason == "ExistingBackups" && finding?.message.contains("quorate run --recover") == true)

        input.observed.hosts = isOnHosts ? [Host(name: "a")] : []
        input.observed.strangers = []
        #expect(decide(input).action != nil)

        guard isOnHosts else { return }
        input.observed.hosts.append(Host(name: "b"))
        input.observed.hosts[1].isReady = false
        #expect(decide(input).action == nil)
        input.observed.hosts[1].isDeleted = true
        #expect(decide(input).action != nil)
    }

    @Test("A leftover request waits while the store cannot tell whether it has run", arguments: [true, false])
    func unknownHistory(isListed: Bool) {
        var play = Self.recreated(Self.recovered(by: .bootstrap), retainsData: false, wasLost: true)
        Self.request(RestoreSource(from: "/old.snapshot"), in: &play)
        var input = play.input
        if isListed {
            input.observed.snapshots?.others = []
            input.observed.snapshots?.conflict = .unknown("403")
        } else {
            input.observed.snapshots = nil
            input.observed.storeTrouble = BackupStoreProblem(BackupError(.denied, "403"), since: input.now)
        }
        let decision = decide(input)
        #expect(decision.action == nil && decision.status.blocked.contains { $0.action == "Bootstrap" })
    }

    @Test("A leftover supersedes does not make mode Auto ignore the backups of a later cluster")
    func leftoverSupersedes() {
        var play = Self.recreated(Self.recovered(by: .object), retainsData: false) { $0.mode = .auto }
        play.cluster.spec.backup?.supersedes = "ancient"
        var input = play.input
        var ancient = play.model.snapshots[0]
        ancient.labels.uid = "ancient"
        input.observed.snapshots?.others = [ancient]
        #expect(decide(input).action?.name == "ResolveTarget")
    }

    @Test("A bootstrap.restore without from uses the backups of a lost cluster of the same name")
    func lostClusterWithoutFrom() throws {
        var source = RestoreSource()
        source.isEndOfArchive = true
        let play = Self.recreated(Self.recovered(by: .object), retainsData: false, wasLost: true) { $0.restore = source }
        let newest = try #require(play.model.snapshots.last)
        var snapshots: [String] = []
        if case .resolveTarget(let query)? = decide(play.input).action { snapshots = query.snapshots.map(\.uri) }
        #expect(snapshots.last == newest.uri)
    }

    @Test("Mode Auto does not start empty over files that may be backups", arguments: ["snapshot.db", "lost+found"])
    func foreignFiles(name: String) {
        var bootstrap = BootstrapSpec()
        bootstrap.mode = .auto
        let play = Play(replicas: 1) { ($0.backup, $0.bootstrap) = (BackupSpec.onRequest, bootstrap) }
        var input = play.input
        input.observed.snapshots?.foreign = [name]
        #expect(decide(input).status.blocked.contains { $0.reason.contains(name) } == (name != "lost+found"))
    }

    @Test(
        "Mode Auto waits only for a copy that has more entries and ends much later",
        arguments: [(600, 5, true), (2, 5, false), (600, 0, false)])
    func copyAhead(seconds: Int, entries: Int, waits: Bool) throws {
        var play = Self.recreated(Self.recovered(by: .object), retainsData: false, wasLost: true) { $0.mode = .auto }
        play.cluster.spec.backup?.copies = [BackupCopySpec(name: "offsite")]
        var input = play.input
        let newest = try #require(play.model.snapshots.last)
        var segment = SegmentSummary(
            directory: "/copy", name: "a.wal", clusterID: newest.labels.clusterID, after: 0,
            last: newest.lastEntry + UInt64(entries))
        segment.times = newest.labels.takenAt...(newest.labels.takenAt + .seconds(seconds))
        var copy = CopyObservation(name: "offsite")
        copy.observedSince = input.now
        input.observed.copies = [copy]
        #expect(decide(input).action == nil)
        input.observed.copies[0].failure = BackupStoreProblem(BackupError(.unavailable, "it is down"))
        #expect(decide(input).action?.name == "ResolveTarget")
        copy.snapshots = input.observed.snapshots
        copy.archives.segments = [segment]
        input.observed.copies = [copy]
        #expect(decide(input).action?.name == (waits ? nil : "ResolveTarget"))
    }

    @Test("The history keeps the newest 100 requests, and merging it again changes nothing")
    func bounded() {
        let (older, newer) = ((0..<80).map(String.init), (60..<140).map(String.init))
        let merged = RestoreHistory(older, newer).fingerprints
        #expect(merged == (40..<140).map(String.init) && RestoreHistory(merged, newer).fingerprints == merged)
    }
}
