internal import Backups
package import ClusterState
internal import Platform
internal import Recovery
package import Resources
package import Runtimes
internal import StateStore
internal import WALArchive

/// Reads and writes the backup stores through which a standby and its source coordinate.
package struct SiteWorker: Sendable {
    private struct Input: Equatable {
        var work: BackgroundWork.Sites
        var source: BackupLocation?
    }

    let stores: StoreAccess
    private let runtime: (any RemoteRuntime)?
    private let task: PeriodicTask<Input, SiteObservation>
    /// A task of its own, so that an own store that hangs does not hide the other site's promotion.
    private let records: PeriodicTask<StoredSiteRecord, StoredSiteRecord>

    package init(stores: StoreAccess, runtime: (any RemoteRuntime)?) {
        self.runtime = runtime
        self.stores = stores
        self.task = PeriodicTask(in: stores.workers)
        self.records = PeriodicTask(in: stores.workers)
    }

    /// The result of the last round.
    package func observation(of cluster: EtcdCluster, _ paths: ClusterPaths) -> SiteObservation? {
        guard cluster.status.hibernation != nil || paths.standbySource != nil || self.records.output != nil,
            var site = self.task.output
        else { return nil }
        site.stored = self.records.output.flatMap { $0.paths.first == paths.backups.path ? $0 : nil }
        // A standby that reads one of these stores needs both records.
        if let stored = site.stored, let hibernation = site.hibernation, hibernation.step == .archiving {
            site.obstacles += hibernation.stores.compactMap { stored.failures[$0] }
        }
        if site.source?.path != paths.standbySource?.path { site.source = nil }
        return site
    }

    /// Starts a round if one is due. A cluster's rounds never overlap, even across leadership terms, so a slow write of a record
    /// cannot overtake its withdrawal.
    /// - Parameter cluster: With its stored status.
    package func run(
        _ work: BackgroundWork.Sites, for cluster: EtcdCluster, _ paths: ClusterPaths, _ observed: ObservedCluster
    ) async {
        let (status, hibernation) = (cluster.status, work.hibernation)
        if work.recordsRole {
            let wanted = StoredSiteRecord(wanted: status.site, paths: paths.storePaths)
            await self.records.startIfDue(
                for: wanted, using: WorkerFiles("site/\(cluster.metadata.uid)"), waitingAtMost: .milliseconds(250)
            ) { _ in
                let result = await self.store(wanted, of: cluster, paths)
                return (result, .after(.seconds(!result.failures.isEmpty ? 3 : result.wanted == nil ? 60 : 600)))
            }
        }
        await self.task.startIfDue(
            for: Input(work: work, source: paths.standbySource), using: WorkerFiles("hibernation/\(cluster.metadata.uid)"),
            waitingAtMost: self.task.turnTimeout
        ) { last in
            var site = SiteObservation(for: hibernation, startedAt: self.stores.clock.now())
            if hibernation?.step != .hibernated { await self.advanceHibernation(of: cluster, paths, observed, &site) }
            if let hibernation, hibernation.isArchived, status.standby == nil, cluster.spec.backup?.archive != nil,
                let index = hibernation.raftIndex, let clusterID = status.clusterID
            {
                let record = HibernationRecord(
                    clusterID: clusterID, raftIndex: index, since: hibernation.since, keyHash: hibernation.keyHash)
                for store in [paths.backups] + paths.copies.map(\.store) {
                    let (head, latest) = await self.readHead(of: store, paths, identityIDs: [])
                    // An outage has a finding of its own, and does not show that anything is lost.
                    guard head.failure == nil, latest.map(record.matches) != true else { continue }
                    site.obstacles.append("\(store.path): it no longer has entry \(index)")
                }
            }
            if let source = paths.standbySource {
                site.source = await self.readSource(
                    source, of: cluster, paths, observed, after: last?.source,
                    isAwaited: work.interval <= .seconds(1))
                if site.source?.failure != nil, let before = last?.source, before.path == source.path {
                    site.source?.lastSite = before.site ?? before.lastSite
                }
                // A copy may go on showing a hibernation that this site has ended.
                if let other = site.source?.site, status.site?.hasReleased(other) == true { site.source?.record = nil }
            }
            return (site, .every(work.interval))
        }
    }

    /// The first store, and then the copies.
    static func ownStores(_ paths: ClusterPaths) -> [(BackupLocation, SnapshotOwner)] {
        [(paths.backups, paths.snapshotOwner)] + paths.copies.map { ($0.store, paths.snapshotOwner(in: $0)) }
    }

    private func advanceHibernation(
        of cluster: EtcdCluster, _ paths: ClusterPaths, _ observed: ObservedCluster, _ site: inout SiteObservation
    ) async {
        guard let hibernation = site.hibernation, let backup = cluster.spec.backup else { return }
        let (name, clusterID) = (cluster.metadata.name, cluster.status.clusterID)
        for (store, owner) in Self.ownStores(paths) {
            let isListed = hibernation.stores.contains(store.path)
            do {
                if hibernation.step == .archiving, let index = hibernation.raftIndex, let clusterID {
                    let record = HibernationRecord(
                        clusterID: clusterID, raftIndex: index, since: hibernation.since, keyHash: hibernation.keyHash)
                    let (head, latest) = await self.readHead(of: store, paths, identityIDs: [])
                    guard let latest, record.matches(latest) else {
                        let cause = head.failure ?? head.refusal ?? "it does not have entry \(index) yet"
                        site.obstacles.append("\(store.path): \(cause)")
                        continue
                    }
                    site.completeStores.append(store.path)
                    guard isListed else { continue }
                    try Task.checkCancellation()
                    try await blocking {
                        let files = try self.stores.files(of: store)
                        try record.write(of: name, to: FencedFiles(files: files, writer: owner.boundWriter))
                    }
                } else if isListed {
                    try Task.checkCancellation()
                    try await blocking {
                        let files = try self.stores.files(of: store)
                        guard try !HibernationRecord.remove(of: name, from: files), clusterID != nil else { return }
                        // An unmounted store has no record either.
                        try owner.boundWriter.requireOwnership(of: files, isClaimRequired: true)
                    }
                    self.stores.noteChange(store)
                }
            } catch {
                site.obstacles.append("\(error)")
            }
        }
        if hibernation.step == .archiving, hibernation.raftIndex == nil, backup.archive != nil {
            await self.readLastCommitted(of: cluster, observed, &site)
        }
    }

    private func readLastCommitted(of cluster: EtcdCluster, _ observed: ObservedCluster, _ site: inout SiteObservation) async {
        let voters = cluster.status.members.filter { !$0.id.isEmpty && $0.state != .learner && $0.state != .removing }
        var tails: [String: LogTail] = [:]
        var causes: [String] = []
        for name in voters.map(\.name) {
            guard let process = observed.processes.first(where: { $0.place.name == name }), process.pid == nil,
                process.data == .present, !process.isUnreachable
            else {
                causes.append("\(name) is unreachable or has no data")
                continue
            }
            do {
                tails[name] = try await blocking {
                    try LogTail.read("\(process.place.dataDirectory)/member/wal", disk: self.stores.disk)
                }
            } catch {
                causes.append("\(name): \(error)")
            }
        }
        guard let end = LogTail.lastCommitted(in: tails, voters: voters.count) else {
            return site.obstacles.append("the last acknowledged write is not known, because \(causes.joined(separator: "; "))")
        }
        site.raftIndex = end.index
        site.member = end.member
        guard cluster.spec.standby != nil, let process = observed.processes.first(where: { $0.place.name == end.member })
        else { return }
        site.keyHash = try? await self.keyHash(of: process.place, in: ClusterPaths(cluster).cluster)
    }

    private func keyHash(of member: MemberLocation, in cluster: RuntimeConfiguration) async throws -> String? {
        let (directory, disk) = (member.dataDirectory, self.stores.disk)
        guard cluster.runtime != .processes else {
            return try await blocking { try KeyHash.ofLiveKeys(inMember: directory, disk: disk)?.text }
        }
        let size = try await blocking { try disk.stat("\(directory)/member/snap/db")?.size ?? 0 }
        let timeout = .seconds(60) + DatabaseAllowance(bytes: size).start
        return try await self.runtime?.keyHash(of: member.name, in: cluster, timeout: timeout)
    }

    /// Changes nothing in the store, and decrypts nothing.
    /// - Returns: Also the files of the latest point, unless its restore would be refused.
    func readHead(
        of store: BackupLocation, _ paths: ClusterPaths, identityIDs: Set<String>
    ) async -> (head: StoreHead, latest: RecoveryPath?) {
        do {
            let listing = try await self.stores.store(store).list()
            return try await blocking { () -> (head: StoreHead, latest: RecoveryPath?) in
                var (head, latest) = try self.head(of: store, listing, paths, identityIDs: identityIDs)
                guard store == paths.standbySource else { return (head, latest) }
                let end = head.time ?? head.snapshots.last?.labels.takenAt
                head.newTimelineID = try self.newTimeline(in: store, listing, after: end, paths)
                if head.newTimelineID != nil { head.record = nil }
                return (head, latest)
            }
        } catch {
            var head = StoreHead(path: store.path)
            head.failure = "\(error)"
            return (head, nil)
        }
    }

    /// Covers the path's segments and all later ones, or every archive of the cluster while the path has none.
    private static func archive(of path: RecoveryPath, clusterID: String) -> SourceWALListing {
        let starts = path.segments.map { segment in
            let folder = "archive/\(FileName(segment.directory).leaf)/"
            return (folder, folder + segment.name.prefix { $0 != "." })
        }
        let all = "archive/\(String(repeating: "0", count: max(0, 16 - clusterID.count)))\(clusterID)"
        return SourceWALListing(starts: starts.isEmpty ? [all: all] : Dictionary(starts, uniquingKeysWith: min))
    }

    /// See ``StoreHead/newTimelineID``. Blocks.
    private func newTimeline(
        in store: BackupLocation, _ listing: SnapshotListing, after end: Timestamp?, _ paths: ClusterPaths
    ) throws -> String? {
        let (root, disk) = ("\(store.path)/archive", self.stores.backupDisk(for: paths))
        let known = listing.snapshots.flatMap { [$0.labels.clusterID] + $0.labels.ancestorClusterIDs }
        let archived = try ArchiveRoot(root, disk: disk).locationsWithBranches().map { String($0.clusterID, radix: 16) }
        var source = BackupSource(snapshots: [], archiveRoots: [root])
        source.clusterIDs = Set(archived).subtracting(known)
        guard source.clusterIDs?.isEmpty == false else { return nil }
        let reader = CatalogReader(source.forReplica, disk: disk)
        if let error = reader.unreadableRoots.first { throw error }
        guard let end else { return reader.contents.segments.last?.clusterID }
        return reader.contents.segments.last { $0.times?.upperBound ?? end > end }?.clusterID
    }

    /// Blocks.
    private func head(
        of store: BackupLocation, _ listing: SnapshotListing, _ paths: ClusterPaths, identityIDs: Set<String>
    ) throws -> (head: StoreHead, latest: RecoveryPath?) {
        var head = StoreHead(path: store.path)
        var source = BackupSource(snapshots: listing.snapshots, archiveRoots: ["\(store.path)/archive"])
        if source.clusterNames.contains(paths.cluster.name) { source.select(cluster: paths.cluster.name) }
        guard let newest = source.snapshots.last, source.clusterNames.count < 2 else {
            if source.snapshots.isEmpty, let damage = listing.damaged.values.min() { throw BackupError(.damaged, damage) }
            head.refusal = "it has no snapshot of \(paths.cluster.name)"
            return (head, nil)
        }
        head.snapshots = source.snapshots
        source.clusterIDs = [newest.labels.clusterID]
        let disk = self.stores.backupDisk(for: paths)
        let reader = CatalogReader(source.forReplica, disk: disk, comparesManifests: true)
        if let error = reader.unreadableRoots.first { throw error }
        let plan = RestorePlanner(reader.catalog, current: nil, divergences: source.snapshots.divergences).plan(to: .latest)
        head.refusal = plan.refusal?.message
        if store == paths.standbySource {
            do { try source.requireOneNamespace(disk: disk) } catch { head.refusal = error.description }
        }
        guard let path = plan.path else { return (head, nil) }
        if store == paths.standbySource { head.archive = Self.archive(of: path, clusterID: newest.labels.clusterID) }
        head.isCutShort = path.gap?.cause == .damagedArchive && head.refusal == path.gap?.refusal.message
        let marked = path.segments.last { $0.times != nil }
        head.time = [path.snapshot?.labels.takenAt, marked?.runs.last?.last.time].compactMap(\.self).max()
        if let marked, let time = head.time, self.stores.clock.now() - time > .seconds(120) {
            let marks = try ArchiveDirectory(marked.directory, disk: disk).times(of: marked.name)
            let idleSince = marks.first { $0.index == marks.last?.index }?.time ?? time
            head.idleAllowance = TimeMark.idleInterval(since: idleSince, at: time)
        }
        head.missingIdentities = Array(RequiredIdentities(along: [path]).missing(from: identityIDs))
        guard head.refusal == nil else { return (head, nil) }
        do {
            let record = try HibernationRecord.read(of: newest.labels.cluster, in: self.stores.files(of: store))
            if record?.matches(path) == true { head.record = record }
        } catch {
            // A damaged record counts as none, but an outage must not pass for a source that woke.
            if isStoreAway(error) { throw error }
        }
        return (head, path)
    }
}
