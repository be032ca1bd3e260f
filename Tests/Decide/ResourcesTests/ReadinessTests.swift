import Platform
import Testing

@testable import Resources

@Suite struct ReadinessTests {
    @Test("Exactly one condition of a restore is True in each phase", arguments: RestorePhase.allCases)
    func conditions(phase: RestorePhase) {
        var restore = EtcdRestore(metadata: ObjectMeta(name: "r"), spec: EtcdRestoreSpec(clusterRef: "orders"))
        restore.status.phase = phase
        restore.status.reason = "Expired"
        let all = restore.document["status"]?["conditions"]?.sequence ?? []
        let holding = all.filter { $0["status"] == "True" }.map { [$0["type"]?.string, $0["reason"]?.string] }
        let finished: [RestorePhase: [String?]] = [.succeeded: ["Ready", "Succeeded"], .failed: ["Stalled", "Expired"]]
        #expect(holding == [finished[phase] ?? ["Reconciling", phase.rawValue]])
    }

    @Test func aDrillsResultBelongsToItsSpec() {
        var drill = EtcdDrill(metadata: ObjectMeta(name: "d"), spec: EtcdDrillSpec(clusterRef: "orders", steps: [.scaleUp]))
        func verdict() -> String { "\(drill.readiness.state.kind) \(drill.readiness.reason)" }
        #expect(verdict() == "Stalled NotRequested")
        drill.metadata.annotations[RequestAnnotation.run] = "Copy"
        #expect(verdict() == "Reconciling Pending")
        drill.status.phase = .passed
        drill.metadata.generation = 2
        #expect(verdict() == "Stalled SpecChanged")
        drill.status.specHash = drill.spec.specHash
        #expect(verdict() == "Ready Passed")
        drill.spec.steps = [.quorumLoss]
        #expect(verdict() == "Stalled SpecChanged")
        drill.spec.schedule = "0 3 * * *"
        #expect(verdict() == "Reconciling NotScheduled")
        drill.status.nextScheduledTime = Timestamp(seconds: 1)
        drill.status.observedSchedule = drill.spec.zonedSchedule
        #expect(verdict() == "Ready Scheduled")
        drill.status.phase = .failed
        drill.spec.steps = [.scaleUp]
        #expect(verdict() == "Stalled Failed")
        drill.spec.timeZone = "Europe/Nowhere"
        #expect(verdict() == "Reconciling NotScheduled")
    }

    @Test func aHostIsReadyWhileItsAgentRespondsAndNoDrainIsPending() {
        var host = EtcdHost(metadata: ObjectMeta(name: "b"), spec: EtcdHostSpec(address: "b.example:7302"))
        func verdict() -> String { "\(host.readiness.state.kind) \(host.readiness.reason)" }
        #expect(verdict() == "Reconciling AgentUnreachable")
        host.status.ready = true
        host.status.members = 1
        #expect(verdict() == "Ready AgentReady")
        host.spec.drain = true
        #expect(verdict() == "Reconciling Draining")
        host.status.members = 0
        #expect(verdict() == "Ready AgentReady")
    }

    @Test func messagesNameFieldsOnKubernetes() {
        var cluster = EtcdCluster(metadata: ObjectMeta(name: "orders"), spec: EtcdClusterSpec())
        #expect(cluster.howTo(.resume, "run: ") == "run: quorate resume orders")
        cluster.spec.runtime.kubernetes = .init()
        #expect(cluster.howTo(.resume, "run: ") == "set spec.paused: false")
    }
}
