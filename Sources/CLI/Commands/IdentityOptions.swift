internal import APIClient
internal import ArgumentParser
internal import BackupClients
internal import Backups
internal import ClusterState
internal import Codecs
internal import Domain
internal import Platform
internal import Recovery
internal import Rendering
internal import Resources
internal import Runtimes
internal import Synchronization
internal import WALArchive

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

    func backupDisk() throws(CommandError) -> any Disk { try self.open().disk }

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
        if files.isEmpty, case .file(let path)? = paths?.identity, existing(path) != nil { files = [path] }
        let identities = try files.map { path throws(CommandError) in try BackupAccess.identities(at: path) }.flatMap(\.self)
        var access = BackupAccess(identities: identities, identityFiles: files, store: paths?.backups.path)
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
}

/// How a command reads backups without a controller.
struct BackupAccess: Sendable {
    let identities: [AgeIdentity]
    let identityFiles: [String]
    /// The backup store of the spec; nil without one.
    let store: String?
    /// The spec's copies, unless one of them is being read.
    var copies: [CopyLocation] = []
    /// The name of the spec's cluster.
    var clusterName: String?
    /// The endpoint, CA and credentials that the flags and the spec result in.
    var bucketSettings: S3Location?
    /// This host's disk, with the buckets, on which compressed and encrypted files read as their content.
    let disk: any Disk

    /// Downloads and decoded files are kept in `TMPDIR`, or in `/var/tmp` because `/tmp` may be memory.
    static var scratch: String { ProcessEnvironment.variable("TMPDIR") ?? "/var/tmp" }

    init(
        identities: [AgeIdentity], identityFiles: [String], store: String?, buckets: any BackupStores = BackupStoreCache.shared
    ) {
        self.identities = identities
        self.identityFiles = identityFiles
        self.store = store
        let stores = BackupDisk(RealDisk(), stores: buckets, scratch: Self.scratch, keeps: nil)
        let meter = DecodingMeter()
        self.disk = DecodingDisk(
            ArchiveDisk(stores), keyring: Keyring(remedy: "give its identity with --identity FILE") { identities },
            scratch: Self.scratch
        ) { meter.show($0, done: $1, total: $2) }
    }

    /// How to reach a store's bucket. A spec may be from a lost host, or from Kubernetes, so the files and Secrets that it names
    /// there give way to this host's environment.
    static func bucket(of store: BackupLocation?) -> S3Location {
        guard case .s3(var bucket)? = store else { return S3Location(bucket: "") }
        bucket.credentialsSecret = nil
        bucket.caSecret = nil
        bucket.caFile = existing(bucket.caFile)
        bucket.credentialsFile = existing(bucket.credentialsFile)
        return bucket
    }

    /// The same identities, with a copy's endpoint and credentials.
    func reading(_ copy: CopyLocation) -> BackupAccess {
        let shared = BackupStoreCache.shared
        let buckets: any BackupStores = copy.store.isInBucket ? shared.reading(bucketOf: Self.bucket(of: copy.store)) : shared
        return BackupAccess(
            identities: self.identities, identityFiles: self.identityFiles, store: copy.store.path, buckets: buckets)
    }

    /// The path of a source. A snapshot's name stands for that snapshot in the spec's store, unless a file has that name.
    func path(of source: String) -> String {
        guard let store, !source.contains("/"), (try? RealDisk().stat(source)) == nil else { return source }
        let path = "\(store)/\(source)\(source.hasSuffix(".snapshot") ? "" : ".snapshot")"
        return (try? self.disk.stat(path)) == nil ? source : path
    }

    /// Leaves out the backups of the clusters that share a store with the spec's.
    /// - Throws: If it is one of the spec's stores, and has only other clusters' backups.
    func ownBackups(in source: BackupSource, at path: String) throws(CommandError) -> BackupSource {
        let names = source.clusterNames
        // Snapshots without a manifest name no cluster.
        guard let clusterName, !names.isEmpty else { return source }
        if names.contains(clusterName) {
            var own = source
            own.select(cluster: clusterName)
            return own
        }
        func parts(_ path: String) -> [Substring] {
            (SnapshotLocation.isInBucket(path) ? path : absolutePath(path)).split(separator: "/")
        }
        let stores = [self.store].compactMap(\.self) + self.copies.map(\.store.path)
        guard stores.map(parts).contains(parts(path)) else { return source }
        throw CommandError(
            .failed,
            "\(path) has no backups of \(clusterName), only of \(names.joined(separator: ", ")). To read those, give the "
                + "store's path without --spec")
    }

    /// The spec's cluster, if a store among the sources has its backups. Throws as ``ownBackups(in:at:)`` does. Blocks.
    func ownCluster(in sources: [String]) throws(CommandError) -> String? {
        guard let clusterName else { return nil }
        var names: [String] = []
        for path in sources {
            let source = try Output.standard().run { _ throws(RecoveryError) in try BackupSource(store: path, disk: self.disk) }
            if let source { names += try self.ownBackups(in: source, at: path).clusterNames }
        }
        return names.contains(clusterName) ? clusterName : nil
    }

    /// Runs work that reads a source. If that fails, the error also says where else the backups are. Blocks.
    func namingAlternatives<Value>(to source: String?, _ work: () throws -> Value) throws -> Value {
        let start = SystemClock().uptime()
        do { return try work() } catch var error as CommandError where error.status == .failed && !error.message.isEmpty {
            // A store that has just timed out is not asked again.
            let isQuick = SystemClock().uptime() - start < .seconds(8)
            error.message += self.alternatives(to: source, asksStore: isQuick).map { "\n\($0)" }.joined()
            throw error
        }
    }

    /// Where else the backups of a store that cannot be used are: a sentence each. Blocks.
    func alternatives(to source: String?, asksStore: Bool = true) -> [String] {
        var lines =
            source == self.store ? self.copies.map { "The spec also has a copy. To read it, add: --copy \($0.name)" } : []
        if let source, let copy = self.copies.first(where: { "\(source)/".hasPrefix("\($0.store.path)/") }) {
            lines.append("This is a copy in the spec. To use its endpoint and credentials, add: --copy \(copy.name)")
        }
        if asksStore, let source, SnapshotLocation.isInBucket(source),
            let history = (try? OfflineStore(source))?.files as? any VersionHistory,
            let earlier = try? history.earlierBackups(in: "")
        {
            lines.append("The backups were deleted or overwritten. To read their earlier versions, use: \(earlier.uri)")
        }
        return lines
    }

    /// Reads sequentially, so that the path may be a pipe, or `-` for standard input.
    static func identities(at path: String) throws(CommandError) -> [AgeIdentity] {
        guard !AgeIdentity.appears(in: path) else {
            throw CommandError(.failed, "--identity: a private key was given instead of the path of an identity file")
        }
        do {
            return try AgeIdentity.all(in: try InputFile.read(path), from: path)
        } catch {
            throw CommandError(.failed, "--identity: \(error)")
        }
    }
}

private func existing(_ path: String?) -> String? { path.flatMap { (try? RealDisk().stat($0)) == nil ? nil : $0 } }

/// Shows how far a large file is decoded.
private final class DecodingMeter: Sendable {
    private let meter = Mutex(ProgressPrinter(.standard()))

    func show(_ path: String, done: Int64, total: Int64) {
        self.meter.withLock { meter in
            if done < total { meter.show(RecoveryProgress(.decoding, path, done: done, total: total)) } else { meter.clear() }
        }
    }
}
