import Testing

@testable import Resources

@Suite("A new cluster that can only decrypt")
struct EncryptionRefusalTests {
    @Test("It sends nothing to a bucket in plaintext, unless its spec says so or its backups are older than that rule")
    func identityAlone() {
        var (spec, status) = (EtcdClusterSpec(), EtcdClusterStatus())
        status.defaults = [.encryption]
        spec.backup = BackupSpec()
        spec.backup?.store.s3 = S3StoreSpec(bucket: "backups")
        #expect(spec.encryptionRefusal(status) == nil)
        spec.backup?.encryption = BackupEncryptionSpec(recipients: [])
        spec.backup?.encryption?.identityFile = "/key.txt"
        #expect(spec.encryptionRefusal(status)?.contains("has only an identity") == true)
        #expect(spec.encryptionRefusal(EtcdClusterStatus()) == nil)
        spec.backup?.disabled.insert(.encryption)
        #expect(spec.encryptionRefusal(status) == nil)
    }
}
