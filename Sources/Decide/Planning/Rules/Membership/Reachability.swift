internal import ClusterState
internal import Platform
internal import Resources
internal import Runtimes

// What is said of members whose machines or pods do not answer.

extension MembershipRules {
    /// Tells when machines or pods stop answering, and when they are back.
    mutating func reportHosts() {
        let processes = self.input.observed.processes
        if self.input.observed.runtimeFailure == nil {
            let names = Set(processes.map(\.place.name))
            self.state.reportedUnreachable = self.memory.reportedUnreachable.filter { names.contains($0.key) }
        }
        for process in processes {
            let name = process.place.name
            let before = self.memory.reportedUnreachable[name] ?? self.wasUnreachable(name)
            let duration = self.memory.absences.unreachable[name] ?? .zero
            let isUnreachable = process.isUnreachable && !self.awaitsPod(process) && (before || duration >= self.timeout)
            self.state.reportedUnreachable[name] = isUnreachable
            if isUnreachable != before {
                self.reportReachability(of: name, at: process.place.host ?? "", isUnreachable: isUnreachable)
            }
        }
    }

    /// A pod that was made anew has another address, which DNS may take some seconds to tell.
    private var timeout: Duration { self.runtime.provisionsAsynchronously ? .seconds(10) : Absences.timeout }

    /// Whether a controller before this one told of it.
    private func wasUnreachable(_ name: String) -> Bool {
        self.cluster.status.members.contains { $0.name == name && $0.isUnreachable }
    }

    private mutating func reportReachability(of member: String, at host: String, isUnreachable: Bool) {
        guard self.runtime.choosesNodes else {
            return isUnreachable
                ? self.event("HostNotReady", "The host \(host), which runs \(member), does not respond.", .warning)
                : self.event("HostReady", "The host \(host) responds again.")
        }
        guard isUnreachable else { return self.event("PodReady", "The pod \(member) responds again.") }
        let isNodeAway = self.input.observed.hosts.contains { $0.name == host && !$0.isReady }
        let node = isNodeAway ? " Its node \(host) is not ready." : ""
        self.event("PodNotReady", "The pod \(member) does not respond.\(node)", .warning)
    }
}

extension RuleContext {
    /// Where members are, for a sentence about several.
    var whereabouts: String { "\(self.runtime.hostNoun)s" }
}
