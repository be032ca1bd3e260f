internal import Platform
internal import TestSupport

/// A real Kubernetes control plane on real etcd, whose WAL a controller archives. Commands run in one namespace.
struct ProtectedKubernetes {
    static var isAvailable: Bool { KubernetesPrograms.areInstalled && EtcdVersion.v35.isEnabled }

    let controlPlane: KubernetesControlPlane
    private let etcd: EtcdProcess
    /// The path of kube-apiserver's encryption configuration; nil without encryption at rest.
    private let encryption: String?
    private(set) var namespace = "default"

    /// Starts everything, defines the custom resource `Database`, and stops everything after `body`.
    /// - Parameter isEncrypted: Whether all resources are encrypted at rest.
    static func run(isEncrypted: Bool = false, _ body: (ProtectedKubernetes) async throws -> Void) async throws {
        let etcd = try await EtcdProcess.start(EtcdBinary.find(.v35))
        let directory = try TemporaryDirectory()
        let encryption = isEncrypted ? "\(directory.path)/encryption.yaml" : nil
        var (hostFiles, recipients) = ("", "")
        if let encryption {
            try Files.write(Self.configuration(keys: [0]), to: encryption)
            _ = try await Command.run("/usr/bin/age-keygen", ["-o", "\(directory.path)/key.txt"])
            let recipient = try await Command.run("/usr/bin/age-keygen", ["-y", "\(directory.path)/key.txt"]).text[...].trimmed
            hostFiles = ", hostFiles: [\(encryption)]"
            recipients = ", encryption: {recipients: [\(recipient)], identityFile: ./key.txt}"
        }
        try Files.write(
            """
            apiVersion: quorate.dev/v1alpha1
            kind: EtcdCluster
            metadata: {name: kubernetes}
            spec:
              external: {endpoints: ["\(etcd.clientURL)"]\(hostFiles)}
              backup: {store: {directory: {path: ./store}}, disable: [schedule, verification]\(recipients)}
            """, to: "\(directory.path)/cluster.yaml")
        try Files.makeDirectory("\(directory.path)/store")
        let controller = try ControllerProcess("controller", in: directory.path, specs: ["cluster.yaml"])
        defer { withExtendedLifetime(directory) { controller.kill() } }
        try await controller.startAndWait()
        let controlPlane = try await KubernetesControlPlane(
            etcdURLs: [etcd.clientURL], environment: ["QUORATE_SERVER=\(controller.url)"],
            serverFlags: encryption.map {
                ["--encryption-provider-config=\($0)", "--encryption-provider-config-automatic-reload"]
            } ?? [])
        try await controlPlane.run(
            """
            kubectl create -f -
            quorate wait ec/kubernetes --for=condition=Available
            quorate snapshot kubernetes --wait
            """, input: Self.definition)
        let cluster = ProtectedKubernetes(controlPlane: controlPlane, etcd: etcd, encryption: encryption)
        try await cluster.wait("crd/databases.example.com", ".status.conditions[?(@.type==\"Established\")].status", is: "True")
        try await body(cluster)
    }

    /// Has kube-apiserver write with another key, and waits until it does. It goes on reading with the earlier ones.
    /// - Parameter number: One more than last time. Successive keys are of different providers.
    func rotateKey(to number: Int) async throws {
        guard let encryption else { return }
        try Files.write(Self.configuration(keys: (0...number).reversed()), to: encryption)
        var attempt = 0
        // kube-apiserver reads the file once a minute.
        try await poll(within: .seconds(180), every: .seconds(2), "kube-apiserver writes with key\(number)") {
            attempt += 1
            let name = "key-\(number)-\(attempt)"
            try await self.controlPlane.run("kubectl -n default create secret generic \(name)")
            return try await self.storedValue("/registry/secrets/default/\(name)").contains(":v1:key\(number):") ? () : nil
        }
    }

    func storedValue(_ key: String) async throws -> String { try await self.etcd.etcdctl("get", key, "--print-value-only") }

