import Backups
import Platform
import Resources
import Runtimes
import Testing

@testable import ClusterState
@testable import Planning
@testable import PlanningTestSupport

/// The decisions on which Helm, Flux, Argo CD and the deletion of a namespace depend.
@Suite struct KubernetesConventionTests {
    private static func running(_ change: (inout EtcdClusterSpec) -> Void = { _ in }) -> Play {
        var play = Play { spec in
            spec.runtime.kubernetes = KubernetesRuntimeSpec()
            change(&spec)
        }
        let isReady = play.run { Self.summary($0.status) == ["Ready=True"] }
        #expect(isReady)
        return play
    }

    private static func summary(_ status: EtcdClusterStatus) -> [String] {
        status.conditions.filter { ["Ready", "Reconciling", "Stalled"].contains($0.type) }.map {
            "\($0.type)=\($0.status.rawValue)"
        }
    }

    /// Decides until the cluster is forgotten or 40 turns have passed, and returns the names of the actions.
    private static func delete(_ play: inout Play, _ observe: (inout DecisionInput) -> Void) -> [String] {
        play.cluster.metadata.deletionTimestamp = play.now
        var actions: [String] = []
        for _ in 0..<40 where actions.last != "Forget" {
            var input = play.input
            observe(&input)
            let decision = decide(input)
            play.cluster.status = decision.status
            play.now = play.now + .seconds(10)
            guard let action = decision.action else { continue }
            actions.append(action.name)
            _ = try? play.model.perform(action, now: play.now)
        }
        return actions
    }

    @Test func readyMeansServingAndAsSpecified() {
        #expect(Self.summary(decide(Play().input).status) == ["Ready=False", "Reconciling=True"])
        var play = Self.running()
        play.cluster.spec.replicas = 5
        #expect(Self.summary(decide(play.input).status) == ["Ready=False", "Reconciling=True"])
        play.cluster.spec.paused = true
        #expect(Self.summary(decide(play.input).status) == ["Ready=False", "Stalled=True"])
        play = Self.running()
        play.cluster.metadata.annotations[SpecRefusal.annotation] = "spec.replicas is wrong"
        #expect(Self.summary(decide(play.input).status) == ["Ready=False", "Stalled=True"])
    }

    @Test("Claims are deleted only after a snapshot that outlives the operator's pod", arguments: [true, false])
    func finalSnapshot(isDurable: Bool) {
        var play = Self.running {
            $0.deletionPolicy = .snapshotThenDelete
            $0.backup = BackupSpec.onRequest
        }
        var observation = VolumeObservation()
        observation.controllerMounts = Mounts(["": !isDurable, ClusterPaths(play.cluster).backups.path: isDurable])
        var input = play.input
        input.observed.volumes = observation
        let backup = decide(input).status.conditions.first { $0.type == "BackupReady" }
        #expect((backup?.reason == "EphemeralStore") == !isDurable)
        let actions = Self.delete(&play) { $0.observed.volumes = observation }
        #expect(actions == (isDurable ? ["TakeSnapshot", "Stop", "DeleteData", "Forget"] : ["Stop", "Forget"]))
    }

    @Test("A deletion without quorum ends, and keeps the claims")
    func noQuorum() {
        var play = Self.running { $0.deletionPolicy = .snapshotThenDelete }
        let actions = Self.delete(&play) { input in
            input.observed.probes = []
            input.observed.membership = nil
        }
        #expect(actions == ["Stop", "Forget"])
    }

    @Test("A deletion ends although its backup store is missing, and keeps the claims")
    func missingStore() {
        var play = Self.running { $0.deletionPolicy = .snapshotThenDelete }
        let actions = Self.delete(&play) { input in
            input.observed.snapshots?.snapshots = []
            input.observed.snapshots?.conflict = .missing
        }
        #expect(actions.filter { $0 != "TakeSnapshot" } == ["Stop", "Forget"])
    }

    @Test("--cascade=orphan stops no member and deletes no data")
    func orphan() {
        var play = Self.running { $0.deletionPolicy = .delete }
        play.cluster.metadata.finalizers.append("orphan")
        #expect(Self.delete(&play) { _ in }.isEmpty)
        play.cluster.metadata.finalizers.removeLast()
        #expect(Self.delete(&play) { $0.observed.processes[0].isOrphaned = true } == ["Forget"])
    }

    @Test("A lost CA is replaced only when a person says so")
    func lostCA() throws {
        var input = Self.running { $0.tls = TLSSpec() }.input
        let lost = try #require(input.cluster.status.tls?.authorities.last)
        input.observed.authorities = []
        let held = decide(input)
        #expect(held.action == nil && held.status.tls?.authorities == [lost])
        #expect(held.status.blocked.contains { $0.unblockedWhen.contains("orders-quorate-keys") })
        input.cluster.metadata.annotations[rotateAuthorityAnnotation] = lost.id
        #expect(decide(input).action?.name == "MakeAuthority")
    }
}
