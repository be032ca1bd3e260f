internal import Resources

extension DrillStep {
    /// - Parameter difference: Members to add, or to take away; one stays.
    func scale(by difference: Int) async throws -> Course {
        let before = self.cluster.spec.replicas
        let after = min(9, max(1, before + difference))
        guard after != before else {
            throw DrillError(
                .refused,
                "\(self.scenario.rawValue) needs a cluster of \(difference > 0 ? "fewer than 9 members" : "at least 2 members")"
                    + "; \(self.cluster.metadata.name) has \(before)")
        }
        let summary = "The cluster is scaled from \(before) to \(after) members."
        return try await self.disturb(.change, summary) {
            try await self.stage.change { $0.replicas = after }
        } until: {
            $0.spec.replicas == after
        }
    }

    func loseLeader() async throws -> Course {
        guard let leader = self.leaderFirst.first else { throw self.noMembers }
        return try await self.kill([leader], "The leader, \(leader.name), is killed.")
    }

    /// All at once first: what a member answered for and did not write is then nowhere else.
    func loseMembers() async throws -> Course {
        var course = Course(summary: "Each member in turn is killed.", start: self.clients.elapsed, recovery: .zero)
        if self.isCopy {
            course.summary = "All members are killed at once, as in a power failure, and then each in turn."
            let text = "All members are killed at once, as in a power failure."
            let done = try await self.kill(self.cluster.status.members, text)
            (course.start, course.recovery) = (done.start, done.recovery)
        }
        for name in self.leaderFirst.map(\.name) where course.recovery != nil {
            guard let member = self.cluster.status.members.first(where: { $0.name == name }) else { continue }
            let done = try await self.kill([member], "\(name) is killed\(member.role == "Leader" ? "; it is the leader" : "").")
            course.recovery = done.recovery.map { max($0, course.recovery ?? .zero) }
        }
        return course
    }

    func loseDisk() async throws -> Course {
        guard let leader = self.leaderFirst.first else { throw self.noMembers }
        guard self.cluster.spec.replicas > 2 else {
            throw DrillError(.refused, "disk-loss needs at least 3 members; with fewer, use quorum-loss")
        }
        let summary = "The leader, \(leader.name), is killed and its disk is lost."
        return try await self.disturb(.fault, summary) {
            try await self.stage.signal(.kill, to: leader)
            try await self.stage.loseDisk(of: leader)
        } until: { cluster in
            !cluster.status.members.contains { $0.name == leader.name && $0.id == leader.id }
        }
    }

    private func kill(_ members: [MemberStatus], _ text: String) async throws -> Course {
        try await self.disturb(.fault, text) {
            for member in members { try await self.stage.signal(.kill, to: member) }
        } until: {
            $0.hasRestarted(members)
        }
    }

    private var noMembers: DrillError { DrillError(.failed, "\(self.cluster.metadata.name) has no members") }
}
