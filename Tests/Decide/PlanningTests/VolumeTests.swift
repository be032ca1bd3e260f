import Platform
import Resources
import Runtimes
import Testing

@testable import ClusterState
@testable import Planning
@testable import PlanningTestSupport

@Suite("What is said of claims and storage classes")
struct VolumeTests {
    private static func input(_ change: (inout VolumeObservation) -> Void) -> DecisionInput {
        var play = Play(replicas: 3) { $0.runtime.kubernetes = KubernetesRuntimeSpec() }
        #expect(play.run { $0.isSettled })
        for _ in 0..<3 { play.step() }
        var input = play.input
        var volumes = VolumeObservation()
        volumes.classes = []
        change(&volumes)
        input.observed.volumes = volumes
        return input
    }

    @Test("Refused labels are reported with their cause, and nothing is restarted")
    func refusedMetadata() {
        let decision = decide(Self.input { $0.metadataFailure = "denied by policy" })
        let updated = decision.status.conditions[.allMembersUpdated]
        #expect(updated?.status == .false && updated?.reason == "MetadataRefused")
        #expect(updated?.message.hasSuffix("denied by policy") == true && decision.action == nil)
    }

    @Test("Healthy members are unavailable only if no pod is ready after the grace period", arguments: [2, 3], [5, 60])
    func unreadyPods(count: Int, age: Int) {
        var input = Self.input { $0.membersOutOfService = (1...count).map { "orders-\($0)" } }
        let start = input.now - .seconds(age)
        for index in input.observed.processes.indices { input.observed.processes[index].startedAt = start }
        let available = decide(input).status.conditions[.available]
        #expect(available?.reason == (count == 3 && age == 60 ? "PodsNotReady" : "QuorumAvailable"))
    }

    @Test("Voters on one node are named", arguments: [["a", "b", "c"], ["a", "a", "c"]])
    func sharedNode(nodes: [String]) {
        var input = Self.input { _ in }
        for (index, node) in nodes.enumerated() { input.observed.processes[index].place.host = node }
        let condition = decide(input).status.conditions.first { $0.type == "MembersShareNode" }
        #expect(condition?.message.hasPrefix("orders-1 and orders-2 are on a") == (nodes[0] == nodes[1] ? true : nil))
    }

    @Test("A claim that cannot grow is a condition and a blocked action with the remedy, and nothing is restarted")
    func refusedSize() throws {
        var input = Self.input { volumes in
            volumes.waiting = ["data-orders-1", "data-orders-2"].map {
                WaitingClaim($0, .size, reason: "exceeded quota: small", remedy: "the quota allows it")
            }
        }
        var decision = decide(input)
        #expect(decision.action == nil)
        let updated = try #require(decision.status.conditions.first { $0.type == "AllMembersUpdated" })
        #expect(updated.status == .false && updated.reason == "SizeRefused")
        #expect(updated.message == "exceeded quota: small (also data-orders-2), until the quota allows it.")
        let blocked = try #require(decision.status.blocked.first { $0.action == "Resize claims" })
        #expect(blocked.unblockedWhen == "the quota allows it")
        #expect(decision.events.map(\.reason) == ["ClaimRefused"])
        (input.cluster.status, input.memory) = (decision.status, ClusterMemory())
        #expect(input.cluster.troubles.contains { $0.what == "Change refused" })
        decision = decide(input)
        #expect(decision.events.isEmpty)
        input.observed.volumes?.waiting = []
        decision = decide(input)
        #expect(decision.status.blocked.isEmpty)
        #expect(decision.status.conditions.first { $0.type == "AllMembersUpdated" }?.status == .true)
    }

    @Test("A class that deletes volumes is told of once where the spec wants to keep them, and is no trouble")
    func deletingClass() throws {
        var input = Self.input { $0.classes = [VolumeClass(name: "fast", deletesVolumes: true, ignoresZones: false)] }
        func advice(_ decision: Decision) -> Condition? {
            decision.status.conditions.first { $0.type == "StorageAdvised" }
        }
        var decision = decide(input)
        #expect(advice(decision)?.reason == "VolumesGoWithClaims" && advice(decision)?.message.contains("fast") == true)
        #expect(decision.events.map(\.reason) == ["VolumesGoWithClaims"])
        (input.cluster.status, input.memory) = (decision.status, ClusterMemory())
        #expect(input.cluster.troubles.isEmpty)
        // The next controller does not know the classes at first.
        input.observed.volumes = nil
        decision = decide(input)
        #expect(advice(decision) != nil && decision.events.isEmpty)
        input.cluster.status = decision.status
        input.observed.volumes = VolumeObservation()
        input.observed.volumes?.classes = [VolumeClass(name: "fast", deletesVolumes: true, ignoresZones: false)]
        #expect(decide(input).events.isEmpty)
        input.cluster.spec.deletionPolicy = .delete
        #expect(advice(decide(input)) == nil)
    }

    @Test("A class that makes volumes in any zone is told of where there are several members", arguments: [1, 3])
    func anyZone(replicas: Int) {
        var input = Self.input { $0.classes = [VolumeClass(name: "fast", deletesVolumes: false, ignoresZones: true)] }
        input.cluster.spec.replicas = replicas
        let advice = decide(input).status.conditions.first { $0.type == "StorageAdvised" }
        #expect(advice?.reason == (replicas == 3 ? "VolumesIgnoreZones" : nil))
    }
}
