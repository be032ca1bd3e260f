internal import APIServer
internal import Backups
internal import Client
internal import ClusterState
internal import Codecs
internal import ControlPlane
internal import Platform
internal import Recovery
internal import Resources
internal import S3
internal import Workers

/// The I/O of `quorate protect`: its flags, the etcd cluster, the backup store and the service's socket.
struct LiveProtection: Sendable {
    let request: ProtectionRequest
    let host: ProtectionHost
    private let store: OfflineStore
    private let memberCount: Int
    private let isApproved: Bool

    /// Changes nothing.
    init(_ command: Protect, on system: any HostSystem) async throws {
        let clusters = SpecFiles.clusters(in: [ProtectionService.directory], disk: system.disk)
        let spec = try Self.spec(named: command.name, on: system)
        let existing = spec.map { ClusterPaths($0.cluster, base: ProtectionService.workingDirectory) }
        let access = try EtcdctlOptions.access(command.etcd, existing: existing?.external, on: system)
        var request = ProtectionRequest(cluster: try Self.cluster(command, access.spec, existing: spec?.cluster))
        request.recipients = command.recipient
        request.supersedes = command.supersedes
        request.metricsAddress = command.metricsListen.flatMap { HostAndPort($0) }
        request.arguments = Array(CommandLine.arguments.dropFirst())
        request.usesInstanceProfile = ProcessEnvironment.variable("AWS_EC2_METADATA_DISABLED") == "false"
        request.authority = try command.keyring.s3Cacert.map(InputFile.read)
        request.credentials = try command.keyring.s3Credentials.map(InputFile.read)
        // Without --store, the variables in the user's shell are not meant to replace the service's credentials.
        if request.credentials == nil, command.store != nil { request.credentials = Self.credentialsOfEnvironment() }
        request.identities = try command.keyring.identity.map { path in
            let identities = try BackupAccess.identities(at: path)
            // A pipe has no size.
            let isFile = path != "-" && ((try? system.disk.stat(absolutePath(path)))?.size ?? 0) > 0
            return IdentityFile(identities, contents: isFile ? try system.read(absolutePath(path)) : nil)
        }
        let paths = existing ?? ClusterPaths(request.cluster, base: ProtectionService.workingDirectory)
        var bucketOptions = command.keyring
        bucketOptions.identity = []
        _ = try bucketOptions.open(fallback: paths)

        var (host, memberCount) = try await ClusterExaminer(access).observe()
        let hasAPIServer = try system.exists("\(StaticPod.directory)/kube-apiserver.yaml")
        let distribution = KubernetesDistribution.detect(on: system.disk) ?? (hasAPIServer ? .kubeadm : nil)
        host.distribution = distribution?.rawValue
        host.hostFiles = try distribution?.hostFiles(on: system) ?? []
        host.spec = spec
        host.otherClusters = clusters.filter { $0.metadata.name != command.name || $0.metadata.namespace != "default" }
        self.request = request
        self.host = host
        self.store = try OfflineStore(paths.backups.path, BackupStoreCache.shared)
        self.memberCount = memberCount
        self.isApproved = command.approve
    }

    /// This host's control-plane files. Blocks.
    func localFiles() -> HostFiles {
        HostFiles.readWithNamedFiles(self.host.hostFiles, host: self.host.name, on: RealDisk()).files
    }

    private static func spec(named name: String, on system: any HostSystem) throws(CommandError) -> ProtectionHost.Spec? {
        let leaves = ((try? system.disk.list(ProtectionService.directory)) ?? []).filter { leaf in
            !leaf.hasPrefix(".") && [".yaml", ".yml", ".json"].contains { leaf.hasSuffix($0) }
        }
        for leaf in leaves.filter({ $0 == "\(name).yaml" }) + leaves {
            let path = "\(ProtectionService.directory)/\(leaf)"
            let clusters = SpecFiles.clusters(in: [path], disk: system.disk)
            guard let cluster = clusters.first(where: { $0.metadata.name == name && $0.metadata.namespace == "default" }) else {
                continue
            }
            return .init(path: path, text: String(decoding: try system.read(path) ?? [], as: UTF8.self), cluster: cluster)
        }
        return nil
    }

    private static func cluster(
        _ command: Protect, _ external: ExternalSpec, existing: EtcdCluster?
    ) throws(CommandError) -> EtcdCluster {
        guard let store = command.store else {
            if let existing { return existing }
            throw CommandError(
                .usage,
                "\(ProtectionService.directory) has no valid spec of \(command.name): add --store s3://BUCKET, or --name")
        }
        var backup = BackupSpec()
        let path = try Files.local(store)
        if SnapshotLocation.isInBucket(path) {
            let parts = path.dropFirst("s3://".count).split(separator: "/")
            backup.store.s3 = S3StoreSpec(bucket: String(parts.first ?? ""))
            backup.store.s3?.prefix = parts.count > 1 ? parts.dropFirst().joined(separator: "/") : nil
            // The service does not have this command's environment.
            let variables = ["AWS_ENDPOINT_URL_S3", "AWS_ENDPOINT_URL"].compactMap(ProcessEnvironment.variable)
            backup.store.s3?.endpoint = command.keyring.s3Endpoint ?? variables.first { !$0.isEmpty }
        } else {
            backup.store.directory = DirectoryStoreSpec(path: absolutePath(path))
        }
        var spec = EtcdClusterSpec()
        spec.external = external
        spec.backup = backup
        return EtcdCluster(metadata: ObjectMeta(name: command.name), spec: spec)
    }

