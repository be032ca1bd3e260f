internal import Platform
internal import Testing

@testable internal import Runtimes

@Suite("Ports over the life of a cluster", .timeLimit(.minutes(5)))
struct PortReuseTests {
    @Test("A replacement with another name gets its predecessor's client port", arguments: [false, true])
    func replacement(hasFixedPorts: Bool) async throws {
        let range = try freePorts(10)
        try await Machine.run(ports: range) { machine in
            let runtime = machine.runtime()
            var cluster = machine.cluster("c")
            if hasFixedPorts { cluster.ports = MemberPorts(client: range.lowerBound, peer: range.upperBound) }
            var urls: Set<String> = []
            for member in ["c-1", "c-2", "c-3", "c-4"] {
                urls.insert(try await runtime.provision(member, of: cluster).clientURL)
                _ = try await runtime.retire(member, of: cluster, label: "replaced")
            }
            #expect(urls.count == 1)
        }
    }

    @Test("Members that share a host each keep their own client port through a restore")
    func restore() async throws {
        try await Machine.run(ports: try freePorts(10)) { machine in
            let (runtime, cluster, members) = (machine.runtime(), machine.cluster("c"), ["c-1", "c-2", "c-3"])
            var before: [String: String] = [:]
            for member in members { before[member] = try await runtime.provision(member, of: cluster).clientURL }
            for member in members { _ = try await runtime.retire(member, of: cluster, label: "restore") }
            for member in ["c-2", "c-3", "c-1"] {
                #expect(try await runtime.provision(member, of: cluster).clientURL == before[member])
            }
        }
    }

    @Test("Fixed ports are free once their cluster is deleted, and a conflict names the cluster that has them")
    func deletedCluster() async throws {
        try TestEngine.etcd35.require()
        let range = try freePorts(2)
        try await Machine.run { machine in
            let runtime = machine.runtime()
            func cluster(_ name: String) -> RuntimeConfiguration {
                var cluster = machine.cluster(name, TestEngine.etcd35.choice)
                cluster.uid = name
                cluster.ports = MemberPorts(client: range.lowerBound, peer: range.upperBound)
                return cluster
            }
            let first = try await runtime.provision("tulip-1", of: cluster("tulip"))
            let conflict = await fails(.noPort) { try await runtime.provision("rose-1", of: cluster("rose")) }
            #expect(conflict?.message.contains("cluster default/tulip") == true)

            try await runtime.release(cluster("tulip"))
            #expect(try await runtime.provision("rose-1", of: cluster("rose")).clientURL == first.clientURL)

            let listener = try Listener(port: range.lowerBound)
            let restart = await fails(.noPort) {
                try await runtime.start("tulip-1", of: cluster("tulip"), with: options([first]))
            }
            #expect(restart?.message.contains("cluster default/rose") == true)
            withExtendedLifetime(listener) {}
        }
    }
}
