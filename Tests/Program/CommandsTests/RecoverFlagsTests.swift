internal import ArgumentParser
internal import Backups
internal import Testing

@testable internal import Commands
@testable internal import Services

struct RecoverFlagsTests {
    @Test(
        "Flags that do not go together are refused",
        arguments: [["--approve"], ["--recover", "--kubernetes"], ["--store", "backups"]])
    func refused(_ flags: [String]) {
        #expect(throws: (any Error).self) { try Run.parse(flags) }
    }

    @Test("--clusters needs --recover")
    func clusters() {
        #expect(throws: ValidationError.self) { try RecoverOptions.parse(["--clusters", "a"]).check(isKubernetes: false) }
    }

    @Test("With --recover, --store takes backup stores beside the controllers' own")
    func flags() throws {
        let run = try Run.parse(["--recover", "--store", "http://127.0.0.1:1,/b,s3://bucket/a/b/"])
        let stores = run.recovery.backupStores(among: ["http://127.0.0.1:1", "/b", "s3://bucket/a/b/"])
        #expect(stores == ["/b", "s3://bucket/a/b/"])
        let recovery = try #require(try run.recovery.run(dataDirectory: "/x/.controller", stores: stores))
        #expect(recovery.stores == [.directory("/b"), .s3(S3Location(bucket: "bucket", prefix: "a/b"))])
        #expect(recovery.directories.first == "/x" && recovery.directories.last == "/b" && !recovery.isApproved)
    }
}
