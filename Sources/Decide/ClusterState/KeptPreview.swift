internal import Backups
package import Platform
internal import Resources

/// The last revision of a cluster, and the last entry of its WAL archive, as the controller observed them; 0 if unknown.
package struct ObservedPosition: Sendable, Hashable {
    package var revision: Int64 = 0
    package var archivedIndex: UInt64 = 0
}

/// The state of surviving members' WALs when a database was built from them. While it stays the same, they have nothing to add.
package struct SurvivorLogs: Sendable, Hashable, Codable {
    /// For each member, the names, sizes and modification times of its WAL segments. Sorted, and without paths, because the
    /// data is moved aside. Nil if a change could go unnoticed.
    package var fingerprints: [String]?
    /// Whether they are those of a majority, which allows a small revision bump.
    package var hasMajority: Bool

    package init(fingerprints: [String]?, hasMajority: Bool) {
        self.fingerprints = fingerprints
        self.hasMajority = hasMajority
    }

    package func matches(_ current: [String]?) -> Bool { current != nil && current == self.fingerprints }
}

/// The database that a preview has left for its approval, and the query that it answers.
///
/// It is known only in the controller's memory. After a restart nothing refers to the file, so it is removed.
package struct KeptPreview: Sendable, Hashable {
    /// The file's name in the cluster's staging directory.
    package let name: String
    package let survivors: SurvivorLogs
    package let lastSeen: ObservedPosition
    package let target: RestoreTarget
    fileprivate let options: RecoveryOptions
    fileprivate let selection: [String?]

    package init(name: String, answering query: TargetQuery, survivors: SurvivorLogs) {
        self.name = name
        self.survivors = survivors
        self.lastSeen = query.lastSeen
        self.target = query.target
        self.options = query.options
        self.selection = query.selection
    }
}

extension TargetQuery {
    /// Everything but the target and the options that selects the data.
    fileprivate var selection: [String?] {
        let flags = [self.includesLaterWrites, self.replaysArchive].map { String($0) }
        return [self.asker, self.from, self.clusterID, self.sourceEnd] + (flags + self.aside).map { Optional($0) }
    }

    /// Whether it asks for all that remains of a cluster, including writes that arrive after the preview.
    package var isOpenEnded: Bool { self.includesLaterWrites && self.target == .latest || self.keepsAllWrites }

    /// Whether it asks for the latest point of a cluster that serves. The backups are built first, and the members' WALs add
    /// the rest once the members have stopped.
    package var keepsAllWrites: Bool {
        self.replaysArchive && self.target == .latest && !self.asker.isEmpty && !self.options.allowsDamagedLog
            && self.options.timeline ?? self.clusterID == self.clusterID
    }

    /// The preview, if this query approves exactly the data that it has kept.
    package var reusablePreview: ResolvedTarget? {
        guard self.stagesData, let preview = self.preview, let kept = preview.kept, kept.selection == self.selection,
            kept.options == self.options, self.plannedRevision == preview.revision,
            [kept.target, .revision(preview.revision)].contains(self.target),
            preview.snapshot.flatMap({ self.damagedSnapshots[$0.name] }) == nil
        else { return nil }
        return preview
    }
}
