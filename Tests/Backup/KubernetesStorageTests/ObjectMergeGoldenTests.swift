internal import Platform
internal import Testing

@testable import KubernetesStorage

/// The versions of one object, recorded from kube-apiserver 1.34 by scripts/generators/record-merge-vectors.
struct MergeVector {
    private static let all = Result {
        let directory = #filePath.split(separator: "/").dropLast().joined(separator: "/")
        let file = try RealDisk().open("/\(directory)/Served/merges.json", .read)
        defer { try? file.close() }
        return try Node.read(stored: file.read(at: 0, count: Int(file.size())))
    }

    var before: [UInt8]
    var during: [[UInt8]]
    var current: [UInt8]
    let expected: Node?

    init(_ name: String) throws {
        func bytes(_ node: Node?) throws -> [UInt8] { try #require(node?.string.flatMap { Base64.decode($0.utf8) }) }
        let node = try #require(Self.all.get()[name])
        (self.before, self.current) = (try bytes(node["before"]), try bytes(node["current"]))
        self.during = try (node["during"]?.sequence ?? []).map(bytes)
        self.expected = node["expected"]
    }

    func merge(scope: ObjectMerge.Scope = .edits, isAutoscaled: Bool? = nil) throws -> ObjectMerge {
        let isCustom = ObjectMetadata(self.before)?.kind == "Pool"
        let entry = self.expected.flatMap { ManagedFields($0).entries.first { $0.manager == ObjectMerge.fieldManager } }
        return ObjectMerge(
            before: self.before, during: self.during, current: self.current,
            definition: isCustom ? .init(try MergeVector("pools.example.com").before) : nil, scope: scope,
            isAutoscaled: isAutoscaled,
            time: entry?.node["time"]?.string.flatMap { Timestamp(pasted: $0) } ?? Timestamp(seconds: 1))
    }
}

struct ObjectMergeGoldenTests {
    @Test(arguments: [
        "scaled-later", "daemon", "scaled-to-zero", "removed", "annotated", "strategy", "secret", "service", "operator",
        "one-manager", "pools.example.com",
    ])
    func resultEqualsTheAPIServers(name: String) throws {
        var vector = try MergeVector(name)
        vector.current = try #require(vector.merge().value)
        var (result, expected) = (try DecodedObject(vector.current, revision: nil).node, try #require(vector.expected))
        // The server gives the undone fields to the writer, whereas the merge returns those that `git` had applied.
        func fields(of object: Node) -> [String: Set<[String]>] {
            ManagedFields(object).entries.filter { !$0.fields.isEmpty }.reduce(into: [:]) {
                $0[$1.manager == ObjectMerge.fieldManager ? "git" : $1.manager, default: []].formUnion($1.reach)
            }
        }
        #expect(fields(of: result) == fields(of: expected))
        let applier = ManagedFields(try StoredObject(vector.before).node).entries.first { $0.operation == "Apply" }
        let writer = try #require(ManagedFields(result).entries.last)
        #expect(writer.manager == ObjectMerge.fieldManager && writer.fields.isDisjoint(with: applier?.fields ?? []))
        result[path: ["metadata", "managedFields"]] = nil
        expected[path: ["metadata", "managedFields"]] = nil
        #expect(result.yaml() == expected.yaml())
        #expect(try vector.merge().outcome == .unchanged)
    }

    @Test(arguments: [
        ["changed-again", "spec.template.spec.containers[c].image"], ["scaled-again", "spec.replicas"],
        ["value-from", "spec.template.spec.containers[c].env[A]"], ["mounted", "spec.template.spec"],
        ["limit", "spec.template.spec.containers[c].resources"], ["atomic", "spec.match"],
    ])
    func conflictHoldsBackTheObject(row: [String]) throws {
        let merge = try MergeVector(row[0]).merge()
        #expect(merge.conflicts.map(\.path) == [row[1]])
        #expect(merge.value == nil && merge.patch == nil)
    }

    @Test func writesOfControllersAreNamed() throws {
        let removed = try MergeVector("removed")
        #expect(
            try removed.merge().leftAlone.map(\.path) == [
                "metadata.annotations.deployment.kubernetes.io/revision", "spec.replicas",
            ])
        #expect(try removed.merge(isAutoscaled: false).undone.first?.description == "spec.replicas")
        #expect(try MergeVector("scaled-again").merge().conflicts.first?.managers == ["k3s"])
        var vector = try MergeVector("operator")
        let records = ["metadata.annotations.hash", "metadata.finalizers[a.b/c]"]
        #expect(try vector.merge().leftAlone.map(\.path) == records)
        vector.during = [vector.current]
        #expect(try vector.merge(scope: .content).leftAlone.map(\.path) == records)
    }

