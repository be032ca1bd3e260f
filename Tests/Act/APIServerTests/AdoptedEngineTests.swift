@testable import APIServer
import Platform
import Resources
import Testing

@Suite("The engine of an adopted cluster")
struct AdoptedEngineTests {
    private static func desired(adopts: Bool = true, _ change: (inout EtcdClusterSpec) -> Void = { _ in }) -> EtcdCluster {
        var spec = EtcdClusterSpec()
        if adopts {
            spec.bootstrap = BootstrapSpec()
            spec.bootstrap?.adopt = AdoptSpec()
            spec.bootstrap?.adopt?.endpoints = ["http://127.0.0.1:2379"]
        }
        change(&spec)
        return EtcdCluster(metadata: ObjectMeta(name: "orders"), spec: spec)
    }

    private static func apply(_ desired: EtcdCluster, to existing: EtcdCluster? = nil) throws -> EtcdCluster {
        try Admission.apply(existing: existing, desired: desired, now: Timestamp(seconds: 0), uid: "u1")
    }

    @Test("It is etcd unless the spec names another, and stays so without the adoption")
    func new() throws {
        var stored = try Self.apply(Self.desired())
        #expect(stored.spec.engine.type == .etcd)
        #expect(try Self.apply(Self.desired { $0.engine.type = .native }).spec.engine.type == .native)
        stored.status.clusterID = "1"
        #expect(try Self.apply(Self.desired(adopts: false), to: stored).spec.engine.type == .etcd)
    }

    @Test("A cluster that has native members keeps them when its spec is applied again")
    func existing() throws {
        var stored = try Self.apply(Self.desired { $0.engine.type = .native })
        stored.status.clusterID = "1"
        #expect(try Self.apply(Self.desired(), to: stored).spec.engine.type == .native)
    }

    @Test("An adoption that is taken out of the spec before it began leaves no pods without their engine")
    func neverBegun() throws {
        let waiting = try Self.apply(Self.desired { $0.runtime.kubernetes = KubernetesRuntimeSpec() })
        let plain = Self.desired(adopts: false) { $0.runtime.kubernetes = KubernetesRuntimeSpec() }
        #expect(try Self.apply(plain, to: waiting).spec.engine.type == .native)
    }
}
