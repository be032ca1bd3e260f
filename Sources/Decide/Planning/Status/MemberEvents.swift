internal import ClusterState
internal import Resources
internal import Runtimes

extension MembershipRules {
    /// Tells of processes that ended without the controller's wish, and of members that run again.
    mutating func reportProcesses() {
        self.state.vanished.formIntersection(self.view.members.map(\.name))
        for member in self.view.members {
            guard let process = member.process, let previous = member.previous, !member.isUnreachable else { continue }
            if process.pid != nil {
                self.state.vanished.remove(member.name)
                // One that never ran has no engine yet, and is told of as a new member.
                if previous.pid == nil, !previous.engine.isEmpty {
                    self.event("MemberStarted", "\(member.name) is running again.")
                }
                continue
            }
            // etcd has a member end that it does not list any more.
            if self.view.membershipKnown, member.entry == nil {
                self.state.vanished.remove(member.name)
                continue
            }
            // How it ended may show a moment later.
            if previous.pid != nil { self.state.vanished.insert(member.name) }
            guard let ending = process.ending, self.state.vanished.remove(member.name) != nil else { continue }
            let time = ending.ranFor.map { " It had run for \($0.roundedText)." } ?? ""
            let message = process.lastOutput.map { $0.prefix(500) } ?? "the exit status is unknown"
            self.event(
                "MemberEnded", "The process of \(member.name) exited: \(message).\(time)", .warning,
                series: "\(member.name) \(ending.how ?? "")")
        }
    }
}

extension Duration {
    /// In one unit: `45s`, `12m`, `3h`, `9d`.
    fileprivate var roundedText: String {
        switch self.components.seconds {
        case let seconds where seconds < 120: "\(seconds)s"
        case let seconds where seconds < 7200: "\(seconds / 60)m"
        case let seconds where seconds < 172_800: "\(seconds / 3600)h"
        case let seconds: "\(seconds / 86_400)d"
        }
    }
}
