package import Backups
package import Client
internal import EtcdWire
internal import Network
package import Platform
package import Recovery
package import Runtimes

/// Restores backups into a scratch cluster of one member, checks that it serves the data, and removes it.
package struct Rehearsal: Sendable {
    let input: HistoryInput
    let target: RestoreTarget
    let engine: EngineChoice
    /// Reads the store.
    let access: BackupAccess
    /// Replaces the one in the store's host files.
    let encryption: EncryptionConfiguration?
    /// The absolute path of a kube-apiserver to start on the restored data.
    let apiServer: String?
    let cancellation = Cancellation()

    private static let member = "rehearsal-1"
    private static let token = "rehearsal"
    /// How long the member may take to load its database and become leader.
    private static let startTimeout: Duration = .seconds(600)

    package init(
        _ input: HistoryInput, target: RestoreTarget, engine: EngineChoice, access: BackupAccess,
        encryption: EncryptionConfiguration?, apiServer: String?
    ) {
        self.input = input
        self.target = target
        self.engine = engine
        self.access = access
        self.encryption = encryption
        self.apiServer = apiServer
    }

    /// - Parameter directory: The caller removes it, which stops the member.
    package func run(in directory: DrillDirectory) async throws -> RehearsalReport {
        do {
            return try await withTaskCancellationHandler {
                try await self.run(in: directory, RealDisk())
            } onCancel: {
                self.cancellation.cancel()
            }
        } catch _ where Task.isCancelled {
            throw CommandError(.failed, "the rehearsal was interrupted")
        } catch let error as RuntimeError {
            throw CommandError(.failed, "the scratch cluster could not be started: \(error.message)")
        } catch let error as EtcdError {
            throw CommandError(.failed, "the restored cluster failed a check: \(error)")
        }
    }

    private func run(in directory: DrillDirectory, _ disk: RealDisk) async throws -> RehearsalReport {
        let clock = SystemClock()
        var settings = ProcessRuntime.Settings()
        // No controller of this host is to find the member.
        settings.portDirectory = "\(directory.path)/ports"
        let runtime = ProcessRuntime(disk: disk, clock: clock, settings: settings)
        var cluster = RuntimeConfiguration(
            name: "rehearsal", dataDirectory: directory.data, host: "127.0.0.1", engine: self.engine)
        cluster.uid = Self.token
        try await runtime.checkEngine(of: cluster)

        let start = clock.uptime()
        let place = try await runtime.provision(Self.member, of: cluster)
        let clientURL = place.clientURL.replacing("http://", with: "https://")
        let peerURL = place.peerURL.replacing("http://", with: "https://")
        let restored = try await self.restore(into: place.dataDirectory, peerURL: peerURL)
        var report = RehearsalReport(
            store: self.input.paths.joined(separator: ", "), restored: restored, restoreTime: clock.uptime() - start)
        let plane = try await blocking { try self.checkControlPlane(of: restored, scratch: directory.path) }
        let tls = try ScratchTLS(in: directory.path, on: disk, now: clock.now())
        let checkedAt = clock.uptime()
        let tuning = MemberTuning(
            quota: 1 << 40, heartbeatInterval: .milliseconds(100), electionTimeout: .seconds(1), snapshotCount: 10_000)
        let only = [InitialMember(name: Self.member, peerURL: peerURL)]
        let options = StartOptions(
            clusterState: .existing, initialCluster: only, token: Self.token, tuning: tuning, security: tls.memberSecurity)
        let member = try await runtime.start(Self.member, of: cluster, with: options)
        let tether = try member.pid.map { try ProcessTether($0) }
        defer { withExtendedLifetime(tether) {} }

        let connector = GRPCConnector()
        let connection = connector.connect(to: [clientURL], timeout: .seconds(60), as: tls.credentials)
        do {
            let status = try await Self.awaitLeader(connection, runtime, cluster, clock)
            report.recoveryTime = report.restoreTime + (clock.uptime() - checkedAt)
            try await Self.check(connection, status, &report)
        } catch {
            await connector.close()
            throw error
        }
        await connector.close()
        report.checks += plane.checks
        report.skipped += plane.skipped
        guard let objects = plane.objects else { return report }
        report.decryptedObjects = objects.decryption.decrypted.values.reduce(0) { $0 + $1.count }
        if let apiServer {
            let server = ScratchAPIServer(
                program: apiServer, etcdURL: clientURL, tls: tls, directory: directory.path, contents: objects)
            try await server.check(&report)
        } else {
            report.skipped.append("whether an API server serves the data: add --kube-apiserver FILE")
        }
        return report
    }

    private func restore(into dataDirectory: String, peerURL: String) async throws -> RestoreReport {
        let only = NewCluster.Member(name: Self.member, peerURLs: [peerURL])
        // No client has seen the scratch cluster, so its revisions stay as they are, and its keys can be compared.
        var request = RestoreRequest(
            self.input, to: dataDirectory, target: self.target,
            cluster: NewCluster(name: Self.member, members: [only], token: Self.token), bump: .by(0))
        request.release = EtcdLevel(validating: self.engine.version)
        return try await blocking { [request] in
            try Output.standard().run { progress throws(RecoveryError) in
                try Recovery.Restore.run(
                    request, context: ReadContext(cancellation: self.cancellation), disk: self.access.disk, progress: progress)
            }
        }
    }

    private static func awaitLeader(
        _ connection: any EtcdConnection, _ runtime: ProcessRuntime, _ cluster: RuntimeConfiguration, _ clock: SystemClock
    ) async throws -> StatusResponse {
        let deadline = clock.uptime() + self.startTimeout
        while clock.uptime() < deadline {
            if let status = try? await connection.status(), status.leader != 0 { return status }
            if let member = try await runtime.members(of: cluster).first, member.pid == nil {
                throw CommandError(
                    .failed, "the member exited on the restored data: \(member.lastOutput ?? "it logged no reason")")
            }
            try await clock.sleep(for: .milliseconds(50))
        }
        throw CommandError(.failed, "the member did not become leader within \(Human.age(self.startTimeout))")
    }

    private static func check(
        _ connection: any EtcdConnection, _ status: StatusResponse, _ report: inout RehearsalReport
    ) async throws {
        let revision = report.restored.revision
        report.checks.append("every page and row of the restored database is intact")
        // A lease that had little time left may have expired already.
        guard status.header.revision >= revision else {
            throw CommandError(.failed, "the member is at revision \(status.header.revision), not at \(revision)")
        }
        report.checks.append("a member started on it, and became leader at revision \(revision)")
        let all = try await connection.range(RangeRequest(key: [0], rangeEnd: [0], revision: revision, countOnly: true))
        report.keys = all.count
        report.checks.append("it serves \(Human.count(Int(clamping: all.count), "key"))")
        let key = Array("/quorate/rehearsal".utf8)
        _ = try await connection.put(PutRequest(key: key, value: key))
        guard try await connection.range(RangeRequest(key: key)).kvs.first?.value == key else {
            throw CommandError(.failed, "the member acknowledged a write, but does not return it")
        }
        report.checks.append("it accepts a write, and returns it")
    }
}

