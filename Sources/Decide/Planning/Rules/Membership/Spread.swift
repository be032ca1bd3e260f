internal import ClusterState
internal import Platform
internal import Resources
internal import Runtimes

/// A kind of place whose members fail together.
enum FailureDomain: String, CaseIterable {
    case zone
    /// Only pods can share one: a host has at most one member of a cluster.
    case node
}

/// A zone or node whose loss would lose quorum, although there are enough others to prevent that.
struct Concentration {
    var domain: FailureDomain
    var name: String
    var members: [MemberView]

    var description: String {
        "\(self.members.map(\.name).joined(separator: ", ")) share the \(self.domain.rawValue) \(self.name), "
            + "and its loss would lose quorum"
    }
}

extension MemberView {
    var host: String? { self.process?.place.host }
}

extension MembershipRules {
    /// Warns once when a concentration appears. The condition lasts as long as it does.
    mutating func reportSpread() {
        guard let first = self.concentrations.first,
            self.cluster.status.conditions[.quorumAtRisk] == nil
        else { return }
        self.event(ConditionKind.quorumAtRisk.rawValue, "\(first.description).", .warning)
    }
}

extension RuleContext {
    /// The most voters that one zone or node should have: as many as the cluster can lose.
    var domainLimit: Int { max(1, self.spec.replicas - ClusterView.quorum(of: self.spec.replicas)) }

    /// The zone or node of a host; nil if that is unknown.
    func location(of host: String?, in domain: FailureDomain) -> String? {
        guard domain == .zone else { return host }
        let label = self.spec.runtime.hosts?.spreadBy ?? MemberMove.nodeZoneLabel
        return self.input.observed.hosts.first { $0.name == host }?.labels[label]
    }

    /// Those of `members` that are in the same zone or node as `member`, including itself.
    func neighbors(of member: MemberView, in domain: FailureDomain, among members: [MemberView]) -> [MemberView] {
        guard let own = self.location(of: member.host, in: domain) else { return [member] }
        return members.filter { self.location(of: $0.host, in: domain) == own }
    }

    /// The hosts or nodes that the spec allows, whether or not they are available now.
    var candidateHosts: [Host] { self.input.observed.hosts.filter { self.specAllows(host: $0.name) } }

    func specAllows(host: String) -> Bool {
        self.spec.runtime.hosts.map { $0.names.isEmpty || $0.names.contains(host) } ?? true
    }

    /// Zones first, then nodes. With three members in two zones there is none: one zone has two members in any placement.
    var concentrations: [Concentration] {
        let voters = self.view.voters
        guard self.spec.replicas >= 3, voters.count >= self.spec.replicas else { return [] }
        // An extra voter is about to be removed from the fullest zone.
        let limit = self.domainLimit + voters.count - self.spec.replicas
        return FailureDomain.allCases.compactMap { domain in
            let groups = voters.map { self.neighbors(of: $0, in: domain, among: voters) }
            guard let largest = groups.max(by: { $0.count < $1.count }), largest.count > limit,
                let name = self.location(of: largest[0].host, in: domain)
            else { return nil }
            let locations = self.candidateHosts.compactMap { self.location(of: $0.name, in: domain) }
            let capacity = Set(locations).sorted().reduce(0) { sum, location in
                sum + min(self.domainLimit, self.runtime.choosesNodes ? .max : locations.count { $0 == location })
            }
            return capacity >= self.spec.replicas ? Concentration(domain: domain, name: name, members: largest) : nil
        }
    }

    /// A replacement of `member` that takes no other zone or node over ``domainLimit``.
    /// - Parameter vacated: The kind of domain in which the new member must not take the place of the old one either.
    func move(of member: MemberView, for reason: MemberMove.Reason, vacating vacated: FailureDomain? = nil) -> MemberMove {
        func full(_ domain: FailureDomain) -> [String] {
            let own = domain == vacated ? nil : self.location(of: member.host, in: domain)
            let locations = self.view.voters.compactMap { self.location(of: $0.host, in: domain) }
            return Set(locations).sorted().filter { name in name != own && locations.count { $0 == name } >= self.domainLimit }
        }
        var move = MemberMove(reason)
        move.excludedZones = full(.zone)
        move.excludedHosts = full(.node)
        return move
    }

    /// The next replacement that reduces a concentration; nil if no host or node is available for one.
    var spreadingMove: (member: MemberView, move: MemberMove, cause: Concentration)? {
        for cause in self.concentrations {
            guard let member = self.firstToRemove(of: cause.members) else { continue }
            let move = self.move(of: member, for: .spread, vacating: cause.domain)
            let hasTarget = self.availableHosts(for: move).contains { self.location(of: $0.name, in: cause.domain) != nil }
            if hasTarget { return (member, move, cause) }
        }
        return nil
    }

    /// Whether clients depend on the members' present addresses, so that only a person may move a member.
    var isPinnedToHosts: Bool { self.spec.bootstrap?.adopt?.inPlace == true }
}

extension Conditions {
    /// Present only while there is a ``Concentration``.
    func quorumAtRisk() -> Condition? {
        let builder = self.builder
        guard let first = builder.concentrations.first else { return nil }
        let next =
            if builder.operation?.move?.reason == .spread {
                "A member is being moved."
            } else if builder.isPinnedToHosts {
                "Members that were adopted in place are not moved automatically. To move one: quorate drain HOST"
            } else if builder.hasGivenUpMoves {
                "Moving a member failed. It is tried again when \(builder.moveRetry)"
            } else if builder.spreadingMove == nil {
                "A member is moved when a suitable \(builder.runtime.choosesNodes ? "node" : "host") elsewhere is ready and "
                    + "schedulable."
            } else {
                "A member will be moved. To see when: \(builder.cluster.howTo(.readPlan))"
            }
        let reason: ConditionReason = first.domain == .zone ? "QuorumInOneZone" : "QuorumOnOneNode"
        return self.make(.quorumAtRisk, .true, reason, "\(first.description). \(next)")
    }
}
