internal import ClusterState
internal import EtcdWire
internal import Platform
internal import Resources
internal import Runtimes

// Members outlive the controller, and so the program that they were started with. They are restarted when a person orders it,
// and never just for a newer program. An order names processes, not times: clocks of machines differ, and a process that is
// there no longer was ended, whoever did it. So an order counts once, and a controller that takes over knows how far it is.

extension MembershipRules {
    /// Takes up an order to restart members, once, and finds out who is still to be restarted.
    mutating func followRestartRequest() {
        guard let order = RestartRequest(self.cluster.metadata.annotations[RestartRequest.annotation]) else {
            // Who removes the annotation takes back what was not done yet.
            self.state.restart?.waiting = [:]
            return
        }
        // What cannot be seen may still run.
        guard self.cluster.metadata.deletionTimestamp == nil, self.input.observed.runtimeFailure == nil else { return }
        var restart = self.status.restart ?? RestartStatus(order: order.text)
        let isUnderWay = !restart.waiting.isEmpty
        restart.waiting = restart.waiting.filter { self.stillRuns($0.key, as: $0.value) }
        if isUnderWay, restart.waiting.isEmpty {
            self.event("RestartSucceeded", "The requested restarts are complete.")
        }
        if order.isNew(after: self.status.restart), !self.cluster.hasAccepted(RestartRequest.annotation) {
            restart.order = order.text
            self.take(order, &restart)
        }
        self.state.restart = restart
        self.reportRestartDelay()
    }

    private func stillRuns(_ name: String, as pid: Int32) -> Bool {
        guard let member = self.view[name], member.entry != nil || !self.view.membershipKnown else { return false }
        // Of a member without a place nothing is known.
        return member.process.map { $0.pid == pid } ?? true
    }

    /// Notes which processes are to end. Those of an earlier order that still run stay among them.
    private mutating func take(_ order: RestartRequest, _ restart: inout RestartStatus) {
        restart.refusal = nil
        // The members of a cluster that is being made are started anew in any case.
        guard self.status.clusterID != nil else { return }
        let members = self.view.members.filter { !$0.isAdopted && ($0.entry != nil || !self.view.membershipKnown) }
        let unknown = order.members.filter { name in !members.contains { $0.name == name } }
        if self.spec.paused {
            restart.refusal =
                "\(self.name) is paused, so no member is restarted. \(self.afterResume), request the "
                + "restart again."
        } else if !unknown.isEmpty {
            restart.refusal = "\(self.name) has no member \(unknown.joined(separator: ", ")), so no member is restarted."
        } else if let time = order.time, time + OneTimeRequests.timeout < self.now {
            // An earlier version may have carried it out, or forgotten that it was.
            restart.refusal =
                "The request of \(time) had already expired at \(self.now), when it was first seen, so no member "
                + "is restarted. If it is recent, check the clocks."
        }
        if let refusal = restart.refusal {
            self.block(Self.restartOrdered, refusal, until: "it is requested again")
            return self.event("RestartRefused", refusal, .warning)
        }
        let ordered = members.filter { order.members.isEmpty || order.members.contains($0.name) }
        for member in ordered { restart.waiting[member.name] = member.process?.pid ?? restart.waiting[member.name] }
        let names = ordered.map(\.name).joined(separator: ", ")
        self.event("RestartOrdered", "\(names) will be restarted, one at a time.")
    }

    /// Says why an order stands still that ``updateMembers()`` is not asked about.
    private mutating func reportRestartDelay() {
        guard let restart = self.status.restart, !restart.waiting.isEmpty, !self.spec.paused else { return }
        if !self.view.isQuorate {
            self.block(
                Self.restartOrdered, self.userRefusal ?? "no quorum", until: "a majority of the members is healthy",
                isTransient: true)
        } else if let operation = self.operation, !self.allowsRestarts {
            self.block(
                Self.restartOrdered, "another change is in progress: \(operation.intent)", until: "it completes",
                isTransient: true)
        }
    }

    static let restartOrdered = "Restart as requested"
}

extension RuleContext {
    /// Whether a member's program was replaced since it started; nil where that is not known.
    func runsOldProgram(_ member: MemberView) -> Bool? {
        guard let process = member.process, !member.isUnreachable else { return nil }
        // One that is to run another engine is restarted for that.
        guard process.pid != nil, !self.runsOtherEngine(member) else { return false }
        return process.installed?.isOther(than: member.response?.version)
    }
}
