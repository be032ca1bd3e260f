package import Platform
package import Resources

/// The step of a deletion, as the status names it, in which members must still run.
package let finalSnapshotStep = Operation.Step.snapshot.rawValue

/// The one change in flight. The status stores it as an `OperationStatus`, whose names stay as they are: a controller that
/// is upgraded in the midst of a change goes on with it.
package struct Operation: Hashable {
    package var change: Change
    /// Only a restore goes by its step. All other changes look at the cluster to see how far they are, and name the step for
    /// people alone.
    package var step: Step
    package var startedAt: Timestamp
    /// One sentence for a person.
    package var intent: String
    /// Set if a member is added for a planned move.
    package var move: MemberMove?

    /// What is changed, with what the steps need to know.
    package indirect enum Change: Hashable {
        /// An adoption brings back members whose data was kept.
        case bootstrap(members: [String], isAdoption: Bool)
        case addMember(String, replacing: String?)
        /// The id is known once the member is about to leave etcd's list.
        case removeMember(String, id: UInt64?, isReplaced: Bool)
        case restore(Restoration)
        /// Compacts and defragments until the NOSPACE alarm can be disarmed.
        case freeSpace
        case delete
    }

    package enum Step: String, CaseIterable {
        case provision = "Provision"
        case start = "Start"
        case elect = "Elect"
        case addLearner = "AddLearner"
        case promote = "Promote"
        case moveLeader = "MoveLeader"
        case removeMember = "RemoveMember"
        case stop = "Stop"
        case retire = "Retire"
        case moveAside = "MoveAside"
        case restore = "Restore"
        case compact = "Compact"
        case defragment = "Defragment"
        case disarm = "Disarm"
        case snapshot = "Snapshot"
        case deleteData = "DeleteData"
        case forget = "Forget"
    }

    package var type: OperationType {
        switch self.change {
        case .bootstrap: .bootstrap
        case .addMember: .scaleUp
        case .removeMember(_, _, let isReplaced): isReplaced ? .replace : .scaleDown
        case .restore: .restore
        case .freeSpace: .defragment
        case .delete: .delete
        }
    }

    /// The member concerned.
    package var member: String? {
        switch self.change {
        case .addMember(let member, _), .removeMember(let member, _, _): member
        case .restore(let restoration): restoration.member
        case .bootstrap, .freeSpace, .delete: nil
        }
    }
}

/// What a restore brings back, as it was settled when the restore began. The properties of its plan can be used directly.
@dynamicMemberLookup
package struct Restoration: Sendable, Hashable {
    /// What a restore without a snapshot is made from.
    package static let leftovers = "the recovered data"

    /// The first member of the new cluster, which gets the data.
    package var member: String
    /// The `EtcdRestore` that asked; nil for a cluster that is made from a backup.
    package var request: String?
    /// The `--initial-cluster-token` of the new cluster.
    package var token: String
    package var target = RestoreTarget.latest
    package var plan: ResolvedRestore
    /// The highest revision that was seen of the old cluster; 0 for none.
    package var lastSeen: Int64
    /// The id of the cluster that was lost, whose members' logs are brought back with the snapshot; nil for the snapshot alone.
    package var lostCluster: String?
    /// Where the old members' data was moved to.
    package var movedAside: [String] = []
    /// Where the data is that an earlier restore moved aside and this one brings back; empty for any other source.
    package var undone: [String] = []
    /// The revision from which the replaced cluster continued after its own restore; 0 if it had none, or that is not known.
    package var since: Int64 = 0
    /// The source that the request named.
    package var from: String?
    /// The request's options, without the timeline, which the plan's snapshot determines.
    package var recovery = RecoveryOptions()
    /// Whether it promotes a standby that has every write of its hibernated source.
    package var isLossless = false
    /// See ``TargetQuery/keepsAllWrites``.
    package var keepsAllWrites = false
    /// For a promotion that relies on its source's handover: see ``RestoreBasis/sourceEnd``.
    package var sourceEnd: String?
    /// The id of the cluster that is replaced. The status no longer has it once the data is moved aside.
    package var replacedClusterID: String?
    /// If this restore replaced an unfinished one: the label under which that one moved the old data aside.
    package var inheritedLabel: String?
    /// The voters of the replaced cluster, while it has yet to be made sure that they cannot go on serving. Empty if they were
    /// stopped on purpose, or the user has confirmed a fence.
    package var oldVoters: [String] = []
    /// Whether the members that it stops were made by that unfinished restore, and so hold none of the old data.
    package var discardsMembers = false
    /// What the ``RestoreHistory`` gains when it succeeds; nil after a quorum loss, and for what earlier versions began.
    package var fingerprint: String?
    /// See ``LastRestore/predecessorUID``.
    package var predecessorUID: String?
    /// Why it cannot go on. Only another restore ends this state.
    package var failure: String?

    /// What the directories that it moves aside are labelled with.
    package var label: String { self.inheritedLabel ?? self.request ?? DecisionBuilder.bootstrapLabel }

    /// The target that leads to the same data again. A deletion was found when the restore began, and is not searched for again.
    package var settledTarget: RestoreTarget {
        if case .beforeDelete = self.target { .revision(self.plan.revision) } else { self.target }
    }

    package init(member: String, request: String? = nil, token: String, plan: ResolvedRestore, lastSeen: Int64 = 0) {
        self.member = member
        self.request = request
        self.token = token
        self.plan = plan
        self.lastSeen = lastSeen
    }

    package subscript<Value>(dynamicMember keyPath: WritableKeyPath<ResolvedRestore, Value>) -> Value {
        get { self.plan[keyPath: keyPath] }
        set { self.plan[keyPath: keyPath] = newValue }
    }
}

