internal import Backups
package import Platform

/// The flags of `quorate restore-host`.
package struct HostRestoreOptions: Sendable {
    /// What decides the restored data. Hosts that build from equal values get the same cluster ID.
    package struct Selection: Sendable, Hashable {
        package var target = RestoreTarget.latest
        package var recovery = RecoveryOptions()
        package var snapshot: String?
        package var bump: Int64?
        package var initialCluster: String?
        package var token: String?

        package init() {}
    }

    package var selection = Selection()
    /// Set if `--to-time` was relative, and so means another time on each host.
    package var ago: Duration?
    package var members: [String]?
    /// The restored cluster to join or, for an undo, the cluster to go back to.
    package var clusterID: String?
    package var advertiseAddress: String?
    package var nodeName: String?
    package var isApproved = false
    package var beginsNewRestore = false
    package var replacesRunningCluster = false
    package var allowsOtherCluster = false
    package var allowsUnreadableSecrets = false

    package init() {}

    /// The target in a form that is equal on all hosts that were given the same flags.
    var targetText: String { self.ago.map { "\($0.components.seconds)s ago" } ?? self.selection.target.description }

    /// Whether the target means the same point whenever the command is run.
    var hasFixedTarget: Bool {
        switch self.selection.target {
        case .revision, .time: self.ago == nil
        case .latest, .beforeDelete: false
        }
    }

    /// Whether these are the flags of a recovery from quorum loss: the survivors, and no point to go back to.
    var recoversQuorum: Bool { self.members != nil && self.namesNoPoint }

    /// Whether these flags recover only this member. No other restore can do without the backup store.
    package func recoversOnly(_ member: String) -> Bool {
        self.recoversQuorum && self.members == [member] && self.clusterID == nil && !self.allowsOtherCluster
    }

    var namesNoPoint: Bool {
        let own = self.selection
        return own.target == .latest && own.snapshot == nil && own.recovery.timeline == nil
    }

    /// Whether the command is to give every value, so that hosts without a shared record form one cluster. The token of a
    /// `--new-restore` may only name that restore.
    var pinsEveryValue: Bool { self.selection.token != nil && (!self.beginsNewRestore || self.selection.initialCluster != nil) }

    /// The overrides that every host of a restore needs.
    var sharedFlags: [String] {
        (self.replacesRunningCluster ? ["--replace-running"] : []) + (self.allowsOtherCluster ? ["--allow-other-cluster"] : [])
            + (self.allowsUnreadableSecrets ? ["--allow-unreadable-secrets"] : [])
    }

    /// Whether nothing in these flags contradicts a recorded restore.
    func agree(with restore: RecordedRestore) -> Bool {
        guard let recorded = Selection(describing: restore) else { return false }
        func fits<Value: Equatable>(_ given: Value?, _ value: Value?) -> Bool { given == nil || given == value }
        let (own, members) = (self.selection, InitialCluster(restore.members))
        let hasNoTarget = own.target == .latest && own.recovery.timeline == nil
        return (hasNoTarget || own.target == recorded.target || self.targetText == restore.target)
            && fits(own.recovery.timeline, recorded.recovery.timeline)
            && fits(own.snapshot, recorded.snapshot) && fits(own.bump, recorded.bump)
            && fits(own.token, recorded.token) && fits(own.initialCluster.map { InitialCluster($0) }, members)
            && fits(self.members?.sorted(), members.names)
    }
}

extension HostRestoreOptions.Selection {
    /// Nil if other hosts cannot repeat the restore: a controller recorded it, or it used a member's own data.
    init?(_ restore: RecordedRestore) {
        guard restore.parameters["snapshot"] != nil else { return nil }
        self.init(describing: restore)
    }

    /// Nil if a controller recorded the restore. It has no snapshot if a member's own data was used.
    fileprivate init?(describing restore: RecordedRestore) {
        let values = restore.parameters
        guard let token = values["token"],
            let revision = values["revision"].flatMap({ Int64($0) }), revision > 0,
            let bump = values["bump"].flatMap({ Int64($0) }), bump >= 0
        else { return nil }
        self.init()
        self.target = .revision(revision)
        self.recovery = RecoveryOptions(fields: values)
        self.snapshot = values["snapshot"]
        self.bump = bump
        self.initialCluster = restore.members
        self.token = token
    }

    /// The ``RecordedRestore/parameters`` of data that was built from this selection.
    func parameters(of data: RestoredMember) -> [String: String] {
        var values = ["revision": "\(data.revision)", "bump": "\(data.bump)", "allowDamagedLog": "false"]
        values.merge(self.recovery.fields) { $1 }
        values["snapshot"] = data.snapshot
        values["timeline"] = data.timeline ?? self.recovery.timeline
        values["token"] = self.token
        values[RecordedRestore.parentTimeline] = data.parentTimeline
        values[RecordedRestore.digest] = data.digest
        return values
    }

    /// The flags that select exactly that data again.
    func flags(for data: RestoredMember) -> [String] {
        // A member's own data has no snapshot, and does not change while it has no quorum.
        guard let snapshot = data.snapshot else { return self.recovery.flags }
        return ["--snapshot", snapshot, "--to-revision", "\(data.revision)"]
            + optionalFlag("--timeline", data.isRebuilt ? data.timeline : nil) + self.recovery.withoutTimeline.flags
    }
}

func optionalFlag(_ name: String, _ value: String?) -> [String] { value.map { [name, $0] } ?? [] }

/// Members and their peer URLs, as in etcd's `--initial-cluster`.
struct InitialCluster: Hashable, CustomStringConvertible {
    /// Each as `NAME=URL`, sorted.
    private let entries: [Substring]

    init(_ text: String) { self.entries = text.split(separator: ",").sorted() }

    var description: String { self.entries.joined(separator: ",") }
    var names: [String] { Set(self.entries.map { String($0.prefix { $0 != "=" }) }).sorted() }

    func peerURLs(of name: String) -> [String] {
        self.entries.filter { $0.hasPrefix("\(name)=") }.map { String($0.dropFirst(name.count + 1)) }
    }

    /// kubeadm's members serve clients at the address of their peer URL.
    func clientURLs(of name: String) -> String {
        self.peerURLs(of: name).map { $0.replacing(#/:[0-9]+$/#, with: ":2379") }.joined(separator: ",")
    }
}
