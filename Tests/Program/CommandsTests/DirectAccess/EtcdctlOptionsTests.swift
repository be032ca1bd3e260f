internal import ArgumentParser
internal import Platform
internal import Resources
internal import Testing

@testable internal import Commands

@Suite("etcdctl's connection flags")
struct EtcdctlOptionsTests {
    private func access(_ flags: [String], _ variables: [String: String] = [:]) throws -> EtcdctlOptions.Access {
        try EtcdctlOptions.parse(flags).access(environment: { variables[$0] }, disk: SimulatedDisk(seed: 1))
    }

    @Test("A flag overrides its variable, which overrides the default")
    func endpoints() throws {
        let variables = ["ETCDCTL_ENDPOINTS": "a:1,http://b:2/"]
        #expect(try self.access([]).spec.endpoints == ["http://127.0.0.1:2379"])
        #expect(try self.access([], variables).spec.endpoints == ["http://a:1", "http://b:2"])
        #expect(try self.access(["--endpoints", "c:3"], variables).spec.endpoints == ["http://c:3"])
    }

    @Test("Incomplete flags are usage errors", arguments: [["--endpoints", "a"], ["--cert", "c.crt"], ["--user", "root"]])
    func incomplete(flags: [String]) {
        let error = #expect(throws: CommandError.self) { _ = try self.access(flags) }
        #expect(error?.status == .usage)
    }
}
