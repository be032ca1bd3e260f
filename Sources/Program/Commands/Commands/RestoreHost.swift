internal import APIServer
internal import ArgumentParser
internal import Backups
internal import Client
internal import ClusterState
internal import ControlPlane
internal import Glibc
internal import Platform
internal import Resources
internal import Runtimes
internal import S3

struct RestoreHost: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "restore-host",
        abstract: "Restore a kubeadm control plane from its backups, with one command on each host.",
        discussion: """
            Without --approve, it restores the data into a scratch directory, shows what it would do, and changes nothing.

            On a control-plane host, it builds the member's data, stops the kubelet and the control plane's pods, moves the \
            old data aside, and starts them again. Other pods keep running. --undo, on every host, puts the old files back.

            Run the same command on every host, in any order or at once. The first records the restore in the backup store, and \
            the others join it.

            Before anything is stopped, it checks that the backups are this cluster's and that the restored Secrets decrypt. \
            Keys that were removed from the encryption configuration since are added again.

            On a new host, it unpacks the CAs and keys, writes the data directory, and prints the `kubeadm init` command. It \
            refuses while another host still writes the backups. To test a recovery, use `quorate rehearse`.

            The backup store is that of the spec in /etc/quorate, unless --from or --spec names one. --from can be \
            repeated, and takes the same sources as in `quorate restore-files`. If it names no store, the data comes from those \
            files alone, and every host needs them. With --members, the spec's store may then be down.

            Examples:
              sudo quorate restore-host --to-time 2026-11-22T14:03:22Z
              sudo quorate restore-host --to-time 10m --approve
              sudo quorate restore-host --members cp-1 --approve
              sudo quorate restore-host --from snapshot.db --members cp-1
              sudo quorate restore-host --undo
              sudo quorate restore-host --from s3://backups/default/control-plane \\
                  --s3-credentials credentials --identity key.txt
            """)

    @OptionGroup var sources: RestoreSourceOptions

    @Option(
        name: .long,
        help: ArgumentHelp("The members to restore, if the other hosts are lost. The default is all.", valueName: "name,..."))
    var members: String?

    @Option(
        name: .long,
        help: ArgumentHelp("On a new host: its IP address. The default is that of its default route.", valueName: "address"))
    var advertiseAddress: String?

    @Option(name: .long, help: ArgumentHelp("On a new host: its node name. The default is the host name.", valueName: "name"))
    var nodeName: String?

    @Flag(name: .long, help: "Bring back the data that the last restore on this host replaced.")
    var undo = false

    @Flag(name: .long, help: "Begin another restore instead of joining the one that the store records.")
    var newRestore = false

    @Flag(name: .long, help: "Take the backups over from a cluster that is still running on other hosts.")
    var replaceRunning = false

    @Flag(name: .long, help: "Replace this host's cluster even if the backups are of another one.")
    var allowOtherCluster = false

    @Flag(name: .long, help: "Restore even if no available key decrypts some of the Secrets.")
    var allowUnreadableSecrets = false

    @Flag(name: .approveOrYes, help: "Carry it out.")
    var approve = false

    @OptionGroup(title: "Restore target") var moment: RestoreTargetOptions
    @OptionGroup(title: "Access to the backups") var keyring: IdentityOptions
    @OptionGroup(title: "In printed commands, so that every host restores the same data") var pins: RestorePins

    func validate() throws {
        if self.undo,
            !self.sources.from.isEmpty || self.members != nil || self.moment.target != .latest || self.pins.snapshot != nil
        {
            throw ValidationError("--undo takes no source, target or members.")
        }
        if self.newRestore, self.undo || self.pins.clusterID != nil {
            throw ValidationError("--new-restore cannot be combined with --undo or --cluster-id.")
        }
        if self.members != nil, self.pins.initialCluster != nil {
            throw ValidationError("--members and --initial-cluster cannot be combined.")
        }
        if let advertiseAddress, advertiseAddress.wholeMatch(of: #/[0-9.]+|[0-9a-fA-F:.]*:[0-9a-fA-F:.]*/#) == nil {
            throw ValidationError("--advertise-address must be an IP address, such as 10.0.0.11.")
        }
    }

    func run() async throws {
        guard getuid() == 0 else { throw CommandError(.usage, "restore-host needs root: run it with sudo") }
        let system = LocalHost()
        let host = try KubeadmHost.read(on: system)
        if host == nil, let other = KubernetesDistribution.detect(on: system.disk), other != .kubeadm {
            throw CommandError(
                .unsafe, "this is a \(other) host. quorate restore-files --snapshot-file prints the steps that restore it")
        }
        // The lock ends with this process.
        let lock = try system.disk.open("/run/quorate-restore-host.lock", .create)
        guard try lock.tryLock() else { throw CommandError(.unsafe, "another quorate restore-host is running on this host") }
        defer { try? lock.close() }
        let member = host?.name
        try await blocking {
            let protected = SpecFiles.clusters(in: [ProtectionService.directory], disk: system.disk)
                .filter { $0.spec.external != nil && $0.spec.backup != nil }
                .map { ClusterPaths($0, base: ProtectionService.workingDirectory) }
            let only = protected.count == 1 ? protected[0] : nil
            if self.undo { return try HostRestore.undo(self.options, destination: only.map(Self.store), io: LocalRestoreIO()) }
            try self.restore(protected, member: member)
        }
    }

    /// Blocks.
    /// - Parameters:
    ///   - protected: The clusters in `/etc/quorate`.
    ///   - member: The name of this host's member; nil on a new host.
    private func restore(_ protected: [ClusterPaths], member: String?) throws {
        let named = try self.named(protected)
        let (path, access) = try self.locate(named, protected)
        // Without the store, nothing may tell which members the cluster has.
        let namesMembers = self.members != nil || self.pins.initialCluster != nil
        if let member, named.store == nil, named.files.isEmpty ? self.options.recoversOnly(member) : namesMembers,
            protected.contains(where: { $0.backups.path == path })
        {
            return try self.restoreSurvivor(path, access, protected)
        }
        var notice = "Waiting for the backup store \(path), which can take minutes."
        if let member, protected.count == 1 {
            let files = named.files.flatMap { ["--from", $0] }
            let command = shellCommand(HostRestoreCommands().restoreHost + files + ["--members", member])
            let data = files.isEmpty ? "one survivor of a quorum loss can be restored from its own data" : "name the members"
            notice += " Without it, \(data):\n  \(command)"
        }
        let source = try LocalRestoreIO.noting(notice) { try self.open(path, access, protected) }
        try self.restore(from: source, access, protected)
    }

    /// Leaves out a store whose record cannot be read, and waits for it only if the member's own data cannot be used.
    private func restoreSurvivor(_ path: String, _ access: BackupAccess, _ protected: [ClusterPaths]) throws {
        let store = LineageStore(path: path, cluster: access.clusterName ?? Protect.defaultName) {
            () throws(BackupError) -> any BackupFiles in
            guard SnapshotLocation.isInBucket(path) else { return DirectoryFiles(path: path, disk: RealDisk()) }
            return try access.opener.files(ofStore: path)
        }
        var cause = ""
        var opened: StoredControlPlane?
        switch LocalRestoreIO.probe(store) {
        case .failure(let error): cause = error.message
        case .success(let record):
            do throws(CommandError) { opened = try self.open(path, access, protected) } catch {
                // A volume that is not mounted has an empty record. Any other may name a running writer or a pending restore.
                guard error.status == .failed, record == StoreRecord() else { throw error }
                cause = String(error.message.prefix { $0 != "\n" })
            }
        }
        if let opened { return try self.restore(from: opened, access, protected) }
        let io = LocalRestoreIO()
        io.note("The backup store \(path) is left out: \(cause)")
        let source = StoredControlPlane(without: store.leftOut(because: cause), access: access)
        do { try self.restore(from: source, access, protected) } catch let need as StoreRequired {
            io.note("\(need.message)\nTrying the store again, which can take minutes")
            try self.restore(from: try self.open(path, access, protected), access, protected)
        }
    }

    private func restore(from source: StoredControlPlane, _ access: BackupAccess, _ protected: [ClusterPaths]) throws {
        let named = protected.filter { $0.cluster.name == source.store.cluster }
        let only = protected.count == 1 ? protected[0] : nil
        let own = named.first { $0.backups.path == source.store.path } ?? named.first ?? only
        var (source, options) = (source, self.options)
        source.sources = try self.named(protected)
        source.commands = self.commands(for: source.store, source.sources, access)
        options.selection.snapshot = options.selection.snapshot ?? source.sources.label
        try HostRestore(options, from: source, destination: own.map(Self.store), io: LocalRestoreIO()).run()
    }

    private var options: HostRestoreOptions {
        var options = HostRestoreOptions()
        options.selection.target = self.moment.target
        options.selection.recovery = self.moment.options
        options.selection.snapshot = self.pins.snapshot
        options.selection.bump = self.pins.bumpRevision
        options.selection.initialCluster = self.pins.initialCluster
        options.selection.token = self.pins.initialClusterToken
        options.ago = self.moment.toTime?.ago?.duration
        options.members = self.members?.split(separator: ",").map(String.init)
        options.clusterID = self.pins.clusterID
        options.advertiseAddress = self.advertiseAddress
        options.nodeName = self.nodeName
        options.isApproved = self.approve
        options.beginsNewRestore = self.newRestore
        options.replacesRunningCluster = self.replaceRunning
        options.allowsOtherCluster = self.allowOtherCluster
        options.allowsUnreadableSecrets = self.allowUnreadableSecrets
        return options
    }

    /// A spec's first store, with the spec's own endpoint and credentials.
    private static func store(of paths: ClusterPaths) -> LineageStore {
        let location = paths.backups
        return LineageStore(path: location.path, cluster: paths.cluster.name) { () throws(BackupError) in
            guard location.isInBucket else { return DirectoryFiles(path: location.path, disk: OwnerPreservingDisk()) }
            return try BackupStoreCache.shared.reading(bucketOf: BackupAccess.bucket(of: location)).files(at: location.path)
                .files
        }
    }

    /// The command that continues the backups in the store that was restored from.
    func protectCommand(store: String, name: String) -> [String] {
        // `protect` finds a spec in /etc/quorate by itself, and refuses `--spec`.
        var keyring = self.keyring
        keyring.spec = nil
        keyring.copy = nil
        return ["sudo", "quorate", "protect", "--store", store] + (name == Protect.defaultName ? [] : ["--name", name])
            + keyring.words + ["--approve"]
    }

    private func named(_ protected: [ClusterPaths]) throws(CommandError) -> HostSources {
        try HostSources(try self.sources.from.map(Files.local), stores: protected.map(\.backups.path), disk: RealDisk())
    }

    /// Which store has the record of restores, and how to reach it. It is not read yet.
    private func locate(
        _ named: HostSources, _ protected: [ClusterPaths]
    ) throws(CommandError) -> (path: String, access: BackupAccess) {
        let given = named.store
        let matching = protected.filter { given == nil || $0.backups.path == given }
        let access = try self.keyring.open(fallback: matching.count == 1 ? matching[0] : nil)
        guard let path = given ?? access.store else {
            let remedy =
                named.files.isEmpty
                ? "add --from s3://BUCKET/PREFIX"
                : "add --spec FILE. Without any store, quorate restore-files --snapshot-file prints the steps of a restore"
            throw CommandError(.usage, "\(ProtectionService.directory) does not name one backup store: \(remedy)")
        }
        return (path, access)
    }

    /// Blocks.
    private func open(
        _ path: String, _ access: BackupAccess, _ protected: [ClusterPaths]
    ) throws(CommandError) -> StoredControlPlane {
        do throws(CommandError) {
            // Without --spec, a store may have this cluster's backups under an earlier name. Their origin is checked later.
            let reader = access.reopened(store: self.keyring.spec == nil ? nil : access.store, cluster: access.clusterName)
            var source = try StoredControlPlane(at: path, access: reader, timeline: self.moment.timeline)
            source.replicaDirectory =
                protected.first {
                    $0.backups.path == path && (try? RealDisk().stat($0.replicaDirectory)) != nil
                }?.replicaDirectory
            return source
        } catch {
            guard error.status == .failed else { throw error }
            throw CommandError(.failed, ([error.message] + access.alternatives(to: path)).joined(separator: "\n"))
        }
    }

    func commands(for store: LineageStore, _ named: HostSources, _ access: BackupAccess) -> HostRestoreCommands {
        var (commands, explicit) = (HostRestoreCommands(), self)
        // Not every host has the identity in its spec.
        explicit.keyring.identity = access.identityFiles
        commands.restoreHost += (named.store.map { ["--from", $0] } ?? []) + explicit.keyring.words
        commands.fileSources = named.files.flatMap { ["--from", $0] }
        commands.files =
            named.files.filter { !SnapshotLocation.isInBucket($0) } + access.identityFiles
            + [self.keyring.spec, self.keyring.s3Cacert, self.keyring.s3Credentials].compactMap(\.self)
        // The other commands do not take the bucket's settings from a spec in /etc/quorate.
        if self.keyring.spec == nil { explicit.keyring.copy = nil }
        explicit.keyring.s3Endpoint = access.bucketSettings.flatMap { $0.endpoint.isEmpty ? nil : $0.endpoint }
        explicit.keyring.s3Cacert = self.keyring.s3Cacert ?? access.bucketSettings?.caFile
        explicit.keyring.s3Credentials = self.keyring.s3Credentials ?? access.bucketSettings?.credentialsFile
        let path = SnapshotLocation.isInBucket(store.path) ? store.path : absolutePath(store.path)
        var target = self.moment.timeline.map { ["--timeline", $0] } ?? []
        switch self.moment.target {
        case .latest: break
        case .revision(let revision): target += ["--to-revision", "\(revision)"]
        case .time(let time): target += ["--to-time", time.rfc3339]
        case .beforeDelete(let key): target += ["--before-delete", key]
        }
        let stores = named.label == nil ? [path] : []
        commands.rehearse += stores + commands.fileSources + explicit.keyring.words + target
        commands.restoreFiles += stores.flatMap { ["--from", $0] } + commands.fileSources + explicit.keyring.words + target
        commands.protect = explicit.protectCommand(store: path, name: store.cluster)
        return commands
    }
}

/// What the first host has chosen. Each flag has the name of `restore-files`' flag, where there is one.
struct RestorePins: ParsableArguments {
    @Option(name: .long, help: ArgumentHelp("The snapshot that the restore starts from.", valueName: "name"))
    var snapshot: String?

    @Option(name: .long, help: ArgumentHelp("The number that is added to the restored revision.", valueName: "n"))
    var bumpRevision: Int64?

    @Option(name: .long, help: ArgumentHelp("The members of the restored cluster.", valueName: "name=url,..."))
    var initialCluster: String?

    @Option(name: .long, help: ArgumentHelp("The restored cluster's token.", valueName: "token"))
    var initialClusterToken: String?

    @Option(
        name: .customLong("cluster-id"),
        help: ArgumentHelp("The restored cluster to join or, with --undo, the one to go back to.", valueName: "id"))
    var clusterID: String?

    func validate() throws {
        if let bumpRevision, bumpRevision < 0 { throw ValidationError("--bump-revision must not be negative.") }
    }
}
