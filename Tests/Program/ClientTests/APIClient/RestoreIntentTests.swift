internal import CLITestSupport
internal import Platform
internal import Resources
internal import Testing

@testable import Client

@Suite("What a person means with restore --approve")
struct RestoreIntentTests {
    private static let moment = RestoreSource(target: .revision(7))

    private static func restore(
        _ name: String, age: Int, _ phase: RestorePhase, of source: RestoreSource = RestoreSource(), isApproved: Bool = true,
        reason: String = ""
    ) -> EtcdRestore {
        var restore = EtcdRestore(metadata: ObjectMeta(name: name), spec: EtcdRestoreSpec(clusterRef: "orders"))
        restore.metadata.creationTimestamp = Samples.now - .seconds(age)
        (restore.spec.source, restore.spec.approved) = (source, isApproved)
        (restore.status.phase, restore.status.reason) = (phase, reason)
        if restore.isOver { restore.status.completedAt = Samples.now - .seconds(age - 1) }
        return restore
    }

    private static func wish(
        _ restores: [EtcdRestore], as source: RestoreSource = RestoreSource(), ago: TimeSpan? = nil,
        snapshots: [EtcdSnapshot] = [], _ change: (inout EtcdCluster) -> Void = { _ in }
    ) -> String {
        var cluster = Samples.cluster()
        change(&cluster)
        let wish = RestoreIntent.read(
            source, ago: ago, of: cluster, restores: restores, snapshots: snapshots, now: Samples.now)
        switch wish {
        case .plan(let restore): return "plan \(restore.metadata.name)"
        case .underWay(let restore): return "under way \(restore.metadata.name)"
        case .done(let restore): return "done \(restore.metadata.name)"
        case .unclear(let restore): return "unclear \(restore.metadata.name)"
        case .late(let restore): return "late \(restore.metadata.name)"
        case .new: return "new"
        }
    }

    @Test("The same order is one order, while it is under way and just after")
    func same() {
        #expect(Self.wish([]) == "new")
        #expect(Self.wish([Self.restore("a", age: 9, .restoring)]) == "under way a")
        #expect(Self.wish([Self.restore("a", age: 9, .succeeded)]) == "done a")
        #expect(Self.wish([Self.restore("a", age: 9, .failed)]) == "new", "it was not done")
        #expect(Self.wish([Self.restore("a", age: 700, .succeeded)]) == "new", "that was another day's")
        #expect(Self.wish([Self.restore("a", age: 9, .succeeded)], as: Self.moment) == "new", "that was another moment")
        #expect(Self.wish([Self.restore("a", age: 9, .succeeded, of: Self.moment)], as: Self.moment) == "done a")
    }

    @Test("--to-end means the end as it is now, and not that of an earlier preview")
    func movingEnd() {
        var source = RestoreSource()
        source.isEndOfArchive = true
        var plan = Self.restore("a", age: 99, .awaitingApproval, of: source, isApproved: false)
        plan.status.basis = RestoreBasis(clusterID: "1", isQuorate: true, survivors: [])
        #expect(Self.wish([plan], as: source) == "new")
        var lossless = plan
        lossless.status.report = RestoreResult(
            artifact: nil, lastSeenRevision: 0, possiblyLost: nil, summary: "", movedAside: [])
        lossless.status.report?.keepsAllWrites = true
        #expect(Self.wish([lossless], as: source) == "plan a")
        plan.status.basis?.isQuorate = false
        #expect(Self.wish([plan], as: source) == "plan a")
    }

    @Test("It is a new wish once something happened: quorum was lost again, or somebody took a snapshot")
    func since() {
        let done = [Self.restore("a", age: 99, .succeeded)]
        #expect(
            Self.wish(done) {
                $0.status.phase = .quorumLost; $0.status.conditions[0].status = .false
            } == "new")
        #expect(Self.wish(done) { $0.status.conditions[0].lastTransitionTime = Samples.now - .seconds(5) } == "new")
        #expect(Self.wish([Self.restore("a", age: 99, .growing)]) { $0.status.phase = .quorumLost } == "new")
        var snapshot = EtcdSnapshot(metadata: ObjectMeta(name: "s"), spec: EtcdSnapshotSpec(clusterRef: "orders"))
        (snapshot.status.phase, snapshot.status.completedAt) = (.succeeded, Samples.now - .seconds(50))
        #expect(Self.wish(done, snapshots: [snapshot]) == "new")
        snapshot.metadata.labels[EtcdSnapshot.scheduleLabel] = "true"
        #expect(Self.wish(done, snapshots: [snapshot]) == "done a", "a schedule's own says nothing")
    }

    @Test("A plan that waits is approved by the words that it was asked for with; with --approve alone only if it is the last")
    func plans() {
        let (newest, other) = (
            Self.restore("newest", age: 60, .awaitingApproval, isApproved: false),
            Self.restore("other", age: 30, .awaitingApproval, of: Self.moment, isApproved: false)
        )
        #expect(Self.wish([newest]) == "plan newest")
        #expect(Self.wish([newest, other]) == "unclear other")
        #expect(Self.wish([newest, other], as: Self.moment) == "plan other")
        let expired = Self.restore("old", age: 900, .failed, of: Self.moment, isApproved: false, reason: "Expired")
        #expect(Self.wish([expired]) == "late old", "it may still be on the screen")
        #expect(Self.wish([expired], as: Self.moment) == "new", "the words say it all")
        let done = Self.restore("done", age: 9, .succeeded)
        #expect(Self.wish([newest, done]) == "done done", "the plan was of the cluster before")
        #expect(Self.wish([Self.restore("busy", age: 9, .stopping, of: Self.moment)]) == "unclear busy")
    }

    @Test("What was asked for with --to-time 2m is what it stood for then, when it is typed again")
    func ago() {
        let twoMinutes = TimeSpan(seconds: 120)
        func time(_ age: Int) -> RestoreSource { RestoreSource(target: .time(Samples.now - .seconds(age + 120))) }
        func restore(_ name: String, age: Int, _ phase: RestorePhase, isApproved: Bool = false) -> EtcdRestore {
            var restore = Self.restore(name, age: age, phase, of: time(age), isApproved: isApproved)
            restore.ago = twoMinutes
            restore.status.report = Samples.restore().status.report
            return restore
        }
        func wish(_ restores: [EtcdRestore], _ ago: TimeSpan? = twoMinutes) -> String {
            Self.wish(restores, as: time(0), ago: ago)
        }
        let plan = restore("plan", age: 40, .awaitingApproval)
        #expect(wish([plan]) == "plan plan")
        #expect(wish([plan, restore("newer", age: 20, .awaitingApproval)]) == "plan newer")
        #expect(wish([plan], nil) == "new", "a time says it all")
        #expect(wish([plan], TimeSpan(seconds: 300)) == "new", "so do other words")
        #expect(wish([restore("old", age: 900, .failed)]) == "late old", "the moment on the screen is shown again")
        #expect(wish([restore("busy", age: 9, .restoring, isApproved: true)]) == "under way busy")
        #expect(wish([restore("done", age: 9, .succeeded, isApproved: true)]) == "done done")
        #expect(wish([restore("done", age: 700, .succeeded, isApproved: true)]) == "new")
    }
}
