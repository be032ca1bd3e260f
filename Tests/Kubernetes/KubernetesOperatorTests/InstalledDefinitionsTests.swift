import FakeKubernetes
import KubernetesClient
import Platform
import TestSupport
import Testing

@testable import KubernetesOperator

@Suite("An operator whose upgrade did not include the CRDs")
struct InstalledDefinitionsTests {
    /// The clusters' CRD lacks `status.tls.authorities[].adopted`.
    static var olderDefinitions: [Node] { Manifests.definitions().map { self.editingAuthority($0) { $0["adopted"] = nil } } }

    private static func editingAuthority(_ node: Node, _ edit: (inout Mapping) -> Void) -> Node {
        if let items = node.sequence { return .sequence(items.map { self.editingAuthority($0, edit) }) }
        guard var mapping = node.mapping else { return node }
        for entry in mapping.entries { mapping[entry.key] = self.editingAuthority(entry.value, edit) }
        if mapping["neededUntil"] != nil { edit(&mapping) }
        return .mapping(mapping)
    }

    private let clock = TestClock.skippingSleeps()

    private func install(_ definitions: [Node]) -> InstalledDefinitions {
        let server = FakeKubernetes(clock: self.clock)
        server.install(definitions)
        return InstalledDefinitions(client: KubernetesClient(server, clock: self.clock))
    }

    @Test("It updates older CRDs, once")
    func older() async throws {
        let definitions = self.install(Self.olderDefinitions)
        #expect(try await definitions.update())
        let updated = try #require(try await definitions.client.get(InstalledDefinitions.kind, nil, "etcdclusters.quorate.dev"))
        let status = updated["spec"]?["versions"]?[0]?["schema"]?["openAPIV3Schema"]?["properties"]?["status"]
        #expect(status?["properties"]?["tls"]?["properties"]?["authorities"]?["items"]?["properties"]?["adopted"] != nil)
        #expect(try await !definitions.update())
    }

    @Test("It leaves current and newer CRDs alone")
    func newer() async throws {
        let newer = Manifests.definitions().map { Self.editingAuthority($0) { $0["later"] = .mapping(["type": "string"]) } }
        for installed in [Manifests.definitions(), newer] { #expect(try await !self.install(installed).update()) }
    }
}
