internal import ClusterState
internal import EtcdWire
internal import Platform
internal import Resources
internal import Runtimes

// A running cluster becomes this one: members of ours join it, and its own leave, one at a time. Its members are members like
// others, without a process of ours. Nothing is changed before somebody approved it by the cluster's id, and until the first
// old member left, all of it can be undone.

extension ClusterView {
    /// Old members of a cluster that is being adopted, and voters of ours.
    var adopted: [MemberView] { self.listed.filter(\.isAdopted) }
    var ownVoters: [MemberView] { self.voters.filter { !$0.isAdopted } }
}

// MARK: Looking, and beginning

extension MembershipRules {
    /// Looks at the cluster that the spec names, and begins to take it over once that is approved.
    mutating func adopt() -> RuleResult? {
        guard !self.isAdopting else {
            self.followMemberList()
            self.followClients()
            return nil
        }
        guard let wanted = self.spec.bootstrap?.adopt else { return self.stayWithdrawn() }
        guard self.status.adoption?.completedAt == nil else { return nil }
        guard self.status.clusterID == nil, self.operation == nil else {
            self.block(
                Self.takeOver, "\(self.name) already exists as a separate cluster",
                until: "spec.bootstrap.adopt is removed; use a new EtcdCluster for the adoption")
            return nil
        }
        guard let seen = self.input.observed.adopted else {
            return self.wait("The cluster to adopt has not been inspected yet.", for: .seconds(1))
        }
        guard let membership = seen.membership, seen.failure == nil else {
            let kept = self.places.filter { $0.process?.data == .present }.map(\.name).joined(separator: ", ")
            let remedy =
                kept.isEmpty ? "" : "; or spec.bootstrap.adopt is removed, which starts \(kept) again with their data"
            return self.withholdAdoption(
                seen.failure ?? "no leader returned its member list",
                until: "it responds at \(wanted.endpoints.joined(separator: ", "))\(remedy)")
        }
        if let obstacle = self.obstacle(to: wanted, seen, membership) {
            return self.withholdAdoption(obstacle.reason, until: obstacle.until)
        }
        let id = String(membership.clusterID, radix: 16)
        guard let approved = wanted.clusterID.flatMap({ UInt64($0, radix: 16) }), approved == membership.clusterID else {
            let reason =
                wanted.clusterID.map { "\($0) is approved, but the cluster at the endpoints is \(id)" }
                ?? "the adoption has not been approved: \(Self.message(for: seen, membership))"
            let note = ".\((self.adoptionOutlook + self.settingsNote).dropLast())"
            return self.withholdAdoption(reason + note, until: "spec.bootstrap.adopt.clusterID is \"\(id)\"")
        }
        return self.beginAdoption(of: wanted, seen, membership)
    }

    private mutating func withholdAdoption(_ reason: String, until: String) -> RuleResult {
        self.block(Self.takeOver, reason, until: until)
        return self.wait("The running cluster is not being adopted: \(reason).", for: .seconds(1))
    }

    private mutating func beginAdoption(
        of wanted: AdoptSpec, _ seen: AdoptedObservation, _ membership: ObservedMembership
    ) -> RuleResult {
        var adoption = AdoptionStatus(source: wanted)
        adoption.members = seen.members.map { FormerMember($0.entry) }
        adoption.listed = membership.members.map { String($0.id, radix: 16) }
        let id = String(membership.clusterID, radix: 16)
        self.state.clusterID = id
        self.state.token = self.newToken()
        self.state.adoption = adoption
        self.followClients()
        self.event(
            "AdoptionBegan",
            "\(self.name) is adopting the cluster \(id): \(Self.message(for: seen, membership))."
                + self.adoptionOutlook + self.settingsNote)
        return self.wait("The cluster \(id) is being adopted, one member at a time.", for: .milliseconds(10))
    }

    /// `3 members (a, b, c) with etcd 3.5.1`
    private static func message(for seen: AdoptedObservation, _ membership: ObservedMembership) -> String {
        let count = membership.members.count == 1 ? "one member" : "\(membership.members.count) members"
        let names = membership.members.map { $0.name.isEmpty ? String($0.id, radix: 16) : $0.name }
        let releases = Set(seen.members.compactMap { $0.status?.version }.filter { !$0.isEmpty }).sorted()
        let release = releases.isEmpty ? "" : " with etcd \(releases.joined(separator: " and "))"
        return "\(count) (\(names.joined(separator: ", ")))\(release)"
    }

