internal import Backups
internal import Platform

/// A warm replica's directory among the sources of a restore. It is read as a database: a copy of its latest point, which is
/// taken while its follower cannot write.
struct ReplicaSource {
    let alias: SourceAlias
    private let position: ReplicaPosition
    private let scratch: DataDirectoryWriter

    /// Puts the copy in the replica's place; nil if no source is a replica.
    /// - Parameter path: What the restore creates.
    init?(in input: inout HistoryInput, beside path: String, disk: any Disk) throws(RecoveryError) {
        guard let directory = input.paths.first(where: { ReplicaFiles($0, disk: disk).isReplica }) else { return nil }
        let scratch = try DataDirectoryWriter("\(RecoverySource.withoutTrailingSlash(path)).from-replica", disk: disk)
        let others = input.paths.filter { $0 != directory }
        var hasBackups = input.backups != nil
        for other in others where !hasBackups { hasBackups = try BackupSource.isStore(other, disk: disk) }
        try scratch.begin()
        do {
            self.position = try ReplicaFiles(directory, disk: disk).copyLatest(to: scratch.database, isOutline: false).position
        } catch {
            try? scratch.abandon()
            let error = RecoveryError(converting: error) ?? RecoveryError(.disk, directory, "\(error)")
            throw SourceAlias(path: directory, database: scratch.database).named(error)
        }
        self.scratch = scratch
        self.alias = SourceAlias(path: directory, database: scratch.database)
        // Nothing in a database shows which of an external cluster's timelines it belongs to.
        if hasBackups, let timeline = input.options.timeline, timeline != self.position.timeline {
            try? scratch.abandon()
            throw RecoveryError(
                .refused, directory, "this replica is of the timeline \(self.position.timeline), not \(timeline); leave it out")
        }
        if hasBackups { input.options.timeline = self.position.timeline }
        input.sources = input.sources.map { $0.path == directory ? .path(scratch.database) : $0 }
    }

    func describe(in report: inout RestoreReport) {
        report = self.alias.named(report)
        if report.writtenBy == nil, report.revision == self.position.revision { report.writtenBy = self.position.sourceTime }
        if self.position.isSuspect { report.omit("a member was found to differ, and the replica may have that member's data") }
    }

    func remove() { try? self.scratch.abandon() }
}

extension ReplicaFiles {
    /// Whether a directory that may be anything has a replica's files.
    package var isReplica: Bool { self.exists && self.sizeBytes > 0 }
}
