internal import Backups
internal import ClusterState
internal import Platform
internal import Recovery
internal import Resources

extension RestoreBuilder {
    /// What is left without the source's store: a standby can still be promoted from a replica that was not revoked.
    func build(_ question: TargetQuery, despite refusal: SourceRefusal) throws -> Built {
        var question = question
        question.sourceFailure = refusal.message
        try self.staged.removePreviews()
        guard let position = try ReplicaFiles(self.places.replicaDirectory, disk: self.disk).position(),
            !refusal.revokedTimelines.contains(position.timeline), let built = try self.buildFromReplicaAlone(question)
        else { throw RecoveryError(.refused, "", refusal.message) }
        return built
    }

    /// Promotes a standby from its replica alone, if that has writes which the source's store cannot restore.
    /// - Returns: Nil if the store is to be restored.
    func buildFromReplicaAlone(_ question: TargetQuery) throws -> Built? {
        let files = ReplicaFiles(self.places.replicaDirectory, disk: self.disk)
        // A site that was active may still have the replica of its own cluster.
        guard question.mayUseReplicaAlone, let store = question.from, let position = try files.position(),
            position.timeline != question.clusterID,
            let cause = question.sourceFailure.map({ "cannot be read (\($0))" }) ?? self.shortfall(of: store, against: position)
        else { return nil }
        var (built, copy) = try self.copyReplica(files)
        built.resolved.snapshot = self.manifest(of: copy)
        let until = copy.position.sourceTime.map { ", which has the source's writes until \($0)" } ?? ""
        built.resolved.omitted = ["the source's store \(cause), so only the replica is restored\(until)"]
        if copy.position.isSuspect {
            built.resolved.omitted.append(
                "a member of the source was found to differ, and the replica may have that member's data")
        }
        return built
    }

    /// The replica's latest point, without any other source.
    func copyReplica(_ files: ReplicaFiles) throws -> (built: Built, copy: ReplicaCopy) {
        self.context.replicaHandover?.close()
        let (path, isOutline) = ("\(self.staged.workDirectory).replica", self.context.replicaUse == .outline)
        let copy = try files.copyLatest(to: path, isOutline: isOutline)
        let reached = copy.position
        var resolved = ResolvedTarget(revision: reached.revision, snapshot: nil, meaning: "revision \(reached.revision)")
        resolved.highestRevision = reached.revision
        resolved.lastEntry = reached.lastEntry
        resolved.clusterID = reached.timeline
        resolved.sources = ["\(files.directory): revisions up to \(reached.revision)"]
        resolved.isAuthEnabled = copy.isAuthEnabled
        resolved.sizeBytes = copy.sizeBytes
        resolved.usesReplica = true
        resolved.isSnapshotRead = false
        let built = Built(
            database: isOutline ? nil : path, resolved: resolved, survivors: SurvivorLogs(fingerprints: [], hasMajority: false),
            committedEntry: reached.lastEntry)
        return (built, copy)
    }

    /// Why a store cannot stand in for the replica, as the rest of a sentence about the store; nil if it can.
    private func shortfall(of uri: String, against position: ReplicaPosition) -> String? {
        var snapshots: [SnapshotManifest] = []
        do {
            guard let backups = try self.store(at: try SnapshotLocation.parse(uri).path), !backups.snapshots.isEmpty else {
                return "has no snapshot"
            }
            snapshots = backups.snapshots
            let plan = try ReplicaPlan(backups, disk: self.disk)
            if plan.supersedes(position) { return nil }
            return plan.path.clusterID == position.timeline
                ? "ends earlier" : "has the backups of another cluster, \(plan.path.clusterID)"
        } catch {
            // Later writes are there, and the restore's own error says how to get them.
            let code = (error as? RecoveryError)?.code
            let continues = snapshots.last?.labels.clusterID == position.timeline
            if code != .notFound && position.isSuperseded(by: snapshots) || code == .needsIdentity && continues { return nil }
            return "cannot be restored (\(error))"
        }
    }

    /// Its timeline becomes an ancestor in the new cluster's snapshots, by which the source learns of the promotion.
    private func manifest(of copy: ReplicaCopy) -> SnapshotManifest {
        let position = copy.position
        let labels = SnapshotLabels(
            cluster: "", clusterID: position.timeline, member: "", takenAt: position.sourceTime ?? Timestamp(seconds: 0))
        let contents = SnapshotContents(
            revision: position.revision, compactRevision: 0, raftIndex: position.lastEntry, raftTerm: 0, keys: 0, rows: 0,
            members: [], isAuthEnabled: copy.isAuthEnabled)
        return SnapshotManifest(
            name: "replica", uri: SnapshotLocation(path: self.places.replicaDirectory).uri, labels: labels,
            sizeBytes: copy.sizeBytes, sha256: "", contents: contents, previous: "")
    }
}
