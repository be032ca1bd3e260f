internal import TestSupport
internal import Testing

extension EndToEnd {
    @Suite(
        "The guide to migrating from kine", .enabled(if: isLongRun && EtcdVersion.v35.isEnabled),
        .enabled(if: Repository.tool("apt-get") != nil, "needs Debian's database packages"))
    struct KineMigrationTests {
        @Test(
            "etcd serves the exported rows with their revisions, and an incomplete export is refused",
            arguments: ["postgresql", "mariadb", "dqlite"])
        func recipe(database: String) async throws {
            let arguments = [database, QuorateBinary.path, try EtcdBinary.find(.v35).etcd]
            let output = try await Command.run(Repository.path("scripts/trials/try-kine"), arguments, timeout: .seconds(3600))
            #expect(output.status == 0, "\(output.text)")
        }
    }
}
