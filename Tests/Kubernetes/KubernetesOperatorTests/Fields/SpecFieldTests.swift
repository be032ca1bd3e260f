internal import APIServer
internal import ClusterState
internal import FakeKubernetes
internal import KubernetesClient
internal import Platform
internal import Resources
internal import Testing

@Suite("Every spec field is applied, refused or reported as pending")
struct SpecFieldTests {
    private static let runtimes = ["process", "hosts", "kubernetes"]

    @Test("Each field of the schema has a change in FieldChange.all, which is valid on some runtime")
    func coverage() throws {
        func leaves(_ schema: Node?, _ path: [String]) -> [String] {
            schema?["properties"]?.mapping?.entries.flatMap { leaves($0.value, path + [$0.key]) } ?? [
                path.joined(separator: ".")
            ]
        }
        let fields = leaves(ResourceSchema.of(EtcdCluster.self)?.schema["properties"]?["spec"], [])
        let missing = fields.filter { field in
            !FieldChange.all.contains { $0.path == field || $0.isWhole && field.hasPrefix("\($0.path).") }
        }
        #expect(fields.count > 100)
        #expect(missing == [])
        // Otherwise a typing error would pass as a refusal.
        let invalid = FieldChange.all.filter { change in
            Self.runtimes.allSatisfy { Self.cluster($0, [change.given]) == nil || Self.cluster($0, change.patches) == nil }
        }
        #expect(invalid.map(\.path) == [])
    }

    @Test("A plan names each changed field, in both directions", arguments: runtimes)
    func planned(runtime: String) {
        for change in FieldChange.all {
            guard let before = Self.cluster(runtime, [change.given]), let after = Self.cluster(runtime, change.patches),
                before.spec != after.spec
            else { continue }
            let path = "spec.\(change.path)."
            for diff in [ObjectDiff(from: before, to: after), ObjectDiff(from: after, to: before)] {
                #expect(
                    diff.fields.contains { "\($0.path).".hasPrefix(path) || path.hasPrefix("\($0.path).") }, "\(change.path)")
            }
        }
    }

    @Test("A change to a running cluster is refused, or makes a difference", arguments: runtimes)
    func changes(runtime: String) throws {
        var running: [String: ModelRun] = [:]
        var controls: [String: ModelRun] = [:]
        var ignored: [String] = []
        for change in FieldChange.all {
            guard let before = Self.cluster(runtime, [change.given]) else { continue }
            let start = running[change.given] ?? ModelRun(before)
            running[change.given] = start
            #expect(start.cluster.status.readyReplicas == 3, "\(change.given)")
            guard let desired = Self.cluster(runtime, change.patches),
                let admitted = try? Admission.replace(start.cluster, with: desired)
            else { continue }
            switch change.evidence {
            case .model(let scenario):
                func play(_ cluster: EtcdCluster) -> ModelRun {
                    var run = start
                    run.cluster = cluster
                    run.play(scenario)
                    return run
                }
                let key = "\(change.given) \(scenario)"
                let (control, changed) = (controls[key] ?? play(start.cluster), play(admitted))
                controls[key] = control
                if changed.actions == control.actions, changed.report == control.report { ignored.append(change.path) }
            case .paths: if ClusterPaths(admitted) == ClusterPaths(start.cluster) { ignored.append(change.path) }
            case .objects: if admitted.spec.runtime.kubernetes == nil { ignored.append(change.path) }
            case .readAtEachUse: break
            }
        }
        #expect(ignored == [])
    }

    @Test("A changed field of runtime.kubernetes reaches the pods, PVCs or Services before the cluster is Ready again")
    func objects() async throws {
        try await PodWorld.run(replicas: 1, nodes: 1) { world in
            world.server.addStorageClass("fast")
            let controller = try await PodController(world)
            #expect(try await controller.settles(as: ["orders-1"]))
            // Without our own annotations: a new digest alone applies nothing.
            func objects() -> [Node?] {
                [KubernetesKind.pod, .claim, .service].flatMap { world.server.objects($0, "default") }.flatMap {
                    [$0["spec"], $0["metadata"]?["labels"]?["team"], $0["metadata"]?["annotations"]?["team"]]
                }
            }
            var patches: [String] = []
            for change in FieldChange.all {
                guard case .objects = change.evidence else { continue }
                patches += change.patches
                let runtime = try #require(Self.cluster("kubernetes", patches)).spec.runtime
                let before = objects()
                try await controller.change { $0.runtime = runtime }
                let isReady = try await controller.run { $0.isReady }
                let isApplied = objects() != before
                #expect(isReady && isApplied, "\(change.path): \(controller.status.blocked)")
            }
        }
    }

    /// Nil if the spec is invalid.
    private static func cluster(_ runtime: String, _ patches: [String]) -> EtcdCluster? {
        func merge(_ base: Node?, _ patch: Node) -> Node {
            guard var mapping = base?.mapping, let changes = patch.mapping else { return patch }
            for entry in changes.entries {
                mapping[entry.key] = entry.value.isNull ? nil : merge(mapping[entry.key], entry.value)
            }
            return .mapping(mapping)
        }
        let header = "apiVersion: quorate.dev/v1alpha1\nkind: EtcdCluster\nmetadata: {name: orders}"
        let specs = (["engine: {type: Native}, tls: {}, runtime: {\(runtime): {}}"] + patches).map { "spec: {\($0)}" }
        let document = ([header] + specs).reduce(Node.null) { merge($0, Node.read(yaml: Array($1.utf8)).first?.root ?? .null) }
        guard case .cluster(let cluster)? = Manifest.read(document.json(), file: "spec").resources.first?.resource else {
            return nil
        }
        return cluster
    }
}

extension FieldChange {
    fileprivate var patches: [String] {
        let keys = self.path.split(separator: ".")
        return [self.given, keys.joined(separator: ": {") + ": \(self.value)" + String(repeating: "}", count: keys.count - 1)]
    }
}
