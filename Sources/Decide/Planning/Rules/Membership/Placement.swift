internal import ClusterState
internal import Platform
internal import Resources
internal import Runtimes

// On which machine a member stands, for clusters whose spec has runtime.hosts: one on each, spread over zones.

extension MembershipRules {
    /// Gives members places, each on a machine of its own; waits where too few are free.
    mutating func provision(_ members: [String], why: String) -> RuleResult? {
        // Not before now: a cluster gives up this default when it turns out to continue an older one.
        if self.places.isEmpty, self.status.applies(.tls), let port = self.spec.openPorts.first {
            self.block("Provision", "\(port.field) is not set, so \(port.danger)", until: port.remedy)
            return self.wait("\(self.name) is not created: \(port.field) is not set.", for: .seconds(1))
        }
        var hosts: [String: String] = [:]
        if self.spec.runtime.hosts != nil {
            for member in members {
                guard let host = self.freeHost(besides: Array(hosts.values)) else {
                    let reason = "every member needs its own host, and none is available for \(member)"
                    self.block("Provision \(member)", reason, until: self.hostRemedy)
                    return self.wait("\(member) is waiting for a host.", for: .seconds(1))
                }
                hosts[member] = host
            }
        }
        // A pod may wait for a node for days. Snapshots are taken all the same.
        return self.act(
            .provision(members: members, hosts: hosts, security: self.wantedSecurity(of: members[0])), why: why,
            yielding: self.runtime.provisionsAsynchronously && self.view.isQuorate)
    }

    /// The best machine for one more member: one on which none has failed, or else failed longest ago; then where the fewest
    /// of this cluster's are in its zone, then the fewest of other clusters' are on it, then by name. Nil where none is free.
    /// - Parameter others: Machines that were chosen just now.
    func freeHost(besides others: [String]) -> String? {
        guard let wanted = self.spec.runtime.hosts else { return nil }
        func zone(_ host: Host) -> String { host.labels[wanted.spreadBy] ?? "" }
        // A member that is about to leave does not count for its zone.
        let leaving = self.leaving.first?.name
        let staying = self.view.members.filter { $0.name != leaving && ($0.entry != nil || !self.view.membershipKnown) }
        let occupied = Set(staying.compactMap(\.host) + others)
        let zones = self.input.observed.hosts.filter { occupied.contains($0.name) }.map(zone)
        let free = self.availableHosts(for: self.operation?.move).filter { !others.contains($0.name) }
        let former = self.formerHosts
        return free.min { left, right in
            let failures = (left: self.lastFailure(on: left.name), right: self.lastFailure(on: right.name))
            if failures.left != failures.right {
                guard let first = failures.left, let second = failures.right else { return failures.left == nil }
                return first < second
            }
            if former.contains(left.name) != former.contains(right.name) { return former.contains(left.name) }
            let (own, other) = (zones.count { $0 == zone(left) }, zones.count { $0 == zone(right) })
            // A restore keeps clients' addresses, but not at the cost of the spread over zones.
            if own == other, self.ranBeforeRestore(on: left) != self.ranBeforeRestore(on: right) {
                return self.ranBeforeRestore(on: left)
            }
            return (own, left.others, left.name) < (other, right.others, right.name)
        }?.name
    }

    /// When a member was last given up on a host, or repeatedly could not be provisioned there. That an agent responds shows
    /// neither that its disk works nor that it reaches the other hosts.
    func lastFailure(on host: String) -> Timestamp? {
        let provisions = self.memory.failures.filter { $0.key.firstProvisionedHost == host && $0.value.isFinal(at: self.now) }
        return (provisions.map(\.value.last) + [self.memory.failedHosts[host]].compactMap(\.self)).max()
    }

    /// Whether a host is free on which no member has failed.
    var hasUntriedHost: Bool { self.freeHost(besides: []).map { self.lastFailure(on: $0) == nil } ?? false }

    /// Called when a member is given up. A host that does not respond gets no member anyway, and may be sound when it returns.
    mutating func recordFailure(onHostOf member: MemberView?) {
        guard self.spec.runtime.hosts != nil, let member, let host = member.host, !member.isUnreachable else { return }
        self.state.failedHosts[host] = self.now
    }

    mutating func forgetFailuresOfSoundHosts() {
        guard !self.memory.failedHosts.isEmpty else { return }
        for host in self.view.voters.filter(\.isHealthy).compactMap(\.host) { self.state.failedHosts[host] = nil }
    }

    /// Whether the last restore moved a member's data aside on this host.
    private func ranBeforeRestore(on host: Host) -> Bool {
        guard let label = self.cluster.restoreLabel else { return false }
        return self.input.observed.removed?.data.contains { $0.label == label && $0.path.hasPrefix("\(host.name):") } == true
    }

    /// The hosts where members of a cluster that was adopted in place ran before the last restore. Clients know their
    /// addresses.
    private var formerHosts: Set<String> {
        guard self.spec.bootstrap?.adopt?.inPlace == true else { return [] }
        return Set(self.input.observed.hosts.filter(self.ranBeforeRestore).map(\.name))
    }

    var hostRemedy: String {
        if self.cluster.isOperatedWithKubectl { return "another node that the pods may run on is ready and schedulable" }
        return "another host joins (quorate host token), comes back, or is uncordoned (quorate uncordon)"
            + (self.spec.runtime.hosts?.names.isEmpty == false ? ", and is in spec.runtime.hosts.names" : "")
    }

    /// Those of them for which another one may join now.
    var moving: [MemberView] {
        let displaced = self.displaced
        return self.leaving.filter { self.isCondemned($0) || displaced.contains($0) }
    }
}

extension RuleContext {
    /// The hosts or nodes that can take a new member now.
    func availableHosts(for move: MemberMove?) -> [Host] {
        let taken = self.runtime.choosesNodes ? [] : self.view.members.compactMap(\.host)
        return self.candidateHosts.filter { host in
            host.isReady && host.isSchedulable && !taken.contains(host.name)
                && move?.allows(host: host.name, zone: self.location(of: host.name, in: .zone)) != false
        }
    }

    /// Whether a member's machine is to have none.
    func isDrained(_ member: MemberView) -> Bool {
        self.input.observed.hosts.contains { $0.isDraining && $0.name == member.process?.place.host }
    }

    /// Voters that others are to replace while they serve: those whose data differs, then those on machines that are being
    /// drained or that the spec no longer names, the leader last.
    var leaving: [MemberView] {
        let differing = self.differing
        return differing + self.displaced.filter { !differing.contains($0) }
    }

    private var displaced: [MemberView] {
        // A pod goes to another node with its volume, or else is stranded. A member that is alone needs another one first.
        if self.runtime.reschedulesMembers, self.spec.replicas > 1 { return [] }
        let unlisted = self.onUnlistedHosts
        return self.leaderLast(self.view.voters.filter { !$0.isUnreachable && (self.isDrained($0) || unlisted.contains($0)) })
    }

    /// Voters on hosts that `spec.runtime.hosts.names` does not have.
    var onUnlistedHosts: [MemberView] { self.view.voters.filter { $0.host.map(self.specAllows) == false } }

    func leaderLast(_ members: [MemberView]) -> [MemberView] {
        members.filter { $0.name != self.view.leader } + members.filter { $0.name == self.view.leader }
    }
}