    private static func configuration(keys: [Int]) -> String {
        let providers = keys.map { number in
            let secret = Base64.encode(Array(repeating: UInt8(number + 1), count: 32))
            return "{\(["aescbc", "aesgcm", "secretbox"][number % 3]): {keys: [{name: key\(number), secret: '\(secret)'}]}}"
        }
        return """
            apiVersion: apiserver.config.k8s.io/v1
            kind: EncryptionConfiguration
            resources: [{resources: ['*.*'], providers: [\(providers.joined(separator: ", "))]}]
            """
    }

    /// Creates a namespace, and returns a value whose commands run in it.
    func addNamespace(_ name: String) async throws -> ProtectedKubernetes {
        var copy = self
        copy.namespace = name
        try await copy.kubectl("create namespace \(name)")
        return copy
    }

    @discardableResult
    func kubectl(_ arguments: String, input: String = "") async throws -> String {
        try await self.controlPlane.run("kubectl -n \(self.namespace) \(arguments)", input: input)
    }

    /// Runs a subcommand of `quorate objects`.
    @discardableResult
    func objects(_ arguments: String, exitCodes: Set<Int32> = [0]) async throws -> String {
        try await self.controlPlane.run("quorate objects \(arguments)", exitCodes: exitCodes)
    }

    /// Approves an undo, and returns the plan and the result that it printed. Each is null if there was none.
    @discardableResult
    func undo(_ arguments: String, exitCodes: Set<Int32> = [0]) async throws -> (plan: Node, result: Node) {
        let output = try await self.objects("undo \(arguments) --approve --settle 2s -o json", exitCodes: exitCodes)
        let documents = try output.split(separator: "\n}\n").map { try Node.read(json: Array("\($0)}".utf8)) }
        return (documents.first ?? .null, documents.dropFirst().last ?? .null)
    }

    /// What the API server returns at a JSONPath of an object or a list; empty if either is missing.
    func get(_ object: String, _ path: String) async throws -> String {
        try await self.kubectl("get \(object) --ignore-not-found -o 'jsonpath={\(path)}'")
    }

    func wait(_ object: String, _ path: String, is expected: String) async throws {
        var actual = ""
        try await poll(every: .milliseconds(500), "\(path) of \(object) is \"\(expected)\", not \"\(actual)\"") {
            actual = try await self.get(object, path)
            return actual == expected ? () : nil
        }
    }

    func revision() async throws -> Int {
        let response = try Node.read(json: Array(try await self.etcd.etcdctl("get", "/", "-w", "json").utf8))
        guard let revision = response["header"]?["revision"]?.int else { throw TestSupportError("etcd sent no revision") }
        return Int(revision)
    }

    /// Runs `body`, and returns the flags that select what happened in the meantime.
    func period(inAllNamespaces: Bool = false, _ body: () async throws -> Void) async throws -> String {
        let first = try await self.revision() + 1
        try await body()
        let flags = "--since-revision \(first) --until-revision \(try await self.revision())"
        return inAllNamespaces ? flags : "\(flags) -n \(self.namespace)"
    }

    /// Has a list with a merge key, an atomic list, a map and a status subresource.
    private static let definition = """
        apiVersion: apiextensions.k8s.io/v1
        kind: CustomResourceDefinition
        metadata: {name: databases.example.com}
        spec:
          group: example.com
          scope: Namespaced
          names: {kind: Database, plural: databases}
          versions:
          - name: v1
            served: true
            storage: true
            subresources: {status: {}}
            schema:
              openAPIV3Schema:
                type: object
                properties:
                  status: {type: object, x-kubernetes-preserve-unknown-fields: true}
                  spec:
                    type: object
                    properties:
                      connections: {type: integer}
                      parameters: {type: object, additionalProperties: {type: string}}
                      extensions: {type: array, items: {type: string}}
                      users:
                        type: array
                        x-kubernetes-list-type: map
                        x-kubernetes-list-map-keys: [name]
                        items: {type: object, required: [name], properties: {name: {type: string}, role: {type: string}}}
        """
}