    /// Why members of ours could not join that cluster, or would harm it.
    private func obstacle(
        to wanted: AdoptSpec, _ seen: AdoptedObservation, _ membership: ObservedMembership
    ) -> (reason: String, until: String)? {
        if seen.alarms.contains(where: { $0.alarm == .corrupt }) {
            return ("its members raised a CORRUPT alarm: their data differs", "the alarm is disarmed")
        }
        if seen.alarms.contains(where: { $0.alarm == .noSpace }) {
            return ("its members raised a NOSPACE alarm", "space is freed and the alarm is disarmed")
        }
        let listed = Set(membership.members.flatMap(\.peerURLs).map { String($0.address) })
        let others = self.input.observed.processes.filter { process in
            process.data != .empty && !listed.contains(String(process.place.peerURL.address))
        }
        if let other = others.first {
            return (
                "\(other.place.name) has data of another cluster, in \(other.place.dataDirectory)",
                "that directory is moved away, or the cluster is adopted under another name"
            )
        }
        if wanted.inPlace, let obstacle = self.obstacleToReturn { return (obstacle, "that is done") }
        let members = seen.members.map { member in
            var status = MemberStatus(name: member.entry.name)
            status.version = member.status?.version ?? ""
            return status
        }
        let newest = members.compactMap { EtcdLevel($0.version) }.max()
        if let newest, newest > self.spec.engine.level {
            return (
                "its members run etcd \(newest), but spec.engine names an earlier version", "spec.engine.version is \(newest)"
            )
        }
        if let refusal = self.spec.engine.refusal(of: members) { return (refusal, "spec.engine is changed") }
        let least = StorageSpec.leastQuota(forDatabaseOf: seen.members.compactMap { $0.status?.dbSize }.max() ?? 0)
        if self.spec.storage.quota < least {
            return (
                "its database does not fit into spec.storage.quota, \(StorageSpec.text(self.spec.storage.quota))",
                "spec.storage.quota is \(StorageSpec.text(least)) or more"
            )
        }
        if wanted.inPlace, !self.runtime.allowsUnmanagedMembers {
            return ("in-place adoption is not possible for members in pods", "spec.bootstrap.adopt.inPlace is false")
        }
        if let loss = self.unrequestedChange(from: seen) { return loss }
        let speaksTLS = membership.members.flatMap(\.peerURLs).contains { $0.hasPrefix("https://") }
        let isBelieved = self.spec.tls.map { $0.peer != nil || wanted.namesAuthority } ?? false
        return speaksTLS && !isBelieved
            ? (
                "its members use peer TLS, and would not trust new members",
                "the spec has tls, and "
                    + "bootstrap.adopt.\(self.runtime.usesSecrets ? "authoritySecret" : "authority") names the CA of its "
                    + "certificates"
            ) : self.incompatibility(with: wanted, seen)
    }
}

extension RuleContext {
    /// The name of what waits, in `status.blocked`.
    static var takeOver: String { ActionVerb.takeOver.rawValue }

    var isAdopting: Bool { self.status.activeAdoption != nil }
}

extension FormerMember {
    fileprivate init(_ entry: Member) {
        self.init(id: String(entry.id, radix: 16), name: entry.name, peerURLs: entry.peerURLs)
    }
}

// MARK: Member by member

