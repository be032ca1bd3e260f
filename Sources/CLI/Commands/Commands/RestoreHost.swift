internal import APIClient
internal import APIServer
internal import ArgumentParser
internal import Backups
internal import ClusterState
internal import ControlPlane
internal import Domain
internal import Glibc
internal import Platform
internal import Resources

struct RestoreHost: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "restore-host",
        abstract: "Restore a kubeadm control plane from its backups, with one command on each host.",
        discussion: """
            Without --approve, it restores the data into a scratch directory, shows what it would do, and changes nothing.

            On a control-plane host, it builds the member's data, stops the kubelet and the control plane's pods, moves the \
            old data aside, and starts them again. Other pods keep running. The first host prints the command for the others. \
            --undo, on every host, puts the old files back.

            On a new host, it unpacks the CAs and keys, writes the data directory, and prints the `kubeadm init` command.

            The backup store is that of the spec in /etc/quorate, unless --from or --spec names one.

            Examples:
              sudo quorate restore-host --to-time 2026-11-22T14:03:22Z
              sudo quorate restore-host --members cp-1 --approve
              sudo quorate restore-host --undo
              sudo quorate restore-host --from s3://backups/default/control-plane \\
                  --s3-credentials credentials --identity key.txt
            """)

    @Option(name: .long, help: ArgumentHelp("The backup store: a directory or an s3:// URI.", valueName: "store"))
    var from: String?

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

    @Flag(name: .long, help: "Carry it out.")
    var approve = false

    @OptionGroup(title: "Restore target") var moment: RestoreTargetOptions
    @OptionGroup(title: "Access to the backups") var keyring: IdentityOptions
    @OptionGroup(title: "In printed commands, so that every host restores the same data") var pins: RestorePins

    func validate() throws {
        if self.undo, self.from != nil || self.members != nil || self.moment.target != .latest || self.pins.snapshot != nil {
            throw ValidationError("--undo takes no source, target or members.")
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
        if self.undo {
            guard let host else { throw CommandError(.failed, "this host has no \(StaticPod.directory)/etcd.yaml") }
            return try await HostRestore.undo(on: host, to: self.pins.clusterID, isApproved: self.approve)
        }
        let restore = try await offThread { try self.open(system) }
        if let host { try await restore.runInPlace(on: host) } else { try await restore.runOnNewHost(system) }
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

    /// Blocks.
    private func open(_ system: LocalHost) throws(CommandError) -> HostRestore {
        let given = try self.from.map(Files.local)
        let protected = SpecFiles.clusters(in: [ProtectionService.directory], disk: system.disk)
            .filter { $0.spec.external != nil && $0.spec.backup != nil }
            .map { ClusterPaths($0, base: ProtectionService.workingDirectory) }
            .filter { given == nil || $0.backups.path == given }
        let access = try self.keyring.open(fallback: protected.count == 1 ? protected[0] : nil)
        guard let path = given ?? access.store else {
            throw CommandError(
                .usage, "\(ProtectionService.directory) does not name one backup store: add --from s3://BUCKET/PREFIX")
        }
        do throws(CommandError) { return try HostRestore(self, store: path, access: access) } catch {
            guard error.status == .failed else { throw error }
            throw CommandError(.failed, ([error.message] + access.alternatives(to: path)).joined(separator: "\n"))
        }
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
        name: .customLong("cluster-id"), help: ArgumentHelp("The cluster ID that the data must have.", valueName: "id"))
    var clusterID: String?

    func validate() throws {
        if let bumpRevision, bumpRevision < 0 { throw ValidationError("--bump-revision must not be negative.") }
    }
}
