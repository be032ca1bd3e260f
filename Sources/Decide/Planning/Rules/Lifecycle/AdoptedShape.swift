internal import ClusterState
internal import EtcdWire
internal import Platform
internal import Resources
internal import Runtimes

// An adoption keeps the cluster's version, its number of members and its number of hosts. A spec asks for something else only
// with a value that is not the default, since a default cannot be told from a field that was left out.

extension MembershipRules {
    /// What the cluster would lose, although the spec does not ask for it.
    func unrequestedChange(from seen: AdoptedObservation) -> (reason: String, until: String)? {
        let (defaults, voters) = (EtcdClusterSpec(), self.oldVoters.count)
        let oldest = seen.members.compactMap { EtcdLevel($0.status?.version ?? "") }.min()
        if let oldest, oldest < self.spec.engine.level, self.spec.engine.kind == .etcd,
            self.spec.engine.version == defaults.engine.version
        {
            return (
                "its members run etcd \(oldest), and would be upgraded to \(self.spec.engine.level)",
                "spec.engine.version is \(oldest); upgrade it after the adoption"
            )
        }
        if voters > self.spec.replicas, self.spec.replicas == defaults.replicas {
            return (
                "it has \(voters) voting members, and would be left with \(self.spec.replicas)",
                "spec.replicas is \(voters); scale it down after the adoption"
            )
        }
        if let restrictions = self.lostRestrictions { return restrictions }
        let (old, needed) = (self.oldHostCount, min(self.oldHostCount, self.spec.replicas))
        guard let available = self.availableHostCount, available < needed else { return nil }
        let remedy =
            switch self.spec.runtime.kind {
            case .processes:
                "\(needed) hosts have joined (quorate host token), and the spec has runtime.hosts "
                    + "(quorate adopt --machines all)"
            case .hosts: "\(needed) hosts that the spec allows have joined (quorate host token), and are ready and schedulable"
            case .pods: "\(needed) nodes are ready and schedulable; see tolerations and nodeSelector in spec.runtime.kubernetes"
            }
        let fitting = available.isMultiple(of: 2) ? available - 1 : available
        let canBeAsked = fitting > 0 && fitting != defaults.replicas
        return (
            "it runs on \(self.hosts(old)), but \(available > 0 ? "only " : "")\(self.hosts(available)) can take its members",
            remedy + (canBeAsked ? "; or, to accept that, spec.replicas is \(fitting)" : "")
        )
    }
}

extension RuleContext {
    /// The old members' flags that keep holders of valid certificates out, if the spec lacks them.
    fileprivate var lostRestrictions: (reason: String, until: String)? {
        // A member that keeps its process and its certificates keeps these flags.
        guard let wanted = self.spec.bootstrap?.adopt, !wanted.inPlace || wanted.namesAuthority else { return nil }
        // Issued peer certificates come with a restriction of their own.
        let peerNames = self.spec.tls?.peer == nil ? [] : ["peer-cert-allowed-cn", "peer-cert-allowed-hostname"]
        let names = ["client-crl-file", "client-cert-allowed-hostname", "peer-crl-file"] + peerNames
        let given = self.spec.options.extraArgs.compactMap { ExtraArgument($0)?.name }
        let old = self.oldVoters.compactMap { self.process(behind: $0) }
        let lost = names.filter { name in !given.contains(name) && old.contains { $0.settings[name]?.isEmpty == false } }
        guard !lost.isEmpty else { return nil }
        let flags = lost.map { "--\($0)" }.joined(separator: ", ")
        let remedy = "a spec file of quorate run has each in spec.options.extraArgs, with an empty value to drop it; or "
        return (
            "its members have \(flags), and the new ones would admit the certificates that these keep out",
            (self.runtime.usesSecrets ? "" : remedy) + "the old members run without them"
        )
    }