/// The result of a rehearsal that passed its checks.
package struct RehearsalReport: Sendable {
    package let store: String
    let restored: RestoreReport
    /// How long it took to restore the data, and until the member was leader.
    let restoreTime: Duration
    var recoveryTime: Duration = .zero
    /// Nil if the keys could not be read.
    var keys: Int64?
    /// The number of Kubernetes objects that were decrypted; nil if none were examined.
    var decryptedObjects: Int?
    /// The number of objects that kube-apiserver listed, by resource; nil if none was started.
    var servedObjects: [String: Int]?
    /// What was checked, and what was not: a sentence each.
    var checks: [String] = []
    var skipped: [String] = []

    package func lines(style: Style) -> [String] {
        func seconds(_ duration: Duration) -> String {
            let tenths = Int(duration / .milliseconds(100))
            return "\(tenths / 10).\(tenths % 10) s"
        }
        let sources = self.restored.parts.map { "\($0.file): \($0.what)" }
        let fields = [
            ("Restored to", [RestoreView.recoveryPoint(self.restored.revision, self.restored.writtenBy)]),
            ("Recovery time", ["\(seconds(self.recoveryTime)), of which \(seconds(self.restoreTime)) to restore the data"]),
            ("From", sources), ("Lost", ["any later writes"] + self.restored.omitted), ("Checked", self.checks),
            ("Not checked", self.skipped), ("Notes", self.restored.notes),
        ]
        return ["\(style.paint("rehearsed", .green)) \(self.store), target \(self.restored.target)", ""]
            + fields.flatMap { RestoreView.field($0.0, $0.1) }
    }

    package var node: Node {
        func strings(_ lines: [String]) -> Node { .sequence(lines.map { .string($0) }) }
        let served: [(String, Node)]? = self.servedObjects?.sorted { $0.key < $1.key }.map { ($0.key, Node.int($0.value)) }
        let decrypted = self.decryptedObjects.map { Node.int($0) } ?? .null
        let servedNode = served.map { Node.mapping(Mapping($0)) } ?? .null
        return .mapping([
            "store": .string(self.store), "revision": .int(self.restored.revision),
            "writtenBy": self.restored.writtenBy.map { .string($0.description) } ?? .null,
            "keys": self.keys.map { .int($0) } ?? .null,
            "restoreMilliseconds": .int(Int64(self.restoreTime / .milliseconds(1))),
            "recoveryMilliseconds": .int(Int64(self.recoveryTime / .milliseconds(1))),
            "omitted": strings(self.restored.omitted), "checks": strings(self.checks), "skippedChecks": strings(self.skipped),
            "notes": strings(self.restored.notes), "decryptedObjects": decrypted, "servedObjects": servedNode,
        ])
    }
}
