internal import Backups
internal import ClusterState
internal import Codecs
internal import Planning
package import Platform
internal import Recovery
package import Resources
internal import Runtimes
internal import StateStore
internal import Workers

extension ClusterPlans {
    /// What there is to restore a cluster from. Nothing is changed.
    /// - Parameter disk: Reads the WAL archives.
    package func backups(of cluster: EtcdCluster, disk: any Disk) async throws -> BackupReport {
        let lister = self.observer.backupLister
        var plans = self
        if let lister { plans.observer = lister.observerWithoutArchives }
        var input = try await plans.input(for: cluster)
        let snapshots = input.observed.snapshots?.snapshots ?? []
        if !snapshots.isEmpty || cluster.spec.backup?.encryption != nil, let lister {
            input.observed.copies = await lister.copies(input.cluster, true)
        }
        var clusters: [EtcdCluster] = []
        if input.observed.snapshots?.others.isEmpty == false { clusters = try await self.objects.list(EtcdCluster.self).items }
        guard !snapshots.isEmpty else {
            var report = BackupAccount.report(input, among: clusters)
            report.recipients = BackupAccount.recipients(input, isArchiveListed: false)
            return report
        }
        let places = ClusterPaths(input.cluster)
        input.observed.identityIDs = await places.identity?.recipientIDs(disk, disk.underlyingBackupDisk?.stores)
        // A store that does not respond is not asked again for its archives.
        if input.observed.storeTrouble?.error.code == .unavailable {
            return Self.lastKnownReport(input, among: clusters, archives: lister?.reconciledArchives(cluster))
        }
        let source = places.backupSource(snapshots, current: cluster.status.currentTimeline)
        // Segments that do not match their manifests are read, which a listing does without identities.
        let disk = DecodingDisk(disk, keyring: Keyring(remedy: "it is not read"), scratch: places.cluster.dataDirectory)
        let listings = lister?.archiveListings(cluster)
        let times = listings?.times ?? SegmentTimesCache()
        let found = try await blocking {
            let reader = CatalogReader(source, disk: disk, comparesManifests: true)
            let segments = times.adding(to: reader.contents.segments, of: places, source.inventory(on: disk), maxReads: 64)
            return (segments: segments, failures: reader.unreadableRoots)
        }
        if found.segments.isEmpty, let error = found.failures.first { throw error }
        let damaged = input.observed.damagedSegmentPaths(cluster.status)
        input.observed.archives.segments = found.segments.mergingRuns(except: damaged)
        // An archive that cannot be listed now has not lost its files.
        var earlier: [SegmentSummary] = []
        if !found.failures.isEmpty, !found.segments.contains(where: { $0.directory.hasPrefix(places.archives) }) {
            earlier = listings?.lastListing(damaged: damaged).segments ?? []
        }
        input.observed.archives.segments += earlier
        var obstacles: [String: String] = [:]
        if let listing = input.observed.snapshots {
            let predecessors = SnapshotLineage(input.cluster, input.cluster.status, listing).predecessors.map(\.labels)
            let search = RemovalObstacles(input.cluster, among: clusters, listing, disk: disk)
            do {
                obstacles = try await blocking { try search.find(predecessors) }
            } catch {
                // The rest of the report is needed for a restore.
                for labels in predecessors { obstacles[labels.uid] = "\(Self.unknownNeed): \(error)" }
            }
        }
        var report = BackupAccount.report(input, among: clusters, obstacles: obstacles)
        report.recipients = BackupAccount.recipients(input, isArchiveListed: found.failures.isEmpty)
        let counted = earlier.isEmpty ? "only other copies of the WAL are counted" : "its last listing is used"
        report.notes += found.failures.map {
            "a WAL archive cannot be read, so \(counted): \($0.message)"
        }
        report.notes += Self.encryptionNotes(
            found.segments.filter { $0.directory.hasPrefix(places.archives) }, snapshots, places)
        return report
    }

    private static let unknownNeed = "other clusters' backups are kept, because it is not known whether they are needed"

    /// The report from earlier listings of a store that does not respond.
    private static func lastKnownReport(
        _ input: DecisionInput, among clusters: [EtcdCluster], archives: ArchiveListings?
    ) -> BackupReport {
        var input = input
        let status = input.cluster.status
        if let last = archives?.lastListing(damaged: input.observed.damagedSegmentPaths(status)) {
            input.observed.archives = last
        }
        var obstacles: [String: String] = [:]
        if let listing = input.observed.snapshots {
            for snapshot in SnapshotLineage(input.cluster, status, listing).predecessors {
                obstacles[snapshot.labels.uid] = Self.unknownNeed
            }
        }
        var report = BackupAccount.report(input, among: clusters, obstacles: obstacles)
        report.recipients = BackupAccount.recipients(input, isArchiveListed: false)
        report.notes.append("not checked: whether the store still has these backups. They are as the controller last saw them")
        return report
    }

    /// Says which keys the WAL archive needs, and what a restore would lack.
    static func encryptionNotes(
        _ segments: [SegmentSummary], _ snapshots: [SnapshotManifest], _ places: ClusterPaths
    ) -> [String] {
        var notes: [String] = []
        let known = segments.filter { !$0.hasUnknownRecipients }
        let counts = Dictionary(known.map { ($0.encryption, 1) }, uniquingKeysWith: +)
        let plaintextSegments = known.count { $0.recipientIDs.isEmpty || $0.hasPlaintextPieces }
        let isArchiveEncrypted = known.contains { !$0.recipientIDs.isEmpty }
        if isArchiveEncrypted || !places.encoding.recipients.isEmpty && !counts.isEmpty {
            let parts = counts.sorted { $0.key < $1.key }.map { "\($1) \($0)" }
            notes.append("segments of the WAL archive: \(parts.joined(separator: "; "))")
        }
        let plaintext = snapshots.count { $0.stored?.recipientIDs.isEmpty ?? true }
        if !places.encoding.recipients.isEmpty, plaintext + plaintextSegments > 0 {
            notes.append(
                "the store still has plaintext from before encryption was enabled (snapshots: \(plaintext), WAL segments: "
                    + "\(plaintextSegments)); retention removes it when no kept snapshot needs it")
        }
        let isEncrypted = isArchiveEncrypted || snapshots.contains { $0.stored?.recipientIDs.isEmpty == false }
        if isEncrypted || places.identity != nil, known.count < segments.count {
            notes.append(
                "the recipients of \(segments.count - known.count) segments between the oldest and the newest were not read; "
                    + "before you discard an identity, run quorate verify on each store with the others")
        }
        if places.identity == nil, isEncrypted {
            notes.append("to restore encrypted backups, first set spec.backup.encryption.identityFile or identitySecret")
        }
        return notes
    }
}

extension SegmentSummary {
    fileprivate var encryption: String {
        guard !self.recipientIDs.isEmpty else { return "not encrypted" }
        let recipients = "encrypted for \(self.recipientIDs.joined(separator: ","))"
        return self.hasPlaintextPieces ? "partly plaintext and partly \(recipients)" : recipients
    }
}
