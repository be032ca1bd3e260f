import Backups
import EtcdFiles
import Platform
import Resources
import Runtimes
import Testing

@testable import ClusterState
@testable import Planning
@testable import PlanningTestSupport
@testable import WALArchive

@Suite("A short silence says nothing, and a long one is told of once")
struct ReachabilityTests {
    private static func condition(_ type: String, _ status: EtcdClusterStatus) -> Condition? {
        status.conditions.first { $0.type == type }
    }

    /// Three members, settled, each on a machine or node `a`, `b` or `c`.
    private static func settled(inPods: Bool = false) -> Play {
        var play = Play(replicas: 3) { spec in
            if inPods {
                spec.runtime.kubernetes = KubernetesRuntimeSpec()
            } else {
                (spec.runtime.hosts, spec.tls) = (HostsSpec(), TLSSpec())
            }
        }
        if !inPods { play.model.hosts = ["a", "b", "c"].map { Host(name: $0) } }
        #expect(play.run { $0.isSettled })
        if inPods {
            play.model.hosts = ["a", "b", "c"].map { Host(name: $0) }
            for (index, host) in ["a", "b", "c"].enumerated() { play.model.nodes[index].place.host = host }
            play.step()
        }
        (play.actions, play.events) = ([], [])
        return play
    }

    @Test("Calls to all members that take too long change nothing, and after three seconds the quorum is unknown")
    func silentQuorum() {
        var play = Play(replicas: 3)
        #expect(play.run { $0.isSettled })
        play.events = []
        let names = play.model.nodes.map(\.place.name)
        for name in names { play.model.change(name) { $0.isHung = true } }
        play.step()
        #expect(Self.condition("Quorate", play.status)?.status == .true)
        #expect(Self.condition("Available", play.status)?.status == .true)
        for name in names { play.model.change(name) { $0.isHung = false } }
        #expect(play.run { $0.isSettled } && play.events.isEmpty)

        for name in names { play.model.change(name) { $0.isHung = true } }
        let start = play.now
        #expect(play.run { Self.condition("Quorate", $0.status)?.status == .unknown })
        #expect(play.now - start >= .seconds(3) && play.now - start <= .seconds(5))
        #expect(Self.condition("Available", play.status)?.status == .unknown)
    }

    @Test("An archive failure is blamed on a host only if the WAL there is unreachable", arguments: [5, 113], [false, true])
    func archiveSource(code: Int32, isInWAL: Bool) throws {
        var input = Self.settled().input
        input.cluster.spec.backup = BackupSpec.onRequest
        input.cluster.spec.backup?.archive = ArchiveSpec()
        let member = try #require(input.observed.processes.first { $0.place.host == "a" }?.place)
        let path = isInWAL ? "\(member.dataDirectory)/member/wal" : "/backups/archive"
        let cause = WALError(DiskError(operation: "read", path: path, code: code, reason: "failed"))
        let error = #expect(throws: ArchiveError.self) { try ArchiveError.wrapping { () throws -> Void in throw cause } }
        let start = LogPosition(index: 0, term: 0)
        input.observed.archive = ArchiveObservation(base: start, position: start, clusterID: "", openedAt: input.now)
        input.observed.archive?.failure = error?.message
        input.observed.archive?.unreachablePath = error?.unreachablePath
        let condition = try #require(Self.condition("BackupReady", decide(input).status))
        let isHostLost = code == 113 && isInWAL
        #expect(condition.reason == (isHostLost ? "ArchiveSourceUnreachable" : "ArchiveFailed"))
        #expect(condition.message.contains("its host a does not respond. Check that the host") == isHostLost)
    }

    @Test("Where too few members run, quorum is lost at once")
    func endedMembers() {
        var play = Play(replicas: 3)
        #expect(play.run { $0.isSettled })
        for node in play.model.nodes.prefix(2) { play.model.change(node.place.name) { $0.pid = nil } }
        play.model.converge()
        let status = decide(play.input).status
        #expect(Self.condition("Quorate", status)?.reason == "QuorumLost")
        #expect(Self.condition("Available", status)?.status == .false)
    }

    @Test("A machine or pod that is silent for seconds is told of once, and once when it is back", arguments: [false, true])
    func silentPlace(inPods: Bool) throws {
        var play = Self.settled(inPods: inPods)
        let member = try #require(play.model.nodes.first { $0.place.host == "a" }?.place.name)
        let (lost, back) = inPods ? ("PodNotReady", "PodReady") : ("HostNotReady", "HostReady")
        func places(_ play: Play) -> [PendingEvent] { play.events.filter { [lost, back].contains($0.reason) } }
        play.model.cut("a")
        play.step()
        play.model.cut("a", isCut: false)
        play.step()
        #expect(places(play).isEmpty)

        play.model.cut("a")
        let start = play.now
        #expect(play.run { !places($0).isEmpty })
        #expect(play.now - start >= .seconds(inPods ? 10 : 3) && play.now - start <= .seconds(inPods ? 15 : 8))
        let message =
            inPods
            ? "The pod \(member) does not respond. Its node a is not ready."
            : "The host a, which runs \(member), does not respond."
        #expect(places(play).map(\.message) == [message])
        let error = play.status.members.first { $0.name == member }?.errors.last
        #expect(error == (inPods ? "its pod does not respond" : "its host a does not respond"))
        // The status is stored now and then only: what it says is old.
        var input = play.input
        for isCut in [true, false] {
            play.model.cut("a", isCut: isCut)
            input.observed = play.model.observe(play.cluster)
            for _ in 0..<10 {
                input.now = input.now + .seconds(1)
                let decision = decide(input)
                input.memory = decision.memory
                play.events += decision.events
            }
        }
        #expect(places(play).map(\.reason) == [lost, back])
    }

    @Test("Another controller tells no second time of a machine that is silent")
    func nextController() {
        var play = Self.settled()
        play.model.cut("a")
        #expect(play.run { $0.events.contains { $0.reason == "HostNotReady" } })
        (play.memory, play.events) = (ClusterMemory(), [])
        for _ in 0..<10 { play.step() }
        #expect(!play.events.contains { $0.reason.hasPrefix("Host") })
        play.memory = ClusterMemory()
        play.model.cut("a", isCut: false)
        for _ in 0..<10 { play.step() }
        #expect(play.events.count { $0.reason.hasPrefix("Host") } == 1)
    }

    @Test("A pod that does not run yet is not called silent, and its own words are shown")
    func pendingPod() throws {
        let play = Self.settled(inPods: true)
        var input = play.input
        input.cluster.spec.replicas = 4
        let place = MemberLocation(name: "orders-4", clientURL: "http://d:2379", peerURL: "http://d:2380", dataDirectory: "/d")
        var process = MemberProcess(place: place, pid: nil, startedAt: nil, data: .empty)
        (process.isUnreachable, process.lastOutput) = (true, "ImagePullBackOff")
        input.observed.processes.append(process)
        for _ in 0..<20 {
            input.now = input.now + .seconds(1)
            let decision = decide(input)
            input.memory = decision.memory
            #expect(!decision.events.contains { $0.reason == "PodNotReady" })
            let lack = Self.condition("AllMembersReady", decision.status)?.message ?? ""
            #expect(!lack.contains("orders-4") || lack.contains("its pod is not running yet: ImagePullBackOff"), "\(lack)")
        }
    }
}
