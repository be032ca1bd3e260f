internal import Glibc
internal import TestSupport
internal import Testing

extension EndToEnd {
    @Suite(
        "Argo CD", .enabled(if: isLongRun), .enabled(if: ProtectedKubernetes.isAvailable, "\(KubernetesPrograms.requirement)"),
        .enabled(if: getuid() == 0 && Repository.tool("argocd") != nil, "needs root, and scripts/setup --argocd"))
    struct ArgoCDTests {
        @Test("It installs the chart and a cluster from Git, brings both back on an empty Kubernetes, and prunes no data")
        func recoveryFromGit() async throws {
            let etcd = String(try EtcdBinary.find(.v35).etcd.dropLast("/etcd".count))
            let output = try await Command.run(
                Repository.path("scripts/trials/try-argocd"), [QuorateBinary.path, etcd], timeout: .seconds(3600))
            #expect(output.status == 0, "\(output.text)")
        }
    }
}
