import ClusterState
import EtcdWire
import Network
import Platform
import Resources
import Runtimes
import StateStore
import TestSupport
import Testing

@testable import Agents

@Suite("The authority of an adopted cluster")
struct AdoptedAuthorityTests {
    /// As openssl made them, for these tests alone.
    private static let certificate = """
        -----BEGIN CERTIFICATE-----
        MIIBazCCARCgAwIBAgIUeGldwucvSKk7G8uuWzkPlkHW9fkwCgYIKoZIzj0EAwIw
        EjEQMA4GA1UEAwwHZXRjZC1jYTAgFw0yNjEyMjAxODE2MTRaGA8yMTI2MTEyNjE4
        MTYxNFowEjEQMA4GA1UEAwwHZXRjZC1jYTBZMBMGByqGSM49AgEGCCqGSM49AwEH
        A0IABJKsUvCeWu56/qdPymrRcNFjs4Hf8Q4S+nekr16zr5rn9bT7/whvS32XxxKD
        gYgFxtkeiPvGKintMUewhe5ckVGjQjBAMA8GA1UdEwEB/wQFMAMBAf8wDgYDVR0P
        AQH/BAQDAgKEMB0GA1UdDgQWBBS4yO2t735DheayoXMsCR1m+qsrfjAKBggqhkjO
        PQQDAgNJADBGAiEA2jZFhdv2BzpZVpLGpcPoR680VndmHq8TANyMQ78/fWcCIQC7
        hqu5P2f9auaops3AGDCyyUCFJ2gjacKTpme25LwxCA==
        -----END CERTIFICATE-----

        """
    private static let key = """
        -----BEGIN EC PRIVATE KEY-----
        MHcCAQEEIHuYk9IZ6dditQLt0x8Vyxm3Mh9Xjs5t1uy5T3+PKJD7oAoGCCqGSM49
        AwEHoUQDQgAEkqxS8J5a7nr+p0/KatFw0WOzgd/xDhL6d6SvXrOvmuf1tPv/CG9L
        fZfHEoOBiAXG2R6I+8YqKe0xR7CF7lyRUQ==
        -----END EC PRIVATE KEY-----

        """

    private static func cluster() -> EtcdCluster {
        var adopt = AdoptSpec()
        adopt.endpoints = ["https://10.0.0.1:2379"]
        adopt.authority = CertificateFiles(certFile: "./pki/ca.crt", keyFile: "./pki/ca.key", caFile: nil)
        adopt.passwordFile = "./pki/password"
        var spec = EtcdClusterSpec()
        (spec.tls, spec.bootstrap) = (TLSSpec(), BootstrapSpec())
        spec.bootstrap?.adopt = adopt
        var metadata = ObjectMeta(name: "orders")
        metadata.annotations[baseDirectoryAnnotation] = "/srv"
        return EtcdCluster(metadata: metadata, spec: spec)
    }

    private static func disk() throws -> SimulatedDisk {
        let disk = SimulatedDisk(seed: 1)
        try disk.makeDirectory("/srv/pki")
        for (name, text) in [("ca.crt", Self.certificate), ("ca.key", Self.key), ("password", "hunter2\n")] {
            let file = try disk.open("/srv/pki/\(name)", .create)
            try file.write(Array(text.utf8), at: 0)
            try file.close()
        }
        return disk
    }

    @Test("It becomes the first authority of the new one, and issues the certificates of its members")
    func imported() async throws {
        let (disk, clock) = (try Self.disk(), SystemClock())
        let store = try await EmbeddedStore.open(directory: "/store", disk: disk)
        let authorities = ClusterAuthorities(store: store, keyFile: "/keys", disk: disk, clock: clock)
        let (cluster, ends) = (Self.cluster(), clock.now() + .seconds(86_400))
        try await authorities.make(for: cluster, ends: ends, signs: true)
        let own = try #require(try await authorities.list(of: cluster).first)
        #expect(own.id == (try CertificateFacts.read(Self.certificate, from: "ca.crt").first?.id) && own.signsSince != nil)
        // Clients may have certificates by it for as long as it lasts.
        #expect(own.neededUntil == own.ends)
        let issued = try await authorities.issue(to: "orders-1", hosts: ["127.0.0.1"], of: cluster, ends: ends)
        #expect(try CertificateFacts.read(issued.server, from: "server").first?.issuer == "etcd-ca")
        #expect(issued.authorities == Self.certificate)
        // The next one is ours.
        try await authorities.make(for: cluster, ends: ends, signs: false)
        #expect(try await authorities.list(of: cluster).map(\.id).filter { $0 != own.id }.count == 1)
        try await store.close()
    }

