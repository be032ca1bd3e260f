internal import KubernetesStorage
internal import Mutations
internal import Platform
internal import Testing

struct DecodingTests {
    @Test(arguments: KubernetesSample.allCases)
    func objectsEqualWhatTheAPIServerReturns(sample: KubernetesSample) throws {
        let directory = #filePath.split(separator: "/").dropLast().joined(separator: "/")
        let file = try RealDisk().open("/\(directory)/Served/\(sample).json", .read)
        defer { try? file.close() }
        let served = try Node.read(json: file.read(at: 0, count: Int(file.size())))
        let expected = try #require(served["metadata"])
        let object = try DecodedObject(sample.value, revision: expected["resourceVersion"]?.string.flatMap { Int64($0) })
        #expect(object.node == served && object.unknown.isEmpty)
        let metadata = try #require(ObjectMetadata(sample.value))
        #expect(
            [metadata.name, metadata.namespace, metadata.uid]
                == ["name", "namespace", "uid"].map { expected[$0]?.string ?? "" })
        #expect(metadata.isTerminating == (expected["deletionTimestamp"] != nil))
        #expect(metadata.owners.first?.uid == expected["ownerReferences"]?[0]?["uid"]?.string)
        #expect(metadata.finalizers.first == expected["finalizers"]?[0]?.string)
    }

    @Test func unknownKindsAndFieldsAreReported() throws {
        func field(_ number: UInt8, _ bytes: some Collection<UInt8>) -> [UInt8] {
            [number << 3 | 2, UInt8(bytes.count)] + bytes
        }
        let metadata: [UInt8] = field(1, "a".utf8) + field(9, [8, 1]) + [0xA2, 6, 0]
        let type = field(1, "v1".utf8) + field(2, "New".utf8)
        let value = Array("k8s\0".utf8) + field(1, type) + field(2, field(1, metadata))
        let object = try DecodedObject(value, revision: nil)
        #expect(object.node["metadata"]?["name"]?.string == "a" && ObjectMetadata(value)?.isTerminating == true)
        #expect(object.unknown.first == "The kind New of v1 is unknown, so only its metadata is shown.")
        #expect(object.unknown.last == "Field 100 of metadata is unknown, and is not shown.")
    }

    @Test func otherValuesAreRefused() {
        let encrypted = Array("k8s:enc:aescbc:v1:key1:a:b".utf8)
        #expect(StorageEncoding(encrypted) == .encrypted(keyID: "aescbc:v1:key1"))
        let texts = ["", "{}", "k8s\0", #"{"apiVersion":"v1","kind":"A","metadata":1}"#, #"{"a":"\"#]
        let hugeArrays: [[UInt8]] = [0x81, 0x9B].map { [0xD9, 0xD9, 0xF7] + Array(repeating: $0, count: 100_000) }
        for value in texts.map({ Array($0.utf8) }) + hugeArrays + [encrypted] {
            #expect(ObjectMetadata(value) == nil)
            #expect(throws: ObjectDecodingError.self) { try DecodedObject(value, revision: nil) }
        }
    }

    @Test func damagedValuesNeverTrap() {
        var random = SeededRandom(seed: 1)
        for specimen in FuzzTarget.kubernetesSeeds().map({ Specimen($0, unit: 8) }) {
            for _ in 0..<200 { FuzzTarget.decodeKubernetes(Mutation.draw(specimen, &random).damage(specimen)) }
        }
    }

    @Test func secretsAreHidden() throws {
        let text = try DecodedObject(KubernetesSample.secret.value, revision: nil).hidingSecretData().node.yaml()
        #expect(!text.contains("aHVudGVyMg") && text.contains(#"password: "(hidden)""#))
        let old = try self.object("data: {a: QQ==, b: QQ==, c: QQ==}", kind: "Secret")
        let new = try self.object("data: {a: QQ==, b: Qg==, d: QQ==}", kind: "Secret")
        #expect(new.differences(from: old) == ["data.b: changed", "data.c: removed", "data.d: added"])
        #expect(new.differences(from: old, showsSecrets: true).first == #"data.b: "QQ==" -> "Qg==""#)
    }

    @Test func cleaningRemovesWhatTheClusterAssigned() throws {
        let service = try DecodedObject(KubernetesSample.service.value, revision: 1).cleanedForApply().node
        #expect(service["metadata"]?.mapping?.keys == ["labels", "name", "namespace"])
        #expect(service["status"] == nil && service["spec"]?["clusterIP"] == nil)
        #expect(service["spec"]?["ports"]?.sequence?.compactMap { $0["nodePort"] } == [30001])
        let job = try DecodedObject(KubernetesSample.job.value, revision: 1)
        #expect(!job.cleanedForApply().node.yaml().contains("uid"))
        #expect(job.withoutManagedFields().node["metadata"]?["managedFields"] == nil)
    }

    @Test func differencesMatchListsAndShortenValues() throws {
        let long = String(repeating: "x", count: 200)
        let old = try self.object("spec: {env: [{name: a, v: 1}, {name: b}], hosts: [a, b], replicas: 2, text: \(long)}")
        let new = try self.object(
            #"spec: {env: [{name: c}, {name: b}, {name: a, v: "\e"}], hosts: [b], replicas: 3, text: \#(long)y}"#)
        let expected = [
            #"spec.env[a].v: 1 -> "\u001b""#, #"spec.env[c]: added {"name":"c"}"#, "spec.env: reordered",
            #"spec.hosts: removed "a""#, "spec.replicas: 2 -> 3",
            #"spec.text: …\#(long.prefix(20))" -> …\#(long.prefix(20))y""#,
        ]
        #expect(new.differences(from: old) == expected)
    }

    @Test func aManagerIsNamedOnlyOnEvidence() throws {
        func version(_ entries: String) throws -> DecodedObject { try self.object("", metadata: "managedFields: [\(entries)]") }
        let first = try version("{manager: a, time: T1, fieldsV1: {x: {}, y: {}}}")
        let second = try version("{manager: a, time: T1, fieldsV1: {x: {}}}, {manager: b, time: T1, fieldsV1: {y: {}}}")
        #expect(first.fieldManager(since: nil) == "a" && second.fieldManager(since: nil) == nil)
        #expect(second.fieldManager(since: first) == "b" && first.fieldManager(since: second) == "a")
        #expect(first.fieldManager(since: first) == nil)
        #expect(try version("{manager: a, time: T2}").fieldManager(since: first) == "a")
    }

    @Test func longKeysSurviveYAML() {
        let key = String(repeating: "k", count: 1100)
        let node = Node.mapping([key: [.mapping([key: .mapping([key: "on"]), "b": 1])]])
        #expect(Node.read(yaml: Array(node.yaml().utf8)).first?.root == node)
    }

    private func object(_ fields: String, kind: String = "Zone", metadata: String = "") throws -> DecodedObject {
        let text = "apiVersion: v1\nkind: \(kind)\nmetadata: {\(metadata)}\n\(fields)"
        return try DecodedObject(#require(Node.read(yaml: Array(text.utf8)).first?.root).json(), revision: nil)
    }
}
