package import Backups
internal import EtcdWire
package import Platform

/// Makes a data directory that etcd boots from as a new cluster, from backups or from the remains of members.
///
/// A ``HistoryReader`` builds the state at the target, which then becomes the first state of a new cluster: new members, new
/// IDs, a new WAL. It writes nothing into its sources. Every call blocks.
package enum Restore {
    package static func run(
        _ request: RestoreRequest, context: ReadContext = ReadContext(), disk: any Disk, progress: ProgressReport? = nil
    ) throws(RecoveryError) -> RestoreReport {
        var context = context
        context.readsSnapshotInPlace = request.dropsHistory
        return try self.build(request, context, disk, progress) { built throws(RecoveryError) in
            try built.chooseBump(request)
            let identity = try built.chooseIdentity(request.cluster)
            try built.becomeNewCluster(identity, release: request.release, progress: progress)
            try built.writer.writeLog(identity)
            built.report.clusterID = hexadecimal(identity.clusterID)
            built.report.memberID = hexadecimal(identity.memberID)
            try built.writer.publish(report: built.report.node.json(isPretty: true))
        }.report
    }

    /// Restores into one snapshot file with its SHA-256 and the revision bump inside, for `etcdutl snapshot restore` and the
    /// tools that are built on it. The work directory is removed, also on failure.
    /// - Parameter request: Its `dataDirectory` is the path of the file, which must not exist. Its `cluster` is not used.
    package static func writeSnapshot(
        _ request: RestoreRequest, disk: any Disk, progress: ProgressReport? = nil
    ) throws(RecoveryError) -> RestoreReport {
        let output = SnapshotFileWriter(path: request.dataDirectory, disk: disk)
        try output.checkIsFree()
        var context = ReadContext()
        context.readsSnapshotInPlace = request.dropsHistory
        var built = try self.build(request, context, disk, progress)
        defer { try? built.writer.abandon() }
        try built.chooseBump(request)
        try built.becomeNewCluster(ClusterIdentity(SnapshotFileWriter.cluster), release: request.release, progress: progress)
        func writeLosses(of report: RestoreReport) throws(RecoveryError) {
            guard report.salvage != nil else { return }
            try RecoveryError.onDisk { () throws(DiskError) in
                try disk.writeAndSync(report.node.json(isPretty: true), to: "\(output.path).report.json")
            }
        }
        // Salvaged data never appears without the list of keys that may be wrong.
        try writeLosses(of: built.report)
        built.report.snapshotSHA256 = try output.publish(built.writer.database, progress: progress)
        try writeLosses(of: built.report)
        return built.report
    }

    /// Tries a restore, and reports its result: restores the data, without making a new cluster, and removes it again.
    /// - Parameter request: The trial uses its data directory.
    package static func resolve(
        _ request: RestoreRequest, context: ReadContext = ReadContext(), disk: any Disk, progress: ProgressReport? = nil
    ) throws(RecoveryError) -> RestoreReport {
        let built = try self.build(request, context, disk, progress)
        try built.writer.abandon()
        return built.report
    }

    /// Restores the data alone, as a database that a later restore can start from. It stays below the data directory's
    /// temporary name, for the caller to remove or to keep as a ``BuiltDatabase``. It is not synced.
    /// - Parameter check: Throws if the result is damaged. It does not see an outline, which has no keys.
    package static func materialize(
        _ request: RestoreRequest, context: ReadContext = ReadContext(), disk: any Disk, progress: ProgressReport? = nil,
        check: (DatabaseFile) throws(RecoveryError) -> Void = { _ in }
    ) throws(RecoveryError) -> (file: DatabaseFile, report: RestoreReport) {
        let built = try self.build(request, context, disk, progress) { built throws(RecoveryError) in
            if !built.report.isOutline { try check(built.state.file) }
        }
        return (built.state.file, built.report)
    }

    /// Builds the state from the sources that work, and finishes it. Each retry does with less: without a survivor, without a
    /// survivor's database, or without the caches. Damaged backups and databases are dealt with earlier, by ``CatalogSearch``
    /// and ``Salvage``.
    private static func build(
        _ request: RestoreRequest, _ context: ReadContext, _ disk: any Disk, _ progress: ProgressReport?,
        finish: (inout BuiltState) throws(RecoveryError) -> Void = { _ in }
    ) throws(RecoveryError) -> BuiltState {
        var (request, context) = (request, context)
        var fallback = SurvivorFallback()
        while true {
            var built: BuiltState
            do throws(RecoveryError) { built = try self.attempt(request, context, disk, progress) } catch {
                guard fallback.reduce(&request.input, after: error) else { throw error }
                continue
            }
            fallback.describe(in: &built.report)
            do throws(RecoveryError) {
                try finish(&built)
                return built
            } catch {
                // A cache is trusted with pages that only the last steps read.
                guard error.code == .damaged, built.report.usesBuiltDatabase, built.report.clusterOfBackups != nil else {
                    throw error
                }
                try built.writer.abandon()
                context = ReadContext(cancellation: context.cancellation)
            }
        }
    }

    private static func attempt(
        _ request: RestoreRequest, _ context: ReadContext, _ disk: any Disk, _ progress: ProgressReport?
    ) throws(RecoveryError) -> BuiltState {
        // Refuses a directory that is in use before any backup is read.
        let writer = try DataDirectoryWriter(request.dataDirectory, disk: disk)
        var target = request.target
        if planted(.restoreStopsEarly), case .revision(let revision) = target, revision > 1 { target = .revision(revision - 1) }
        var input = request.input
        let replica = try ReplicaSource(in: &input, beside: request.dataDirectory, disk: disk)
        defer { replica?.remove() }
        var built: BuiltState
        do throws(RecoveryError) {
            built = try HistoryReader(
                input, context: context, scratch: request.dataDirectory, disk: disk, progress: progress
            )
            .build(target)
        } catch {
            try? writer.abandon()
            throw replica?.alias.named(error) ?? error
        }
        replica?.describe(in: &built.report)
        if planted(.restoreStopsEarly), case .revision(let revision) = request.target {
            (built.report.target, built.report.revision) = (request.target, revision)
        }
        built.bumpEvidence.highestSeen = max(built.bumpEvidence.highestSeen, request.lastSeen)
        built.report.highestRevision = built.report.revision + RevisionBump.ahead(built.bumpEvidence)
        built.report.hasMajority = built.bumpEvidence.hasMajority
        built.report.dataDirectory = request.dataDirectory
        return built
    }
}

