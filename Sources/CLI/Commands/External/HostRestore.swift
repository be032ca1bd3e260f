internal import ControllerService
internal import Backups
internal import ControlPlane
internal import Domain
internal import ExternalBackups
internal import Platform
internal import Recovery
internal import Rendering
internal import Resources

/// The steps of `quorate restore-host` that a host in place and a new one share.
struct HostRestore: Sendable {
    let command: RestoreHost
    let store: OfflineStore
    let access: BackupAccess
    /// The store's snapshots, without those that would be a newer base than `--snapshot`.
    private let source: BackupSource
    private let timeline: String?
    /// The highest revision of any snapshot.
    private let highestRevision: Int64
    /// The name of the `EtcdCluster`.
    let name: String
    /// Names what this restore creates.
    let time = SystemClock().now().namePart

    var output: Output { .standard() }

    /// Lists the store. Blocks.
    init(_ command: RestoreHost, store path: String, access: BackupAccess) throws(CommandError) {
        let listed = try Output.standard().run { _ throws(RecoveryError) in try BackupSource(store: path, disk: access.disk) }
        guard var source = listed, let name = source.clusterNames.first else {
            throw CommandError(.failed, "\(path) has no backups. A bucket has them in s3://BUCKET/NAMESPACE/NAME by default")
        }
        guard source.clusterNames.count == 1 else {
            throw CommandError(.unsafe, "\(path) has the backups of several clusters: use quorate restore-files --cluster")
        }
        self.highestRevision = source.snapshots.map(\.contents.reached).max() ?? 0
        var timeline = command.moment.timeline
        if let pinned = command.pins.snapshot {
            guard let place = source.snapshots.firstIndex(where: { $0.name == pinned }) else {
                throw CommandError(.failed, "\(path) no longer has the snapshot \(pinned): begin again on the first host")
            }
            // Another base could give the same keys with other leases, and so another cluster ID.
            let id = source.snapshots[place].labels.clusterID
            source.snapshots =
                Array(source.snapshots[...place]) + source.snapshots[(place + 1)...].filter { $0.labels.clusterID != id }
            timeline = id
        }
        self.command = command
        self.store = try OfflineStore(path)
        self.access = access
        self.source = source
        self.timeline = timeline
        self.name = name
    }

    /// Restores the data. A preview does that in a scratch directory, which it removes again.
    /// - Parameters:
    ///   - dataDirectory: The member's. If the restore is approved, the result is in its staging directory.
    ///   - lastSeen: The highest revision that a running member reports.
    ///   - fromMember: Whether to read a copy of the member's own data instead of the backups. It must have no quorum.
    func build(
        _ cluster: NewCluster, in dataDirectory: String, for version: EtcdLevel?, lastSeen: Int64, fromMember: Bool = false
    ) async throws -> RestoreReport {
        let (disk, pins) = (RealDisk(), self.command.pins)
        let scratch = self.command.approve ? KubeadmHost.stagingDirectory(in: dataDirectory) : try Self.makeScratch()
        var request = RestoreRequest(
            from: fromMember ? ["\(scratch)/copy"] : [], to: "\(scratch)/data", target: self.command.moment.target,
            cluster: cluster,
            bump: pins.bumpRevision.map { .by($0) } ?? .fromEvidence)
        request.backups = fromMember ? nil : self.source
        request.timeline = fromMember ? nil : self.timeline
        request.allowsDamagedLog = self.command.moment.allowDamagedLog
        request.release = version
        request.lastSeen = max(lastSeen, self.highestRevision)
        return try await offThread { [request] in
            for path in [request.dataDirectory, "\(scratch)/copy"] { try disk.deleteTree(path) }
            // The running member needs room too.
            let size = self.source.snapshots.last?.sizeBytes ?? 0
            if let shortage = FreeSpaceReserve.standard.shortage(
                writing: min(size, .max / 3) * (fromMember ? 3 : 2), at: scratch)
            {
                throw CommandError(.failed, "the restore needs more space in \(scratch): \(shortage)")
            }
            var isKept = false
            defer { if !isKept { try? disk.deleteTree(scratch) } }
            try disk.makeDirectory(fromMember ? "\(scratch)/copy" : scratch)
            if fromMember {
                try LocalHost().run(["cp", "-a", "--reflink=auto", "\(dataDirectory)/member", "\(scratch)/copy/"])
            }
            let report = try self.output.run { progress throws(RecoveryError) in
                try Recovery.Restore.run(request, disk: self.access.disk, progress: progress)
            }
            if let expected = pins.clusterID, expected != report.clusterID {
                throw CommandError(
                    .unsafe,
                    "the backups give the cluster ID \(report.clusterID) here, not \(expected), so the data would differ from "
                        + "the first host's. Nothing was changed. Begin again on the first host")
            }
            isKept = self.command.approve
            return report
        }
    }

