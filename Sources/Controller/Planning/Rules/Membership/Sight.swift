internal import ClusterState
internal import Platform
internal import Resources
internal import Runtimes

// What is said of members whose machines or pods do not answer.

extension DecisionBuilder {
    /// Tells when machines or pods stop answering, and when they are back.
    mutating func reportHosts() {
        let processes = self.input.observed.processes
        if self.input.observed.runtimeFailure == nil {
            let names = Set(processes.map(\.place.name))
            self.memory.toldUnseen = self.memory.toldUnseen.filter { names.contains($0.key) }
        }
        for process in processes {
            let name = process.place.name
            let before = self.memory.toldUnseen[name] ?? self.wasUnseen(name)
            let duration = self.memory.absences.unseen[name] ?? .zero
            let isUnseen = process.isUnseen && !self.awaitsPod(process) && (before || duration >= self.patience)
            self.memory.toldUnseen[name] = isUnseen
            if isUnseen != before { self.tellSight(of: name, at: process.place.host ?? "", isUnseen: isUnseen) }
        }
    }

    /// A pod that was made anew has another address, which DNS may take some seconds to tell.
    private var patience: Duration { self.isInPods ? .seconds(10) : Absences.patience }

    /// Whether a controller before this one told of it.
    private func wasUnseen(_ name: String) -> Bool {
        self.cluster.status.members.contains { $0.name == name && $0.isReportedUnreachable }
    }

    private mutating func tellSight(of member: String, at host: String, isUnseen: Bool) {
        guard self.isInPods else {
            return isUnseen
                ? self.event("HostNotReady", "The machine \(host) does not answer. \(member) is there.", .warning)
                : self.event("HostReady", "The machine \(host) answers again.")
        }
        guard isUnseen else { return self.event("PodReady", "The pod \(member) answers again.") }
        let isNodeAway = self.input.observed.hosts.contains { $0.name == host && !$0.isReady }
        let node = isNodeAway ? " Its node \(host) is not ready." : ""
        self.event("PodNotReady", "The pod \(member) does not answer.\(node)", .warning)
    }

    /// Among a member's errors while its machine or pod does not answer.
    func unseen(_ host: String) -> String {
        self.isInPods ? "its pod does not answer" : "its machine \(host) does not answer"
    }

    /// Where members are, for a sentence about several.
    var whereabouts: String { self.isInPods ? "pods" : "machines" }
}
