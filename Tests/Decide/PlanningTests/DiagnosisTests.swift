import Backups
import EtcdWire
import Platform
import Resources
import Testing

@testable import ClusterState
@testable import Planning

@Suite("Diagnosis and maintenance of an external cluster")
struct DiagnosisTests {
    private var now = Timestamp(seconds: 1_800_000_000)
    private var cluster = EtcdCluster(metadata: ObjectMeta(name: "cp"), spec: EtcdClusterSpec())
    private var observed = ObservedCluster()
    private var metrics: MemberMetrics
    private var hashes: [UInt64: UInt32] = [1: 5, 2: 5, 3: 5]

    init() {
        self.cluster.spec.external = ExternalSpec()
        (self.cluster.status.clusterID, self.cluster.status.timelineID) = ("7", "a")
        self.observed.external = ExternalObservation()
        self.observed.external?.revision = 1000
        self.observed.alarms = []
        self.observed.membership = ObservedMembership(clusterID: 7, members: (1...3).map { Member(id: $0, name: "m\($0)") })
        self.observed.probes = (UInt64(1)...3).map { id in
            var status = StatusResponse()
            status.header = ResponseHeader(clusterID: 7, memberID: id, revision: 1000)
            (status.leader, status.version) = (1, "3.5.30")
            var probe = MemberProbe(name: "m\(id)", status: status)
            probe.endpoint = "https://10.0.0.\(id):2379"
            return probe
        }
        self.metrics = MemberMetrics(time: self.now)
        (self.metrics.databaseBytes, self.metrics.databaseBytesInUse, self.metrics.quotaBytes) = (1e9, 9e8, 2e9)
    }

    private func problems(_ change: (inout Self) -> Void) -> [String] {
        var (test, data) = (self, DataCheck())
        change(&test)
        for number in 1...3 { data.follow(DataComparison(number: number, revision: 1000, hashes: test.hashes)) }
        let diagnosis = Diagnosis(test.cluster, test.observed, metrics: ["m1": [test.metrics]], data: data, now: self.now)
        #expect(diagnosis.notChecked.first?.contains("m2 and m3") == true)
        return diagnosis.problems.map(\.summary)
    }

    private func decision(_ change: (inout Self) -> Void) -> Decision {
        var test = self
        change(&test)
        return decide(
            DecisionInput(
                cluster: test.cluster, requests: Requests(), observed: test.observed, memory: ClusterMemory(), now: test.now,
                zones: [:]))
    }

    @Test("Each problem is found in one observation")
    func detectors() {
        let slow = Distribution(
            count: 99, sum: 40, buckets: [.init(upperBound: 0.25, count: 0), .init(upperBound: 0.5, count: 99)])
        #expect(self.problems { _ in } == [])
        #expect(self.problems { $0.metrics.logSyncs = slow } == ["Slow disk"])
        #expect(self.problems { $0.metrics.roundTrips = ["2": slow] } == ["Slow network"])
        #expect(self.problems { $0.metrics.quotaBytes = 1.01e9 } == ["Database filling"])
        #expect(self.problems { $0.metrics.databaseBytesInUse = 1e8 } == ["Database fragmented"])
        #expect(self.problems { $0.hashes[2] = 6 } == ["Data differs between members"])
        #expect(self.problems { $0.observed.probes[2].status = nil } == ["Member down"])
        #expect(self.problems { $0.observed.probes[2].status?.version = "3.5.1" } == ["Risky version"])
        #expect(self.problems { $0.observed.certificateFiles = ["a.crt": $0.now + .seconds(60)] } == ["Certificates expiring"])
        #expect(self.problems { $0.observed.alarms = [AlarmMember(memberID: 1, alarm: .noSpace)] } == ["Database full"])
        #expect(self.problems { $0.observed.external?.revision = nil } == ["Cannot be observed"])
    }

