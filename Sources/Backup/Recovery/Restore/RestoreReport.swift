package import Backups
package import Platform

/// What a restore did: what was chosen and why, what came from where, and what is lost.
package struct RestoreReport: Sendable, Hashable {
    /// Entries, and the log they were read from.
    package struct Part: Sendable, Hashable {
        /// The database, or the directory of the log.
        package var file: String
        /// The entries it gave; nil for the database.
        package var entries: ClosedRange<UInt64>?
        package var what: String
    }

    /// What proves when the restored state was there.
    package struct TimeEvidence: Sendable, Hashable {
        /// It was there at this time at the latest.
        var notAfter: Timestamp
        var evidence: String
        /// The earliest time at which it can have been there, by the id of its last request; nil if that is not known.
        var notBefore: Timestamp?
        /// Until when nothing followed it, up to the time that was asked for; nil where that is not proven.
        var quietUntil: Timestamp?
        /// The next proof, of something later that is left out.
        var nextAt: Timestamp?
        var nextEvidence: String?
        /// Entries after the proof that are left out, though some may have been in time.
        package var undecided: UInt64 = 0

        /// In words, to be read one after the other.
        package var sentences: [String] {
            var lines = ["by \(self.notAfter), when \(self.evidence)"]
            if let quietUntil {
                let fact = self.undecided == 0 ? "nothing was written after it until" : "it was still the latest state at"
                lines.append("\(fact) \(quietUntil), according to the WAL archive")
            }
            let undecided = self.undecided == 0 ? nil : "any writes between then and the target are not restored"
            let next = self.nextAt.flatMap { time in self.nextEvidence.map { "the next timestamp is \(time): \($0)" } }
            let rest = [undecided, next].compactMap(\.self)
            return lines + (rest.isEmpty ? [] : [rest.joined(separator: "; ")])
        }
    }

    /// What keeps members that were restored to different states from forming one cluster.
    enum PeerCheck: Sendable, Hashable {
        /// The cluster ID depends on the state.
        case clusterID
        /// Nothing does: the cluster ID is the one that `etcdutl` computes.
        case unchecked
    }

    package var target: RestoreTarget
    /// What the target means, where that had to be found out.
    package var meaning: String?
    package var dataDirectory = ""
    /// Of the database before it is moved on.
    package var revision: Int64 = 0
    package var compactRevision: Int64 = 0
    /// The recovery point: a time by which `revision` had been written. Nil if no source records one.
    package var writtenBy: Timestamp?
    /// The highest revision that the sources hold or imply.
    package var highestRevision: Int64 = 0
    /// See ``RevisionBump/Evidence/hasMajority``.
    package var hasMajority = false
    /// The timeline and the snapshot that the catalog chose; nil if the sources had no backups.
    package var clusterOfBackups: String?
    package var snapshot: SnapshotManifest?
    /// Those of the losses that the target does not ask for: backups that are damaged or were left out.
    package var omitted: [String] = []
    /// Sources that were left out because they could not be read.
    package var skippedSurvivors: [SkippedSurvivor] = []
    /// HashKV at `revision`; nil where it was not computed.
    package var hashKV: UInt32?
    /// Whether etcd asks everybody for a user who comes to what was restored.
    package var isAuthEnabled = false
    /// The size of the restored database as a member compares it with its quota, in bytes. The file may be longer.
    package var databaseBytes: Int64 = 0
    /// Whether the restore continued the database of ``ReadContext/base``. It then does not compute `hashKV`.
    package var usesBuiltDatabase = false
    /// Whether the result has no keys, and serves only for this report; see ``ReplicaUse/outline``.
    package var isOutline = false
    /// Whether revisions were removed from a later database, whose leases, users and last entry it still has.
    var isRewound = false
    /// The last entry applied.
    package var index: UInt64 = 0
    package var term: UInt64 = 0
    /// How far revisions were moved on, and the revision that the new cluster begins at.
    package var bump: Int64 = 0
    package var startRevision: Int64 = 0
    package var isMarkedCompacted = false
    package var bumpReason = ""
    package var clusterID = ""
    package var memberID = ""
    /// What was chosen, and why: a sentence each.
    package var choices: [String] = []
    package var parts: [Part] = []
    /// Entries that are kept although nothing proves that they were committed: a client may have got a response.
    var unconfirmed: ClosedRange<UInt64>?
    /// Entries that the sources hold after the target.
    package var leftOut: ClosedRange<UInt64>?
    /// What is lost, or may be: a sentence each.
    package var losses: [String] = []
    /// Further remarks.
    package var notes: [String] = []
    package var time: TimeEvidence?
    /// Nil unless data is lost, or may be, because a database was damaged.
    package var salvage: SalvageReport?
    /// Nil unless a data directory was made for one of several members.
    var peerCheck: PeerCheck?
    /// The hash at the end of the snapshot file, in hexadecimal, if one was written. `dataDirectory` is then that file's path.
    package var snapshotSHA256: String?

    /// The last entry applied that is known to have been committed.
    package var committedIndex: UInt64 { self.unconfirmed.map { $0.lowerBound - 1 } ?? self.index }

    /// Nil unless the result is what a replay of a known timeline gives.
    package var replayed: ReplayedTimeline? {
        guard let id = self.clusterOfBackups, !id.isEmpty, !self.isRewound, self.salvage == nil else { return nil }
        return ReplayedTimeline(id: id, entry: self.index, hashKV: self.hashKV)
    }

    /// Says what the target was found to mean.
    mutating func explain(_ meaning: String) {
        self.meaning = meaning
        self.choices.append(meaning)
    }

    /// Records a loss that the target does not ask for.
    mutating func omit(_ loss: String) {
        self.losses.append(loss)
        self.omitted.append(loss)
    }

    /// What a member's place keeps of the report.
    package var restored: RestoredData {
        let parts = self.parts.map { "\($0.file): \($0.what)" }
        return RestoredData(
            revision: self.revision, startRevision: self.startRevision, sources: parts + self.losses + self.notes)
    }

    /// What the restores of the other members must have in common with this one: a sentence each.
    package var otherMembers: [String] {
        if self.snapshotSHA256 != nil {
            return ["restore every member from this same file; it needs no --bump-revision"]
        }
        guard let peerCheck else { return [] }
        let hash = self.hashKV.map { String($0) } ?? "unknown"
        let state =
            "these must be the same in every member's report: revision \(self.revision), HashKV \(hash), "
            + "start revision \(self.startRevision), cluster ID \(self.clusterID)"
        switch peerCheck {
        case .clusterID:
            let mark = self.bump > 0 && !self.isMarkedCompacted ? " --no-mark-compacted" : ""
            return [
                state,
                "the cluster ID depends on the restored data, so members that differ reject each other (cluster ID mismatch)",
                "restore the others from the same sources with the same target, --initial-cluster and "
                    + "--initial-cluster-token, and with --bump-revision \(self.bump)\(mark)",
                "or write one file with --snapshot-file, and restore all members from it, also with etcdutl",
            ]
        case .unchecked:
            return [
                state,
                "restore the others from the same snapshot file, with --bump-revision 0 or with etcdutl",
                "the cluster ID is etcdutl's, so a member from another snapshot would join and diverge: compare HashKV",
            ]
        }
    }

    /// The report as it is written beside the directory, and printed with `-o json`.
    package var node: Node {
        var node: Mapping = [
            "target": .string(self.target.description), "dataDirectory": .string(self.dataDirectory),
            "clusterID": .string(self.clusterID), "memberID": .string(self.memberID), "revision": .int(self.revision),
            "compactRevision": .int(self.compactRevision), "hashKV": self.hashKV.map { .int($0) } ?? .null,
            "authEnabled": .bool(self.isAuthEnabled), "index": .int(self.index), "term": .int(self.term),
            "bump": .int(self.bump), "markedCompacted": .bool(self.isMarkedCompacted),
            "startRevision": .int(self.startRevision), "bumpReason": .string(self.bumpReason),
            "choices": Self.strings(self.choices),
            "parts": .sequence(self.parts.map(\.node)), "losses": Self.strings(self.losses), "notes": Self.strings(self.notes),
        ]
        if let snapshotSHA256 {
            for key in ["dataDirectory", "clusterID", "memberID"] { node[key] = Node?.none }
            node["snapshotFile"] = .string(self.dataDirectory)
            node["sha256"] = .string(snapshotSHA256)
        }
        if !self.otherMembers.isEmpty { node["otherMembers"] = Self.strings(self.otherMembers) }
        if let unconfirmed { node["unconfirmedEntries"] = Self.range(unconfirmed) }
        if let leftOut { node["leftOutEntries"] = Self.range(leftOut) }
        if let time { node["time"] = time.node }
        if let salvage { node["salvage"] = salvage.node }
        if let writtenBy { node["writtenBy"] = .string(writtenBy.description) }
        return .mapping(node)
    }

    private static func strings(_ strings: [String]) -> Node { .sequence(strings.map { .string($0) }) }

    fileprivate static func range(_ range: ClosedRange<UInt64>) -> Node {
        .mapping(["first": .int(range.lowerBound), "last": .int(range.upperBound)])
    }
}

extension RestoreReport.Part {
    fileprivate var node: Node {
        var node: Mapping = ["file": .string(self.file), "what": .string(self.what)]
        if let entries { node["entries"] = RestoreReport.range(entries) }
        return .mapping(node)
    }
}

extension RestoreReport.TimeEvidence {
    fileprivate var node: Node {
        var node: Mapping = [
            "notAfter": .string(self.notAfter.description), "evidence": .string(self.evidence),
            "undecidedEntries": .int(self.undecided),
        ]
        if let notBefore { node["notBefore"] = .string(notBefore.description) }
        if let quietUntil { node["quietUntil"] = .string(quietUntil.description) }
        if let nextAt { node["nextAt"] = .string(nextAt.description) }
        if let nextEvidence { node["nextEvidence"] = .string(nextEvidence) }
        return .mapping(node)
    }
}

/// A surviving member's data directory that a restore leaves out, because it cannot be read.
package struct SkippedSurvivor: Sendable, Hashable {
    package let path: String
    package let cause: String

    package init(path: String, cause: String) {
        self.path = path
        self.cause = cause
    }

    package var note: String {
        "the data in \(self.path) cannot be read (\(self.cause)), so any writes that reached neither the backups nor another "
            + "member are left out"
    }
}
