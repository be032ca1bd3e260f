internal import TestSupport
internal import Testing

extension EndToEnd {
    /// Recovers objects under a real kube-apiserver and kube-controller-manager, and checks the results through the API server.
    @Suite("Real Kubernetes")
    struct RealKubernetesTests {
        @Test(
            "Mistakes made with kubectl are undone, and nothing else changes",
            .enabled(if: ProtectedKubernetes.isAvailable, "\(KubernetesPrograms.requirement)"))
        func story() async throws {
            let steps: [(namespace: String, run: (ObjectRecoveryStory) async throws -> Void)] = [
                ("later-scaling", { try await $0.keepLaterScaling() }),
                ("removed-field", { try await $0.restoreRemovedField() }),
                ("generation", { try await $0.raiseGeneration() }),
                ("last-version", { try await $0.restoreLastVersion() }),
                ("patches", { try await $0.applyPatches() }),
                ("server-side-apply", { try await $0.applyAfterUndo() }),
                ("undo-record", { try await $0.removeCreatedAndUndoTheUndo() }),
                ("webhook", { try await $0.restoreWebhookWithItsOperator() }),
                ("export", { try await $0.applyExport() }),
            ]
            try await ProtectedKubernetes.run { cluster in
                // Each step has its own namespace, so the story continues after a failure.
                for step in steps {
                    do {
                        try await step.run(ObjectRecoveryStory(cluster: try await cluster.addNamespace(step.namespace)))
                    } catch is ExpectationFailedError {
                        continue  // Already recorded.
                    } catch {
                        Issue.record(error, "in the step \(step.namespace)")
                    }
                }
            }
        }
    }
}