extension MembershipRules {
    /// Adds one of ours, or removes an old one: whatever keeps the most members that may fail.
    mutating func replaceAdopted() -> RuleResult? {
        guard let wanted = self.spec.bootstrap?.adopt else { return self.withdraw() }
        let adopted = self.view.adopted
        guard !adopted.isEmpty else { return self.completeAdoption() }
        // Its processes become ours where they are.
        guard !wanted.inPlace else { return self.takeOver(adopted) }
        // etcd takes one learner at a time, and ours join as such.
        if let learner = adopted.first(where: \.isLearner) { return self.removeAdopted(learner) }
        if self.isAdditionDue {
            guard self.allHealthy(toDo: "AddMember") else { return nil }
            return self.beginAddition(replacing: nil)
        }
        if self.isWaitingForClients { return self.waitForClients() }
        let behind = self.view.voters.filter { $0.isHealthy && self.lag(of: $0) > 1_000 }.map(\.name)
        guard behind.isEmpty else {
            self.block(
                Self.takeOver, "\(behind.joined(separator: ", ")) not caught up", until: "every member is within 1,000 entries",
                isTransient: true)
            return nil
        }
        if let (reason, until) = self.v2Incompatibility(with: wanted) ?? self.rejoinObstacle {
            self.block(Self.takeOver, reason, until: until)
            return nil
        }
        let removable = adopted.filter { $0.name != self.keptMember?.name }
        let ranked = removable.filter { !$0.isHealthy } + removable.filter(\.isHealthy)
        guard let next = ranked.first(where: { $0.name != self.view.leader }) ?? ranked.first else { return nil }
        // A removal that cannot go on would keep a lost member of ours from being replaced.
        guard self.mayRemove(next) else { return nil }
        let remedy =
            self.status.adoption?.members.contains { $0.removedAt != nil } == true
            ? "you remove the members with the wrong data: \(self.cluster.howTo(.pause)), then etcdctl member remove"
            : "spec.bootstrap.adopt is removed, which removes the new members again"
        if next.isHealthy, case .notYet(let turn) = self.requireMatchingData(for: Self.takeOver, remedy: remedy) { return turn }
        return self.removeAdopted(next)
    }

    /// Whether one of ours is to join next.
    var isAdditionDue: Bool {
        self.replacesAdopted
            && Self.isAdditionDue(
                own: self.view.ownVoters.count, old: self.view.adopted.count, replicas: self.spec.replicas)
    }

    /// Whether one of ours joins before the next old member leaves. An even number of voters tolerates no more failures than
    /// one less, so that an old one can go then.
    static func isAdditionDue(own: Int, old: Int, replicas: Int) -> Bool {
        guard own < replicas else { return false }
        let count = own + old
        return own == 0 || count <= replicas || count > replicas + 1 && !count.isMultiple(of: 2)
    }

    private mutating func removeAdopted(_ member: MemberView) -> RuleResult? {
        let isLast = self.view.adopted.count == 1
        if isLast { self.warnOfClientsLeft(at: member.name) }
        self.begin(
            .removeMember(member.name, id: nil, isReplaced: false), step: .removeMember,
            intent: "Adopt the cluster: remove \(member.name)."
                + (isLast ? self.clientsLeft.map { " \($0)." } ?? "" : ""))
        return self.continueRemoval()
    }

    /// Whether one more member of ours is wanted.
    /// - Parameter old: The one that it replaces, if any. One that is away stays a member until the new one is there.
    func takesMoreOver(replacing old: String?) -> Bool {
        let isAway = self.mayReturn(old)
        let own = self.view.ownVoters.count { !isAway || $0.name != old }
        return self.spec.bootstrap?.adopt != nil && own < self.spec.replicas
    }

    /// Whether a member whose removal has begun is to stay after all.
    func staysWhileAdopting(_ member: MemberView) -> Bool {
        if member.isAdopted { return !self.replacesAdopted || member.isHealthy && member.name == self.keptMember?.name }
        return self.spec.bootstrap?.adopt != nil && self.view.ownVoters.count <= self.spec.replicas
    }

    /// Whether old members are replaced: they are neither where they are taken over with their processes, nor where nobody
    /// wants that any more.
    var replacesAdopted: Bool { self.spec.bootstrap?.adopt.map { !$0.inPlace } ?? false }

    private mutating func completeAdoption() -> RuleResult? {
        let now = self.now
        self.state.adoption?.completedAt = now
        self.event(
            "AdoptionCompleted",
            "Every member of the cluster \(self.status.clusterID ?? "") is now managed by \(self.name). The "
                + "adoption is complete.")
        return self.wait("The cluster was adopted.", for: .milliseconds(10))
    }

