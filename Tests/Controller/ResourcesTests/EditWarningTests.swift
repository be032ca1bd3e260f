import Resources
import Testing

@Suite("Warnings about removed fields")
struct EditWarningTests {
    @Test("Removing encryption or the archive is a warning, and adding them is not")
    func backup() {
        var plain = EtcdCluster(metadata: ObjectMeta(name: "orders"), spec: EtcdClusterSpec())
        plain.spec.backup = BackupSpec()
        var protected = plain
        protected.spec.backup?.archive = ArchiveSpec()
        protected.spec.backup?.encryption = BackupEncryptionSpec(recipients: ["age1"])
        let fields = protected.warnings(changingTo: plain.spec).map { $0.prefix { $0 != "," } }
        #expect(fields == ["Without spec.backup.encryption", "Without spec.backup.archive"])
        #expect(plain.warnings(changingTo: protected.spec) == [] && protected.warnings(changingTo: protected.spec) == [])
    }
}
