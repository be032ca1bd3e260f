import Backups
import ClusterState
import EtcdWire
import Platform
import Recovery
import Resources
import Testing

@testable import Planning

/// Plays `decide` against an external cluster of one member, whose owner can put it at any position.
struct ExternalPlay {
    var cluster = EtcdCluster(metadata: ObjectMeta(name: "cp"), spec: EtcdClusterSpec())
    var clusterID: UInt64 = 7
    var revision: Int64 = 900
    var raftIndex: UInt64 = 1000
    var raftTerm: UInt64 = 3
    var timelineEnd: TimelineEnd?
    var users: UserFingerprint?
    var election: ElectionObservation?
    var isRestoreUnrecorded = false
    var snapshots: [SnapshotManifest] = []
    var segments: [SegmentSummary] = []
    /// False while snapshots fail to arrive in the store.
    var storesSnapshots = true
    var events: [String] = []
    private var memory = ClusterMemory()
    private var requests = Requests()
    private var now = Timestamp(seconds: 1_800_000_000)
    private var count: Int64 = 0

    /// Takes a snapshot every minute, and keeps one.
    init() {
        self.cluster.metadata.uid = "0f3d"
        self.cluster.spec.external = ExternalSpec()
        self.cluster.spec.backup = BackupSpec.onRequest
        self.cluster.spec.backup?.schedule = "* * * * *"
        self.cluster.spec.backup?.retention = Retention(keepLast: 1)
        self.run()
    }

    var timelines: [String?] { self.snapshots.map { $0.labels.clusterID } }
    var isRaised: Bool { self.cluster.troubles.contains { $0.what == "Rolled back" } }

    var input: DecisionInput {
        var observed = ObservedCluster()
        observed.external = ExternalObservation()
        observed.external?.revision = self.revision
        observed.external?.users = self.users
        observed.external?.election = self.election
        observed.external?.isRestoreUnrecorded = self.isRestoreUnrecorded
        observed.alarms = []
        observed.membership = ObservedMembership(clusterID: self.clusterID, members: [Member(id: 1, name: "m1")])
        let status = StatusResponse(
            header: ResponseHeader(clusterID: self.clusterID, memberID: 1, revision: self.revision), version: "3.5.30",
            leader: 1,
            raftIndex: self.raftIndex, raftTerm: self.raftTerm, raftAppliedIndex: self.raftIndex)
        observed.probes = [MemberProbe(name: "m1", status: status)]
        observed.probes[0].endpoint = "https://10.0.0.1:2379"
        observed.snapshots = SnapshotListing(snapshots: self.snapshots, damaged: [:])
        observed.archives.segments = self.segments
        if let end = self.timelineEnd {
            let start = LogPosition(index: 0, term: 0)
            observed.archive = ArchiveObservation(base: start, position: start, clusterID: "", openedAt: self.now)
            observed.archive?.timelineEnd = end
        }
        return DecisionInput(
            cluster: self.cluster, requests: self.requests, observed: observed, memory: self.memory, jobs: [:], now: self.now,
            zones: [:])
    }

    mutating func endArchive(isRollback: Bool) {
        self.timelineEnd = TimelineEnd(UInt64(self.cluster.status.timelineID ?? "", radix: 16) ?? 0, "", isRollback: isRollback)
    }

    mutating func write(_ count: Int) {
        self.revision += Int64(count)
        self.raftIndex += UInt64(count)
    }

    mutating func loseStatus() {
        self.cluster.status = EtcdClusterStatus()
        self.memory = ClusterMemory()
    }

    mutating func accept(_ id: String?) { self.cluster.metadata.annotations[RollbackAcceptance.annotation] = id }

    mutating func run(for duration: Duration = .seconds(150)) {
        let end = self.now + duration
        while self.now < end {
            let decision = decide(self.input)
            self.memory = decision.memory
            self.cluster.status = decision.status
            self.requests.apply(decision)
            self.events += decision.events.map(\.reason)
            self.now = self.now + max(decision.requeueAfter, .milliseconds(100))
            switch decision.action {
            case .takeSnapshot(let name, let labels, _)?: self.takeSnapshot(name, labels)
            case .removeSnapshots(let old)?: self.snapshots.removeAll(where: old.contains)
            default: break
            }
        }
    }

