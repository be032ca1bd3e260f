internal import Backups
package import Platform

/// The first state of a restored timeline, made again from its parent's backups. It takes the place of a snapshot.
///
/// The parent is replayed up to the recorded entry, and must then be what the restore had found. Otherwise the timeline's
/// entries would be applied to other data than its members had, and could give a wrong result without any error.
struct RebuiltDatabase {
    let summary: DatabaseSummary
    private let base: RebuiltBase
    /// Of the parent's replay.
    private let report: RestoreReport

    /// Blocks.
    /// - Parameter scratch: Of the replay that continues the result. The result is beside it until ``remove(beside:disk:)``.
    /// - Returns: Nil unless the path needs one.
    init?(
        for backups: ChosenBackups?, _ input: HistoryInput, _ context: ReadContext, beside scratch: String, disk: any Disk,
        progress: ProgressReport?
    ) throws(RecoveryError) {
        guard let backups, let base = backups.path.rebuiltBase, !backups.base.isWarm, backups.snapshotState != .skipped else {
            return nil
        }
        let origin = base.origin
        let identity = ClusterIdentity(
            NewCluster(
                name: origin.member, members: [.init(name: origin.member, peerURLs: [origin.peerURL])], token: origin.token))
        // An external cluster's revisions do not depend on its members.
        guard origin.external != nil || String(identity.clusterID, radix: 16) == origin.timelineID else {
            throw base.refusal("its first member would not give it that ID")
        }
        var parent = ChosenBackups(path: base.parent)
        parent.endEntry = origin.parent.entry
        var parentInput = HistoryInput()
        if input.overridesRecordedRelease {
            parentInput.sourceReleases = input.sourceReleases
            parentInput.overridesRecordedRelease = true
        }
        let directory = Self.directory(beside: scratch)
        defer { Self.remove(beside: directory, disk: disk) }
        let part = try HistoryPart(
            parentInput, context: ReadContext(cancellation: context.cancellation), backups: parent, scratch: directory,
            disk: disk, progress: progress)
        try part.evidence.checkCluster(parentInput, hasCatalogedSnapshot: base.parent.hasDatabase)
        let built = try StateBuilder.build(.latest, from: part)
        if let difference = try Self.difference(of: built, from: origin, context, disk) { throw base.refusal(difference) }
        let writer = NewClusterWriter(
            identity: identity, bumpedRevision: origin.startRevision > origin.parent.revision ? origin.startRevision : nil,
            marksCompacted: true, release: origin.storageVersion.flatMap { EtcdLevel(validating: $0) })
        _ = try writer.run(built.writer.database, disk: disk)
        self.summary = try DatabaseSummary.open(built.writer.database, disk: disk)
        self.base = base
        self.report = built.report
    }

    /// A clause without a full stop; nil if the replay of the parent is what was restored.
    private static func difference(
        of built: BuiltState, from origin: TimelineOrigin, _ context: ReadContext, _ disk: any Disk
    ) throws(RecoveryError) -> String? {
        let (path, point, report) = (built.writer.database, origin.parent, built.report)
        guard origin.external != nil else {
            return try RestoredPoint(of: path, timelineID: point.timelineID, hashKV: report.hashKV, disk: disk)
                .difference(from: point)
        }
        guard report.revision == point.revision else {
            return "they end at revision \(report.revision), and not \(point.revision)"
        }
        let digest = try LiveKeys.digest(of: path, disk: disk, cancellation: context.cancellation)
        return digest == point.digest ? nil : "at revision \(point.revision) they have other keys or values than were restored"
    }

    private static func directory(beside scratch: String) -> String { "\(RecoverySource.withoutTrailingSlash(scratch)).origin" }

    /// Removes the result, or what a failure has left of it.
    static func remove(beside scratch: String, disk: any Disk) {
        try? DataDirectoryWriter(self.directory(beside: scratch), disk: disk).abandon()
    }

    /// Makes the report of a replay name the parent's files instead of the scratch file.
    func describe(in report: inout RestoreReport) {
        let isUsed = report.parts.first?.file == self.summary.file.path
        report = SourceAlias(path: self.base.file, database: self.summary.file.path).named(report)
        guard isUsed else { return }
        let origin = self.base.origin
        report.parts[0].what =
            "the restore of revision \(origin.parent.revision), which began \(origin.subject) at revision "
            + "\(origin.startRevision)"
        report.parts.insert(contentsOf: self.report.parts, at: 0)
    }
}

extension RebuiltBase {
    fileprivate func refusal(_ cause: String) -> RecoveryError {
        let (id, parent) = (self.origin.timelineID, self.origin.parent.timelineID)
        return RecoveryError(
            .unreachable, self.file,
            "the data that \(self.origin.subject) began with cannot be rebuilt from the backups of \(parent): \(cause). "
                + "Restore a snapshot of \(id), or a member's data. To lose what was written to it, add --timeline \(parent) "
                + "(in a spec: timeline)")
    }
}

extension RestoredPoint {
    /// Describes a database without reading its keys. Blocks.
    init(of path: String, timelineID: String, hashKV: UInt32?, disk: any Disk) throws(RecoveryError) {
        let summary = try DatabaseSummary.open(path, disk: disk)
        var numbers = RestoreReport(target: .latest)
        numbers.revision = summary.revision
        numbers.compactRevision = summary.compactRevision
        self.init(
            timelineID: timelineID, entry: summary.index, term: summary.term, revision: summary.revision,
            digest: hexadecimal(try RestoredState(summary.file, report: numbers, disk: disk).digest), hashKV: hashKV)
    }

    /// A clause without a full stop; nil if nothing that both record differs.
    fileprivate func difference(from recorded: RestoredPoint) -> String? {
        guard self.entry == recorded.entry else { return "they end at entry \(self.entry), and not \(recorded.entry)" }
        let subject = "at entry \(self.entry) they have"
        if self.term != 0, recorded.term != 0, self.term != recorded.term {
            return "\(subject) term \(self.term), and not \(recorded.term)"
        }
        guard self.revision == recorded.revision else {
            return "\(subject) revision \(self.revision), and not \(recorded.revision)"
        }
        if let hash = recorded.hashKV, self.hashKV != hash { return "\(subject) other keys or values than were restored" }
        return self.digest == recorded.digest ? nil : "\(subject) other leases, users or compactions than were restored"
    }
}

extension TimelineOrigin {
    fileprivate var subject: String { "\(self.external == nil ? "cluster" : "timeline") \(self.timelineID)" }

    /// Records what ``InPlaceRestore`` does with these arguments.
    package init(_ cluster: NewCluster, from parent: RestoredPoint, startRevision: Int64, release: EtcdLevel?) {
        precondition(cluster.members.count == 1 && cluster.members[0].peerURLs.count == 1, "the record has one peer URL")
        self.init(
            timelineID: String(ClusterIdentity(cluster).clusterID, radix: 16), parent: parent, member: cluster.name,
            peerURL: cluster.members[0].peerURLs[0], token: cluster.token, startRevision: startRevision)
        self.storageVersion = release?.description
    }
}
