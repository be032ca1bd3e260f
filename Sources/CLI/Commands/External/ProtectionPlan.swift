internal import APIClient
internal import EtcdAPI
internal import APIServer
internal import Backups
internal import ClusterState
internal import Codecs
internal import ControlPlane
internal import Domain
internal import EtcdClient
internal import EtcdWire
internal import ExternalBackups
internal import Operator
internal import Platform
internal import Rendering
internal import Resources
internal import YAML

/// What `quorate protect` has found on this host and in the store, and the files that it would write.
struct ProtectionPlan: Sendable {
    let command: Protect
    let distribution: KubernetesDistribution?
    let store: OfflineStore
    /// The cluster as its spec file has it, or will have it.
    private(set) var cluster: EtcdCluster
    /// Those that this command has, and that open the backups.
    private(set) var identities: [AgeIdentity]
    private(set) var warnings: [String] = []
    private var files: [ProtectionService.File] = []
    private var recipientSource = "as given"
    private let summary: String

    var paths: ClusterPaths { ClusterPaths(self.cluster, base: ProtectionService.workingDirectory) }

    private func path(_ suffix: String) -> String { "\(ProtectionService.directory)/\(self.command.name).\(suffix)" }

    /// Changes nothing.
    init(_ command: Protect, on system: any HostSystem) async throws {
        let access = try command.etcd.access(environment: ProcessEnvironment.variable, disk: system.disk)
        guard access.credentials.user == nil || command.etcd.passwordFile != nil else {
            throw CommandError(.usage, "the service needs the password in a file: add --password-file FILE")
        }
        let (observed, encryption) = try await Self.observe(access)
        let id = String(observed.membership?.clusterID ?? 0, radix: 16)
        let wanted = try Self.cluster(command, access.spec)
        let existing = SpecFiles.clusters(in: [ProtectionService.directory], disk: system.disk).first {
            $0.metadata.name == command.name && $0.metadata.namespace == wanted.metadata.namespace
        }
        let paths = ClusterPaths(existing ?? wanted, base: ProtectionService.workingDirectory)
        guard existing == nil || existing?.spec.external != nil && paths.backups.path == ClusterPaths(wanted).backups.path
        else {
            throw CommandError(
                .unsafe,
                "\(ProtectionService.directory) has a cluster \(command.name) with the store \(paths.backups.path). Edit its "
                    + "spec, or choose another --name")
        }
        self.command = command
        self.distribution = .detect(on: system.disk)
        self.cluster = existing ?? wanted
        self.identities = try command.keyring.open(fallback: paths).identities
        self.store = try OfflineStore(paths.backups.path)
        self.summary = "etcd cluster \(id) with \(Human.count(observed.probes.count, "member"))"
        let lease = try await offThread { [store = self.store] in try Self.lease(of: command.name, clusterID: id, in: store) }
        try self.addBucketFiles(isNew: existing == nil, on: system)
        let hostFiles = try self.distribution?.hostFiles(on: system) ?? []
        if existing == nil {
            self.cluster.spec.external?.hostFiles = hostFiles
            try self.chooseEncryption(stored: lease?.recipients ?? [], on: system)
            try self.addSpec(on: system)
            if lease != nil {
                self.warnings.append(
                    "This host gets a new spec, with the default schedule and retention, and no heartbeat. If you edited the "
                        + "spec on another host, repeat that in \(self.path("yaml")), and copy the files that it names.")
            }
        } else {
            self.recipientSource = "as in the spec"
        }
        self.addWarnings(wanted: hostFiles, encryption, on: system)
    }

