internal import Platform

/// Where the programs of a real Kubernetes control plane are. Each is nil if it is not installed.
package enum KubernetesPrograms {
    package static let apiServer = Self.find("kube-apiserver", variable: "QUORATE_KUBE_APISERVER")
    package static let controllerManager = Self.find("kube-controller-manager", variable: "QUORATE_KUBE_CONTROLLER_MANAGER")
    package static let kubectl = Repository.tool("kubectl")

    package static var areInstalled: Bool { Self.apiServer != nil && Self.controllerManager != nil && Self.kubectl != nil }

    /// The reason that a skipped test gives.
    package static let requirement =
        "needs kube-apiserver, kube-controller-manager and kubectl; install micromamba and run scripts/setup"

    private static func find(_ name: String, variable: String) -> String? {
        ProcessEnvironment.variable(variable) ?? Repository.tool(name)
    }
}

/// A real kube-apiserver and kube-controller-manager on 127.0.0.1, with RBAC and one administrator.
///
/// There is no scheduler or kubelet, so pods stay `Pending` unless a test writes their status. Both processes are killed when
/// the last reference is released.
package final class KubernetesControlPlane: Sendable {
    /// The outcome of a shell script.
    package struct Output: Sendable {
        package var exitCode: Int32
        package var standardOutput: String
        package var standardError: String
    }

    /// Holds `kubeconfig`, the keys and the log output. Scripts run in it.
    package let directory: TemporaryDirectory
    private let environment: [String]
    private let processes = Mutable<[ChildProcess]>([])

    /// Starts both programs, and waits until the controllers run.
    /// - Parameters:
    ///   - etcdURLs: The plaintext client URLs of the etcd cluster that stores the objects.
    ///   - environment: More variables for scripts, as `NAME=value`.
    ///   - serverFlags: More flags of kube-apiserver.
    ///   - runsControllers: Whether to start kube-controller-manager too.
    package init(
        etcdURLs: [String], environment: [String] = [], serverFlags: [String] = [], runsControllers: Bool = true
    ) async throws {
        guard let apiServer = KubernetesPrograms.apiServer, let controllerManager = KubernetesPrograms.controllerManager,
            let kubectl = KubernetesPrograms.kubectl
        else { throw TestSupportError("this test \(KubernetesPrograms.requirement)") }
        self.directory = try TemporaryDirectory()
        let path = self.directory.path
        self.environment = ["PATH=\(path)/bin:/usr/bin:/bin", "HOME=\(path)", "KUBECONFIG=\(path)/kubeconfig"] + environment
        let port = try Loopback.freePorts(1)[0]
        try await self.run(
            """
            mkdir bin; ln -s '\(kubectl)' bin/kubectl; ln -s '\(QuorateBinary.path)' bin/quorate
            openssl ecparam -name prime256v1 -genkey -noout -out sa.key
            token=$(openssl rand -hex 16)
            echo "$token,admin,1,system:masters" >tokens.csv
            cat >kubeconfig <<END
            apiVersion: v1
            kind: Config
            current-context: test
            clusters: [{name: test, cluster: {server: "https://127.0.0.1:\(port)", certificate-authority: apiserver.crt}}]
            users: [{name: test, user: {token: "$token"}}]
            contexts: [{name: test, context: {cluster: test, user: test, namespace: default}}]
            END
            """)
        try await self.start(
            apiServer, log: "apiserver.log", readyWhen: "kubectl get --raw /readyz",
            flags: [
                "--etcd-servers=\(etcdURLs.joined(separator: ","))", "--bind-address=127.0.0.1", "--secure-port=\(port)",
                // The endpoints of the `kubernetes` Service cannot be a loopback address.
                "--advertise-address=127.0.0.1", "--endpoint-reconciler-type=none",
                "--cert-dir=\(path)", "--authorization-mode=RBAC", "--token-auth-file=\(path)/tokens.csv",
                "--service-cluster-ip-range=10.96.0.0/16", "--service-account-issuer=https://kubernetes.default.svc",
                "--service-account-key-file=\(path)/sa.key", "--service-account-signing-key-file=\(path)/sa.key",
            ] + serverFlags)
        guard runsControllers else { return }
        try await self.start(
            controllerManager, log: "controller-manager.log", readyWhen: "kubectl get serviceaccount default",
            flags: [
                "--kubeconfig=\(path)/kubeconfig", "--secure-port=0", "--leader-elect=false", "--kube-api-qps=100",
                // Without a kubelet, this controller would mark every node and its pods as not ready.
                "--controllers=*,-node-lifecycle-controller",
                "--horizontal-pod-autoscaler-sync-period=3s", "--pvclaimbinder-sync-period=3s",
                "--service-account-private-key-file=\(path)/sa.key", "--root-ca-file=\(path)/apiserver.crt",
                "--flex-volume-plugin-dir=\(path)/flex",
            ])
    }

    deinit {
        for process in self.processes.value { process.killAndWait() }
    }

    /// Runs a Bash script that has `kubectl` and `quorate` on its `PATH`, and stops at its first failing command.
    ///
    /// The script inherits no variables, so it cannot reach the developer's own clusters.
    package func attempt(_ script: String, input: String = "") async throws -> Output {
        let scratch = try TemporaryDirectory()
        let shell = ["bash", "-euo", "pipefail", "-c", "exec 2>\"$1\" <<<\"$2\"\n\(script)", "script"]
        let output = try await Command.run(
            "/usr/bin/env", ["-i", "-C", self.directory.path] + self.environment + shell + ["\(scratch.path)/errors", input])
        let signal = output.status & 0x7F
        return Output(
            exitCode: signal == 0 ? output.status >> 8 : 128 + signal, standardOutput: output.text,
            standardError: scratch.read("errors"))
    }

    /// Runs a script like ``attempt(_:input:)``, and returns its standard output. Throws if it exits with another code.
    @discardableResult
    package func run(_ script: String, input: String = "", exitCodes: Set<Int32> = [0]) async throws -> String {
        let output = try await self.attempt(script, input: input)
        guard exitCodes.contains(output.exitCode) else {
            throw TestSupportError(
                "`\(script)` exited with \(output.exitCode): \(output.standardError)\(output.standardOutput)\(input)")
        }
        return output.standardOutput
    }

    private func start(_ program: String, log: String, readyWhen probe: String, flags: [String]) async throws {
        // With less frequent garbage collection, the programs need much less CPU to start.
        let process = try ChildProcess(
            "/usr/bin/env", ["-i", "GOGC=400", program] + flags, output: "\(self.directory.path)/\(log)")
        self.processes.value.append(process)
        try await poll(every: .seconds(1), "\(program) is ready:\n\(self.directory.read(log).suffix(2000))") {
            guard process.status == nil else {
                throw TestSupportError("\(program) exited:\n\(self.directory.read(log).suffix(2000))")
            }
            return try await self.attempt(probe).exitCode == 0 ? () : nil
        }
    }
}
