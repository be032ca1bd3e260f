internal import TestSupport
internal import Testing

extension Story {
    /// An administrator filters the operator's log output by namespace.
    func findLogLines() async throws {
        guard self.deployment is PodDeployment else { return }
        let lines = Files.read("\(self.workspace.site)/controller.log").split(separator: "\n").filter {
            $0.contains(" cluster=")
        }
        let unnamed = lines.filter { !$0.contains(" namespace=\(Workspace.namespace)") }
        try #require(!lines.isEmpty && unnamed.isEmpty)
    }
}
