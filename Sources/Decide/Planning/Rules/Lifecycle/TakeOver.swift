internal import ClusterState
internal import EtcdWire
internal import Resources
internal import Runtimes

// Members of an adopted cluster that stay where they are: their processes become ours, and each runs as the spec says from its
// next start on, which `updateMembers` brings about, one at a time and the leader last.

extension MembershipRules {
    /// Takes over the processes of an adopted cluster's members, all at once or none: half of them would be no cluster that
    /// somebody cares for.
    /// - Parameter adopted: The members that are left, without a place of ours.
    mutating func takeOver(_ adopted: [MemberView]) -> RuleResult? {
        var processes: [String: FoundProcess] = [:]
        var (missing, obstacles): ([String], [String]) = ([], [])
        var names = self.freeNames
        for member in adopted {
            guard let process = self.process(of: member) else {
                missing.append(member.name)
                continue
            }
            if let obstacle = process.obstacle { obstacles.append(Self.text(obstacle, on: process.host)) }
            processes[names.removeFirst()] = process
        }
        guard missing.isEmpty else {
            // A process whose settings cannot be read may be one of the missing members.
            let unread = self.input.observed.found.filter { $0.hasUnreadSettings == true }
                .compactMap { process in process.obstacle.map { Self.text($0, on: process.host) } }
            guard unread.isEmpty else {
                self.block(
                    Self.takeOver,
                    "the process of \(missing.joined(separator: ", ")) cannot be identified: \(unread.joined(separator: "; "))",
                    until: "that is done")
                return nil
            }
            let place = self.spec.runtime.hosts == nil ? "this host" : "the joined hosts"
            self.block(
                Self.takeOver, "no process of \(missing.joined(separator: ", ")) was found on \(place)",
                until: "it runs there; or spec.bootstrap.adopt.inPlace is false, so that new members replace the old ones")
            return nil
        }
        guard obstacles.isEmpty else {
            self.block(Self.takeOver, obstacles.joined(separator: "; "), until: "that is done")
            return nil
        }
        return self.act(
            .takeOver(processes: processes),
            why: "The members are adopted in place. Their processes keep running, and are now managed by \(self.name).")
    }

    /// Why members cannot be taken over again that have their places still, since they were released: systemd runs them by now.
    var obstacleToReturn: String? {
        let returning = self.input.observed.found.filter { found in
            self.places.contains { $0.process?.pid == found.pid && $0.process?.place.host == found.host }
        }
        let obstacles = returning.compactMap { process in process.obstacle.map { Self.text($0, on: process.host) } }
        return obstacles.isEmpty ? nil : obstacles.joined(separator: "; ")
    }

    private static func text(_ obstacle: String, on host: String?) -> String { host.map { "\($0): \(obstacle)" } ?? obstacle }

    /// The process on a machine of ours that is this very member: it has data of the cluster, and the member's peer URL.
    private func process(of member: MemberView) -> FoundProcess? {
        guard let entry = member.entry, let id = self.status.clusterID else { return nil }
        let addresses = entry.peerURLs.map(\.address)
        let found = self.input.observed.found.filter { process in
            process.clusterID == id && process.peerURLs.contains { addresses.contains($0.address) }
        }
        // With an address such as localhost there may be one on each machine.
        return found.count == 1 ? found[0] : nil
    }

    /// As many `NAME-N` as there are members, lowest first, that no place and no listed member has.
    private var freeNames: [String] {
        let taken = Set(self.view.members.map(\.name) + self.view.abandoned)
            .union(self.view.members.compactMap { $0.entry?.name })
        let candidates = (1...taken.count + self.view.members.count + 1).map { "\(self.name)-\($0)" }
        return candidates.filter { !taken.contains($0) }
    }

    /// Says why the only member runs on as it was found.
    mutating func reportTakenOver() {
        guard self.view.voters.count == 1, let member = self.view.voters.first, member.process?.isTakenOver == true
        else { return }
        self.block(
            "Restart \(member.name)", "it still runs with its original command line, and a restart would interrupt its clients",
            until: "it exits, or you request a restart: \(self.cluster.howTo(.restart))")
    }
}

extension RuleContext {
    /// Whether a member is to be restarted because it still runs as somebody else started it. The only member is not: its
    /// clients would be without etcd meanwhile.
    func runsAsBefore(_ member: MemberView) -> Bool {
        member.process?.isTakenOver == true && self.view.voters.count > 1
    }

    /// Whether it is the only member, and runs as somebody else started it.
    func staysAsFound(_ member: MemberView) -> Bool {
        member.process?.isTakenOver == true && !self.runsAsBefore(member)
    }
}
