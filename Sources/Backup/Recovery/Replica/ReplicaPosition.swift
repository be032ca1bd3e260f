package import Backups
package import Platform
internal import Store

/// The latest point of a replica. A standby's replica may be the only copy of it.
package struct ReplicaPosition: Sendable, Hashable {
    package let timeline: String
    /// Of an external cluster, the revision.
    package let lastEntry: UInt64
    package let revision: Int64
    /// Until when it has the source's writes, by the source's clock. Nil if that is not known.
    package let sourceTime: Timestamp?
    /// Whether a member of the source was found to differ after it was built, so that it may have that member's data.
    package let isSuspect: Bool
    private let divergenceSeconds: Int64

    init(_ metadata: ReplicaMetadata, _ head: DatabaseSummary) {
        self.timeline = metadata.timeline
        self.lastEntry = head.index
        self.revision = head.revision
        // The history is committed before the database.
        let hasTime = metadata.sourceSeconds > 0 && metadata.sourceEntry <= head.index
        self.sourceTime = hasTime ? Timestamp(seconds: metadata.sourceSeconds) : nil
        self.isSuspect = metadata.isSuspect
        self.divergenceSeconds = metadata.divergenceSeconds
    }

    /// Whether the last of a store's snapshots may take the replica's place: it has all of its writes, or the store records
    /// why the source has left them behind. A store that was emptied and is written by a new cluster records nothing.
    /// - Parameter snapshots: Oldest first.
    package func isSuperseded(by snapshots: [SnapshotManifest]) -> Bool {
        guard let newest = snapshots.last else { return false }
        if newest.labels.clusterID == self.timeline {
            return newest.lastEntry >= self.lastEntry || snapshots.lastDivergenceSeconds > self.divergenceSeconds
        }
        if newest.labels.ancestorClusterIDs.contains(self.timeline) { return true }
        // A cluster that is restored to an earlier timeline keeps its UID. One that is created again, empty, does not.
        let uid = newest.labels.originUID
        return !uid.isEmpty && snapshots.contains { $0.labels.clusterID == self.timeline && $0.labels.originUID == uid }
    }
}

/// The latest point of a replica, read without any backups.
package struct ReplicaCopy: Sendable {
    package let position: ReplicaPosition
    package let isAuthEnabled: Bool
    package let sizeBytes: Int64
}

extension ReplicaFiles {
    /// - Returns: Nil if the replica is absent or damaged.
    /// - Throws: If it cannot be read, which says nothing about its content.
    package func position() throws -> ReplicaPosition? {
        for path in [self.history, self.database] where try self.disk.stat(path)?.size ?? 0 == 0 { return nil }
        do { return try self.read { ReplicaPosition($0.metadata, $1) } } catch {
            if RecoveryError(converting: error)?.code == .damaged { return nil }
            throw error
        }
    }

    /// Copies the latest point, and checks the copy's pages and rows. The replica stays, in case the restore fails.
    /// - Parameter isOutline: Whether the file is only for a preview; see ``ReplicaUse/outline``.
    package func copyLatest(to path: String, isOutline: Bool) throws -> ReplicaCopy {
        try self.disk.makeDirectory(parentDirectory(of: path))
        var position: ReplicaPosition?
        let copy = try self.copy(.latest, within: 0...UInt64.max, to: path, use: isOutline ? .outline : .copy) {
            position = ReplicaPosition($0.metadata, $1)
            return true
        }
        guard let copy, let position else { throw RecoveryError(.notFound, self.directory, "there is no replica") }
        if isOutline {
            try self.requireSpace(for: copy.database.outlinedBytes ?? 0, in: parentDirectory(of: path))
        } else {
            try self.requireNoDamage(in: path)
        }
        let auth = try DatabaseSummary.open(path, disk: self.disk).file.rows(of: .auth, on: self.disk)
        return ReplicaCopy(
            position: position, isAuthEnabled: auth[Array("authEnabled".utf8)]?.first == 1,
            sizeBytes: try copy.database.outlinedBytes ?? self.disk.stat(path)?.size ?? 0)
    }
}
