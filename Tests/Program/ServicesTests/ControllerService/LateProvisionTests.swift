internal import Platform
internal import Runtimes
internal import TestSupport
internal import Testing

@testable internal import Agents

/// A controller and two agents in this process. No engine runs.
@Suite("A Provision whose response is lost", .timeLimit(.minutes(5)))
struct LateProvisionTests {
    @Test("The member stays where it was provisioned next, and the other directory is moved aside", arguments: ["a", "b"])
    func leftover(late: String) async throws {
        let directory = try TemporaryDirectory()
        defer { withExtendedLifetime(directory) {} }
        let path = directory.path
        try await TestController.run("controller", in: path) { controller in
            try await TestAgent.run(named: "a", in: path, joining: controller) {
                try await TestAgent.run(named: "b", in: path, joining: controller) {
                    try await controller.leads(term: 1) { try await Self.provisionTwice(late: late, controller.hosts, path) }
                }
            }
        }
    }

    private static func provisionTwice(late: String, _ hosts: Hosts, _ path: String) async throws {
        let other = late == "a" ? "b" : "a"
        let cluster = {
            var cluster = RuntimeConfiguration(
                name: "orders", dataDirectory: "\(path)/data", host: "127.0.0.1",
                engine: EngineChoice(type: .etcd, version: "3.5", binaryDirectory: nil))
            cluster.uid = "u1"
            cluster.usesHosts = true
            return cluster
        }()
        func hostsWithDirectory() throws -> [String] {
            try ["a", "b"].filter { try RealDisk().stat("\(path)/\($0)/clusters/default.orders/orders-1") != nil }
        }
        try await poll("both hosts are ready") { await hosts.hosts(for: cluster).filter(\.isReady).count == 2 ? () : nil }
        // The link bypasses the controller's record of places.
        _ = try await hosts.link(to: late).provision("orders-1", of: cluster, security: nil)
        _ = try await hosts.provision("orders-1", of: cluster, on: other, security: nil)

        #expect(try await hosts.members(of: cluster).map(\.place.host) == [other])
        #expect(try hostsWithDirectory() == ["a", "b"], "a plan changes nothing")
        #expect(try await hosts.tend(cluster).map(\.place.host) == [other])
        #expect(try hostsWithDirectory() == [other])
        let removed = await hosts.removed(of: cluster)?.data ?? []
        #expect(removed.map(\.label) == ["leftover"] && removed.first?.path.hasPrefix("\(late):") == true)
        #expect(try await hosts.retire("orders-1", of: cluster, label: "removed")?.hasPrefix("\(other):") == true)
    }
}