    @Test("A disk that is too slow for many fsyncs is reported, although it has been fast for weeks")
    func suddenlySlowDisk() {
        func sample(slow: Double, after seconds: Int) -> MemberMetrics {
            var sample = self.metrics
            sample.time = self.now + .seconds(seconds)
            let buckets: [(Double, Double)] = [(0.001, 1e6), (0.512, 1e6), (1.024, 1e6 + slow)]
            sample.logSyncs = Distribution(
                count: 1e6 + slow, sum: 1000 + slow * 0.6, buckets: buckets.map { .init(upperBound: $0, count: $1) })
            return sample
        }
        func diagnose(slow: Double) -> Diagnosis {
            let samples = [sample(slow: 0, after: -5), sample(slow: slow, after: 0)]
            return Diagnosis(self.cluster, self.observed, metrics: ["m1": samples], data: DataCheck(), now: self.now)
        }
        #expect(diagnose(slow: 6).problems.map(\.summary) == ["Slow disk"])
        #expect(diagnose(slow: 0).notChecked.contains { $0.hasPrefix("The current fsync latency of m1") })
    }

    @Test("A member that cannot be reached by design is not down, and nothing is defragmented while it is hidden")
    func hiddenMember() {
        let decision = self.decision {
            $0.fill()
            $0.cluster.spec.external?.quota = 64 << 20
            $0.cluster.spec.external?.clearNoSpace = true
            $0.observed.probes[2].status = nil
            $0.observed.external?.hiddenMembers = [3]
        }
        #expect(decision.action == nil && decision.status.members.map(\.state) == [.ready, .ready, .unknown])
        #expect(decision.status.conditions.first { $0.type == "Degraded" }?.reason == "MembersNotObserved")
        let withoutQuorum = self.decision {
            $0.observed.external?.revision = nil
            $0.observed.external?.hiddenMembers = [2, 3]
            $0.observed.probes[0].status?.leader = 0
            for index in 1...2 { $0.observed.probes[index].status = nil }
        }
        #expect(!withoutQuorum.status.members.contains { $0.state == .unknown })
    }

    @Test(
        "Members without a leader are no lost quorum while another host may reach one",
        arguments: [nil, .reported, .possible, .unreadable] as [ElectionObservation.QuorumElsewhere?], [20, 70])
    func minoritySide(elsewhere: ElectionObservation.QuorumElsewhere?, seconds: Int) {
        var input = DecisionInput(
            cluster: self.cluster, requests: Requests(), observed: self.observed, memory: ClusterMemory(), now: self.now,
            zones: [:])
        var lease = ElectionObservation.Lease(BackupWriter(uid: "u", term: 1, host: "cp-2", isPassive: true))
        lease.quorumElsewhere = elsewhere
        input.cluster.status.backup.writer = lease.writer
        input.observed.external?.election = .elected(lease)
        input.observed.external?.revision = nil
        input.observed.probes[0].status?.leader = 0
        for index in 1...2 { input.observed.probes[index].status = nil }
        var decision = decide(input)
        for _ in 0..<seconds {
            input.cluster.status = decision.status
            input.memory = decision.memory
            input.now = input.now + .seconds(1)
            decision = decide(input)
        }
        let isLost = elsewhere == nil || elsewhere == .possible && seconds == 70
        let expected: Condition.Status = isLost ? .false : .unknown
        #expect(decision.status.conditions[.quorate]?.status == expected)
        #expect(decision.status.conditions[.available]?.status == expected)
        #expect(decision.status.conditions[.quorate]?.message.contains("cp-2 reports a quorum") == (elsewhere == .reported))
        #expect((decision.status.phase == .quorumLost) == isLost)
    }

    @Test("A standby maintains nothing")
    func standby() {
        let decision = self.decision {
            let writer = BackupWriter(uid: "u", term: 1, host: "cp-2", isPassive: true)
            $0.cluster.spec.maintenance.compaction = .revision(retention: 10)
            $0.cluster.status.backup.writer = writer
            $0.observed.external?.election = .elected(.init(writer))
        }
        #expect(decision.action == nil && decision.status.conditions.first { $0.type == "Standby" }?.reason == "WriterActive")
    }

