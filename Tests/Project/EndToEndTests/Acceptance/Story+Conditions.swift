internal import Platform
internal import TestSupport
internal import Testing

extension Story {
    /// With manifests and conditions alone: takes a snapshot, and plans a restore from it by its name.
    func waitForConditions() async throws {
        let snapshot = try await self.applyGate("EtcdSnapshot", "es", until: "Succeeded")
        let plan = try await self.applyGate("EtcdRestore", "er", spec: ", from: gate", until: "AwaitingApproval")
        let uri = try #require(snapshot["artifact"]?["uri"]?.string)
        try #require(plan["report"]?["artifact"]?["uri"]?.string == uri)
        try await self.quorate("delete", "er", "gate", "--approve")
    }

    /// Applies a request named `gate`, and returns its status once its condition `Ready` has a reason.
    private func applyGate(_ kind: String, _ shortName: String, spec: String = "", until reason: String) async throws -> Node {
        let manifest = """
            apiVersion: quorate.dev/v1alpha1
            kind: \(kind)
            metadata: {name: gate, namespace: \(Workspace.namespace)}
            spec: {clusterRef: \(Workspace.cluster)\(spec)}

            """
        try Files.write(manifest, to: "\(self.workspace.home)/gate.yaml")
        try await self.workspace.run(self.deployment.applier + ["apply", "-f", "gate.yaml"])
        return try await poll(within: Self.timeout, every: Self.interval, "the \(kind) is \(reason)") { () async -> Node? in
            guard let text = try? await self.quorate("get", shortName, "gate", "-o", "json"),
                let status = try? Node.read(json: Array(text.utf8))["status"],
                status["conditions"]?.sequence?.first?["reason"]?.string == reason
            else { return nil }
            return status
        }
    }
}
