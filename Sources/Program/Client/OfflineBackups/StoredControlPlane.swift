package import Backups
package import ControlPlane
package import Platform
package import Recovery

/// The backups of one control plane in a real store, for `quorate restore-host`. Every call blocks.
package struct StoredControlPlane: HostRestoreSource {
    package let store: LineageStore
    package var commands = HostRestoreCommands()
    /// Where this host's controller keeps a warm replica of the store; nil if it keeps none.
    package var replicaDirectory: String?
    /// What `--from` has named.
    package var sources = HostSources()
    /// Nil if the store is left out.
    private let offline: OfflineStore?
    private let access: BackupAccess
    private let listed: BackupSource
    /// `--timeline`.
    private let chosenTimeline: String?

    package init(at path: String, access: BackupAccess, timeline: String?) throws(CommandError) {
        let (listed, offline) = (try Self.list(path, access), try OfflineStore(path, access.opener))
        self.store = LineageStore(path: path, cluster: listed.clusterNames[0]) { offline.files }
        self.offline = offline
        self.access = access
        self.listed = listed
        self.chosenTimeline = timeline
    }

    /// For a store that is left out. Only a member's own data, or files that were named, can be restored.
    package init(without store: LineageStore, access: BackupAccess) {
        self.store = store
        self.offline = nil
        self.access = access
        self.listed = BackupSource(snapshots: [], archiveRoots: [])
        self.chosenTimeline = nil
    }

    private static func list(_ path: String, _ access: BackupAccess) throws(CommandError) -> BackupSource {
        let listed = try Output.standard().run { _ throws(RecoveryError) in try BackupSource(store: path, disk: access.disk) }
        guard let listed, !listed.clusterNames.isEmpty else {
            throw CommandError(.failed, "\(path) has no backups. A bucket has them in s3://BUCKET/NAMESPACE/NAME by default")
        }
        let own = try access.ownBackups(in: listed, at: path)
        guard own.clusterNames.count == 1 else {
            throw CommandError(
                .unsafe, "\(path) has the backups of several clusters: add --spec FILE, or use quorate restore-files --cluster")
        }
        return own
    }

    /// The snapshots without those that would be a newer base than the selected one, and the timeline to restore.
    private func backups(for selection: HostRestoreOptions.Selection, _ access: BackupAccess) throws -> (BackupSource, String?)
    {
        guard self.offline != nil, self.sources.label == nil else { return (self.listed, selection.recovery.timeline) }
        var source = try Self.list(self.store.path, access)
        guard let pinned = selection.snapshot else { return (source, selection.recovery.timeline) }
        guard let place = source.snapshots.firstIndex(where: { $0.name == pinned }) else {
            throw CommandError(
                .failed,
                "\(self.store.path) does not have the snapshot \(pinned). \(MissedRestore.restart)")
        }
        // Another base could give the same keys with other leases, and so another cluster ID.
        let id = source.snapshots[place].labels.clusterID
        if let timeline = selection.recovery.timeline, timeline != id {
            var earlier = source
            earlier.snapshots.removeSubrange((place + 1)...)
            let path = CatalogReader(earlier, disk: access.disk).catalog[timeline]?.path(from: nil)
            if path?.firstSnapshot?.name == pinned { return (earlier, timeline) }
        }
        source.snapshots =
            Array(source.snapshots[...place]) + source.snapshots[(place + 1)...].filter { $0.labels.clusterID != id }
        return (source, id)
    }

    /// Whether a later snapshot than the selected one precedes the target. A replica has that one's users and leases.
    private func skipsSnapshot(_ selection: HostRestoreOptions.Selection) -> Bool {
        guard let place = self.listed.snapshots.firstIndex(where: { $0.name == selection.snapshot }) else { return false }
        let timeline = selection.recovery.timeline ?? self.listed.snapshots[place].labels.clusterID
        return self.listed.snapshots[(place + 1)...].contains { later in
            guard case .revision(let revision) = selection.target else { return later.labels.clusterID == timeline }
            return later.labels.clusterID == timeline && later.contents.reached <= revision
        }
    }

    package func checkTimeline(of selection: HostRestoreOptions.Selection) throws {
        guard selection.recovery.timeline == nil, selection.snapshot == nil else { return }
        let catalog = CatalogReader(self.listed, disk: self.access.disk).catalog
        let plan = RestorePlanner(catalog, current: self.listed.currentClusterID, divergences: []).plan(to: selection.target)
        guard case .refused(let refusal, _) = plan, refusal.reason == .rolledBack else { return }
        try Output.standard().run { _ throws(RecoveryError) in throw RecoveryError(.refused, "", refusal.message) }
    }

    package func build(_ build: MemberBuild) throws -> RestoredMember {
        let (disk, selection) = (RealDisk(), build.selection)
        let cluster: NewCluster
        do throws(NewClusterError) {
            cluster = try NewCluster(
                name: build.name, initialCluster: selection.initialCluster ?? "", token: selection.token ?? "",
                advertised: build.peerURLs)
        } catch {
            throw CommandError(.usage, "\(error) (this host's are \(build.peerURLs.joined(separator: ",")))")
        }
        // The store is read afresh, because a restore that this host joins may use backups that were written a moment ago.
        let priority: IOJob.Priority = !build.isServing ? .outage : build.isStaged ? .prompt : .background
        let access = self.access.reopened(store: self.access.store, cluster: self.store.cluster, priority: priority)
        let (source, timeline) = try self.backups(for: selection, access)
        let scratch =
            build.isStaged
            ? KubeadmHost.stagingDirectory(in: build.dataDirectory)
            : try ScratchDirectory.make(prefix: "quorate-restore-", for: "the restored data", in: BackupAccess.scratch)
        var isBuilt = false
        defer { if !isBuilt { try? disk.deleteTree(scratch) } }
        let copy = "\(scratch)/copy"
        let label = build.readsOwnData ? nil : self.sources.label
        var input = HistoryInput(build.readsOwnData ? [copy] : self.sources.files)
        let readsStore = !build.readsOwnData && label == nil
        if readsStore { input.sources.append(.backups(source)) }
        input.requiresDatabase = !build.readsOwnData && !self.sources.files.isEmpty
        var request = RestoreRequest(
            input, to: "\(scratch)/data", target: selection.target, cluster: cluster,
            bump: selection.bump.map { .by($0) } ?? .fromEvidence)
        request.options = selection.recovery
        request.timeline = build.readsOwnData ? nil : timeline
        let mayUseReplica = build.mayUseReplica && readsStore && !self.skipsSnapshot(selection)
        let context = ReadContext(replicaDirectory: mayUseReplica ? self.replicaDirectory : nil)
        request.release = build.etcd?.version
        request.lastSeen = max(build.lastSeen, self.listed.snapshots.map(\.contents.reached).max() ?? 0)
        for path in [request.dataDirectory, copy] { try disk.deleteTree(path) }
        // The running member needs room too.
        let ownSize: Int64? = build.ownData.flatMap { (try? disk.stat("\($0)/snap/db"))?.size }
        let size = min(source.snapshots.last?.sizeBytes ?? ownSize ?? 0, .max / 3) * (build.readsOwnData ? 3 : 2)
        if let shortage = FreeSpaceReserve.standard.shortage(writing: size, at: scratch) {
            throw CommandError(.failed, "the restore needs more space in \(scratch): \(shortage)")
        }
        try disk.makeDirectory(build.readsOwnData ? copy : scratch)
        if let member = build.ownData {
            try LocalHost().run(["cp", "-a", "--reflink=auto", member, "\(copy)/member"])
        }
        let report = try Output.standard().run { progress throws(RecoveryError) in
            try Recovery.Restore.run(request, context: context, disk: access.disk, progress: progress)
        }
        var data = RestoredMember(scratch: scratch, clusterID: report.clusterID, revision: report.revision)
        data.bump = report.bump
        data.isFromReplica = report.usesBuiltDatabase
        data.writtenBy = report.writtenBy
        data.snapshot = label ?? report.snapshot?.name
        data.timeline = readsStore && report.snapshot != nil ? report.clusterOfBackups : nil
        data.isRebuilt = data.timeline != nil && data.timeline != report.snapshot?.labels.clusterID
        if build.isStaged, report.salvage == nil { data.parentTimeline = build.ownTimeline ?? data.timeline }
        data.summary = Self.describe(report, of: build)
        isBuilt = true
        return data
    }

    private static func describe(_ report: RestoreReport, of build: MemberBuild) -> [String] {
        let own = ["this member's own data" + (build.ownTimeline != nil ? ", which has all that the backups have" : "")]
        let replica = report.usesBuiltDatabase ? ["this host's warm replica, so no snapshot was read"] : []
        let fields = [
            ("Lost", ["any writes after revision \(report.revision)"] + report.omitted),
            ("Up to", [RestoreView.recoveryPoint(report.revision, report.writtenBy)]),
            ("From", build.readsOwnData ? own : replica + report.parts.map { "\($0.file): \($0.what)" }),
            ("Notes", report.notes),
        ]
        return fields.flatMap { RestoreView.field($0.0, $0.1) }
    }

    package func forEachKey(in data: RestoredMember, digesting: Bool, _ body: ([UInt8], [UInt8]) -> Void) throws -> String? {
        try Output.standard().run { _ throws(RecoveryError) -> String? in
            if digesting { return try LiveKeys.digest(of: data.dataDirectory, disk: RealDisk(), visiting: body) }
            try LiveKeys.forEach(in: data.dataDirectory, disk: RealDisk(), body)
            return nil
        }
    }

    package func hostFiles(at time: Timestamp?, where isAcceptable: (HostFiles) -> Bool) throws -> HostFiles? {
        try self.offline?.hostFiles(of: self.store.cluster, at: time, self.access.identities, isComplete: isAcceptable)
    }

    package func lastRevision(continuedBy member: String, of clusterID: String) -> Int64? {
        let catalog = CatalogReader(self.listed, disk: self.access.disk).catalog
        guard let last = catalog.succession.last, last.externalClusterID == clusterID,
            self.chosenTimeline.map({ $0 == last.clusterID }) ?? (catalog.lastRollback()?.isAccepted != false),
            !self.listed.snapshots.divergences.contains(where: { $0.member == member && $0.timelineID == last.clusterID })
        else { return nil }
        return Int64(clamping: last.lastKnownEntry)
    }

    package func endsAt(_ revision: Int64, of timeline: String) -> Bool {
        guard let last = CatalogReader(self.listed, disk: self.access.disk).catalog.succession.last else { return false }
        return last.clusterID == timeline && last.lastKnownEntry <= revision
    }

    package func timeline(of clusterID: String) -> String? {
        self.listed.snapshots.last { $0.labels.externalClusterID == clusterID }?.labels.clusterID
            ?? CatalogReader(self.listed, disk: self.access.disk).catalog.succession
            .last { $0.externalClusterID == clusterID }?.clusterID
    }
}

extension SecretDecryption {
    /// Checks the current value of every key, in bounded memory. Blocks.
    /// - Parameter path: A restored data directory, a database file or a snapshot.
    package init(
        database path: String, disk: any Disk, configuration: EncryptionConfiguration, cancellation: Cancellation? = nil
    ) throws(RecoveryError) {
        var result = Self(configuration: configuration)
        try LiveKeys.forEach(in: path, disk: disk, cancellation: cancellation) { result.add(key: $0, value: $1) }
        self = result
    }
}