    /// What becomes of the member that was just removed, if it was an old one: for an event.
    var wayBackOfRemoved: String? {
        guard case .removeMember(_, let id?, _)? = self.operation?.change,
            let former = self.status.activeAdoption?.members.first(where: { $0.id == String(id, radix: 16) })
        else { return nil }
        // What starts it again is told that it is no member any more, and ends it.
        let fate =
            self.runtime.reschedulesMembers
            ? "its process exits, even if its pod restarts it, and its data is left in place"
            : "its process exits, and its data is left in place"
        return "\(fate). To bring it back, move that data away, then: \(former.returnCommand)"
    }

    // MARK: Taking it back

    /// Takes members of ours out of the cluster again, before any old one left it.
    private mutating func withdraw() -> RuleResult? {
        let own = self.view.listed.filter { !$0.isAdopted && !self.wasTakenOver($0) }
        // Beside one that is down no healthy one can leave.
        let ranked = own.filter { !$0.isHealthy } + own.filter(\.isHealthy)
        if let next = ranked.first(where: { $0.name != self.view.leader }) ?? ranked.first {
            self.begin(
                .removeMember(next.name, id: nil, isReplaced: false), step: .removeMember,
                intent: "Leave the adopted cluster, since spec.bootstrap.adopt was removed: remove \(next.name).")
            return self.continueRemoval()
        }
        guard self.places.isEmpty else { return self.wait("Waiting for the directories of former members to be cleared.") }
        self.event(
            "AdoptionWithdrawn", "The cluster \(self.status.clusterID ?? "") has only its original members again.")
        let now = self.now
        self.state.adoption?.withdrawnAt = now
        self.state.clusterID = nil
        self.state.token = nil
        return self.wait("The adoption was withdrawn.", for: .milliseconds(10))
    }

    /// Makes no new, empty cluster of one whose adoption was taken back.
    private mutating func stayWithdrawn() -> RuleResult? {
        guard self.status.clusterID == nil, self.status.adoption?.withdrawnAt != nil, self.operation == nil else { return nil }
        self.block(
            Self.takeOver, "spec.bootstrap.adopt was removed, and the members of \(self.name) have left that cluster",
            until: "it is added again; or delete \(self.name) and create it again")
        return self.wait("The cluster has no members, since the adoption was withdrawn.", for: Self.steadyInterval)
    }
}

// MARK: Leaving it alone

extension MembershipRules {
    /// Why no member is changed now, though old ones are left.
    var adoptionHold: (reason: String, until: String)? {
        guard let adoption = self.status.activeAdoption, self.view.membershipKnown else { return nil }
        if let change = self.foreignChange(since: adoption) {
            return (
                "the cluster's membership was changed by someone else: \(change)",
                "the change is reverted; or, to accept it: \(self.cluster.howTo(.retry))"
            )
        }
        guard let wanted = self.spec.bootstrap?.adopt else {
            let taken = self.view.listed.filter { self.wasTakenOver($0) }.map(\.name)
            guard taken.isEmpty else {
                return (
                    "spec.bootstrap.adopt was removed after \(taken.joined(separator: ", ")) had been adopted in place",
                    "it is added again"
                )
            }
            let gone = adoption.members.filter { $0.removedAt != nil }.map(\.name)
            guard !gone.isEmpty else { return nil }
            return (
                "spec.bootstrap.adopt was removed after \(gone.joined(separator: ", ")) had left the cluster",
                "it is added again"
            )
        }
        // Nobody knows then how the old members are: they are not taken for dead ones.
        if let failure = self.accessFailure, !self.view.adopted.isEmpty { return (failure, "that is fixed") }
        let id = self.status.clusterID ?? ""
        guard let approved = wanted.clusterID, UInt64(approved, radix: 16) == UInt64(id, radix: 16) else {
            return ("it is no longer approved", "spec.bootstrap.adopt.clusterID is \"\(id)\"")
        }
        return nil
    }

    /// Why no old member was asked, as where the file or the Secret is missing that is to be shown to them.
    var accessFailure: String? {
        self.input.observed.adopted.flatMap { $0.members.isEmpty ? $0.failure : nil }
    }

    /// Members that were taken over in place while others were not yet. The cluster is its old owner's still: if it is deleted
    /// then, they run on.
    var halfTakenOver: [String] {
        guard self.isAdopting, self.view.members.contains(where: \.isAdopted) else { return [] }
        return self.view.members.filter { self.wasTakenOver($0) }.map(\.name)
    }

