internal import Resources
internal import TestSupport
internal import Testing

extension Story {
    /// The requests of earlier steps are still on the cluster, and are not reported. A drill with a misspelt one is.
    func reportIgnoredRequests() async throws {
        let description = try await self.quorate("describe", "ec", Workspace.cluster)
        try #require(!description.contains("RequestIgnored"), "\(description)")
        let manifest = """
            apiVersion: quorate.dev/v1alpha1
            kind: EtcdDrill
            metadata: {name: misspelt, namespace: \(Workspace.namespace), annotations: {requests.quorate.dev/rnu: Copy}}
            spec: {clusterRef: \(Workspace.cluster), steps: [defragment]}

            """
        try Files.write(manifest, to: "\(self.workspace.home)/misspelt.yaml")
        try await self.workspace.run(self.deployment.applier + ["apply", "-f", "misspelt.yaml"])
        let status: String = try await poll(within: Self.timeout, every: Self.interval, "the drill says why it does not run") {
            let text = try? await self.quorate("get", "ed", "misspelt", "-o", "json")
            return text?.contains("no spec.schedule") == true ? text : nil
        }
        try #require(status.contains("the closest is requests.quorate.dev/run"))
        try await self.quorate("delete", "ed", "misspelt", "--approve")
    }
}
