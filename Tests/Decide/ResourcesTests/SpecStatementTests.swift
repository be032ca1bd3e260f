import Platform
import Testing

@testable import Resources

@Suite struct SpecStatementTests {
    private func says(_ spec: String, metadata: String = "{name: orders}") throws -> SpecStatement {
        try #require(Manifest.read(manifest(spec, metadata: metadata)).documents.first).statement
    }

    private func cluster(_ spec: String) throws -> EtcdCluster {
        guard case .cluster(let cluster)? = Manifest.read(manifest(spec)).resources.first?.resource else {
            throw SpecErrors(errors: Manifest.read(manifest(spec)).errors)
        }
        return cluster
    }

    /// A cluster after a file that said one thing says another.
    private func change(_ cluster: EtcdCluster, _ before: String?, _ now: String) throws -> EtcdCluster {
        let changed = try self.says(now).changing(cluster.document, since: before.map { try self.says($0) })
        return try EtcdCluster(document: changed, file: "")
    }

    @Test func hasTheFieldsOfTheFileAlone() throws {
        let one = try self.says("replicas: 1\nbackup: {schedule: \"0 3 * * *\"}\nmaintenance: {}")
        #expect(
            String(decoding: one.spec.json(), as: UTF8.self)
                == #"{"replicas":1,"backup":{"schedule":"0 3 * * *"},"maintenance":{}}"#)
        let same = try self.says("maintenance: {}\n# why\nbackup:\n  schedule: '0 3 * * *'\nreplicas: 1")
        #expect(one == same)
        let spelled = try self.says("recovery: {quorumLoss: {waitFor: 60s}}\nstorage: {quota: 2048Mi}")
        #expect(try spelled == self.says("storage: {quota: 2Gi}\nrecovery: {quorumLoss: {waitFor: 1m}}"))
        #expect(try one != self.says("replicas: 1"))
    }

    @Test func isStoredAndReadInTheFormOfToday() throws {
        let says = try self.says("storage: {quota: 2Gi}\ntls: {}", metadata: "{name: a, labels: {b: c}}")
        #expect(SpecStatement(stored: says.fields, kind: "EtcdCluster") == says)
        // As a version might have written it that spelled sizes otherwise.
        let old = try Node.read(
            json: Array(
                #"{"metadata":{"labels":{"b":"c"},"annotations":{}},"spec":{"tls":{},"storage":{"quota":"2048Mi"}}}"#.utf8))
        #expect(SpecStatement(stored: old, kind: "EtcdCluster") == says)
    }

    @Test func changesWhatTheFileChanged() throws {
        let object = try self.cluster("replicas: 5\npaused: true\nbackup: {schedule: \"0 3 * * *\", suspend: true}")
        #expect(try self.change(object, "replicas: 1", "replicas: 1") == object)
        var expected = object
        expected.spec.replicas = 3
        #expect(try self.change(object, "replicas: 1", "replicas: 3") == expected)
        // Dropped: back to its default. A part that is dropped goes whole.
        #expect(try self.change(object, "replicas: 1\nstorage: {quota: 1Gi}", "storage: {quota: 1Gi}") == expected)
        expected = object
        expected.spec.backup = nil
        #expect(try self.change(object, "backup: {schedule: \"0 3 * * *\"}", "{}") == expected)
        // Inside of a part, too, only what changed counts.
        let later = "backup: {schedule: \"0 4 * * *\"}"
        #expect(try self.change(object, "backup: {schedule: \"0 3 * * *\"}", later).spec.backup?.suspend == true)
        #expect(try self.says(later).changes(since: self.says("backup: {schedule: \"0 3 * * *\"}")) == ["spec.backup.schedule"])
        // Said for the first time, every field counts.
        #expect(try self.change(object, nil, "replicas: 5\npaused: false").spec.paused == false)
    }

    @Test func aTargetIsOneValue() throws {
        func restore(_ target: String) throws -> ManifestDocument {
            let text =
                "apiVersion: quorate.dev/v1alpha1\nkind: EtcdRestore\nmetadata: {name: a}\n"
                + "spec: {clusterRef: b, target: {\(target)}}\n"
            return try #require(Manifest.read(text).documents.first)
        }
        let (old, new) = (try restore("latest: true"), try restore("revision: 7"))
        let document = try #require(old.resource?.document)
        let changed = try EtcdRestore(document: new.statement.changing(document, since: nil), file: "")
        #expect(changed.spec.source.target == .revision(7))
    }

    @Test(arguments: [
        ("c.yaml", true), ("C.YAML", true), ("c.Yml", true), ("c.json", true), ("c.yaml~", false), ("#c.yaml#", false),
        (".#c.yaml", false), (".c.yaml.swp", false), ("c.yaml.bak", false), ("yaml", false),
    ])
    func knowsSpecFiles(name: String, isSpec: Bool) {
        #expect(Manifest.isSpecFile(name) == isSpec)
    }

    @Test func refusesHalfATextInUTF16() {
        let units = Array(manifest("replicas: 1").utf16).flatMap { [UInt8($0 >> 8), UInt8(truncatingIfNeeded: $0)] }
        #expect(Manifest.read([0xFE, 0xFF] + units, file: "a").resources.count == 1)
        for bytes in [Array(units.dropLast()), [0xFE, 0xFF, 0xD8, 0x00], [0xFF, 0xFE, 0, 0, 0x61, 0, 0, 0]] {
            let reading = Manifest.read(bytes, file: "a")
            #expect(reading.resources.isEmpty && !reading.isWhole && reading.errors.count == 1)
        }
    }
}
