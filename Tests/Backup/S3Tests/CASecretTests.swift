import Backups
import Platform
import Synchronization
import TestSupport
import Testing

@testable import S3

@Suite struct CASecretTests {
    @Test("A CA Secret is cached, picks up a rotation, outlasts an outage of the API server, and must have ca.crt")
    func lifecycle() throws {
        let (old, new) = ("-----BEGIN CERTIFICATE-----\nold", "-----BEGIN CERTIFICATE-----\nnew")
        let secret = Mutex<Result<[String: String], BackupError>>(.success(["ca.crt": old]))
        var place = S3Location(bucket: "bucket")
        place.caSecret = SecretName(namespace: "shop", name: "s3-ca")
        let identity = S3Identity(
            place, files: LocalFiles(environment: [:], disk: SimulatedDisk(seed: 1)), transport: StrictStore(),
            readSecret: { _ throws(BackupError) in try secret.withLock { $0 }.get() })
        func trusted(at seconds: Int) throws -> String {
            String(decoding: try identity.bucketAuthorities(uptime: .seconds(seconds)) ?? [], as: UTF8.self)
        }
        #expect(try trusted(at: 0) == old)
        secret.withLock { $0 = .success(["ca.crt": new]) }
        #expect(try trusted(at: 1) == old)
        #expect(try trusted(at: 60) == new)
        secret.withLock { $0 = .failure(BackupError(.unavailable, "no response")) }
        #expect(try trusted(at: 120) == new)
        secret.withLock { $0 = .success(["tls.crt": new]) }
        let error = #expect(throws: BackupError.self) { try trusted(at: 180) }
        #expect(error?.message.contains("the Secret shop/s3-ca needs the key ca.crt") == true)
    }
}