    @Test func patchTestsWhatItReplaces() throws {
        let operations = try #require(MergeVector("scaled-later").merge().patch?.sequence)
        let container = "/spec/template/spec/containers/0"
        let expected = [
            "test /metadata/uid", "test /metadata/generation", "test \(container)/name", "test \(container)/image",
            "replace \(container)/image",
        ]
        #expect(operations.map { "\($0["op"]?.string ?? "") \($0["path"]?.string ?? "")" } == expected)
        #expect(operations.suffix(2).map { $0["value"]?.string } == ["bad", "good"])
    }

    @Test func unknownFieldsSurviveAndAreUndone() throws {
        func adding(_ byte: UInt8, to value: [UInt8]) throws -> [UInt8] {
            var envelope = try ProtobufFields(value.dropFirst(4))
            try envelope.edit(2) { try $0.edit(2) { $0.set(900, to: [[byte]]) } }
            return value.prefix(4) + envelope.bytes
        }
        func spec(_ value: [UInt8]?) throws -> Node? { try StoredObject(value ?? []).node["spec"] }
        var vector = try MergeVector("scaled-later")
        let plain = try #require(vector.merge().value)
        vector.current = try adding(2, to: vector.current)
        #expect(try spec(vector.merge().value) == spec(adding(2, to: plain)))
        vector.before = try adding(1, to: vector.before)
        vector.during = try vector.during.map { try adding(2, to: $0) }
        let merge = try vector.merge()
        #expect(try spec(merge.value) == spec(adding(1, to: plain)))
        #expect(merge.patch == nil && merge.warnings.count == 1)
    }

    @Test func unknownKindKeepsItsStatus() throws {
        func renamed(_ value: [UInt8], _ kind: String = "Future") throws -> [UInt8] {
            var envelope = try ProtobufFields(value.dropFirst(4))
            try envelope.edit(1) { $0.set(2, to: [Array(kind.utf8)]) }
            return value.prefix(4) + envelope.bytes
        }
        var vector = try MergeVector("strategy")
        (vector.before, vector.current) = (try renamed(vector.before), try renamed(vector.current))
        vector.during = try vector.during.map { try renamed($0) }
        let result = try DecodedObject(renamed(#require(vector.merge().value), "Deployment"), revision: nil).node
        for path in [["spec"], ["status"], ["metadata", "generation"]] {
            #expect(result[path: path] == vector.expected?[path: path])
        }
    }

    @Test func encryptedValuesAreReplacedOnlyWhereThatIsSafe() {
        let values = (0..<3).map { Array("k8s:enc:aescbc:v1:key1:\($0)".utf8) }
        func merge(_ resource: String, current: Int, _ scope: ObjectMerge.Scope = .edits) -> ObjectMerge {
            ObjectMerge(
                before: values[0], during: [values[1]], current: values[current], scope: scope,
                key: StorageKey(Array("/registry/\(resource)/a/b".utf8)), time: Timestamp(seconds: 1))
        }
        #expect(merge("secrets", current: 0).outcome == .unchanged)
        #expect(merge("secrets", current: 1).value == values[0] && merge("secrets", current: 1).warnings.count == 1)
        #expect(merge("secrets", current: 2).value == nil && merge("deployments", current: 1).value == nil)
        #expect(merge("deployments", current: 2, .content).outcome == .replaced)
    }

    @Test func damagedValuesNeverTrap() throws {
        var random = SeededRandom(seed: 1)
        for name in ["service", "secret", "operator"] {
            for _ in 0..<30 {
                var vector = try MergeVector(name)
                vector.before[.random(in: vector.before.indices, using: &random)] ^= 1
                vector.current[.random(in: vector.current.indices, using: &random)] ^= 2
                _ = try vector.merge()
            }
        }
    }

    @Test func tableHasNewAndRemovedKindsAndBoundsRecursion() throws {
        let schema = ProtobufSchema.builtIn
        for kind in [
            "lifecycle.k8s.io/v1alpha1/Eviction", "scheduling.k8s.io/v1alpha2/Workload", "policy/v1beta1/PodSecurityPolicy",
        ] {
            #expect(schema.kinds[kind] != nil)
        }
        #expect(schema.field("clusterName", of: "ObjectMeta") != nil)
        func workload(depth: Int) throws -> [UInt8] {
            let spec = (0..<depth).reduce(Node.mapping([:])) { inner, _ in .mapping(["compositePodGroupTemplates": [inner]]) }
            let type = try #require(schema.kinds["scheduling.k8s.io/v1beta1/Workload"])
            var envelope = try ProtobufFields([])
            try envelope.edit(1) {
                $0.set(1, to: [Array("scheduling.k8s.io/v1beta1".utf8)])
                $0.set(2, to: [Array("Workload".utf8)])
            }
            envelope.set(
                2, to: [try ProtobufEncoder().message(.mapping(["metadata": .mapping([:]), "spec": spec]), type: type)])
            return Array("k8s\0".utf8) + envelope.bytes
        }
        #expect(try DecodedObject(workload(depth: 4), revision: nil).unknown.isEmpty)
        #expect(throws: ObjectDecodingError.malformed) { try DecodedObject(workload(depth: 40), revision: nil) }
    }
}