    @Test("Without a certificate for the controller it issues one, which stays the same")
    func shown() async throws {
        let disk = try Self.disk()
        let store = try await EmbeddedStore.open(directory: "/store", disk: disk)
        let authorities = ClusterAuthorities(store: store, keyFile: "/keys", disk: disk, clock: SystemClock())
        let shown = try await authorities.adoptedCredentials(of: Self.cluster())
        let facts = try CertificateFacts.read(try #require(shown.certificate), from: "shown").first
        #expect(facts?.name == "root" && facts?.issuer == "etcd-ca" && shown.authorities == Self.certificate)
        #expect(shown.user?.name == "root" && shown.user?.password == "hunter2")
        #expect(try await authorities.adoptedCredentials(of: Self.cluster()) == shown)
        try disk.remove("/srv/pki/ca.key")
        let error = await #expect(throws: ActionError.self) { try await authorities.adoptedCredentials(of: Self.cluster()) }
        #expect(error?.message.contains("/srv/pki/ca.key") == true)
        try await store.close()
    }

    // MARK: On Kubernetes

    /// The same cluster with Secrets in place of files.
    private static func clusterInPods(hasClient: Bool) -> EtcdCluster {
        var cluster = Self.cluster()
        cluster.spec.runtime.kubernetes = KubernetesRuntimeSpec()
        cluster.spec.bootstrap?.adopt?.authority = nil
        cluster.spec.bootstrap?.adopt?.passwordFile = nil
        if hasClient { cluster.spec.bootstrap?.adopt?.clientSecret = SecretNameSpec(name: "etcd-client") }
        cluster.spec.bootstrap?.adopt?.authoritySecret = SecretNameSpec(name: "etcd-ca")
        cluster.spec.bootstrap?.adopt?.passwordSecret = SecretKeySpec(name: "etcd-root")
        return cluster
    }

    private static func secrets(permitted: String = "orders") -> [String: NamedSecret] {
        let data = [
            "etcd-client": ["tls.crt": "client", "tls.key": "secret"],
            "etcd-ca": ["tls.crt": Self.certificate, "tls.key": Self.key], "etcd-root": ["password": "hunter2\n"],
        ]
        return Dictionary(
            uniqueKeysWithValues: data.map { name, texts in
                let secret = NamedSecret(
                    namespace: "default", name: name, annotations: ["quorate.dev/adopted-by": permitted],
                    data: texts.mapValues { Array($0.utf8) })
                return (name, secret)
            })
    }

    private static func authorities(
        _ secrets: [String: NamedSecret]?
    ) async throws -> (EmbeddedStore, ClusterAuthorities) {
        let disk = SimulatedDisk(seed: 1)
        let store = try await EmbeddedStore.open(directory: "/store", disk: disk)
        let reader: SecretReader? = secrets.map { secrets in
            { @Sendable (namespace, name) throws(ActionError) in namespace == "default" ? secrets[name] : nil }
        }
        let authorities = ClusterAuthorities(
            store: store, keyFile: "/keys", disk: disk, clock: SystemClock(), readSecret: reader)
        return (store, authorities)
    }

    @Test("Secrets take the place of files")
    func secrets() async throws {
        let (store, authorities) = try await Self.authorities(Self.secrets(permitted: "first, orders"))
        let issued = try await authorities.adoptedCredentials(of: Self.clusterInPods(hasClient: false))
        #expect(try CertificateFacts.read(try #require(issued.certificate), from: "shown").first?.issuer == "etcd-ca")
        #expect(issued.authorities == Self.certificate && issued.user?.password == "hunter2")
        let shown = try await authorities.adoptedCredentials(of: Self.clusterInPods(hasClient: true))
        #expect(shown.certificate == "client" && shown.key == "secret" && shown.authorities == Self.certificate)
        let cluster = Self.clusterInPods(hasClient: true)
        try await authorities.make(for: cluster, ends: SystemClock().now() + .seconds(86_400), signs: true)
        let own = try await authorities.list(of: cluster)
        #expect(own.map(\.id) == (try CertificateFacts.read(Self.certificate, from: "ca.crt").map(\.id)))
        try await store.close()
    }

    @Test("A Secret that does not permit it is not used", arguments: ["etcd-client", "etcd-ca", "etcd-root"])
    func permission(name: String) async throws {
        for (permitted, wanted) in [("", "orders"), ("order", "order,orders"), ("a;b c", "c,orders")] {
            var secrets = Self.secrets()
            secrets[name]?.annotations["quorate.dev/adopted-by"] = permitted
            let (store, authorities) = try await Self.authorities(secrets)
            let error = await #expect(throws: ActionError.self) {
                try await authorities.adoptedCredentials(of: Self.clusterInPods(hasClient: true))
            }
            let command = "kubectl -n default annotate --overwrite secret \(name) quorate.dev/adopted-by=\(wanted)"
            #expect(error?.message.hasPrefix("the Secret default/\(name) does not permit orders") == true)
            #expect(error?.message.hasSuffix(":  \(command)") == true)
            try await store.close()
        }
    }

    @Test("What is missing is named: the Secret, its key, or Kubernetes")
    func missing() async throws {
        func message(_ hasAuthority: Bool = true, _ change: (inout [String: NamedSecret]) -> Void) async throws -> String? {
            var secrets = Self.secrets()
            change(&secrets)
            let (store, authorities) = try await Self.authorities(secrets)
            var cluster = Self.clusterInPods(hasClient: true)
            if !hasAuthority { cluster.spec.bootstrap?.adopt?.authoritySecret = nil }
            let error = await #expect(throws: ActionError.self) { try await authorities.adoptedCredentials(of: cluster) }
            try await store.close()
            return error?.message
        }
        let gone = try await message { $0["etcd-client"] = nil }
        #expect(gone == "there is no Secret default/etcd-client")
        let keyless = try await message { $0["etcd-client"]?.data["tls.key"] = nil }
        #expect(keyless == "the Secret default/etcd-client has no key tls.key")
        let wordless = try await message { $0["etcd-root"]?.data["password"] = nil }
        #expect(wordless == "the Secret default/etcd-root has no key password")
        // Without an authority beside it, it must say itself whom to believe.
        let faithless = try await message(false) { _ in }
        #expect(faithless == "the Secret default/etcd-client has no key ca.crt")
        let (store, authorities) = try await Self.authorities(nil)
        let error = await #expect(throws: ActionError.self) {
            try await authorities.adoptedCredentials(of: Self.clusterInPods(hasClient: true))
        }
        #expect(error?.message.hasSuffix("give spec.bootstrap.adopt.client") == true)
        try await store.close()
    }
}