    /// What an adoption that has not begun keeps, changes and risks. It begins with a space.
    var adoptionOutlook: String {
        guard let wanted = self.spec.bootstrap?.adopt else { return "" }
        let engine =
            self.spec.engine.kind == .etcd
            ? "etcd \(self.spec.engine.version)" : "Quorate's native engine instead of etcd, as spec.engine.type says"
        let old = self.oldHostCount > 0 ? "It runs on \(self.hosts(self.oldHostCount)). " : ""
        let count = self.spec.replicas == 1 ? "one member" : "\(self.spec.replicas) members"
        let hosts = wanted.inPlace ? self.oldHostCount : self.availableHostCount
        let place = hosts.map { " on \(self.hosts(min($0, self.spec.replicas)))" } ?? ""
        var text = " \(old)Afterwards it has \(count)\(place), running \(engine).\(self.userOutlook)"
        if self.spec.backup == nil { text += " No snapshot is taken first, because the spec has no backup." }
        guard !wanted.inPlace else { return text }
        text += " A removed member cannot rejoin with its data, and clients that know only its URL are cut off."
        let used = Set(self.oldVoters.compactMap { self.process(behind: $0) }.compactMap { $0.host ?? $0.pod?.nodeName })
        if self.oldHostCount > 1, self.candidateHosts.contains(where: { used.contains($0.name) }) {
            let noun = self.runtime.choosesNodes ? "node" : "host"
            text += " While an old and a new member share a \(noun), the loss of that \(noun) can lose quorum."
        }
        return text
    }

    /// The Unix user of the members afterwards; empty for pods, whose spec has it. It begins with a space.
    private var userOutlook: String {
        guard self.spec.runtime.kind != .pods else { return "" }
        let found = self.oldVoters.compactMap { self.process(behind: $0) }.filter { $0.uid != nil }
        func list(_ ids: [UInt32]) -> String { Set(ids).sorted().map { "uid \($0)" }.joined(separator: " and ") }
        let (before, after) = (list(found.compactMap(\.uid)), list(found.compactMap(\.successorUID)))
        let service = self.spec.runtime.kind == .hosts ? "agent" : "controller"
        if found.isEmpty { return " Members run as the \(service)'s Unix user, since no old member was found beside it." }
        let others =
            self.spec.runtime.kind == .hosts && self.spec.bootstrap?.adopt?.inPlace != true
            ? " On a host without an old member, they run as the agent's Unix user." : ""
        return before == after
            ? " Members keep running as \(before).\(others)"
            : " Members run as \(after) instead of \(before): only root keeps the user, "
                + "and only if it sees the old members' files."
    }

    fileprivate var oldVoters: [AdoptedMember] { self.input.observed.adopted?.members.filter { !$0.entry.isLearner } ?? [] }

    /// The number of hosts or nodes that have an old voter. A member whose process was not found is where its peer URL says.
    fileprivate var oldHostCount: Int {
        let hosts = self.oldVoters.compactMap { member -> String? in
            if let process = self.process(behind: member) {
                return process.pod == nil ? process.host ?? "" : process.pod?.nodeName
            }
            guard let address = member.entry.peerURLs.first?.address else { return nil }
            let host = HostAndPort.host(of: address)
            // The name of a pod says nothing about its node.
            if self.runtime.choosesNodes, host.split(separator: ".").contains("svc") { return nil }
            return isLoopbackHost(host) ? "" : host
        }
        // A member that is down, or in a container, may have the address of one that was found.
        let addresses = self.oldVoters.compactMap(\.entry.peerURLs.first).map { HostAndPort.host(of: $0.address) }
        return min(Set(hosts).count, Set(addresses).count)
    }

    /// The number of hosts or nodes that members can run on; nil if the operator cannot list nodes.
    fileprivate var availableHostCount: Int? {
        if self.spec.runtime.kind == .processes { return 1 }
        if self.spec.runtime.kind == .pods, self.input.observed.hosts.isEmpty { return nil }
        let isInPlace = self.spec.bootstrap?.adopt?.inPlace == true
        return self.candidateHosts.count { $0.isReady && ($0.isSchedulable || isInPlace) }
    }

    private func process(behind member: AdoptedMember) -> FoundProcess? {
        let addresses = member.entry.peerURLs.map(\.address)
        return self.input.observed.found.first { $0.peerURLs.contains { addresses.contains($0.address) } }
    }

    fileprivate func hosts(_ count: Int) -> String {
        let noun = self.runtime.choosesNodes ? "node" : "host"
        return count == 1 ? "one \(noun)" : count == 0 ? "no \(noun)" : "\(count) \(noun)s"
    }
}
