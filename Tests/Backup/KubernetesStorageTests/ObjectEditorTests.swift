import KubernetesStorage
import Mutations
import Platform
import Testing

@Suite("Editing stored Kubernetes objects")
struct ObjectEditorTests {
    /// A length-delimited protobuf field of fewer than 128 bytes.
    private static func field(_ number: UInt8, _ parts: [UInt8]...) -> [UInt8] {
        let content = Array(parts.joined())
        return [number << 3 | 2, UInt8(content.count)] + content
    }

    private static func text(_ number: UInt8, _ text: String) -> [UInt8] { Self.field(number, Array(text.utf8)) }

    private static func object(_ kind: String, _ parts: [UInt8]...) -> [UInt8] {
        let type = Self.field(1, Self.text(1, "v1"), Self.text(2, kind))
        return Array("k8s\0".utf8) + type + Self.field(2, Array(parts.joined()))
    }

    private static func cancelled(_ value: [UInt8], earlier: [UInt8]) throws -> [UInt8] {
        var editor = ObjectEditor(value)
        try editor.cancelDeletion(earlier: earlier)
        return editor.value
    }

    @Test("Only the marks of a deletion are removed, in every encoding", arguments: KubernetesSample.allCases)
    func samples(_ sample: KubernetesSample) throws {
        let edited = try Self.cancelled(sample.value, earlier: sample.value)
        if ObjectMetadata(sample.value)?.isTerminating == false { #expect(edited == sample.value) }
        var expected = try #require(try DecodedObject(sample.value, revision: nil).node.mapping)
        let entries = try #require(expected["metadata"]?.mapping).entries.filter { !$0.key.hasPrefix("deletion") }
        expected["metadata"] = .mapping(Mapping(entries.map { ($0.key, $0.value) }))
        #expect(try DecodedObject(edited, revision: nil).node == .mapping(expected))
    }

    @Test("A namespace becomes active, gets its finalizer back, and keeps fields that the schema lacks")
    func namespace() throws {
        let (name, unknown) = (Self.text(1, "shop"), Self.text(15, "new"))
        let (spec, active) = (Self.field(2, Self.text(1, "kubernetes")), Self.field(3, Self.text(1, "Active")))
        let metadata = Self.field(1, name, Self.field(9, [8, 1]), [10 << 3, 0], Self.text(14, "orphan"), unknown)
        let status = Self.field(3, Self.text(1, "Terminating"), Self.field(2, Self.text(1, "NamespaceContentRemaining")))
        let edited = try Self.cancelled(
            Self.object("Namespace", metadata, Self.field(2), status),
            earlier: Self.object("Namespace", Self.field(1, name), spec, active))
        #expect(edited == Self.object("Namespace", Self.field(1, name, unknown), spec, active))
    }

    @Test("A CRD loses its cleanup finalizer and its Terminating condition")
    func definition() throws {
        func crd(_ metadata: String, _ condition: String) -> [UInt8] {
            let type = #""kind":"CustomResourceDefinition","apiVersion":"apiextensions.k8s.io/v1beta1""#
            let status = #""status":{"conditions":[{"type":"Established"}\#(condition)]}"#
            return Array(#"{\#(type),"metadata":{"name":"a"\#(metadata)},"spec":{"n":1.50},\#(status)}"#.utf8)
        }
        let marks = #","deletionTimestamp":"2026-01-01T00:00:00Z","finalizers":["customresourcecleanup.apiextensions.k8s.io"]"#
        #expect(try Self.cancelled(crd(marks, #",{"type":"Terminating"}"#), earlier: crd("", "")) == crd("", ""))
    }

    @Test("A volume gets the policy Retain")
    func retain() throws {
        func volume(_ policy: String) -> [UInt8] {
            let spec = Self.field(2, Self.text(3, "ReadWriteOnce"), Self.text(5, policy), Self.text(6, "fast"))
            return Self.object("PersistentVolume", Self.field(1, Self.text(1, "disk")), spec)
        }
        var editor = ObjectEditor(volume("Recycle"))
        try editor.retainVolume()
        #expect(editor.value == volume("Retain"))
    }

    @Test(
        "Objects are recognized under any prefix, and other values are not", arguments: ["/registry/", "/a/b/", "/x.example/"])
    func prefixes(_ root: String) {
        let encrypted = Array("k8s:enc:aescbc:v1:key1:x".utf8)
        let values = [
            "secrets/default/s": KubernetesSample.secret.value, "services/specs/default/a": KubernetesSample.service.value,
            "example.com/zones/default/json": KubernetesSample.json.value, "secrets/default/a": encrypted,
            "example.com/zones/default/a": encrypted,
        ]
        for (path, value) in values {
            #expect(KeyLayout(inferredFrom: Array((root + path).utf8), value: value)?.root == root, "\(path)")
        }
        #expect(KeyLayout(inferredFrom: Array("/app/secrets/default/s".utf8), value: [1]) == nil)
    }
}
