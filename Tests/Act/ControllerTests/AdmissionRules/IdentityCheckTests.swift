import Platform
import Resources
import TestSupport
import Testing

@testable internal import Controller

@Suite struct IdentityCheckTests {
    private static let stranger = "age1qqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqq5cu47z"
    private static let pasted = "AGE-SECRET-KEY-1" + String(repeating: "Q", count: 58)

    private func cluster(_ recipients: [String], _ identityFile: String) -> EtcdCluster {
        var encryption = BackupEncryptionSpec(recipients: recipients)
        encryption.identityFile = identityFile
        var backup = BackupSpec.onRequest
        backup.encryption = encryption
        var cluster = EtcdCluster(metadata: ObjectMeta(name: "orders"), spec: EtcdClusterSpec())
        cluster.spec.backup = backup
        return cluster
    }

    private func refusal(_ new: EtcdCluster, was old: EtcdCluster? = nil) async throws -> String? {
        try await IdentityCheck.refusal(of: new, was: old, base: "/")?.message
    }

    @Test func anIdentityMustMatchARecipient() async throws {
        let directory = try TemporaryDirectory()
        let path = "\(directory.path)/key.txt"
        try #require(try Command.runAndWait("/usr/bin/age-keygen", ["-o", path]).status == 0)
        let words = TemporaryDirectory.readText(path).split(whereSeparator: \.isWhitespace).map { String($0) }
        let own = try #require(words.first { $0.hasPrefix("age1") })
        let wrong = self.cluster([Self.stranger], path)
        #expect(try await self.refusal(wrong)?.hasPrefix("no identity in") == true)
        #expect(try await self.refusal(wrong, was: wrong) == nil, "Other fields can still be changed")
        #expect(try await self.refusal(self.cluster([Self.stranger, own], path)) == nil)
        #expect(try await self.refusal(self.cluster([], path)) == nil)
        #expect(try await self.refusal(self.cluster([Self.stranger], "\(path).offline")) == nil)
    }

    @Test func aPastedKeyIsRefusedAndNotPrinted() async throws {
        let cluster = self.cluster([Self.stranger], Self.pasted)
        #expect(try await self.refusal(cluster) == BackupEncryptionSpec.pastedKeyRefusal)
        let errors = Manifest.read(Self.manifest(identityFile: Self.pasted), file: "orders.yaml").errors
        #expect(errors.contains { $0.message == BackupEncryptionSpec.pastedKeyRefusal })
        #expect(errors.allSatisfy { !$0.description.contains("QQQQ") })
    }

    @Test func anIdentityNeedsNoRecipients() {
        #expect(Manifest.read(Self.manifest(identityFile: "./key.txt"), file: "orders.yaml").errors == [])
    }

    private static func manifest(identityFile: String) -> [UInt8] {
        let head = "apiVersion: quorate.dev/v1alpha1\nkind: EtcdCluster\nmetadata: {name: orders}\n"
        return Array("\(head)spec: {backup: {encryption: {identityFile: \(identityFile)}}}\n".utf8)
    }
}