    private mutating func takeSnapshot(_ name: String, _ labels: SnapshotLabels) {
        guard self.storesSnapshots else { return }
        self.count += 1
        let contents = SnapshotContents(
            revision: self.revision, compactRevision: 0, raftIndex: self.raftIndex, raftTerm: self.raftTerm, keys: 1, rows: 1,
            members: ["1"])
        self.snapshots.append(
            SnapshotManifest(
                name: name, uri: "file:///\(name).snapshot", labels: labels, sizeBytes: 1, sha256: name, contents: contents,
                previous: "", number: self.count))
    }
}

@Suite("The rollback of an external cluster")
struct RollbackTests {
    enum Disaster: CaseIterable {
        case emptied, newClusterID, bumped, lowerTerm, otherHistory
    }

    private static func play(after disaster: Disaster, losesStatus: Bool = false) -> (play: ExternalPlay, earlier: String) {
        var play = ExternalPlay()
        let earlier = play.cluster.status.timelineID ?? ""
        switch disaster {
        case .emptied: (play.revision, play.raftIndex) = (1, 4)
        case .newClusterID: play.clusterID = 8
        case .bumped: (play.revision, play.raftIndex) = (1_000_000_900, 2000)
        case .lowerTerm: (play.revision, play.raftIndex, play.raftTerm) = (2000, 2100, 2)
        case .otherHistory: play.endArchive(isRollback: true)
        }
        if losesStatus { play.loseStatus() }
        play.run()
        return (play, earlier)
    }

    @Test(
        "The earlier timeline is held, also once the cluster has passed it and the status is lost", arguments: Disaster.allCases
    )
    func held(disaster: Disaster) {
        var (play, earlier) = Self.play(after: disaster)
        #expect(play.timelines == [earlier, play.cluster.status.timelineID] && play.isRaised)
        #expect(play.events.count { $0 == "RollbackDetected" } == 1)
        let row = BackupAccount.report(play.input).snapshots.first
        #expect(row?.keptBy == ["rollback"] && row?.isRemovedNext == false)
        play.write(5000)
        play.raftTerm = 9
        play.run()
        play.loseStatus()
        play.run()
        #expect(play.timelines == [earlier, play.cluster.status.timelineID] && play.isRaised)
    }

    @Test("The command for the latest point asks for a timeline until the rollback is accepted")
    func suggestedCommand() {
        var play = Self.play(after: .emptied).play
        #expect(BackupAccount.report(play.input).newestCommand?.contains(" --timeline TIMELINE ") == true)
        play.accept(play.cluster.status.rollbackID)
        play.run()
        #expect(BackupAccount.report(play.input).newestCommand?.contains("--timeline") == false)
    }

    @Test("The verdicts on the cluster and on its store fail until the rollback is accepted")
    func verdicts() {
        var play = Self.play(after: .emptied).play
        func failures() -> [Int] {
            let store = StoreFacts(StoreContents(snapshots: play.snapshots), VerificationResults())
            return [
                play.cluster.status.backup.findings.count { $0.severity.isFailure }, BackupVerdict.findings(in: [store]).count,
            ]
        }
        #expect(failures() == [1, 1])
        play.accept(play.cluster.status.rollbackID)
        play.run()
        #expect(failures() == [0, 0])
    }

    @Test("The commands and the notice of a kubeadm cluster name restore-host", arguments: [false, true])
    func kubeadmCommands(isKubeadm: Bool) throws {
        var play = Self.play(after: .emptied).play
        play.cluster.spec.external?.hostFiles = [isKubeadm ? "/etc/kubernetes/pki" : "/var/lib/k0s/pki"]
        let program = isKubeadm ? "sudo quorate restore-host " : "quorate restore-files "
        let report = BackupAccount.report(play.input)
        #expect(report.newestCommand?.hasPrefix("\(program)--from ") == true)
        #expect(report.newestCommand?.contains("--snapshot-file") == !isKubeadm)
        #expect(report.notes.contains { $0.contains("use \(program)with --timeline ") })
    }

    @Test("The command for an external cluster has no --to-end, which only `quorate restore` takes")
    func endOfArchiveCommand() {
        var source = RestoreSource(target: .latest)
        source.isEndOfArchive = true
        #expect(!DecisionBuilder(ExternalPlay().input).externalRestoreCommand(for: source).contains("--to-end"))
    }