    /// Nil without long-lived keys: a session would expire under the service.
    private static func credentialsOfEnvironment() -> [UInt8]? {
        guard let id = ProcessEnvironment.variable("AWS_ACCESS_KEY_ID"),
            ProcessEnvironment.variable("AWS_SESSION_TOKEN") == nil,
            let secret = ProcessEnvironment.variable("AWS_SECRET_ACCESS_KEY")
        else { return nil }
        return Array("[default]\naws_access_key_id = \(id)\naws_secret_access_key = \(secret)\n".utf8)
    }
}

extension LiveProtection: ProtectionEnvironment {
    var files: any BackupFiles { self.store.files }

    func readStore(for cluster: EtcdCluster, identities: [AgeIdentity], key: PolicyKey?) throws -> ProtectionStore {
        try inStore { () throws(BackupError) in
            let hostFiles = HostFileStore(of: cluster.metadata.name, in: self.files)
            // A listing fails for a missing bucket, where a missing file is no error.
            let newest = try hostFiles.versions().last
            var found = ProtectionStore()
            found.hasHostFiles = newest != nil
            if let newest, !identities.isEmpty { found.hostFiles = try? hostFiles.read(newest, with: identities) }
            found.record = try StoreRecord.read(of: cluster.metadata.name, in: self.files)
            switch try StoredPolicy.inherit(into: cluster, from: self.files, identities: identities, key: key) {
            case .absent: found.policy = .absent
            case .notAuthenticated: found.policy = .notAuthenticated
            case .inherited(let spec, _): found.policy = .inherited(spec)
            }
            return found
        }
    }

    func clusters() async throws -> [EtcdCluster] {
        try await self.withController { try await $0.list(EtcdCluster.self).items }
    }

    func cluster(named name: String) async throws -> EtcdCluster {
        try await self.withController { try await $0.get(EtcdCluster.self, name) }
    }

    func delete(_ cluster: EtcdCluster) async throws { try await self.withController { try await $0.delete(cluster) } }

    private func withController<Value: Sendable>(_ body: (ControllerClient) async throws -> Value) async throws -> Value {
        try await ControllerClient.with(try ServerAddress(ProtectionService.socket), body)
    }

    func testRestore(of cluster: EtcdCluster, _ plan: ProtectionPlan) throws -> [String] {
        let scratch = try ScratchDirectory.make(prefix: "quorate-protect-", for: "the restored data", in: BackupAccess.scratch)
        defer { try? RealDisk().deleteTree(scratch) }
        var request = RestoreRequest(from: [self.store.path], to: "\(scratch)/data")
        request.timeline = cluster.status.backup.lastSnapshot?.clusterID
        let disk = BackupAccess(identities: plan.identities, identityFiles: [], store: nil, opener: BackupStoreCache.shared)
            .disk
        let report = try Output.standard().run { progress throws(RecoveryError) in
            try Recovery.Restore.run(request, disk: disk, progress: progress)
        }
        let listed = plan.effective.spec.external?.hostFiles ?? []
        let stored = listed.isEmpty ? nil : try self.store.hostFiles(of: cluster.metadata.name, at: nil, plan.identities)
        let readiness = RestoreReadiness(
            stored: stored ?? HostFiles(host: self.host.name), local: self.localFiles(), listed: listed)
        let checks = try readiness.check {
            try SecretDecryption(database: report.dataDirectory, disk: RealDisk(), configuration: $0)
        }
        let files = stored.map { ", and \(Human.count($0.contents.count, "file")) of \($0.host)" } ?? ""
        return ["Restored from the store as a test: \(RestoreView.recoveryPoint(report.revision, report.writtenBy))\(files)."]
            + checks
    }

    func pause(for duration: Duration) async throws { try await SystemClock().sleep(for: duration) }

    func show(_ plan: ProtectionPlan, steps: [String]) {
        let found = "etcd cluster \(self.host.fingerprint.clusterID) with \(Human.count(self.memberCount, "member"))"
        let encryption =
            plan.recipientSource.map { "\(plan.recipients.joined(separator: ", ")), \($0)" } ?? "a new age identity"
        let fields: [(String, [String])] = [
            ("Found", ["\(self.host.distribution.map { "\($0), " } ?? "")\(found)"]), ("Store", [plan.store]),
            ("Policy", plan.inheritsPolicy ? ["the store's retention, schedules, copies, host files and recipients"] : []),
            ("Encrypted for", plan.recipients.isEmpty ? [] : [encryption]),
            ("Host files", plan.effective.spec.external?.hostFiles ?? []), ("Warning", plan.warnings),
            (self.isApproved ? "Steps" : "Would", steps),
        ]
        Output.standard().print(fields.flatMap { RestoreView.field($0.0, $0.1) } + [""])
    }

    func showWaiting(_ state: String) { Output.standard().note("Waiting: \(state)\n") }
}
