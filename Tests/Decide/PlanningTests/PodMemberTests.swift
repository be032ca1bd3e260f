import Platform
import Resources
import Runtimes
import Testing

@testable import ClusterState
@testable import Planning
@testable import PlanningTestSupport

@Suite("Members in pods")
struct PodMemberTests {
    private static func play(replicas: Int) -> Play {
        Play(replicas: replicas) { spec in
            spec.runtime.kubernetes = KubernetesRuntimeSpec()
            spec.recovery.memberLossReplaceAfter = .seconds(10)
        }
    }

    private static func names(_ play: Play) -> [String] { play.status.members.map(\.name).sorted() }

    /// All names that members were ever given places under.
    private static func provisioned(_ play: Play) -> [String] {
        play.actions.flatMap { action -> [String] in
            if case .provision(let members, _, _) = action { members } else { [] }
        }
    }

    @Test("A name that a member had is never given to another")
    func names() {
        var play = Self.play(replicas: 3)
        #expect(play.run { $0.isSettled })
        #expect(Self.names(play) == ["orders-1", "orders-2", "orders-3"])
        for replicas in [1, 3, 1, 3] {
            play.cluster.spec.replicas = replicas
            play.cluster.metadata.generation += 1
            #expect(play.run { $0.isSettled && $0.voters.count == replicas })
        }
        let names = Self.provisioned(play)
        #expect(Set(names).count == names.count && names.count == 7, "\(names)")
        #expect(play.status.lastMemberNumber == 7)
    }

    @Test("The first names are those after all that a claim or a pod has")
    func takenNames() {
        var input = Self.play(replicas: 3).input
        // The first turn only chooses these.
        input.cluster.status.defaults = []
        input.observed.takenNames = ["orders-4", "orders-2", "orders-x"]
        let decision = decide(input)
        guard case .provision(let members, _, _)? = decision.action else {
            Issue.record("\(String(describing: decision.action))")
            return
        }
        #expect(members == ["orders-5", "orders-6", "orders-7"] && decision.status.lastMemberNumber == 7)
    }

    @Test("A member on a lost node is told to end wherever it is, and replaced under another name")
    func lostNode() {
        var play = Self.play(replicas: 3)
        #expect(play.run { $0.isSettled })
        let lost = play.model.nodes[0].place.name
        play.model.hosts = [Host(name: "node-1")]
        play.model.nodes[0].place.host = "node-1"
        play.model.cut("node-1")
        #expect(play.run { $0.actionNames.last == "Retire" })
        #expect(!play.actions.contains { if case .stop = $0 { true } else { false } })
        // Nobody else can say whether there is a node for another: until its pod is up, the lost one stays a member.
        #expect(play.actionNames.suffix(3) == ["Provision", "RemoveMember", "Retire"])
        // Kubernetes knows what is to end; the model's machine does not.
        play.model.nodes.removeAll { $0.place.name == lost }
        #expect(play.run { $0.isSettled && $0.voters.count == 3 })
        #expect(Self.provisioned(play).last == "orders-4" && !Self.names(play).contains(lost))
    }

    @Test("Another pod that is asked for comes with a restart, one member after another, the leader last")
    func outdatedPods() {
        var play = Self.play(replicas: 3)
        #expect(play.run { $0.isSettled })
        var input = play.input
        for index in input.observed.processes.indices { input.observed.processes[index].isPodOutdated = true }
        guard case .restart(let member, _, _)? = decide(input).action else {
            Issue.record("\(String(describing: decide(input).action))")
            return
        }
        #expect(member.name != play.status.leader)
    }

    @Test("What is restored gets new names too: the old claims are kept, with theirs")
    func restored() {
        var play = Self.play(replicas: 3)
        play.cluster.spec.backup = BackupSpec.onRequest
        #expect(play.run { $0.isSettled })
        var snapshot = EtcdSnapshot(metadata: ObjectMeta(name: "s"), spec: EtcdSnapshotSpec(clusterRef: "orders"))
        snapshot.metadata.creationTimestamp = play.now
        play.requests.snapshots = [snapshot]
        #expect(play.run { $0.requests.snapshots.isEmpty })
        var restore = EtcdRestore(metadata: ObjectMeta(name: "r"), spec: EtcdRestoreSpec(clusterRef: "orders"))
        (restore.metadata.creationTimestamp, restore.spec.approved) = (play.now, true)
        play.requests.restores = [restore]
        #expect(play.run { $0.requests.restores.isEmpty })
        #expect(play.run { $0.isSettled })
        #expect(Self.provisioned(play) == (1...6).map { "orders-\($0)" })
    }
}