    @Test("The commands for a point in time end where the store does, because they cannot read the spool")
    func commandsWithoutSpool() throws {
        var input = ExternalPlay().input
        input.cluster.spec.backup?.archive = ArchiveSpec()
        let (id, now) = (try #require(input.cluster.status.timelineID), input.now)
        let position = LogPosition(index: 910, term: 1)
        var archive = ArchiveObservation(base: LogPosition(index: 0, term: 1), position: position, clusterID: id, openedAt: now)
        archive.completeUntil = now + .seconds(60)
        archive.spool = SpooledLog(clusterID: id, position: LogPosition(index: 920, term: 1), completeUntil: now + .seconds(90))
        input.observed.archive = archive
        input.now = now + .seconds(90)
        let report = BackupAccount.report(input)
        #expect(report.window?.latest.seconds == now.seconds + 90 && report.stretches.last?.latest.seconds == now.seconds + 60)
    }

    @Test("A controller that did not see it finds it in the manifests", arguments: Disaster.allCases.dropLast())
    func unseen(disaster: Disaster) {
        let (play, earlier) = Self.play(after: disaster, losesStatus: true)
        #expect(play.timelines == [earlier, play.cluster.status.timelineID] && play.isRaised)
    }

    @Test("The end of the archive shows a rollback that the snapshots do not", arguments: [(UInt64(900), false), (950, true)])
    func archived(last: UInt64, isRollback: Bool) {
        var play = ExternalPlay()
        let first = play.snapshots[0]
        play.write(10)
        play.loseStatus()
        play.run()
        let segment = SegmentSummary(directory: "d", name: "n", clusterID: first.labels.clusterID, after: 900, last: last)
        let catalog = BackupCatalog(StoreContents(snapshots: [first] + play.snapshots, segments: [segment]))
        #expect((catalog.lastRollback() != nil) == isRollback)
    }

    @Test("A gap holds nothing")
    func gap() {
        var play = ExternalPlay()
        let earlier = play.cluster.status.timelineID
        play.write(5000)
        play.endArchive(isRollback: false)
        play.run()
        #expect(play.cluster.status.timelineID != earlier && play.timelines == [play.cluster.status.timelineID])
        #expect(!play.isRaised && !play.events.contains("RollbackDetected"))
    }

    @Test("A member whose data differs does not hide that the Raft log began again", arguments: [UInt64(4), 1000])
    func divergence(raftIndex: UInt64) {
        var play = ExternalPlay()
        let earlier = play.cluster.status.timelineID ?? ""
        play.cluster.status.backup.divergences = [
            DivergenceStatus(member: "m2", timelineID: earlier, foundAt: Timestamp(seconds: 1_800_000_150))
        ]
        (play.revision, play.raftIndex) = (2, raftIndex)
        play.run()
        #expect(play.cluster.status.timelineID != earlier && play.isRaised == (raftIndex == 4))
    }

    @Test("Only the last rollback's ID releases the timelines")
    func twice() {
        var (play, first) = Self.play(after: .emptied)
        let (second, outdated) = (play.cluster.status.timelineID, play.cluster.status.rollbackID)
        play.clusterID = 8
        play.run()
        play.accept(outdated)
        play.run()
        #expect(play.timelines == [first, second, play.cluster.status.timelineID] && play.isRaised)
        #expect(play.events.count { $0 == "RollbackDetected" } == 2)
        play.accept(play.cluster.status.rollbackID)
        play.run()
        #expect(play.timelines == [play.cluster.status.timelineID] && !play.isRaised)
    }

    @Test("An acceptance is recorded by one snapshot, and outlasts its annotation")
    func recorded() {
        var (play, earlier) = Self.play(after: .emptied)
        play.cluster.spec.backup?.schedule = nil
        play.cluster.spec.backup?.retention = Retention(keepLast: 10)
        play.accept(play.cluster.status.rollbackID)
        play.run()
        play.accept(nil)
        play.run()
        #expect(play.timelines.count == 3 && play.timelines.first == earlier)
        #expect(!play.isRaised && play.cluster.status.rollbackID == nil)
        #expect(BackupCatalog(StoreContents(snapshots: play.snapshots)).lastRollback()?.isAccepted == true)
    }
}
