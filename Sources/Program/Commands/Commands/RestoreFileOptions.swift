internal import ArgumentParser
internal import Backups
internal import Client
internal import ClusterState
internal import Codecs
package import ControlPlane
internal import Platform
internal import Recovery
internal import S3

/// How a data directory or a snapshot file is made from files. Named as etcdutl names them, where it has them.
struct RestoreFileOptions: ParsableArguments {
    @Option(
        name: .long, help: ArgumentHelp("The data directory to create. It must be empty or not exist.", valueName: "dir"),
        completion: .directory)
    var dataDir: String?

    @Option(
        name: .long,
        help: ArgumentHelp("Write one snapshot file instead of a data directory. It must not exist.", valueName: "path"),
        completion: .file())
    var snapshotFile: String?

    @Option(
        name: .long,
        help:
            "With --snapshot-file, the distribution whose steps to print. The default is the store's, this host's, or kubeadm.")
    var distribution: KubernetesDistribution?

    @Option(
        name: .long, help: ArgumentHelp("Also unpack the store's host files into this new directory.", valueName: "dir"),
        completion: .directory)
    var hostFiles: String?

    @Option(name: .customLong("name"), help: ArgumentHelp("The member's name. The default is `default`.", valueName: "name"))
    var memberName: String?

    @Option(
        name: .long,
        help: ArgumentHelp(
            "The members of the new cluster. The default is NAME=http://localhost:2380.", valueName: "name=url,..."))
    var initialCluster: String?

    @OptionGroup var keyring: IdentityOptions

    @Option(name: .long, help: ArgumentHelp("The new cluster's token. The default is etcd-cluster.", valueName: "token"))
    var initialClusterToken: String?

    @Option(
        name: .long,
        help: ArgumentHelp(
            "The member's peer URLs, which must match --initial-cluster. The default is its URLs there.", valueName: "url,..."))
    var initialAdvertisePeerUrls: String?

    @Option(
        name: .long,
        help: ArgumentHelp(
            "Add this to the restored revision; 0 adds nothing. The default is computed from the sources.", valueName: "n"))
    var bumpRevision: Int64?

    enum CompactionFlag: EnumerableFlag {
        case markCompacted, noMarkCompacted

        static func help(for value: Self) -> ArgumentHelp? {
            switch value {
            case .markCompacted:
                "Mark the revisions that --bump-revision skips as compacted. This is the default if it skips any."
            case .noMarkCompacted: "Keep the history, and do not mark the revisions that --bump-revision skips as compacted."
            }
        }
    }

    @Flag(exclusivity: .chooseLast)
    var compaction: CompactionFlag?

    private var markCompacted: Bool? { self.compaction.map { $0 == .markCompacted } }

    @Option(
        name: .long,
        help: ArgumentHelp(
            "The etcd version that will start on the directory, such as 3.5. Required if it is older than the "
                + "sources' version.",
            valueName: "version"))
    var etcdVersion: String?

    @Option(
        name: .long,
        help: ArgumentHelp(
            "The etcd version that wrote the WAL, such as 3.5.30. Required only if the restore asks for it.",
            valueName: "version"))
    var sourceVersion: String?

    @Flag(name: .long, help: "Use a snapshot even if its hash is missing or wrong.")
    var skipHashCheck = false

    @Flag(name: .long, help: "Restore what is readable of a damaged database. The report says which keys may be wrong.")
    var allowDamagedDatabase = false

    @Flag(name: .long, help: "Treat sources from different clusters as if they came from one.")
    var allowForeignSources = false

    @Option(
        name: .customLong("cluster"),
        help: ArgumentHelp(
            "The cluster whose backups to use, if several share the store. The default is that of --spec.", valueName: "name"))
    var sourceCluster: String?

    /// The command's `-o`.
    var format: DocumentFormat?

    /// Whether any option is given that only a data directory has.
    private var describesDataDirectory: Bool {
        self.dataDir != nil || self.memberName != nil || self.initialCluster != nil || self.initialClusterToken != nil
            || self.initialAdvertisePeerUrls != nil
    }

    func validate() throws {
        if self.snapshotFile != nil, self.describesDataDirectory {
            throw ValidationError(
                "--snapshot-file cannot be combined with --data-dir, --name or the --initial-* options. Give those to the "
                    + "tool that restores the file.")
        }
        if let snapshotFile, snapshotFile.isEmpty || snapshotFile.contains("://") {
            throw ValidationError("--snapshot-file must be a local path, such as ./restored.db.")
        }
        if let bumpRevision, bumpRevision < 0 { throw ValidationError("--bump-revision must not be negative.") }
        if self.bumpRevision == 0, self.markCompacted == true {
            throw ValidationError("--mark-compacted and --bump-revision 0 cannot be combined.")
        }
        if let etcdVersion, EtcdLevel(validating: etcdVersion).map({ $0 >= EtcdLevel(3, 4) && $0.major == 3 }) != true {
            throw ValidationError("--etcd-version must be 3.4 or later, such as 3.6, not \"\(etcdVersion)\".")
        }
        if let sourceVersion, sourceVersion.wholeMatch(of: /3\.\d+\.\d+/) == nil {
            throw ValidationError(
                "--source-version must include the patch number, such as 3.5.30, not \"\(sourceVersion)\".")
        }
        do { _ = try self.cluster() } catch { throw ValidationError(error.description) }
    }

