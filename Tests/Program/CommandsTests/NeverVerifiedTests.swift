internal import ArgumentParser
internal import Platform
internal import Resources
internal import Runtimes
internal import TestSupport
internal import Testing

@testable import Client
@testable internal import Commands

@Suite("check on a store without a verification")
struct NeverVerifiedTests {
    @Test(
        "It fails eight days after the creation of a cluster that is to verify its backups",
        arguments: [(9, true, true), (7, true, false), (9, false, false)])
    func overdue(days: Int, verifies: Bool, fails: Bool) throws {
        let directory = try TemporaryDirectory()
        let sample = Repository.path("Tests/Project/EndToEndTests/Stored/d4e4ca9.bucket.tgz")
        let tar = try TestSupport.Command.runAndWait("/usr/bin/tar", ["-xzf", sample, "-C", directory.path])
        try #require(tar.status == 0, "\(tar.text)")
        let (store, now) = ("\(directory.path)/bucket", Timestamp(seconds: 1_800_000_000))
        let object = """
            {"apiVersion": "quorate.dev/v1alpha1", "kind": "EtcdCluster",
            "metadata": {"name": "c", "creationTimestamp": "\((now - .seconds(days * 86_400)).rfc3339)"},
            "spec": {"backup": {"store": {"directory": {"path": "/backups"}}\(verifies ? "" : #", "disable": ["verification"]"#)}}}
            """
        _ = try EtcdCluster(json: Array(object.utf8))
        let record = ClusterRecord(cluster: "default/c", uid: "u", term: 0, object: object, authorities: nil)
        try RealDisk().replace("\(store)/.cluster.json", with: record.fileBytes)

        let command = try #require(try Quorate.parseAsRoot(["check", store]) as? Check)
        var check = BackupCheck(now: now, maxAge: .seconds(100 * 86_400), maxVerificationAge: nil)
        check.add(store: store, try command.keyring.open())
        #expect(check.hasFailed == fails, "\(check.lines)")
        #expect(check.lines.contains { $0.contains("no snapshot has been verified yet") } == verifies)
    }
}
