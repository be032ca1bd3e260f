package import Platform

/// `spec.recovery`: what the controller does about lost members and lost quorum.
package struct RecoverySpec: Sendable, Hashable, DefaultFielded {
    package enum Mode: String, Sendable, Hashable, CaseIterable {
        case manual = "Manual"
        case approve = "Approve"
        case automatic = "Automatic"
    }

    package var quorumLossMode: Mode = .approve
    /// How long quorum must have been lost before recovery is planned.
    package var quorumLossWaitFor: Duration = .seconds(60)
    /// How long a member must have been dead before it is replaced.
    package var memberLossReplaceAfter: Duration = .seconds(300)
    /// How long data that was moved aside is kept; nil for the default.
    package var keepRemoved: Duration?

    package init() {}

    package mutating func fields(_ list: inout Fields) {
        list.group("quorumLoss", "What to do when more members are permanently lost than the cluster tolerates.") { list in
            list.field(
                "mode", &self.quorumLossMode, .choice,
                "Manual does nothing, Approve plans a restore and waits for approval, and Automatic restores the cluster.")
            list.field(
                "waitFor", &self.quorumLossWaitFor, .duration(.seconds(1)...longest),
                "How long quorum must be lost before a recovery is planned.")
        }
        list.group("memberLoss", "What to do when a single member is lost.") { list in
            list.field(
                "replaceAfter", &self.memberLossReplaceAfter, .duration(.seconds(1)...longest),
                "How long a member must be down before it is replaced.")
        }
        list.field(
            "keepRemoved", &self.keepRemoved, .days(.seconds(3600)...longest),
            "How long to keep data that was moved aside to removed/. The default is 7d for a new cluster, and forever for "
                + "an older or adopted one. What the last restore moved aside is always kept.")
    }
}

/// What a cluster begins with.
package struct BootstrapSpec: Sendable, Hashable, DefaultFielded {
    /// Read only when the cluster is first created.
    package var restore: RestoreSource?
    /// Read until no member of the adopted cluster is left.
    package var adopt: AdoptSpec?
    package var mode: BootstrapMode?

    package init() {}

    package mutating func fields(_ list: inout Fields) {
        list.field(
            "mode", &self.mode, .choice,
            "Auto starts a new cluster with retained data, else with the latest point in its backup store, else empty.")
        list.field("restore", &self.restore, .object, "The backup that the cluster is created from. It is restored only once.")
        list.field(
            "adopt", &self.adopt, .object,
            "A running etcd cluster to adopt, by replacing its members one at a time without downtime.")
        list.rule(
            "adopt", "restore",
            message: self.adopt != nil && self.restore != nil
                ? "a cluster starts either from a backup or from a running cluster: remove restore or adopt" : nil)
        list.rule(
            "adopt", "mode",
            message: self.adopt != nil && self.mode != nil
                ? "an adopted cluster already has its data: set mode when the adoption is complete, instead of adopt" : nil)
    }
}

/// How a new cluster finds its data where no request names it.
package enum BootstrapMode: String, Sendable, Hashable, CaseIterable {
    /// Retained data, else the latest point in the backup store, else nothing.
    case auto = "Auto"
}

/// Where a restore takes its data from, and up to which moment.
package struct RestoreSource: Sendable, Hashable, Fielded {
    /// A URI (`file:///…`, `s3://…`) or a path; the best snapshot of the cluster's backup store for the target when nil.
    package var from: String?
    package var target: RestoreTarget
    /// Whether to bring back what the last restore moved aside. It stands in an ``EtcdRestore`` alone, without the others.
    package var isUndo = false
    package var options = RecoveryOptions()
    /// Whether the target is given as `endOfArchive`. See ``EtcdRestoreSpec/requestedSource``.
    package var isEndOfArchive = false
    /// Makes a request differ from an otherwise equal one that has already run.
    package var requestID: String?
    /// The user's confirmation that a standby's source, or members that cannot be stopped, accept no more writes.
    /// Only an ``EtcdRestore`` has it.
    package var isFenced = false
    /// Whether the request is refused unless the cluster is a standby. Only an ``EtcdRestore`` has it.
    package var isPromotion = false

    package init(from: String? = nil, target: RestoreTarget = .latest) {
        self.from = from
        self.target = target
    }

    /// What the last restore moved aside.
    package static var undo: RestoreSource {
        var source = RestoreSource()
        source.isUndo = true
        return source
    }

    package static var blank: RestoreSource { RestoreSource() }

    /// Whether it names no other data than the cluster's own store, and no earlier point.
    package var isLatestOfOwnStore: Bool { self.from == nil && self.target == .latest && !self.isUndo }

    package mutating func fields(_ list: inout Fields) {
        var namesLatest = true
        self.fields(&list, namesLatest: &namesLatest)
    }

    /// - Parameter namesLatest: Whether the document has `target: {latest: true}`, as opposed to no target.
    mutating func fields(_ list: inout Fields, namesLatest: inout Bool) {
        list.field(
            "from", &self.from, .source,
            "The name of an EtcdSnapshot in the same namespace; or a snapshot, or a backup store with its WAL archive, as a "
                + "path or a file:// or s3:// URI. The default is the cluster's own backup store.")
        let hasTarget = namesLatest || self.isEndOfArchive || self.target != .latest
        var target = hasTarget ? SourceTargetFields(target: TargetFields(self)) : nil
        list.field("target", &target, .object, "The point in time to restore. Set one of its fields.")
        self.target = target?.target.targets.first ?? .latest
        self.isEndOfArchive = target?.target.endOfArchive == true
        namesLatest = target?.target.latest == true
        list.rule(
            "target", "from",
            message: self.isEndOfArchive && self.from != nil
                ? "endOfArchive reads the cluster's own store; with a store in from, latest already restores all of it" : nil)
        list.field(
            "timeline", &self.options.timeline, .clusterID,
            "The ID of the timeline to restore from. Required if the backups have a rollback that was not accepted.")
        list.field(
            "allowDamagedLog", &self.options.allowsDamagedLog, .bool,
            "Restore up to damage in a WAL or a gap in the WAL archive, and lose later writes. Otherwise such a "
                + "restore is refused.",
            isOmitted: !self.options.allowsDamagedLog)
        list.field("requestID", &self.requestID, .text, "Any text. Change it to run a restore that has already run.")
    }
}

