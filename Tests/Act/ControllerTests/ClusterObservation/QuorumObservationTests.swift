import EtcdWire
import Platform
import Resources
import Runtimes
import Testing

@testable import ClusterState
@testable internal import Controller
@testable internal import ExecutorFixtures
@testable import WALArchive

@Suite("What the observer finds out without reaching a leader")
struct QuorumObservationTests {
    private static func observe(_ connector: FakeConnector, on disk: SimulatedDisk) async -> ObservedCluster {
        var cluster = EtcdCluster(metadata: ObjectMeta(name: "orders"), spec: EtcdClusterSpec())
        cluster.spec.backup = BackupSpec()
        cluster.spec.backup?.archive = ArchiveSpec()
        cluster.status.clusterID = "9"
        let clock = SystemClock()
        let observer = LiveObserver(
            runtime: OneMember(), connector: connector, archives: LogArchives(disk: disk, clock: clock), clock: clock,
            disk: disk)
        return await observer.observeMembers(of: cluster, ClusterPaths(cluster))
    }

    @Test(
        "Only a linearizable read through a member shows a quorum, and how far the log is committed",
        arguments: [true, false], [true, false])
    func linearizableRead(hasQuorum: Bool, claimsToLead: Bool) async {
        let connector = FakeConnector(
            status: { _ throws(EtcdError) in
                var status = StatusResponse()
                status.header = ResponseHeader(clusterID: 9, memberID: 7, revision: 1, raftTerm: 2)
                status.leader = claimsToLead ? 7 : 8
                status.raftIndex = 42
                status.raftAppliedIndex = 40
                return status
            },
            range: { request throws(EtcdError) in
                guard hasQuorum || request.serializable else { throw EtcdError(.deadlineExceeded, "timeout") }
                return RangeResponse()
            })
        let observed = await Self.observe(connector, on: SimulatedDisk(seed: 1))
        #expect(observed.probes.map(\.reachesQuorum) == [hasQuorum])
        let committed: UInt64 = claimsToLead ? 42 : 40
        #expect(observed.memberWAL != nil && observed.memberWAL?.commit?.index == (hasQuorum ? committed : nil))
    }

    @Test("A follower is stalled if its log stands still behind the leader's, and a read times out", arguments: [true, false])
    func stalled(timesOut: Bool) async {
        let connector = FakeConnector(
            status: { _ throws(EtcdError) in StatusResponse() },
            range: { _ throws(EtcdError) in throw EtcdError(timesOut ? .deadlineExceeded : .permissionDenied, "no") })
        var (observed, last) = (ObservedCluster(), EtcdClusterStatus())
        // The leader, one that stands still, one that advances, and one that has everything.
        let indexes: [(before: UInt64, now: UInt64)] = [(19, 30), (19, 19), (19, 25), (30, 30)]
        for (place, index) in indexes.enumerated() {
            var status = StatusResponse()
            status.header = ResponseHeader(clusterID: 9, memberID: UInt64(place + 1), revision: 1, raftTerm: 2)
            (status.leader, status.raftIndex) = (1, index.now)
            var (probe, member) = (MemberProbe(name: "m\(place)", status: status), MemberStatus(name: "m\(place)"))
            probe.endpoint = "http://m\(place):2379"
            (member.state, member.raftIndex) = (.ready, index.before)
            observed.probes.append(probe)
            last.members.append(member)
        }
        await observed.findStalledFollowers(since: last) { MemberReader(connector, to: [$0], timeout: .seconds(1), as: nil) }
        #expect(observed.probes.map(\.isStalled) == [false, timesOut, false, false])
    }

    @Test("The time of a silent member's newest WAL segment is read")
    func silent() async throws {
        let disk = SimulatedDisk(seed: 1)
        #expect(await Self.observe(FakeConnector(), on: disk).probes.map(\.walModified) == [nil])
        let path = "/orders-1/member/wal/0000000000000000-0000000000000000.wal"
        try disk.makeDirectory("/orders-1/member/wal")
        try disk.replace(path, with: [1])
        let modified = try #require(try disk.stat(path)?.modified)
        #expect(await Self.observe(FakeConnector(), on: disk).probes.map(\.walModified) == [modified])
    }
}
