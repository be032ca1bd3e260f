package import Backups
package import ClusterState
internal import Codecs
internal import Platform
package import Resources
internal import StateStore

/// What was last stored of one cluster's host files, and what was found about its encryption at rest.
struct HostFileState: Sendable {
    struct Stored: Sendable {
        var files: HostFiles
        var recipients: [AgeRecipient]
        /// With the writer's term: the newest version must be this host's again after another controller has written.
        var destination: [String]
        var version: HostFileStore.Version
    }

    var stored: Stored?
    /// The files as they were last read, and since when they are like that. The store may accept them much later.
    var seen: (files: HostFiles, since: Timestamp)?
    /// The newest snapshot and the uptime when that version was last seen in the store.
    var confirmed: (snapshot: String?, at: Duration)?
    var failure: String?
    /// What the store was last told, with its destination and newest snapshot at that time.
    var recorded: (record: HostFilesRecord, store: [String])?
    /// With the uptime at which the values were sampled.
    var encryption: (found: EncryptionAtRest, at: Duration)?

    /// Whether kube-apiserver's manifest shows how values are encrypted, so that none need be sampled.
    var hasManifest: Bool { self.seen?.files.pod("kube-apiserver") != nil }
    var missingKeys: String? { self.hasManifest ? nil : self.encryption?.found.missingKeys(in: self.stored?.files) }
    var kmsAdvice: String? {
        self.hasManifest ? self.seen?.files.encryptionConfiguration?.kmsAdvice : self.encryption?.found.kmsAdvice
    }
}

extension ExternalTasks {
    /// How often the files are compared with what was stored.
    private static let hostFileInterval = Duration.seconds(15)
    /// How often the store is listed, to find out whether it has lost the newest version.
    private static let confirmationInterval = Duration.seconds(60)
    private static let sampleInterval = Duration.seconds(600)

    /// Stores `spec.external.hostFiles` when they have changed, and checks that they have the keys for encryption at rest.
    /// - Parameter sample: Reads values of the cluster; nil if it does not respond.
    package func storeHostFiles(
        of cluster: EtcdCluster, _ observed: ObservedCluster, sample: @escaping @Sendable () async -> EncryptionAtRest?
    ) async {
        guard let listing = observed.snapshots else { return }
        let names = cluster.spec.external?.hostFiles ?? []
        let paths = ClusterPaths(cluster)
        let input = names + paths.encoding.recipients.map(\.description) + Self.destination(paths)
        let files = WorkerFiles("\(paths.backups.path)/host-files/\(cluster.metadata.uid)")
        await self.hostFiles.startIfDue(for: input, using: files, waitingAtMost: self.hostFiles.turnTimeout) { last in
            let before = last ?? HostFileState()
            var state = (try? await blocking { self.update(before, cluster, listing) }) ?? before
            let now = self.stores.clock.uptime()
            if !state.hasManifest, state.encryption.map({ now - $0.at >= Self.sampleInterval }) ?? true,
                let found = await sample()
            {
                state.encryption = (found, now)
            }
            guard !Task.isCancelled else { return (state, .onChange) }
            let assessed = state
            state = (try? await blocking { try self.record(assessed, cluster, listing) }) ?? assessed
            return (state, .every(Self.hostFileInterval))
        }
    }

    /// Adds what ``storeHostFiles(of:_:sample:)`` found last.
    package func addHostFiles(of cluster: EtcdCluster, to observed: inout ObservedCluster) {
        let isWriter = cluster.spec.backup != nil && !cluster.status.isPassive
        let state = isWriter && observed.ownsUsedStore ? self.hostFiles.output : nil
        let backup: ExternalObservation.HostFileBackup =
            state?.failure.map { .failed($0) } ?? (state?.stored == nil ? .pending : .stored)
        observed.external?.hostFiles = isWriter && cluster.spec.external?.hostFiles.isEmpty == false ? backup : nil
        observed.external?.missingEncryptionKeys = state?.missingKeys
        observed.external?.kmsAdvice = state?.kmsAdvice
    }