    @Test("A standby says whether it has seen the writer, and whether it can take over", arguments: [true, false])
    func unseenWriter(supportsFailover: Bool) {
        let decision = self.decision {
            var lease = ElectionObservation.Lease(BackupWriter(uid: "u", term: 1, host: "cp-2", isPassive: true))
            (lease.liveness, lease.supportsFailover) = (.notSeen, supportsFailover)
            $0.observed.external?.election = .elected(lease)
        }
        #expect(decision.status.conditions[.standby]?.reason == (supportsFailover ? "WriterNotSeen" : "NoConditionalWrites"))
    }

    @Test("The writer reports a standby that has stopped")
    func stoppedStandby() {
        let decision = self.decision {
            var writer = BackupWriter(uid: "u", term: 1, host: "cp-1", isPassive: false)
            $0.cluster.spec.backup = BackupSpec.onRequest
            $0.cluster.status.backup.writer = writer
            $0.cluster.status.backup.writer?.standbyHosts = ["cp-2"]
            writer.stoppedHosts = ["cp-2"]
            $0.observed.external?.election = .elected(.init(writer))
        }
        #expect(decision.events.count { $0.reason == "StandbyStopped" } == 1)
        #expect(decision.status.backup.findings.contains { $0.reason == "StandbyStopped" && $0.message.hasPrefix("cp-2") })
    }

    @Test("A follower that names a leader but serves no reads is not ready")
    func stalledFollower() {
        let status = self.decision { $0.observed.probes[1].isStalled = true }.status
        #expect(status.members.map(\.state) == [.ready, .unhealthy, .ready] && status.readyReplicas == 2)
        #expect(status.conditions[.degraded]?.message.contains("linearizable reads through it time out") == true)
    }

    @Test("A member that was cut off just as it was promoted is not ready, although it names the leader")
    func missedPromotion() {
        let decision = self.decision { $0.observed.probes[1].status?.isLearner = true }
        #expect(decision.status.readyReplicas == 2 && decision.status.conditions.has(.quorate, .true))
        #expect(decision.memory.absences.unhealthy.keys.sorted() == [decision.status.members[1].name])
    }

    /// Makes every member's file 64 MiB, half of it free, and raises NOSPACE.
    private mutating func fill() {
        self.observed.alarms = [AlarmMember(memberID: 1, alarm: .noSpace)]
        for index in self.observed.probes.indices {
            self.observed.probes[index].status?.dbSize = 64 << 20
            self.observed.probes[index].status?.dbSizeInUse = 32 << 20
        }
    }

    @Test("NOSPACE is cleared only if the spec asks for it", arguments: [false, true])
    func noSpace(isAllowed: Bool) {
        let decision = self.decision {
            $0.fill()
            $0.cluster.spec.external?.quota = 64 << 20
            $0.cluster.spec.external?.clearNoSpace = isAllowed
        }
        #expect(decision.action?.id.kind == (isAllowed ? .defragment : nil))
    }

