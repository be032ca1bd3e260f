internal import Backups
internal import Platform
internal import TestSupport
internal import Testing

extension EndToEnd {
    /// Starts a real kube-apiserver with each kind of encryption configuration that a restore or a rehearsal writes.
    @Suite(
        "Encryption configurations under a real kube-apiserver",
        .enabled(if: isLongRun), .enabled(if: ProtectedKubernetes.isAvailable, "\(KubernetesPrograms.requirement)"))
    struct EncryptionRulesTests {
        /// The `resources` of the configuration when the data was written, and of the one that the host has now.
        struct Change: Sendable, CustomTestStringConvertible {
            var testDescription: String
            var before: [String]
            var now: [String]
        }

        private static let identity = "{identity: {}}"
        private static let kms = "{kms: {apiVersion: v2, name: vault, endpoint: 'unix:///nonexistent/kms.sock'}}"
        static let changes = [
            Change(
                testDescription: "rotated keys of named resources",
                before: [
                    rule("secrets, podtemplates", key("aescbc", 1)), rule("configmaps", key("secretbox", 2)),
                    rule("'*.apps'", key("aesgcm", 3)),
                ],
                now: [
                    rule("secrets, podtemplates", key("aesgcm", 4)), rule("configmaps", key("secretbox", 2, secret: 5)),
                    rule("'*.batch'", key("aescbc", 6)),
                ]),
            Change(
                testDescription: "a rotated wildcard", before: [rule("'*.*'", key("aescbc", 1))],
                now: [rule("'*.'", key("aesgcm", 2)), rule("'*.*'", key("secretbox", 3))]),
            Change(testDescription: "encryption enabled since", before: [], now: [rule("'*.*'", key("aesgcm", 1))]),
            Change(
                testDescription: "a wildcard removed since", before: [rule("'*.*'", key("secretbox", 1))],
                now: [rule("secrets", key("aescbc", 2))]),
            Change(testDescription: "encryption disabled since", before: [rule("secrets", key("aesgcm", 1))], now: []),
            Change(
                testDescription: "a KMS that a rehearsal must not contact", before: [rule("secrets", key("aescbc", 1))],
                now: [rule("secrets, podtemplates", kms, identity)]),
        ]

        @Test("With the added keys, it reads every object, and writes with the key that it had", arguments: changes)
        func addedKeys(_ change: Change) async throws {
            let etcd = try await EtcdProcess.start(EtcdBinary.find(.v35))
            let (before, now) = (try Self.configuration(change.before), try Self.configuration(change.now).withoutKMS)
            try await Self.run(Self.objects, on: etcd, with: before)
            let rows = try await Self.rows(of: etcd)
            func read(_ configuration: EncryptionConfiguration) -> SecretDecryption {
                rows.reduce(into: SecretDecryption(configuration: configuration)) { $0.add(key: $1.key, value: $1.value) }
            }
            #expect(read(before).problems == [] && !read(now).missing.isEmpty)
            let merged = now.adding(read(now).missing.keys, from: before)
            #expect(read(merged).problems == [])

            let names = try await Self.run(
                """
                kubectl get "$(kubectl api-resources --verbs=list -o name | grep -v componentstatuses | paste -sd,)" -A -o name
                kubectl create secret generic new
                kubectl create deployment new --image=pause
                """, on: etcd, with: merged)
            for kind in ["secret", "configmap", "podtemplate", "deployment.apps", "job.batch", "node", "database.example.com"] {
                #expect(names.contains("\(kind)/old\n"), "\(merged.yaml)")
            }
            let written = try await Self.rows(of: etcd)
            for (resource, path) in [("secrets", "secrets"), ("deployments.apps", "deployments")] {
                let value = try #require(written[Array("/registry/\(path)/default/new".utf8)])
                let provider = try #require(now.providers(for: resource).first)
                #expect(
                    value.starts(with: (provider == .identity ? "k8s\0" : "k8s:enc:\(provider.keyID):").utf8), "\(resource)")
            }
        }

        private static func rule(_ resources: String, _ providers: String...) -> String {
            "{resources: [\(resources)], providers: [\(providers.joined(separator: ", "))]}"
        }

        private static func key(_ cipher: String, _ number: UInt8, secret: UInt8? = nil) -> String {
            "{\(cipher): {keys: [{name: key\(number), secret: '\(Base64.encode(Array(repeating: secret ?? number, count: 32)))'}]}}"
        }

        private static func configuration(_ rules: [String]) throws -> EncryptionConfiguration {
            guard !rules.isEmpty else { return EncryptionConfiguration() }
            let text = "kind: EncryptionConfiguration\nresources: [\(rules.joined(separator: ", "))]"
            return try EncryptionConfiguration(Array(text.utf8), path: "encryption.yaml")
        }

        /// Starts kube-apiserver, runs a script, and stops it again.
        @discardableResult
        private static func run(
            _ script: String, on etcd: EtcdProcess, with configuration: EncryptionConfiguration
        ) async throws -> String {
            let directory = try TemporaryDirectory()
            defer { withExtendedLifetime(directory) {} }
            let path = "\(directory.path)/encryption.yaml"
            try Files.write(configuration.yaml, to: path)
            let server = try await KubernetesControlPlane(
                etcdURLs: [etcd.clientURL], serverFlags: configuration.isEmpty ? [] : ["--encryption-provider-config=\(path)"],
                runsControllers: false)
            return try await server.run(script)
        }

        private static func rows(of etcd: EtcdProcess) async throws -> [[UInt8]: [UInt8]] {
            let response = try Node.read(
                json: Array(try await etcd.etcdctl("get", "/registry/", "--prefix", "-w", "json").utf8))
            func bytes(_ node: Node?) -> [UInt8] { node?.string.flatMap { Base64.decode($0.utf8) } ?? [] }
            return (response["kvs"]?.sequence ?? []).reduce(into: [:]) { $0[bytes($1["key"])] = bytes($1["value"]) }
        }

        /// Creates core, grouped and custom resources, and some whose keys in etcd do not have their resource's name.
        private static let objects = """
            kubectl create secret generic old
            kubectl create configmap old
            kubectl create deployment old --image=pause
            kubectl create job old --image=pause
            kubectl create service clusterip old --tcp=80
            kubectl create ingress old --rule=example.com/=old:80
            kubectl create -f - <<END
            ---
            {apiVersion: v1, kind: Node, metadata: {name: old}}
            ---
            {apiVersion: v1, kind: Endpoints, metadata: {name: old}}
            ---
            {apiVersion: v1, kind: PodTemplate, metadata: {name: old}, template: {spec: {containers: [{name: c, image: pause}]}}}
            ---
            apiVersion: apiextensions.k8s.io/v1
            kind: CustomResourceDefinition
            metadata: {name: databases.example.com}
            spec:
              group: example.com
              scope: Namespaced
              names: {kind: Database, plural: databases}
              versions: [{name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object}}}]
            END
            kubectl wait crd/databases.example.com --for=condition=Established --timeout=120s
            printf 'apiVersion: example.com/v1\\nkind: Database\\nmetadata: {name: old}\\n' | kubectl create -f -
            """
    }
}