    /// Leaves the state in the store for `quorate check`. Blocks.
    private func record(_ before: HostFileState, _ cluster: EtcdCluster, _ listing: SnapshotListing) throws -> HostFileState {
        var record = HostFilesRecord()
        record.isRequired = cluster.spec.external?.hostFiles.isEmpty == false
        record.failure = before.failure
        record.missingKeys = before.missingKeys
        record.kmsAdvice = before.kmsAdvice
        let paths = ClusterPaths(cluster)
        let store = Self.destination(paths) + listing.snapshots.suffix(1).map(\.name)
        guard before.recorded?.record != record || before.recorded?.store != store else { return before }
        let writer = paths.snapshotOwner.boundWriter
        let files = FencedFiles(files: try self.stores.files(of: paths.backups), writer: writer, isClaimRequired: true)
        // What an earlier writer found about the keys holds until the cluster responds.
        if !before.hasManifest, before.encryption == nil, let earlier = try? HostFilesRecord(of: writer.cluster, in: files) {
            record.missingKeys = earlier.missingKeys
            record.kmsAdvice = earlier.kmsAdvice
        }
        try record.write(of: writer.cluster, to: files)
        var state = before
        state.recorded = (record, store)
        return state
    }

    /// Those of the cluster, and of the others that `quorate protect` has set up on this host. Blocks.
    private func protectedEndpoints(_ cluster: EtcdCluster) -> [String] {
        let files = HostFiles.read(["/etc/quorate"], host: "", on: self.stores.disk).files.contents
        let documents = files.filter { $0.key.hasSuffix(".yaml") }.flatMap { Manifest.read($0.value, file: $0.key).documents }
        let others = documents.compactMap { document -> EtcdCluster? in
            if case .cluster(let other)? = document.resource, other.spec.backup != nil { other } else { nil }
        }
        return ([cluster] + others).flatMap { $0.spec.external?.endpoints ?? [] }
    }

    private static func destination(_ paths: ClusterPaths) -> [String] {
        [paths.backups.path, "\(paths.snapshotOwner.writer.term)"]
    }

    /// Blocks.
    private func update(_ before: HostFileState, _ cluster: EtcdCluster, _ listing: SnapshotListing) -> HostFileState {
        let snapshots = listing.snapshots
        var state = before
        state.failure = nil
        guard let names = cluster.spec.external?.hostFiles, !names.isEmpty else {
            state.stored = nil
            state.seen = nil
            return state
        }
        let paths = ClusterPaths(cluster)
        let (listed, problems) = HostFiles.read(names, host: self.host, on: self.stores.disk)
        // An incomplete set must not become the newest version, which a restore would take for all there is.
        guard problems.isEmpty else {
            state.failure = problems.prefix(3).joined(separator: "; ")
            return state
        }
        // The others are stored although one that a manifest names is not: they may include a new key.
        let (files, lacking) = listed.addingNamedFiles(on: self.stores.disk)
        let isComplete = files.otherServers.isEmpty || files.isOtherServer(cluster.spec.external?.endpoints ?? [])
        let server = isComplete ? nil : files.unprotectedServer(besides: self.protectedEndpoints(cluster))
        let causes = lacking.prefix(3) + [server].compactMap(\.self)
        state.failure = causes.isEmpty ? nil : causes.joined(separator: "; ")
        let since = before.seen.flatMap { $0.files == files ? $0.since : nil } ?? self.stores.clock.now()
        state.seen = (files, since)
        do throws(BackupError) {
            let writer = paths.snapshotOwner.boundWriter
            let fenced = FencedFiles(files: try self.stores.files(of: paths.backups), writer: writer, isClaimRequired: true)
            let store = HostFileStore(of: writer.cluster, in: fenced)
            let (recipients, destination) = (paths.encoding.recipients, Self.destination(paths))
            let current = state.stored.flatMap {
                $0.files == files && $0.recipients == recipients && $0.destination == destination ? $0.version : nil
            }
            let uptime = self.stores.clock.uptime()
            let confirmed = state.confirmed.flatMap { current != nil && $0.snapshot == snapshots.last?.name ? $0 : nil }
            if let confirmed, uptime - confirmed.at < Self.confirmationInterval { return state }
            if try store.versions().last != current || current == nil {
                guard cluster.hasTrustedHostFiles else {
                    throw BackupError(.refused, "no valid spec file names them together with the present recipients")
                }
                let version = try store.add(
                    files, for: recipients, at: state.stored?.files == files ? self.stores.clock.now() : since)
                state.stored = .init(files: files, recipients: recipients, destination: destination, version: version)
            }
            state.confirmed = (snapshots.last?.name, uptime)
            // Old versions only take a little space, and the next snapshot tries again.
            let kept = snapshots + listing.others.filter { $0.labels.cluster == cluster.metadata.name }
            // While the newest lacks a file, an older one may have the only copy of a key.
            if confirmed == nil, lacking.isEmpty, let oldest = kept.map(\.labels.takenAt).min() {
                try? store.removeVersions(replacedBefore: oldest)
            }
        } catch {
            state.failure = error.message
        }
        return state
    }
}
