internal import TestSupport
internal import Testing

extension EndToEnd {
    @Suite("The trial of a bucket before a release", .enabled(if: isLongRun && SeaweedFS.isEnabled))
    struct BucketTrialTests {
        @Test("It passes on a real S3 server, and fails with a wrong key", arguments: ["testsecret", "guessed"])
        func trial(secret: String) async throws {
            let bucket = try await Bucket()
            let environment = [
                "AWS_ACCESS_KEY_ID=test", "AWS_SECRET_ACCESS_KEY=\(secret)", "QUORATE_BINARY=\(QuorateBinary.path)",
            ]
            let output = try await Command.run(
                "/usr/bin/env", environment + [Repository.path("scripts/trials/try-bucket"), "etcd-backups", bucket.proxy.url],
                timeout: .seconds(900))
            withExtendedLifetime(bucket) {}
            #expect((output.status == 0) == (secret == "testsecret"), "\(output.text)")
        }
    }
}