    @Test("After NOSPACE, history is compacted once the archive has it or has failed, however long that takes")
    func noSpaceWaitsForArchive() {
        var test = self
        test.fill()
        for index in 0..<3 { test.observed.probes[index].status?.dbSizeInUse = 64 << 20 }
        test.cluster.spec.external?.quota = 64 << 20
        test.cluster.spec.external?.clearNoSpace = true
        test.cluster.status = test.decision { _ in }.status
        test.cluster.status.maintenance.lastDefragmentation["m1"] = self.now + .seconds(1)
        test.cluster.spec.backup = BackupSpec.onRequest
        test.cluster.spec.backup?.archive = ArchiveSpec()
        test.now = self.now + .seconds(3600)
        let position = LogPosition(index: 900, term: 1)
        test.observed.archive = ArchiveObservation(base: position, position: position, clusterID: "a", openedAt: self.now)
        func compacted(_ change: (inout Self) -> Void) -> Int64? {
            if case .compact(let revision, _)? = test.decision(change).action { revision } else { nil }
        }
        #expect(compacted { _ in } == nil)
        #expect(compacted { $0.observed.archive?.completeUntil = self.now + .seconds(1) } == 900)
        #expect(compacted { $0.observed.archive?.failure = "the spool is full" } == 1000)
        test.observed.archive?.failure = "uploads fail"
        test.observed.archive?.isSpooling = true
        let spool = SpooledLog(clusterID: "a", position: position, completeUntil: test.now)
        test.observed.archive?.spool = spool
        #expect(compacted { _ in } == 900)
        #expect(compacted { $0.observed.archive?.isSpoolFull = true } == 1000)
        #expect(compacted { $0.observed.archive?.spool?.completeUntil = self.now - .seconds(1) } == nil)
    }

    @Test("Nothing is done about NOSPACE while a member's quota is unknown, or known only from old metrics")
    func unknownQuota() {
        let decision = self.decision {
            $0.fill()
            $0.cluster.spec.external?.clearNoSpace = true
            $0.observed.probes[0].status?.dbSizeQuota = 64 << 20
            $0.metrics.time = $0.now - .seconds(120)
            $0.observed.metrics["m2"] = $0.metrics
        }
        #expect(decision.action == nil && decision.status.operation == nil)
        #expect(decision.blocked.first?.reason == "the quota of m2, m3 is unknown")
        #expect(decision.blocked.first?.unblockedWhen.contains("spec.external.quota") == true)
    }

    @Test("The quota in the spec is checked for members without metrics, and a reported one takes precedence")
    func declaredQuota() {
        let problems = self.problems {
            $0.cluster.spec.external?.quota = 65 << 20
            $0.observed.probes[1].status?.dbSize = 64 << 20
        }
        #expect(problems == ["Database filling"])
        #expect(self.problems { $0.cluster.spec.external?.quota = 1 << 20 } == [])
    }

    @Test("A sample from a metrics URL belongs to the member whose ID it has")
    func attribution() {
        var (second, stranger) = (self.metrics, self.metrics)
        second.memberID = 2
        stranger.memberID = 9
        let samples = ["http://a:2381": second, "http://b:2381": stranger, "http://c:2381": self.metrics]
        #expect(self.observed.members.map { $0.metrics(among: samples) } == [nil, second, nil])
    }

    @Test("Compaction is left to kube-apiserver", arguments: [false, true])
    func compaction(isKubernetes: Bool) {
        let decision = self.decision {
            $0.cluster.spec.maintenance.compaction = .revision(retention: 10)
            $0.observed.external?.isCompactedByKubernetes = isKubernetes
        }
        #expect(decision.action?.id.kind == (isKubernetes ? nil : .compact))
    }

    @Test("A Raft index that goes back begins a timeline, although the revision was bumped", arguments: [UInt64(49), 50])
    func bumpedRestore(index: UInt64) {
        let decision = self.decision {
            $0.observed.probes[0].status?.raftIndex = index
            $0.cluster.status.backup.lastSnapshot = SnapshotArtifact(
                uri: "", sizeBytes: 1, sha256: "", revision: 40, raftIndex: 50, raftTerm: 2, clusterID: "a", takenAt: $0.now,
                member: "m1")
        }
        #expect((decision.status.timelineID == "a") == (index == 50))
    }

    @Test("A revision that goes back begins a timeline")
    func timeline() {
        #expect(self.decision { $0.cluster.status.revision = 1000 }.status.timelineID == "a")
        let decision = self.decision { $0.cluster.status.revision = 1001 }
        #expect(decision.status.timelineID != "a" && decision.status.revision == 1000)
        #expect(decision.events.map(\.reason) == ["TimelineEnded"])
    }
}
