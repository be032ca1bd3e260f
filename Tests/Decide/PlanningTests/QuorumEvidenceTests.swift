import Backups
import EtcdWire
import Platform
import Resources
import Runtimes
import Testing

@testable import ClusterState
@testable import Planning
@testable import PlanningTestSupport

extension Play {
    /// Three settled members on the hosts `a`, `b` and `c`, with a snapshot, and two spare hosts.
    static func onHosts(mode: RecoverySpec.Mode = .approve) -> Play {
        var play = Play { spec in
            spec.runtime.hosts = HostsSpec()
            spec.tls = TLSSpec()
            spec.backup = BackupSpec.onRequest
            spec.recovery.quorumLossMode = mode
            spec.recovery.quorumLossWaitFor = .seconds(10)
        }
        play.model.hosts = ["a", "b", "c", "d", "e"].map { Host(name: $0) }
        play.expect { $0.isSettled }
        play.requestSnapshot("first")
        play.expect { !$0.model.snapshots.isEmpty }
        play.step(for: .seconds(10))
        play.actions = []
        play.events = []
        return play
    }

    var leaderHost: String { self.status.members.first { $0.name == self.status.leader }?.host ?? "" }
    var followerHosts: [String] { self.status.members.filter { $0.name != self.status.leader }.map(\.host) }
}

@Suite("A quorum is judged by evidence, not by what the controller reaches")
struct QuorumEvidenceTests {
    @Test("A cluster that serves out of the controller's reach has quorum, and gets snapshots", arguments: [true, false])
    func serving(hidesLeader: Bool) {
        var play = Play.onHosts(mode: .automatic)
        play.hiddenHosts = hidesLeader ? [play.leaderHost] : Set(play.followerHosts)
        for _ in 0..<200 {
            play.step()
            #expect(play.holds("Quorate") && play.holds("Available") && play.status.phase == .degraded)
        }
        #expect(play.actions.isEmpty && play.requests.restores.isEmpty, "\(play.actionNames)")
        #expect(play.status.blocked.contains { $0.reason.hasPrefix("the controller cannot reach") && !$0.goesOnByItself })
        play.requestSnapshot("second")
        play.expect { $0.model.snapshots.count == 2 }
        play.hiddenHosts = []
        play.expect { $0.isSettled }
    }

    @Test("Hidden client ports cause no automatic restore, and no restart while the WALs grow", arguments: [true, false])
    func firewall(hasWriter: Bool) {
        var play = Play.onHosts(mode: .automatic)
        play.hiddenClientPorts = Set(play.status.members.map(\.name))
        for _ in 0..<500 {
            if hasWriter { play.model.put() }
            play.step()
            #expect(play.status.conditions[.quorate]?.status != .false && play.status.phase != .quorumLost)
        }
        #expect(play.requests.restores.isEmpty && play.status.conditions[.quorate]?.status == .unknown)
        #expect(play.actionNames == (hasWriter ? [] : ["Restart", "Restart", "Restart"]))
    }

    @Test("A member without a leader says nothing about a majority that writes to its WALs", arguments: [true, false])
    func isolatedWitness(isWriting: Bool) {
        var play = Play.onHosts()
        play.hiddenClientPorts = ["orders-1", "orders-2"]
        var input = play.input
        for _ in 0..<8 {
            if isWriting { play.model.put() }
            input.observed = play.input.observed
            input.observed.membership = nil
            input.observed.probes[2].status?.leader = 0
            input.observed.probes[2].reachesQuorum = false
            input.now = input.now + .seconds(1)
            let decision = decide(input)
            input.memory = decision.memory
            input.cluster.status = decision.status
        }
        #expect(input.cluster.status.conditions[.quorate]?.status == (isWriting ? .unknown : .false))
    }

    @Test("On the minority side, neither the quorum nor the archive's lag is known")
    func minority() {
        var play = Play.onHosts()
        play.cluster.spec.backup?.archive = ArchiveSpec()
        play.model.walBytes = 0
        play.expect { $0.status.backup.archiveLag?.seconds == 0 }
        for host in play.followerHosts { play.model.cut(host) }
        play.step(for: .seconds(30))
        #expect(play.status.conditions[.quorate]?.status == .unknown && play.status.phase == .degraded)
        #expect(play.status.backup.archiveLag == nil && !play.holds("BackupReady") && play.holds("Stalled"))
        var cluster = play.cluster
        cluster.status = play.status
        let trouble = cluster.troubles(at: play.now).first
        #expect(trouble?.what == "Cannot be observed")
    }

    @Test("A voter that may have been removed already does not make a loss certain")
    func removedVoter() throws {
        var play = Play(replicas: 2)
        play.expect { $0.isSettled }
        play.cluster.spec.replicas = 1
        play.expect { $0.status.operation?.step == "RemoveMember" }
        let stored = play.status
        play.expect { $0.isSettled }
        // After a power cut, the last member is still starting, and the status has both as voters.
        play.cluster.status = stored
        play.memory = ClusterMemory()
        play.events = []
        let name = try #require(play.model.nodes.first?.place.name)
        play.model.change(name) { $0.isHung = true }
        play.step(for: .seconds(5))
        #expect(play.status.phase != .quorumLost && !play.events.contains { $0.reason == "QuorumLost" })
        play.model.change(name) { $0.isHung = false }
        play.expect { $0.isSettled }
    }
}