// MARK: As the status stores it

extension Operation {
    /// Nil for what no controller stores: an operation that lacks its member.
    package init?(_ status: OperationStatus) {
        let details = status.details
        switch status.type {
        case .bootstrap:
            let members = (details["members"] ?? "").split(separator: ",").map(String.init)
            self.change = .bootstrap(members: members, isAdoption: details["adopt"] == "true")
        case .scaleUp:
            guard let member = status.member else { return nil }
            self.change = .addMember(member, replacing: details["replaces"])
        case .scaleDown, .replace:
            guard let member = status.member else { return nil }
            let id = details["id"].flatMap { UInt64($0, radix: 16) }
            self.change = .removeMember(member, id: id, isReplaced: status.type == .replace)
        case .restore:
            guard let member = status.member else { return nil }
            self.change = .restore(Restoration(member: member, details: details))
        case .defragment: self.change = .freeSpace
        case .delete: self.change = .delete
        case .snapshot: return nil
        }
        self.step = Step(rawValue: status.step) ?? .start
        self.startedAt = status.startedAt
        self.intent = status.intent
        self.move = MemberMove(details: details)
    }

    package var status: OperationStatus {
        var status = OperationStatus(
            type: self.type, step: self.step.rawValue, startedAt: self.startedAt, intent: self.intent, member: self.member)
        switch self.change {
        case .bootstrap(let members, let isAdoption):
            status.details["members"] = members.joined(separator: ",")
            if isAdoption { status.details["adopt"] = "true" }
        case .addMember(_, let replaced):
            status.details = self.move?.details ?? [:]
            status.details["replaces"] = replaced
        case .removeMember(_, let id, _): status.details["id"] = id.map { String($0, radix: 16) }
        case .restore(let restoration): status.details = restoration.details
        case .freeSpace, .delete: break
        }
        return status
    }
}

extension Restoration {
    fileprivate init(member: String, details: [String: String]) {
        self.member = member
        self.request = details["restore"]
        self.token = details["token"] ?? ""
        self.plan = ResolvedRestore(details: details)
        self.target = details["target"].flatMap { RestoreTarget(detail: $0) } ?? .latest
        self.lastSeen = Int64(details["lastSeen"] ?? "") ?? 0
        self.lostCluster = details["lostCluster"]
        self.movedAside = details.lines("movedAside")
        self.undone = details.lines("undone")
        self.since = Int64(details["since"] ?? "") ?? 0
        self.from = details["from"]
        self.sourceEnd = details["sourceEnd"]
        self.isLossless = details["lossless"] == "true"
        self.keepsAllWrites = details["keepsAllWrites"] == "true"
        self.recovery = RecoveryOptions(fields: details)
        self.replacedClusterID = details["replacedCluster"]
        self.inheritedLabel = details["movedAsideAs"]
        self.oldVoters = details.lines("oldVoters")
        self.discardsMembers = details["discardsMembers"] == "true"
        self.fingerprint = details["fingerprint"]
        self.predecessorUID = details["predecessorUID"]
        self.failure = details["failure"]
    }

