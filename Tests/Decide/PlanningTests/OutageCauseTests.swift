import Platform
import Resources
import Testing

@testable import ClusterState
@testable import Planning
@testable import PlanningTestSupport

@Suite("The cause of an outage")
struct OutageCauseTests {
    /// Plays until the cluster is settled, and checks that no condition gives the reason for a step as its cause.
    /// - Returns: The messages of `Available` while it was false.
    private static func messages(_ play: inout Play, until isDone: (Play) -> Bool) -> Set<String> {
        var messages: Set<String> = []
        let isReached = play.run { play in
            let decision = decide(play.input)
            if let available = decision.status.conditions[.available], available.status == .false {
                messages.insert(available.message)
            }
            if decision.action != nil || decision.requeueAfter <= .milliseconds(10) {
                for condition in decision.status.conditions where [.available, .quorate, .ready].contains(condition.kind) {
                    #expect(!condition.message.contains(decision.why), "\(condition.type): \(condition.message)")
                }
            }
            return isDone(play)
        }
        #expect(isReached)
        return messages
    }

    @Test("It is what was observed, and never the controller's next step")
    func observed() {
        var play = Play { spec in
            spec.tls = TLSSpec()
            spec.backup = BackupSpec.onRequest
        }
        #expect(Self.messages(&play) { $0.isSettled }.contains("The cluster is being created."))
        play.requestSnapshot("early")
        #expect(play.run { $0.requests.snapshots.isEmpty && $0.isSettled })

        for name in ["orders-2", "orders-3"] { play.model.change(name) { $0.pid = nil } }
        #expect(decide(play.input).status.conditions[.quorate]?.message == "Not running: orders-2, orders-3.")
        play.step()
        _ = Self.messages(&play) { $0.isSettled }

        var restore = EtcdRestore(metadata: ObjectMeta(name: "back"), spec: EtcdRestoreSpec(clusterRef: "orders"))
        restore.metadata.creationTimestamp = play.now
        restore.spec.approved = true
        play.requests.restores.append(restore)
        let restoring = Self.messages(&play) { $0.isSettled && $0.requests.restores.isEmpty }
        #expect(!restoring.isEmpty && restoring.allSatisfy { $0.hasPrefix("Restore revision") }, "\(restoring)")
    }
}
