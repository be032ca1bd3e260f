package import Backups
package import ClusterState
package import Codecs
package import Platform
package import Recovery
internal import Resources
internal import Synchronization
internal import WALArchive

/// How a command reads backups without a controller.
package struct BackupAccess: Sendable {
    package let identities: [AgeIdentity]
    package let identityFiles: [String]
    /// The backup store of the spec; nil without one.
    package let store: String?
    /// The spec's copies, unless one of them is being read.
    package var copies: [CopyLocation] = []
    /// The name of the spec's cluster.
    package var clusterName: String?
    /// The endpoint, CA and credentials that the flags and the spec result in.
    package var bucketSettings: S3Location?
    /// This host's disk, with the buckets, on which compressed and encrypted files read as their content.
    package let disk: any Disk
    package let opener: any StoreOpener

    /// Downloads and decoded files are kept in `TMPDIR`, or in `/var/tmp` because `/tmp` may be memory.
    package static var scratch: String { ProcessEnvironment.variable("TMPDIR") ?? "/var/tmp" }

    package init(
        identities: [AgeIdentity], identityFiles: [String], store: String?, opener: any StoreOpener,
        buckets: (any BackupStores)? = nil, priority: IOJob.Priority = .outage
    ) {
        self.identities = identities
        self.identityFiles = identityFiles
        self.store = store
        self.opener = opener
        let local = PacedDisk(RealDisk(), budget: IOBudget(), job: IOJob(priority))
        let stores = BackupDisk(local, stores: buckets ?? opener, scratch: Self.scratch, keeps: nil)
        let meter = DecodingMeter()
        self.disk = DecodingDisk(
            ArchiveDisk(stores), keyring: Keyring(remedy: "give its identity with --identity FILE") { identities },
            scratch: Self.scratch
        ) { meter.show($0, done: $1, total: $2) }
    }

    /// How to reach a store's bucket. A spec may be from a lost host, or from Kubernetes, so the files and Secrets that it names
    /// there give way to this host's environment.
    package static func bucket(of store: BackupLocation?) -> S3Location {
        guard case .s3(var bucket)? = store else { return S3Location(bucket: "") }
        bucket.credentialsSecret = nil
        bucket.caSecret = nil
        bucket.caFile = existing(bucket.caFile)
        bucket.credentialsFile = existing(bucket.credentialsFile)
        return bucket
    }

    /// The same identities, with a copy's endpoint and credentials.
    package func reading(_ copy: CopyLocation) -> BackupAccess {
        let buckets = copy.store.isInBucket ? self.opener.reading(bucketOf: Self.bucket(of: copy.store)) : nil
        return BackupAccess(
            identities: self.identities, identityFiles: self.identityFiles, store: copy.store.path, opener: self.opener,
            buckets: buckets)
    }

    /// The same identities for one cluster's backups, with nothing listed or downloaded yet.
    package func reopened(store: String?, cluster: String?, priority: IOJob.Priority = .outage) -> BackupAccess {
        var access = Self(
            identities: self.identities, identityFiles: self.identityFiles, store: store, opener: self.opener,
            priority: priority)
        access.clusterName = cluster
        return access
    }

    /// The path of a source. A snapshot's name stands for that snapshot in the spec's store, unless a file has that name.
    package func path(of source: String) -> String {
        guard let store, !source.contains("/"), (try? RealDisk().stat(source)) == nil else { return source }
        let path = "\(store)/\(source)\(source.hasSuffix(".snapshot") ? "" : ".snapshot")"
        return (try? self.disk.stat(path)) == nil ? source : path
    }

    /// Leaves out the backups of the clusters that share a store with the spec's.
    /// - Throws: If it is one of the spec's stores, and has only other clusters' backups.
    package func ownBackups(in source: BackupSource, at path: String) throws(CommandError) -> BackupSource {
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
    package func ownCluster(in sources: [String]) throws(CommandError) -> String? {
        guard let clusterName else { return nil }
        var names: [String] = []
        for path in sources {
            let source = try Output.standard().run { _ throws(RecoveryError) in try BackupSource(store: path, disk: self.disk) }
            if let source { names += try self.ownBackups(in: source, at: path).clusterNames }
        }
        return names.contains(clusterName) ? clusterName : nil
    }

    /// Runs work that reads a source. If that fails, the error also says where else the backups are. Blocks.
    package func namingAlternatives<Value>(to source: String?, _ work: () throws -> Value) throws -> Value {
        let start = SystemClock().uptime()
        do { return try work() } catch var error as CommandError where error.status == .failed && !error.message.isEmpty {
            // A store that has just timed out is not asked again.
            let isQuick = SystemClock().uptime() - start < .seconds(8)
            error.message += self.alternatives(to: source, asksStore: isQuick).map { "\n\($0)" }.joined()
            throw error
        }
    }

    /// Where else the backups of a store that cannot be used are: a sentence each. Blocks.
    package func alternatives(to source: String?, asksStore: Bool = true) -> [String] {
        var lines =
            source == self.store ? self.copies.map { "The spec also has a copy. To read it, add: --copy \($0.name)" } : []
        if let source, let copy = self.copies.first(where: { "\(source)/".hasPrefix("\($0.store.path)/") }) {
            lines.append("This is a copy in the spec. To use its endpoint and credentials, add: --copy \(copy.name)")
        }
        if asksStore, let source, SnapshotLocation.isInBucket(source),
            let history = (try? OfflineStore(source, self.opener))?.files as? any VersionHistory,
            let earlier = try? history.earlierBackups(in: "")
        {
            let remedy = earlier.uri.map { "use: \($0)" } ?? "\(EarlierBackups.missingPermissions)."
            lines.append("The backups were deleted or overwritten. To read their earlier versions, \(remedy)")
        }
        return lines
    }

    /// Reads sequentially, so that the path may be a pipe, or `-` for standard input.
    package static func identities(at path: String) throws(CommandError) -> [AgeIdentity] {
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

extension Output {
    /// Runs a recovery with its progress on standard error, and its errors as the command's.
    package func run<Value>(_ work: (ProgressReport?) throws(RecoveryError) -> Value) throws(CommandError) -> Value {
        let meter = ProgressPrinter(self)
        do throws(RecoveryError) {
            let value = try work(meter.show)
            meter.clear()
            return value
        } catch {
            meter.clear()
            throw CommandError(error.code == .refused ? .unsafe : .failed, error.description)
        }
    }
}