/// Ten years. Longer than anyone means, and short enough to be added to any time.
let longest = Duration.seconds(87_600 * 3_600)

extension Format where Value == RestoreTarget {
    static var target: Format {
        Format<TargetFields>.object.mapped {
            // The rule below was kept, or this would not be asked.
            $0.targets.first ?? .latest
        } from: {
            TargetFields($0)
        }
    }
}

/// The target of a restore's source, which can also be the end of the archive.
private struct SourceTargetFields: Fielded {
    var target: TargetFields

    static var blank: Self { Self(target: .blank) }

    mutating func fields(_ list: inout Fields) { self.target.fields(&list, offersEndOfArchive: true) }
}

private struct TargetFields: Fielded {
    var latest: Bool?
    var endOfArchive: Bool?
    var revision: Int64?
    var time: Timestamp?
    var beforeDelete: String?

    static var blank: TargetFields { TargetFields(nil) }

    init(_ source: RestoreSource) {
        self.init(source.isEndOfArchive ? nil : source.target)
        if source.isEndOfArchive { self.endOfArchive = true }
    }

    init(_ target: RestoreTarget?) {
        switch target {
        case nil: break
        case .latest: self.latest = true
        case .revision(let revision): self.revision = revision
        case .time(let time): self.time = time
        case .beforeDelete(let key): self.beforeDelete = key
        }
    }

    var targets: [RestoreTarget] {
        let latest: RestoreTarget? = self.latest == true ? .latest : nil
        return [
            latest, self.endOfArchive == true ? .latest : nil, self.revision.map { .revision($0) }, self.time.map { .time($0) },
            self.beforeDelete.map { .beforeDelete($0) },
        ].compactMap(\.self)
    }

    mutating func fields(_ list: inout Fields) { self.fields(&list, offersEndOfArchive: false) }

    mutating func fields(_ list: inout Fields, offersEndOfArchive: Bool) {
        list.field("latest", &self.latest, .bool, "Everything that remains. A cluster that serves loses no write.")
        if offersEndOfArchive {
            list.field("endOfArchive", &self.endOfArchive, .bool, "The same as latest, for the cluster's own store.")
        }
        list.field("revision", &self.revision, .integer(1...Int64.max), "Everything up to and including this revision.")
        list.field(
            "time", &self.time, .timestamp, "The last transaction known to have been written at or before this time.")
        list.field(
            "beforeDelete", &self.beforeDelete, .text { $0.isEmpty ? "is not a key" : nil },
            "Everything before the last deletion of this key. Write unprintable bytes as \\xNN.")
        list.unsupported("marker", instead: "give a revision, a time or beforeDelete")
        list.rule("latest", message: self.latest == false ? "must be true; for another target, set that field instead" : nil)
        list.rule("endOfArchive", message: self.endOfArchive == false ? "must be true, or be left out" : nil)
        let isNone = list.isEmpty
        list.rule(
            "latest", "endOfArchive", "revision", "time", "beforeDelete",
            message: self.targets.count > 1 || isNone
                ? "give exactly one of latest: true, \(offersEndOfArchive ? "endOfArchive: true, " : "")revision, time, beforeDelete"
                : nil)
    }
}
