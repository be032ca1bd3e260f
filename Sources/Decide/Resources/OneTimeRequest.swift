package import Platform

/// A resource that requests a snapshot or a restore once. If it expires before it starts, it is never carried out; once
/// started, it continues.
package protocol OneTimeRequest: Resource {
    /// When it ends, if its owner said so.
    var chosenEnd: Timestamp? { get }
    /// When it was given last: asked for, shown to be approved, or approved. Nil for what was never stored.
    var standardEnd: Timestamp? { get }
}

extension OneTimeRequest {
    /// When it ends, unless it has begun; nil where nobody knows when it was given.
    package var end: Timestamp? { self.chosenEnd ?? self.standardEnd }
}

/// Constants and rules shared by snapshot and restore requests.
package enum OneTimeRequests {
    /// How long an order stands where nobody said.
    package static let timeout: Duration = .seconds(600)

    /// Why an order failed without having been carried out, as `status.reason` says it.
    package enum Refusal: String, Sendable, Hashable, CaseIterable {
        /// The cluster was paused.
        case paused = "Paused"
        /// It had not begun in time, or nobody approved it.
        case expired = "Expired"
        /// The person who gave it took it back.
        case withdrawn = "Withdrawn"
        /// The cluster is no longer as it was when the order was given or shown.
        case outdated = "Outdated"
        /// The cluster was deleted.
        case deleted = "ClusterDeleted"
        /// There was no such cluster until the order expired.
        case unknownCluster = "ClusterNotFound"
        /// Another controller writes the cluster's backups.
        case standby = "Standby"
        /// The cluster was hibernated.
        case hibernated = "Hibernated"
        /// The source of a standby cluster may still accept writes.
        case sourceNotFenced = "SourceNotFenced"
    }

    /// The name among those of clusters that a slip of the hand may have turned into `name`.
    package static func nearest(_ name: String, in clusters: [String]) -> String? {
        Resources.nearest(name, in: clusters)
    }

    /// What is said of an order for a cluster that does not exist.
    /// - Parameter near: See ``nearest(_:in:)``.
    package static func unknownCluster(_ name: String, near: String?) -> String {
        "there is no cluster \(quoted(name))" + (near.map { "; did you mean \($0)?" } ?? "")
    }

    /// What an order says whose cluster did not come in time.
    package static func waitedInVain(for name: String, until end: Timestamp?, near: String?) -> String {
        let expired = end.map { "It expired at \($0) before it started" } ?? "Nothing was done"
        let hint = near.map { " Did you mean \($0)?" } ?? ""
        return "\(expired): there is no cluster \(quoted(name)).\(hint) To repeat the request, give it a new name."
    }
}

extension EtcdSnapshot: OneTimeRequest {
    package var chosenEnd: Timestamp? { self.spec.expires }
    /// A scheduled one stands until it is taken: nobody would ask again.
    package var standardEnd: Timestamp? {
        self.isScheduled ? nil : self.metadata.creationTimestamp.map { $0 + OneTimeRequests.timeout }
    }

    /// Whether the controller asked for it by the cluster's schedule.
    package var isScheduled: Bool { self.metadata.labels[Self.scheduleLabel] == "true" }

    package static let scheduleLabel = "quorate.dev/schedule"

    /// The request as it is kept after the removal of its snapshot; nil if it goes too. One that the user has named may still be
    /// in Git, and would run again if it were created anew.
    package var afterRemoval: EtcdSnapshot? {
        let suffix = self.metadata.name.firstMatch(of: #/\d{8}t\d{6}z(?:-\d{1,4})?$/#).map { String($0.output) }
        let isFromCommand = suffix.map { DerivedName.name(self.spec.clusterRef, $0) } == self.metadata.name
        guard !self.isScheduled, !isFromCommand, self.metadata.deletionTimestamp == nil, self.status.phase == .succeeded else {
            return nil
        }
        var kept = self
        kept.status.artifact = nil
        kept.status.message = "Its snapshot was removed from the backup store. For another one, use a new name."
        return kept
    }
}

extension EtcdRestore: OneTimeRequest {
    package var chosenEnd: Timestamp? { self.spec.expires }
    package var standardEnd: Timestamp? {
        self.status.expires ?? self.metadata.creationTimestamp.map { $0 + OneTimeRequests.timeout }
    }

    /// The name of the restore that the controller asks for itself after a loss of quorum.
    package static func automaticName(for cluster: String, since time: Timestamp) -> String {
        DerivedName.name(cluster, "auto-\(time.seconds)")
    }

    /// Whether the controller asked for it itself.
    package var isAutomatic: Bool {
        let seconds = self.metadata.name.split(separator: "-").last.flatMap { Int64($0) }
        guard let seconds else { return false }
        return self.metadata.name == Self.automaticName(for: self.spec.clusterRef, since: Timestamp(seconds: seconds))
    }

    /// Whether it succeeded or failed.
    package var isOver: Bool { self.status.phase == .succeeded || self.status.phase == .failed }

    /// Whether a person was shown what it would do, and has not approved it.
    package var isPlan: Bool { !self.spec.approved && self.status.phase == .awaitingApproval }

    /// The command that carries out what this plan shows, and nothing else.
    package var approvalCommand: String { "quorate restore \(self.spec.clusterRef) --approve --plan \(self.planID)" }

    /// The command that shows what the same would do now.
    package var planCommand: String {
        let source = self.spec.requestedSource
        var words = ["quorate restore \(self.spec.clusterRef)"]
        if source.isUndo { words.append("--undo") }
        if source.isPromotion { words.append("--promote") }
        if source.isFenced { words.append("--fenced") }
        if let from = source.from { words.append("--from \(shellQuoted(from))") }
        return (words + Self.targetFlags(of: source)).joined(separator: " ")
    }

    /// The flags that select a source's point in time, each with its value.
    package static func targetFlags(of source: RestoreSource) -> [String] {
        var words = source.options.timeline.map { ["--timeline \(shellQuoted($0))"] } ?? []
        switch source.target {
        case .latest: if source.isEndOfArchive { words.append("--to-end") }
        case .revision(let revision): words.append("--to-revision \(revision)")
        case .time(let time): words.append("--to-time \(time.rfc3339)")
        case .beforeDelete(let key): words.append("--before-delete \(shellQuoted(key))")
        }
        return words + source.options.withoutTimeline.flags.map(shellQuoted)
    }
}
