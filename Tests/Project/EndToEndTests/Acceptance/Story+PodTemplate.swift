internal import KubernetesClient
internal import Platform
internal import Resources
internal import TestSupport
internal import Testing

extension Story {
    /// Adds a label and removes it again. A long run does the same with a pod template, which takes two rolling restarts.
    func customizePods() async throws {
        guard let deployment = self.deployment as? PodDeployment else { return }
        let names = try await self.waitUntilReady().status.members.map(\.name)
        let uids = names.map { deployment.pod($0)?.uid }
        func apply(_ field: String?, until isApplied: (Node) -> Bool) async throws {
            self.runtime = field.map { "\(deployment.runtimeSpec.dropLast(2)), \($0)}}" }
            try await self.apply()
            try await self.wait(until: "the pods have \(field ?? "no additions")") { _ in
                names.compactMap(deployment.pod).count(where: isApplied) == names.count
            }
            try await self.waitUntilReady()
        }
        try await apply("additionalMetadata: {labels: {team: a}}") { $0.label("team") == "a" }
        try await apply(nil) { $0.label("team") == nil }
        try #require(names.map { deployment.pod($0)?.uid } == uids)
        guard isLongRun else { return }
        func hasVariable(_ pod: Node) -> Bool { pod["spec"]?["containers"]?[0]?["env"]?.sequence?.last?["name"] == "TZ" }
        try await apply(
            "podTemplate: {spec: {containers: [{name: member, env: [{name: TZ, value: UTC}]}]}}", until: hasVariable)
        try await apply(nil) { !hasVariable($0) }
    }
}