    /// What ``validate()`` cannot see: whether the sources and the output are given.
    func validate(sources: [String]) throws {
        guard self.dataDir != nil || self.snapshotFile != nil else {
            throw ValidationError("--data-dir or --snapshot-file is required: the directory or the file to create.")
        }
        guard !sources.isEmpty || self.keyring.spec != nil else {
            throw ValidationError("--from is required: the source to restore from.")
        }
    }

    private func cluster() throws(NewClusterError) -> NewCluster {
        let name = self.memberName ?? "default"
        return try NewCluster(
            name: name, initialCluster: self.initialCluster ?? "\(name)=http://localhost:2380",
            token: self.initialClusterToken ?? "etcd-cluster",
            advertised: self.initialAdvertisePeerUrls?.split(separator: ",").map(String.init))
    }

    func request(from sources: [String], to target: RestoreTarget) throws(CommandError) -> RestoreRequest {
        let cluster: NewCluster
        do throws(NewClusterError) { cluster = try self.cluster() } catch { throw CommandError(.usage, error.description) }
        let paths = try sources.map(Files.local)
        var request = RestoreRequest(
            from: paths, to: self.dataDir ?? self.snapshotFile ?? "", target: target, cluster: cluster,
            bump: self.bumpRevision.map { .by($0) } ?? .fromEvidence, marksCompacted: self.markCompacted)
        request.release = self.etcdVersion.flatMap { EtcdLevel(validating: $0) }
        request.sourceReleases = self.sourceVersion.map { [$0] } ?? []
        request.overridesRecordedRelease = self.sourceVersion != nil
        request.sourceClusterName = self.sourceCluster
        request.skipsHashCheck = self.skipHashCheck
        request.allowsDamagedDatabase = self.allowDamagedDatabase
        request.allowsForeignSources = self.allowForeignSources
        request.requiresDatabase = true
        return request
    }

    /// Without sources, reads the spec's first store, or the copy that is furthest ahead of it.
    func run(from sources: [String], to point: RestoreTargetOptions, _ output: Output = .standard()) async throws {
        let access = try self.keyring.open()
        let (cluster, first) = (self.sourceCluster ?? access.clusterName, [access.store].compactMap(\.self))
        guard sources.isEmpty, !access.copies.isEmpty, let cluster else {
            return try self.run(
                from: sources.isEmpty ? first : sources.map(access.path), of: cluster, to: point, access, output)
        }
        let comparison = await StoreComparison.read(cluster, access)
        for note in comparison.notes { output.note("\(note)\n") }
        guard let copy = comparison.copyAhead else { return try self.run(from: first, of: cluster, to: point, access, output) }
        let lead = "The copy \(copy.name) has later writes than the first store"
        // Each store has its own retention, so only the first may have an earlier point.
        guard point.target == .latest, point.timeline == nil else {
            output.note("\(lead). To read it, add: --copy \(copy.name)\n")
            return try self.run(from: first, of: cluster, to: point, access, output)
        }
        output.note("\(lead), so it is used. To read the first store, add: \(shellCommand(["--from"] + first))\n")
        // Host files are not read through the disk.
        if copy.store.isInBucket { BackupStoreCache.shared.reachBuckets(as: BackupAccess.bucket(of: copy.store)) }
        try self.run(from: [copy.store.path], of: cluster, to: point, access.reading(copy), output)
    }

    /// Uses only that cluster's backups in the spec's stores, which others may share.
    private func run(
        from sources: [String], of cluster: String?, to point: RestoreTargetOptions, _ access: BackupAccess, _ output: Output
    ) throws {
        let stores = ([access.store].compactMap(\.self) + access.copies.map(\.store.path)).filter(sources.contains)
        try access.namingAlternatives(to: sources.first) {
            var options = self
            for store in stores {
                let source = try output.run { _ throws(RecoveryError) in try BackupSource(store: store, disk: access.disk) }
                // Snapshots without a manifest name no cluster.
                guard let cluster, let names = source?.clusterNames, !names.isEmpty else { continue }
                guard names.contains(cluster) else {
                    throw CommandError(
                        .failed,
                        "\(store) has no backups of \(cluster), only of \(names.joined(separator: ", ")). To restore another "
                            + "cluster's, add: --cluster NAME")
                }
                options.sourceCluster = cluster
            }
            try options.run(from: sources, to: point, output, disk: access.disk, identities: access.identities)
        }
    }

