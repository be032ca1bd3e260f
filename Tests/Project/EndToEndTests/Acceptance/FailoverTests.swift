internal import EtcdWire
internal import Glibc
internal import Network
internal import Platform
internal import Resources
internal import TestSupport
internal import Testing

extension EndToEnd.AcceptanceTests {
    /// Two controllers of one external cluster, with an encrypted store.
    @Suite(.enabled(if: EtcdVersion.v35.isEnabled)) struct Failover {
        /// After SIGKILL the lease must expire, which makes the test take over a minute.
        @Test(
            "The standby continues the archive and the host files, and the old writer returns as a standby",
            arguments: isLongRun ? [SIGTERM, SIGKILL] : [SIGTERM])
        func takeover(signal: Int32) async throws {
            let site = try await FailoverSite()
            var failure: (any Error)?
            do { try await site.run(stoppingWith: signal) } catch { failure = error }
            await site.stop()
            if let failure { throw TestSupportError("\(failure)\n\(site.logs)") }
        }
    }
}

private final class FailoverSite {
    private let workspace: Workspace
    private let member: EtcdProcess
    private let connector = GRPCConnector()
    private var controllers: [String: ChildProcess] = [:]

    var logs: String { ["a", "b"].map { Files.read("\(self.workspace.site)/\($0).log") }.joined(separator: "\n") }
    private var keyFile: String { "\(self.workspace.path)/secrets/sa.key" }

    init() async throws {
        self.workspace = try await Workspace()
        self.member = try await EtcdProcess.startCluster(self.workspace.etcd, size: 1)[0]
        let manifest = """
            apiVersion: quorate.dev/v1alpha1
            kind: EtcdCluster
            metadata: {name: c}
            spec:
              external: {endpoints: ['\(self.member.clientURL)'], hostFiles: [\(self.keyFile)]}
              maintenance: {compaction: {mode: Revision, retention: 5000}}
              backup:
                store: {directory: {path: \(self.workspace.backups)}}
                encryption: {recipients: [\(self.workspace.recipient)]}
                archive: {}
                disable: [schedule, verification]
            """
        try Files.write(manifest, to: "\(self.workspace.home)/c.yaml")
        try Files.write(manifest.replacing("retention: 5000", with: "retention: 1"), to: "\(self.workspace.home)/short.yaml")
    }

    func stop() async {
        for controller in self.controllers.values { controller.killAndWait() }
        await self.connector.close()
    }

    private func socket(_ name: String) -> String { "unix:\(self.workspace.site)/\(name).sock" }

    private func start(_ name: String, spec: String = "c.yaml") throws {
        self.controllers[name] = try self.workspace.start(
            ["quorate", "run", "\(self.workspace.home)/\(spec)", "--data-dir", name, "--listen", self.socket(name)],
            in: self.workspace.site, log: name)
    }

    @discardableResult
    private func wait(on name: String, until what: String, _ condition: (EtcdCluster) -> Bool) async throws -> EtcdClusterStatus
    {
        let (workspace, command) = (
            self.workspace, ["QUORATE_SERVER=\(self.socket(name))", "quorate", "get", "ec", "c", "-o", "json"]
        )
        return try await poll(within: Story.timeout, every: Story.interval, what) {
            guard let json = try? await workspace.run(command) else { return nil }
            let cluster = try EtcdCluster(json: Array(json.utf8))
            return condition(cluster) ? cluster.status : nil
        }
    }

    private func refuseHostFilesFromAPI() async throws {
        let manifest = Files.read("\(self.workspace.home)/c.yaml")
        let other = try await self.workspace.run(["sh", "-c", "age-keygen 2>/dev/null | age-keygen -y"])[...].trimmed
        for changed in [
            manifest.replacing("name: c", with: "name: d"), manifest.replacing(self.workspace.recipient, with: other),
        ] {
            try Files.write(changed, to: "\(self.workspace.home)/changed.yaml")
            let command = ["QUORATE_SERVER=\(self.socket("a"))", "quorate", "apply", "-f", "changed.yaml"]
            let refusal = try await self.workspace.run(command, exitCode: 2)
            #expect(refusal.contains("spec.external.hostFiles"), "\(refusal)")
        }
    }

    func run(stoppingWith signal: Int32) async throws {
        let client = self.connector.connect(to: [self.member.clientURL], timeout: hangTimeout)
        try self.start("a")
        try await self.wait(on: "a", until: "the file is missed") { $0.condition("BackupReady")?.reason == "HostFilesFailed" }
        try Files.write("first", to: self.keyFile)
        try await self.refuseHostFilesFromAPI()
        let first = try await self.wait(on: "a", until: "a writes") { $0.condition("BackupReady")?.status == .true }
        #expect(self.logs.split(separator: "\n").contains { $0.contains("warning") && $0.contains("sa.key does not exist") })
        try self.start("b", spec: "short.yaml")
        try await self.wait(on: "b", until: "b stands by") { $0.condition("Standby")?.reason == "WriterActive" }
        let refusal = try await self.workspace.run(
            ["QUORATE_SERVER=\(self.socket("b"))", "quorate", "snapshot", "c", "--wait"], exitCode: 1)
        #expect(refusal.contains("stands by"), "\(refusal)")
        let record = "\(self.workspace.backups)/.retention.\(try #require(first.backup.writer).uid).json"
        try await waitUntil("a has recorded its compaction") { Files.read(record).contains("historyRevisions") }

        _ = try await client.put(PutRequest(key: [1]))
        let stopped = try #require(self.controllers["a"])
        stopped.signal(signal)
        try await waitUntil("a exits") { stopped.status != nil }
        try Files.write("renewed", to: self.keyFile)
        let revision = try await client.put(PutRequest(key: [2])).header.revision
        let written = SystemClock().now()
        let second = try await self.wait(on: "b", until: "b has archived the write") {
            $0.status.backup.recoveryWindow?.latest ?? written > written && $0.condition("BackupReady")?.status == .true
        }
        #expect(second.timelineID == first.timelineID)
        let compaction = second.maintenance.compaction
        #expect(compaction.inForce == .revision(retention: 5000) && compaction.pending == .revision(retention: 1))

        try self.start("a")
        try await self.wait(on: "a", until: "a stands by") { $0.status.isPassive }
        let restore = ["quorate", "restore-files", "--spec", "c.yaml", "--identity", self.workspace.identityFile, "-o", "json"]
        let text = try await self.workspace.run(restore + ["--snapshot-file", "latest.db", "--host-files", "files"])
        try await self.workspace.run(restore + ["--snapshot-file", "between.db", "--to-revision", "\(revision - 1)"])
        let hash = try await client.hashKV(HashKVRequest(revision: revision)).hash
        let json = text.drop { $0 != "{" }.split(separator: "\n").filter { !$0.hasPrefix("Unpacked") }.joined(separator: "\n")
        let report = try Node.read(json: Array(json.utf8))
        #expect(report["revision"]?.int == .init(revision) && report["hashKV"]?.int == .init(hash))
        #expect(Files.read("\(self.workspace.home)/files\(self.keyFile)") == "renewed")
    }
}
