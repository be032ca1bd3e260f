internal import ArgumentParser
internal import Backups
internal import Client
internal import ClusterState
internal import Platform
internal import Resources
internal import Runtimes
package import S3

/// The flags of commands that read backups without a controller.
struct IdentityOptions: ParsableArguments {
    @Option(
        name: .long,
        help: ArgumentHelp("A file or pipe with age private keys, for encrypted backups. Can be repeated.", valueName: "file"),
        completion: .file())
    var identity: [String] = []

    @Option(
        name: .long,
        help: ArgumentHelp(
            "A cluster's spec, for its bucket's endpoint, CA and credentials, and its identity.", valueName: "file"),
        completion: .file())
    var spec: String?

    @Option(name: .long, help: ArgumentHelp("Read this copy in the spec instead of its first store.", valueName: "name"))
    var copy: String?

    @Option(
        name: .customLong("s3-endpoint"),
        help: ArgumentHelp("The bucket's endpoint, which may be http://. The default is AWS_ENDPOINT_URL.", valueName: "url"))
    var s3Endpoint: String?

    @Option(
        name: .customLong("s3-cacert"), help: ArgumentHelp("The CA of the endpoint's certificate.", valueName: "file"),
        completion: .file())
    var s3Cacert: String?

    @Option(
        name: .customLong("s3-credentials"),
        help: ArgumentHelp("A file like ~/.aws/credentials. The default is the AWS_* variables.", valueName: "file"),
        completion: .file())
    var s3Credentials: String?

    var isGiven: Bool { !self.words.isEmpty }

    /// These flags as they were given, for another command line.
    var words: [String] {
        let options = [
            ("--spec", self.spec), ("--copy", self.copy), ("--s3-endpoint", self.s3Endpoint), ("--s3-cacert", self.s3Cacert),
            ("--s3-credentials", self.s3Credentials),
        ]
        return options.flatMap { name, value in value.map { [name, $0] } ?? [] } + self.identity.flatMap { ["--identity", $0] }
    }

    /// - Parameter fallback: The cluster to take the settings from if there is no `--spec`.
    func open(fallback: ClusterPaths? = nil) throws(CommandError) -> BackupAccess {
        var paths = try self.specPaths() ?? fallback
        if let copy {
            guard let location = paths?.copies.first(where: { $0.name == copy }) else {
                let names = paths?.copies.map(\.name).joined(separator: ", ")
                throw CommandError(
                    .usage,
                    names.map { "--copy: the spec has no copy \(copy). It has: \($0.isEmpty ? "none" : $0)" }
                        ?? "--copy needs --spec. Without a spec, give the copy's path or URI as the source")
            }
            paths?.backups = location.store
        }
        var bucket = BackupAccess.bucket(of: paths?.backups)
        bucket.endpoint = self.s3Endpoint ?? bucket.endpoint
        bucket.caFile = self.s3Cacert.map { absolutePath($0) } ?? bucket.caFile
        bucket.credentialsFile = self.s3Credentials.map { absolutePath($0) } ?? bucket.credentialsFile
        if paths != nil || bucket != S3Location(bucket: "") { BackupStoreCache.shared.reachBuckets(as: bucket) }
        var files = self.identity
        if files.isEmpty, case .file(let path)? = paths?.identity, (try? RealDisk().stat(path)) != nil { files = [path] }
        let identities = try files.map { path throws(CommandError) in try BackupAccess.identities(at: path) }.flatMap(\.self)
        var access = BackupAccess(
            identities: identities, identityFiles: files, store: paths?.backups.path, opener: BackupStoreCache.shared)
        access.copies = self.copy == nil ? paths?.copies ?? [] : []
        access.bucketSettings = bucket
        access.clusterName = paths?.cluster.name
        return access
    }

    private func specPaths() throws(CommandError) -> ClusterPaths? {
        guard let spec else { return nil }
        let read = ManifestFiles.read([spec])
        guard read.errors.isEmpty else { throw CommandError(.usage, read.errors.joined(separator: "\n")) }
        let clusters = read.objects.compactMap { $0 as? EtcdCluster }.filter { $0.spec.backup != nil }
        guard clusters.count == 1 else {
            throw CommandError(.usage, "--spec: \(spec) must have exactly one cluster with spec.backup, not \(clusters.count)")
        }
        return ClusterPaths(clusters[0], base: ProcessEnvironment.currentDirectory)
    }

    /// Opens a path or URI, the store of `--spec`, or the store of a cluster that the controller has.
    /// - Returns: Also the cluster's name, if the argument is one.
    func open(
        _ argument: String?, server: ServerOptions
    ) async throws -> (access: BackupAccess, path: String, cluster: String?) {
        // Beside a spec, a word is the name of a snapshot.
        guard self.spec == nil, case .cluster(let name) = try ClusterOrStore(argument ?? "", prefersFile: true) else {
            let access = try self.open()
            return (access, try argument.map { access.path(of: try Files.local($0)) } ?? access.store ?? "", nil)
        }
        let cluster: EtcdCluster
        do {
            cluster = try await ControllerClient.with(server.address()) { try await $0.get(EtcdCluster.self, name) }
        } catch let error where !(error is CancellationError) {
            throw CommandError(.failed, "\(argument ?? ""): no such file or directory, and not a known cluster: \(error)")
        }
        guard cluster.spec.backup != nil else { throw CommandError(.failed, "\(name) has no spec.backup") }
        let paths = ClusterPaths(cluster)
        // A directory of the same name on this host would be other backups.
        guard paths.backups.isInBucket || (try? server.address())?.isLocal == true else {
            throw CommandError(
                .failed, "the backups of \(name) are on its controller's host: there, give this command \(paths.backups.path)")
        }
        let access = try self.open(fallback: paths)
        return (access, access.store ?? "", name)
    }
}

extension BackupStoreCache: StoreOpener {}