    fileprivate var details: [String: String] {
        var details = [
            "token": self.token, "mode": self.request == nil ? "bootstrap" : "inPlace", "lastSeen": String(self.lastSeen),
        ]
        details.merge(self.plan.details) { own, _ in own }
        details["restore"] = self.request
        if self.target != .latest { details["target"] = self.target.detail }
        details["lostCluster"] = self.lostCluster
        if !self.movedAside.isEmpty { details["movedAside"] = self.movedAside.joined(separator: "\n") }
        if !self.undone.isEmpty { details["undone"] = self.undone.joined(separator: "\n") }
        if self.since > 0 { details["since"] = String(self.since) }
        details["from"] = self.from
        details["sourceEnd"] = self.sourceEnd
        if self.isLossless { details["lossless"] = "true" }
        if self.keepsAllWrites { details["keepsAllWrites"] = "true" }
        details.merge(self.recovery.fields) { own, _ in own }
        details["replacedCluster"] = self.replacedClusterID
        details["movedAsideAs"] = self.inheritedLabel
        if !self.oldVoters.isEmpty { details["oldVoters"] = self.oldVoters.joined(separator: "\n") }
        if self.discardsMembers { details["discardsMembers"] = "true" }
        details["fingerprint"] = self.fingerprint
        details["predecessorUID"] = self.predecessorUID
        details["failure"] = self.failure
        return details
    }
}

extension ResolvedRestore {
    fileprivate init(details: [String: String]) {
        self.snapshot = details["uri"].map { uri in
            Snapshot(uri: uri, sha256: details["sha256"], clusterID: details["snapshotClusterID"] ?? "")
        }
        self.revision = Int64(details["revision"] ?? "") ?? 0
        self.meaning = details["resolved"] ?? ""
        self.timing = details.lines("timing")
        self.staged = details["staged"]
        self.replayed = details["replayed"].flatMap { ReplayedTimeline(text: $0) }
        self.sizeBytes = Int64(details["sizeBytes"] ?? "") ?? 0
        self.highestRevision = Int64(details["highestRevision"] ?? "") ?? 0
        self.writtenBy = details["writtenBy"].flatMap { Timestamp(rfc3339: $0) }
        self.sources = details.lines("sources")
        self.omitted = details.lines("omitted")
        self.skippedStore = details["storeOutage"].map {
            SkippedStore(cause: $0, lastEntry: UInt64(details["lastEntry"] ?? "") ?? 0)
        }
    }

    fileprivate var details: [String: String] {
        var details = ["revision": String(self.revision)]
        details["uri"] = self.snapshot?.uri
        details["sha256"] = self.snapshot?.sha256
        details["snapshotClusterID"] = self.snapshot?.clusterID
        details["staged"] = self.staged
        details["storeOutage"] = self.skippedStore?.cause
        details["lastEntry"] = self.skippedStore.map { String($0.lastEntry) }
        details["replayed"] = self.replayed?.text
        if self.sizeBytes > 0 { details["sizeBytes"] = String(self.sizeBytes) }
        if self.highestRevision > 0 { details["highestRevision"] = String(self.highestRevision) }
        details["writtenBy"] = self.writtenBy?.rfc3339
        if !self.sources.isEmpty { details["sources"] = self.sources.joined(separator: "\n") }
        if !self.omitted.isEmpty { details["omitted"] = self.omitted.joined(separator: "\n") }
        if !self.meaning.isEmpty || !self.timing.isEmpty {
            (details["resolved"], details["timing"]) = (self.meaning, self.timing.joined(separator: "\n"))
        }
        return details
    }
}

extension [String: String] {
    fileprivate func lines(_ name: String) -> [String] { (self[name] ?? "").split(separator: "\n").map(String.init) }
}

extension EtcdCluster {
    /// The label of the data that the restore under way moves aside, or else the last one; nil if there was none.
    package var restoreLabel: String? {
        if case .restore(let restoration)? = self.status.operation.flatMap({ Operation($0) })?.change {
            return restoration.label
        }
        return self.status.lastRestore?.label
    }
}

extension RuleContext {
    /// The restore that has begun, whether it goes on or has failed.
    package var restoration: Restoration? {
        if case .restore(let restoration)? = self.operation?.change { restoration } else { nil }
    }

    /// The label of what is moved aside for `spec.bootstrap.restore`.
    package static var bootstrapLabel: String { "restore" }
}

extension LastRestore {
    /// The label of the data that it moved aside.
    package var label: String { self.movedAsideAs ?? (self.name.isEmpty ? DecisionBuilder.bootstrapLabel : self.name) }
}