    /// The last revision of the backups, if a member of the cluster with this ID may continue them; otherwise nil. Blocks.
    func lastRevision(continuedBy member: String, of clusterID: String?) -> Int64? {
        let catalog = CatalogReader(self.source, disk: self.access.disk).catalog
        guard let labels = self.source.snapshots.last?.labels, labels.externalClusterID == clusterID,
            self.timeline.map({ $0 == labels.clusterID }) ?? (catalog.lastRollback()?.isAccepted != false),
            !self.source.snapshots.divergences.contains(where: { $0.member == member && $0.timelineID == labels.clusterID })
        else { return nil }
        return catalog[labels.clusterID].map { Int64(clamping: $0.lastKnownEntry) }
    }

    private static func makeScratch() throws(CommandError) -> String {
        try ScratchDirectory.make(prefix: "quorate-restore-", for: "the restored data", in: BackupAccess.scratch)
    }

    /// Lets the controllers accept the restored cluster, and the old one again after an undo.
    /// - Returns: What to do if the store could not be told.
    func announce(_ ids: [String]) async -> [String] {
        do {
            try await offThread { for id in ids { try RestoredClusters(of: self.name, in: self.store.files).add(id) } }
            return []
        } catch {
            return [
                "The backup store could not be told of the new cluster ID: \(error)",
                "For backups to resume, set spec.external.clusterID: \"\(ids.last ?? "")\" on every host.",
            ]
        }
    }

    private var commandWithAccess: [String] {
        let words =
            ["sudo", "quorate", "restore-host"] + (self.command.from.map { ["--from", $0] } ?? []) + self.command.keyring.words
        // Not every host has the identity in its spec.
        return words + (self.command.keyring.identity.isEmpty ? self.access.identityFiles.flatMap { ["--identity", $0] } : [])
    }

    /// The preview of a restore of the last backup of a replaced cluster; nil if it has none. Unlike putting its files back,
    /// that raises the revision, so that every client reads the data again.
    func commandToReturn(to clusterID: String) -> String? {
        let snapshot = self.source.snapshots.last { $0.labels.externalClusterID == clusterID }
        return snapshot.map { shellCommand(self.commandWithAccess + ["--timeline", $0.labels.clusterID]) }
    }

    /// The command that restores exactly the data of a report.
    func pinnedCommand(_ report: RestoreReport, extra: [String]) -> String {
        var words = self.commandWithAccess + (report.snapshot.map { ["--snapshot", $0.name] } ?? [])
        // A member's own data has no snapshot, and does not change while it has no quorum.
        words +=
            report.snapshot == nil ? self.timeline.map { ["--timeline", $0] } ?? [] : ["--to-revision", "\(report.revision)"]
        words += self.command.moment.allowDamagedLog ? ["--allow-damaged-log"] : []
        return shellCommand(words + extra + ["--approve"])
    }

    /// The fields of a preview and of a report that describe the data.
    func describe(_ report: RestoreReport) -> [String] {
        let fields = [
            ("Up to", [RestoreView.recoveryPoint(report.revision, report.writtenBy)]),
            (
                "From",
                report.snapshot == nil
                    ? ["this member's own data, which has all that the backups have"]
                    : report.parts.map { "\($0.file): \($0.what)" }
            ),
            ("Lost", ["any writes after revision \(report.revision)"] + report.omitted), ("Notes", report.notes),
        ]
        return fields.flatMap { RestoreView.field($0.0, $0.1) }
    }

    /// What happens to the backups next.
    var backupsNotice: String {
        "The earlier backups are kept until you accept the rollback, as quorate describe \(self.name) then says."
    }
}