extension BuiltState {
    fileprivate mutating func chooseBump(_ request: RestoreRequest) throws(RecoveryError) {
        self.report.bump = RevisionBump.amount(request.bump, self.bumpEvidence)
        self.report.bumpReason = request.bump == .fromEvidence ? self.bumpReason : "as requested"
        self.report.isMarkedCompacted = request.dropsHistory
        let (start, overflow) = self.report.revision.addingReportingOverflow(self.report.bump)
        guard !overflow, start < Int64.max / 2 else {
            throw RecoveryError(.refused, "", "--bump-revision \(self.report.bump) leaves no room for further revisions")
        }
        self.report.startRevision = start
    }

    private var bumpReason: String {
        let evidence = self.bumpEvidence
        let margin = evidence.hasMajority ? RevisionBump.marginWithMajority : RevisionBump.marginWithoutMajority
        let why =
            evidence.hasMajority
            ? "the WALs of a majority are here, so no other write was acknowledged"
            : "members whose WALs are not here may have acknowledged more"
        return
            "the highest revision seen is \(max(evidence.restored, evidence.highestSeen)), "
            + "\(evidence.entriesAfter) entries that were not restored may each have added one, and a margin of "
            + "\(margin) is added: \(why)"
    }

    /// The IDs of the new cluster. They are etcd's, except that the cluster ID of several members depends on the restored
    /// state. An unchanged snapshot keeps etcd's cluster ID, so that `etcdutl` can restore the other members from it.
    fileprivate mutating func chooseIdentity(_ cluster: NewCluster) throws(RecoveryError) -> ClusterIdentity {
        let identity = ClusterIdentity(cluster)
        guard identity.members.count > 1 else { return identity }
        // The other members may be restored without a built database, and must get the same cluster ID.
        if self.report.hashKV == nil { self.report.hashKV = try self.survey(needsTotals: true, progress: nil).hashKV }
        let restored = try RestoredState(self.state.file, report: self.report, disk: self.state.disk)
        // etcdutl keeps the alarm NOSPACE, which is dropped here.
        let isAsByEtcdutl = self.isUnchangedSnapshot && self.report.bump == 0 && !restored.hasAlarms
        self.report.peerCheck = isAsByEtcdutl ? .unchecked : .clusterID
        return isAsByEtcdutl ? identity : identity.bound(to: restored.digest)
    }

    /// Reads and checks the state's file.
    private mutating func survey(needsTotals: Bool, progress: ProgressReport?) throws(RecoveryError) -> DatabaseFacts {
        let facts = try DatabaseSurvey.run(self.state.file, disk: self.state.disk, needsTotals: needsTotals, progress: progress)
        try facts.findings.requireNoDamage()
        self.facts = facts
        return facts
    }

    /// Makes a ``DenseCopy`` of the state the writer's database, unless that has the state already and gains little.
    /// - Returns: Whether it did.
    private mutating func dropHistory(progress: ProgressReport?) throws(RecoveryError) -> Bool {
        let (source, disk, database) = (self.state.file, self.state.disk, self.writer.database)
        let facts = if let facts { facts } else { try self.survey(needsTotals: false, progress: progress) }
        guard let copy = DenseCopy(source, facts) else {
            throw RecoveryError(.damaged, source.path, "not all of its rows can be read")
        }
        if source.path == database {
            guard let path = try copy.writeBesideSource(disk: disk, progress: progress) else { return false }
            try RecoveryError.onDisk { () throws(DiskError) in try disk.rename(path, to: database) }
        } else {
            do throws(RecoveryError) { try copy.write(to: database, disk: disk, progress: progress) } catch {
                try? self.writer.abandon()
                throw error
            }
        }
        self.report.databaseBytes = try self.writer.databaseFile().imageSize
        return true
    }

    fileprivate mutating func becomeNewCluster(
        _ identity: ClusterIdentity, release: EtcdLevel?, progress: ProgressReport?
    ) throws(RecoveryError) {
        let isDense = self.report.isMarkedCompacted ? try self.dropHistory(progress: progress) : false
        let cluster = NewClusterWriter(
            identity: identity, bumpedRevision: self.report.bump > 0 ? self.report.startRevision : nil,
            marksCompacted: self.report.isMarkedCompacted, release: release, isDense: isDense)
        self.report.notes += try cluster.run(self.writer.database, disk: self.state.disk)
        if self.report.isAuthEnabled {
            self.report.notes.append("authentication is enabled in it: users and passwords are restored too")
        }
    }
}
