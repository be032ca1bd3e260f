import Testing
import YAML

@testable import Resources

@Suite struct RestoreConditionTests {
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
}
