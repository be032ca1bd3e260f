import ClusterState
import EtcdWire
import Platform
import Resources
import StateStore
import Testing

@testable import Agents

@Suite("Passwords of etcd's root")
struct PasswordTests {
    private static func cluster(_ auth: AuthSpec) -> EtcdCluster {
        var spec = EtcdClusterSpec()
        spec.auth = auth
        var metadata = ObjectMeta(name: "orders")
        metadata.annotations[baseDirectoryAnnotation] = "/srv"
        return EtcdCluster(metadata: metadata, spec: spec)
    }

    @Test("Each is kept before root gets it, encrypted, and another controller reads them")
    func kept() async throws {
        let disk = SimulatedDisk(seed: 1)
        let store = try await EmbeddedStore.open(directory: "/store", disk: disk)
        let cluster = Self.cluster(AuthSpec(rootPasswordFile: "./secrets/root"))
        func authorities() -> ClusterAuthorities {
            ClusterAuthorities(store: store, keyFile: "/keys", disk: disk, clock: SystemClock())
        }
        let missing = try await authorities().rootPasswords(of: cluster)
        #expect(throws: ActionError.self) { try missing.wanted.get() }
        try disk.makeDirectory("/srv/secrets")
        for password in ["hunter1", "hunter2", "hunter1", "hunter3"] {
            let file = try disk.open("/srv/secrets/root", .create)
            try file.write(Array("\(password)\n".utf8), at: 0)
            try file.close()
            #expect(try await authorities().keepRootPassword(of: cluster) == password)
        }
        let passwords = try await authorities().rootPasswords(of: cluster)
        #expect(try passwords.wanted.get() == "hunter3" && passwords.kept == ["hunter3", "hunter1", "hunter2"])
        let stored = try await store.range(.init(key: [0], rangeEnd: [0])).kvs
        #expect(!stored.isEmpty && !stored.contains { String(decoding: $0.value, as: UTF8.self).contains("hunter") })
        // Without its key they are lost, and the one that the spec names still counts.
        let other = ClusterAuthorities(store: store, keyFile: "/others", disk: disk, clock: SystemClock())
        #expect(try await other.rootPasswords(of: cluster).kept == [])
        #expect(try await other.rootPasswords(of: cluster).wanted.get() == "hunter3")
        try await store.close()
    }

    @Test("On Kubernetes it is in a Secret of the cluster's namespace; elsewhere there are none")
    func secret() async throws {
        let disk = SimulatedDisk(seed: 1)
        let store = try await EmbeddedStore.open(directory: "/store", disk: disk)
        let cluster = Self.cluster(AuthSpec(rootPasswordSecret: SecretKeySpec(name: "orders-root")))
        let pods = ClusterAuthorities(store: store, keyFile: "/keys", disk: disk, clock: SystemClock()) {
            (namespace, name) throws(ActionError) in
            name == "orders-root" ? NamedSecret(namespace: namespace, name: name, data: ["password": Array("a\n".utf8)]) : nil
        }
        #expect(try await pods.rootPasswords(of: cluster).wanted.get() == "a")
        func refusal(_ name: String, key: String) async throws -> String? {
            var place = SecretKeySpec(name: name)
            place.key = key
            let wanted = try await pods.rootPasswords(of: Self.cluster(AuthSpec(rootPasswordSecret: place))).wanted
            return #expect(throws: ActionError.self) { try wanted.get() }?.message
        }
        #expect(try await refusal("orders-root", key: "root") == "the Secret default/orders-root has no key root")
        #expect(try await refusal("other", key: "password") == "there is no Secret default/other")
        let processes = ClusterAuthorities(store: store, keyFile: "/keys", disk: disk, clock: SystemClock())
        let refused = try await processes.rootPasswords(of: cluster).wanted
        let error = #expect(throws: ActionError.self) { try refused.get() }
        #expect(error?.message.contains("rootPasswordFile") == true)
        try await store.close()
    }
}