    private static func observe(_ access: EtcdctlOptions.Access) async throws -> (ObservedCluster, EncryptionAtRest?) {
        let connector = GRPCConnector()
        let probe = ExternalProbe(connector: connector, credentials: access.credentials, timeout: .seconds(5))
        let observed = await probe.observe(access.spec, EtcdClusterStatus())
        var encryption: EncryptionAtRest?
        if let member = observed.members.first(where: { $0.status != nil }) {
            encryption = await probe.encryptionAtRest(at: member.endpoint)
        }
        await connector.close()
        guard observed.external?.revision != nil else {
            let cause = observed.external?.failure ?? "it has no quorum"
            throw CommandError(.failed, "the cluster cannot be read: \(cause). For details, run: sudo quorate diagnose")
        }
        return (observed, encryption)
    }

    private static func cluster(_ command: Protect, _ external: ExternalSpec) throws(CommandError) -> EtcdCluster {
        var backup = BackupSpec()
        let path = try Files.local(command.store)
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

    /// Reads the store, which also shows that it can be reached. Blocks.
    private static func lease(of name: String, clusterID: String, in store: OfflineStore) throws -> WriterLease? {
        _ = try store.files.entries("")
        guard let lease = try WriterLease.read(of: name, in: store.files) else { return nil }
        if try lease.clusterID ?? clusterID == clusterID || RestoredClusters(of: name, in: store.files).contains(clusterID) {
            return lease
        }
        throw CommandError(
            .unsafe,
            "\(store.path) has the backups of another etcd cluster, \(lease.clusterID ?? ""), from \(lease.host). Give this "
                + "one its own prefix, as in --store s3://BUCKET/PREFIX")
    }

    // MARK: The files

    private mutating func addBucketFiles(isNew: Bool, on system: any HostSystem) throws(CommandError) {
        guard var bucket = self.cluster.spec.backup?.store.s3 else { return }
        let (credentialsPath, authorityPath) = (self.path("credentials"), self.path("s3-ca.crt"))
        if let given = self.command.keyring.s3Cacert, isNew || bucket.caFile == authorityPath {
            bucket.caFile = authorityPath
            self.files.append(.init(authorityPath, try InputFile.read(given), purpose: "the bucket's CA", isSecret: false))
        }
        let credentials = try self.command.keyring.s3Credentials.map(InputFile.read) ?? Self.credentialsOfEnvironment()
        if let credentials, isNew || bucket.credentialsFile == credentialsPath {
            bucket.credentialsFile = credentialsPath
            self.files.append(.init(credentialsPath, credentials, purpose: "the bucket's credentials", isSecret: true))
        } else if isNew, !Self.usesInstanceProfile {
            throw CommandError(.usage, "the service needs the bucket's credentials: give them with --s3-credentials FILE")
        }
        self.cluster.spec.backup?.store.s3 = bucket
    }

    private static var usesInstanceProfile: Bool { ProcessEnvironment.variable("AWS_EC2_METADATA_DISABLED") == "false" }

    /// Nil without long-lived keys: a session would expire under the service.
    private static func credentialsOfEnvironment() -> [UInt8]? {
        guard let id = ProcessEnvironment.variable("AWS_ACCESS_KEY_ID"),
            ProcessEnvironment.variable("AWS_SESSION_TOKEN") == nil,
            let secret = ProcessEnvironment.variable("AWS_SECRET_ACCESS_KEY")
        else { return nil }
        return Array("[default]\naws_access_key_id = \(id)\naws_secret_access_key = \(secret)\n".utf8)
    }

    /// - Parameter stored: The recipients that the cluster's writer uses.
    private mutating func chooseEncryption(stored: [String], on system: any HostSystem) throws {
        let path = self.path("agekey")
        // An interrupted run may have left the identity. It is never replaced.
        let isPresent = try system.exists(path)
        let local = isPresent ? try BackupAccess.identities(at: path) : []
        self.identities += local
        var encryption = BackupEncryptionSpec(recipients: self.command.recipient)
        if encryption.recipients.isEmpty {
            let given = self.identities.map(\.recipient.description)
            let isKnown = !stored.isEmpty && (given.isEmpty || given.contains(where: stored.contains))
            encryption.recipients = isKnown ? stored : given
            self.recipientSource = isKnown ? "as the other hosts do, according to the store" : "the identity's public key"
        }
        if encryption.recipients.isEmpty {
            let (identity, text) = try AgeIdentity.generate()
            self.identities = [identity]
            encryption.recipients = [identity.recipient.description]
            encryption.identityFile = path
            self.files.append(.init(path, Array(text.utf8), purpose: "a new age identity", isSecret: true))
            self.recipientSource = ""
        } else if !stored.isEmpty, !encryption.recipients.contains(where: stored.contains) {
            self.warnings.append(
                "Another host encrypts for \(stored.joined(separator: ", ")). A restore may need both identities.")
        }
        // With a copy, this host can verify the backups, and restore them without a flag.
        if !isPresent, self.identities.contains(where: { encryption.recipients.contains($0.recipient.description) }),
            self.command.keyring.identity.count == 1, let given = self.command.keyring.identity.first,
            let bytes = try? system.read(absolutePath(given)), AgeIdentity.appears(in: String(decoding: bytes, as: UTF8.self))
        {
            encryption.identityFile = path
            self.files.append(.init(path, bytes, purpose: "a copy of the age identity", isSecret: true))
        }
        if local.contains(where: { encryption.recipients.contains($0.recipient.description) }) {
            encryption.identityFile = path
        }
        self.cluster.spec.backup?.encryption = encryption
    }

    private mutating func addSpec(on system: any HostSystem) throws(CommandError) {
        let (path, text) = (self.path("yaml"), Array(DiagnosisView.spec(self.cluster).utf8))
        guard try !system.exists(path) else {
            throw CommandError(.unsafe, "\(path) exists, and is not a valid spec of this cluster: quorate validate \(path)")
        }
        if let error = Manifest.read(text, file: path).errors.first {
            throw CommandError(.usage, "\(error.path): \(error.message)")
        }
        self.files.append(.init(path, text, purpose: "the spec", isSecret: false))
    }

    private mutating func addWarnings(wanted: [String], _ encryption: EncryptionAtRest?, on system: any HostSystem) {
        let listed = self.cluster.spec.external?.hostFiles ?? []
        let unlisted = wanted.filter { path in !listed.contains { "\(path)/".hasPrefix("\($0)/") } }
        if !unlisted.isEmpty { self.warnings.append("Add to spec.external.hostFiles: \(unlisted.joined(separator: ", "))") }
        if wanted.isEmpty, listed.isEmpty {
            self.warnings.append("No distribution was found. Name the control plane's keys in spec.external.hostFiles.")
        }
        let files = HostFiles.read(listed, host: "", on: system.disk).files
        self.warnings += [encryption?.missingKeys(in: files), encryption?.kmsAdvice].compactMap(\.self)
    }

    /// Blocks.
    func service(on system: any HostSystem) throws(CommandError) -> ProtectionService {
        try ProtectionService(
            files: self.files, environment: Self.usesInstanceProfile ? ["AWS_EC2_METADATA_DISABLED=false"] : [],
            storeDirectory: self.paths.backups.isInBucket ? nil : self.store.path, on: system)
    }

    var lines: [String] {
        let recipients = self.cluster.spec.backup?.encryption?.recipients ?? []
        let encryption =
            self.recipientSource.isEmpty
            ? "a new age identity" : "\(recipients.joined(separator: ", ")), \(self.recipientSource)"
        let fields = [
            ("Found", ["\(self.distribution.map { "\($0), " } ?? "")\(self.summary)"]), ("Store", [self.store.path]),
            ("Encrypted for", recipients.isEmpty ? [] : [encryption]),
            ("Host files", self.cluster.spec.external?.hostFiles ?? []),
            ("Warning", self.warnings),
        ]
        return fields.flatMap { RestoreView.field($0.0, $0.1) }
    }
}