    func run(
        from sources: [String], to point: RestoreTargetOptions, _ output: Output, disk: any Disk, identities: [AgeIdentity] = []
    ) throws(CommandError) {
        var request = try self.request(from: sources, to: point.target)
        request.options = point.options
        let writesSnapshot = self.snapshotFile != nil
        let report = try output.run { progress throws(RecoveryError) -> RestoreReport in
            if writesSnapshot { return try Recovery.Restore.writeSnapshot(request, disk: disk, progress: progress) }
            return try Recovery.Restore.run(request, disk: disk, progress: progress)
        }
        output.print(
            RestoreReportView.lines(report, style: output.terminal.style) + self.nextSteps(after: report, identities, on: disk),
            or: report.node, as: self.format)
        if let hostFiles { try self.unpackHostFiles(of: report, into: hostFiles, identities, output) }
    }

    private func unpackHostFiles(
        of report: RestoreReport, into directory: String, _ identities: [AgeIdentity], _ output: Output
    ) throws(CommandError) {
        guard let (files, decryption) = try Self.hostFiles(decrypting: report, identities, output)
        else { throw CommandError(.failed, "the data was restored, but the sources have no host files for --host-files") }
        try inStore { () throws(BackupError) in try files.unpack(into: absolutePath(directory), on: RealDisk()) }
        output.note("Unpacked \(Human.count(files.contents.count, "file")) of \(files.host) into \(directory).\n")
        guard !decryption.missing.isEmpty else { return }
        throw CommandError(
            .failed,
            "the files were written, but no version of the host files has all the keys for the restored data:\n"
                + decryption.problems.map { "  \($0)\n" }.joined()
                + "Add the keys to kube-apiserver's encryption configuration before you start it, or choose another target.")
    }

    /// Of the versions that leave the fewest restored values unreadable, the one nearest to the recovery point. Time alone
    /// does not decide, because a version that replaced the keys just after that point also counts as in use at it.
    private static func hostFiles(
        decrypting report: RestoreReport, _ identities: [AgeIdentity], _ output: Output
    ) throws(CommandError) -> (HostFiles, SecretDecryption)? {
        func unreadable(_ result: SecretDecryption) -> Int { result.missing.values.reduce(0) { $0 + $1.count } }
        var best: (files: HostFiles, decryption: SecretDecryption)?
        var tried: Set<EncryptionConfiguration> = []
        var failure: CommandError?
        _ = try self.hostFiles(of: report, identities) { files in
            let configuration = files.encryptionConfiguration ?? EncryptionConfiguration()
            guard tried.insert(configuration).inserted else { return false }
            do throws(CommandError) {
                let result = try output.run { _ throws(RecoveryError) in
                    try SecretDecryption(database: report.dataDirectory, disk: RealDisk(), configuration: configuration)
                }
                if unreadable(result) < best.map({ unreadable($0.decryption) }) ?? .max { best = (files, result) }
                return result.missing.isEmpty
            } catch {
                failure = error
                return true
            }
        }
        if let failure { throw failure }
        return best
    }

    private static func hostFiles(
        of report: RestoreReport, _ identities: [AgeIdentity], where isAcceptable: (HostFiles) -> Bool = { _ in true }
    ) throws(CommandError) -> HostFiles? {
        guard let snapshot = report.snapshot else { return nil }
        return try OfflineStore(String(FileName(try Files.local(snapshot.uri)).folder.dropLast()), BackupStoreCache.shared)
            .hostFiles(of: snapshot.labels.cluster, at: report.writtenBy, identities, isComplete: isAcceptable)
    }

    private func nextSteps(after report: RestoreReport, _ identities: [AgeIdentity], on disk: any Disk) -> [String] {
        guard let snapshotFile else { return [] }
        let stored = identities.isEmpty ? nil : (try? Self.hostFiles(of: report, identities))?.distribution
        let known = self.distribution ?? stored.flatMap { KubernetesDistribution(rawValue: $0) } ?? .detect(on: disk)
        let distribution = known ?? .kubeadm
        let steps = distribution.restoreSteps(from: absolutePath(snapshotFile))
        let remarks = [
            distribution == .kubeadm ? nil : "from its documentation and source; Quorate's tests have not run these steps",
            known == nil ? "--distribution selects another" : nil,
        ].compactMap(\.self)
        let shortcut = distribution == .kubeadm ? ["From a backup store, sudo quorate restore-host does all of this."] : []
        return ["", "To restore a \(distribution) cluster\(remarks.map { " (\($0))" }.joined()):"]
            + steps.enumerated().map { "  \($0 + 1). \($1)" } + [distribution.keysNotice] + shortcut
    }
}

extension KubernetesDistribution: ExpressibleByArgument {}