    /// Whether it is an old member whose process and data became ours where they are. It is never removed to undo an adoption.
    func wasTakenOver(_ member: MemberView) -> Bool {
        guard member.process != nil, let id = member.id.map({ String($0, radix: 16) }) else { return false }
        return self.status.activeAdoption?.members.contains { $0.id == id } ?? false
    }

    private func foreignChange(since adoption: AdoptionStatus) -> String? {
        let listed = self.view.listed
        let ids = listed.compactMap { $0.entry.map { String($0.id, radix: 16) } }
        let added = listed.filter { member in
            !adoption.listed.contains(String(member.entry?.id ?? 0, radix: 16))
        }.map { "\($0.name) was added" }
        let removed = adoption.listed.filter { !ids.contains($0) }.map { id in
            let known = adoption.members.first { $0.id == id }?.name ?? self.cluster.status.members.first { $0.id == id }?.name
            return "\(known ?? id) was removed"
        }
        return (added + removed).isEmpty ? nil : (added + removed).joined(separator: ", ")
    }

    /// Notes the changes of the member list that the operation in flight explains.
    private mutating func followMemberList() {
        guard self.view.membershipKnown, var adoption = self.status.adoption else { return }
        switch self.operation?.change {
        case .addMember(let name, _):
            guard let id = self.view[name]?.entry?.id, self.view[name]?.process != nil else { return }
            let text = String(id, radix: 16)
            if !adoption.listed.contains(text) { adoption.listed.append(text) }
        case .removeMember(_, let id?, _) where !self.view.listed.contains { $0.entry?.id == id }:
            adoption.forget(String(id, radix: 16), at: self.now)
        default: return
        }
        self.state.adoption = adoption
    }

    /// Takes the member list as it is, since a person has the cluster in hand while it is paused.
    mutating func acceptMemberList() {
        guard self.view.membershipKnown, var adoption = self.status.activeAdoption else { return }
        let listed = self.view.listed
        let ids = listed.compactMap { $0.entry.map { String($0.id, radix: 16) } }
        for id in adoption.listed where !ids.contains(id) { adoption.forget(id, at: self.now) }
        for member in listed {
            guard let entry = member.entry, !adoption.listed.contains(String(entry.id, radix: 16)) else { continue }
            adoption.listed.append(String(entry.id, radix: 16))
            if member.process == nil { adoption.members.append(FormerMember(entry)) }
        }
        self.state.adoption = adoption
    }

    /// Keeps a cluster from being taken for a lost one, and restored, because its old members are not seen.
    mutating func waitForAdopted() -> RuleResult? {
        guard !self.view.isQuorate else { return nil }
        let silent = self.view.members.filter { $0.isAdopted && !$0.isHealthy }.map(\.name)
        let silence = silent.isEmpty ? "it has no reachable leader" : "\(silent.joined(separator: ", ")) do not respond"
        let reason = self.accessFailure ?? silence
        self.block(Self.takeOver, reason, until: "a majority of its members is healthy", isTransient: true)
        return self.wait("The cluster that is being adopted has no visible quorum: \(reason).", for: .seconds(1))
    }
}

extension AdoptionStatus {
    fileprivate mutating func forget(_ id: String, at now: Timestamp) {
        self.listed.removeAll { $0 == id }
        for index in self.members.indices where self.members[index].id == id && self.members[index].removedAt == nil {
            self.members[index].removedAt = now
        }
    }
}

extension RestoreRules {
    /// Restores nothing while old members serve the cluster: clients would go on writing there.
    /// - Returns: Whether there is such a cluster.
    mutating func withholdRestore() -> Bool {
        guard self.cluster.adoptee != nil, self.status.activeAdoption != nil || self.status.clusterID == nil,
            self.operation?.type != .bootstrap
        else { return false }
        if !self.openRestores.isEmpty {
            self.block(
                "Restore",
                "\(self.name) is adopting a running cluster, whose old members would keep running next to the "
                    + "restored data",
                until: "every old member has been replaced; to use the data now, create a new cluster with "
                    + "spec.bootstrap.restore",
                isTransient: true)
        }
        return true
    }
}
