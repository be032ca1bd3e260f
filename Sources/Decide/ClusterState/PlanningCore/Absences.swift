package import Platform

/// How long quorum and members have been missing. Only time in which this controller observed the cluster counts: a clock that
/// was set, a machine that slept, and another controller's term add nothing.
package struct Absences: Sendable, Hashable {
    package var observedAt: Timestamp?
    /// How long no quorum has been seen; nil while the cluster serves.
    package private(set) var quorum: Duration?
    /// How long the controller has not reached both the leader and a majority, even if the cluster serves.
    package private(set) var majority: Duration?
    /// How long each member has been unhealthy, by name.
    package private(set) var unhealthy: [String: Duration] = [:]
    /// Members that do not answer, by name.
    package private(set) var silent: [String: Silence] = [:]
    /// For how long the machines or pods of members have been out of sight, by the member's name.
    package private(set) var unreachable: [String: Duration] = [:]
    /// How long each voter has been unable to check a login, by name.
    package private(set) var withoutLogin: [String: Duration] = [:]

    /// How long quorum or a machine may be out of sight before that is told: one call that took too long says nothing.
    package static let timeout = Duration.seconds(3)

    package struct Silence: Sendable, Hashable {
        /// Since the member last responded or wrote to its WAL, or since it was first started after that.
        package var duration = Duration.zero
        package var isAfterStart = false
        /// Whether ``duration`` counts from a write to its WAL.
        package var hasWritten = false
        var walModified: Timestamp?
    }

    /// Starts from what the status says. A plan has no observations of its own to count.
    package mutating func assume(_ member: String, unhealthyFor duration: Duration) {
        self.unhealthy[member] = self.unhealthy[member] ?? max(duration, .zero)
    }

    /// The most that one observation adds. They follow each other within seconds.
    private static let longestStep = Duration.seconds(10)

    /// - Parameters:
    ///   - view: Nil when the cluster could not be observed: then every duration starts again from zero.
    ///   - unreachable: The members that are out of sight, whatever else is known.
    ///   - busy: A member that is not expected to respond, because it is being defragmented.
    ///   - restarts: When each member was last started.
    mutating func observe(
        _ view: ClusterView?, unreachable: [String], busy: String? = nil, _ restarts: [String: ClusterMemory.Attempt],
        now: Timestamp
    ) {
        let last = self.observedAt ?? now
        self.observedAt = now
        let step = min(max(now - last, .zero), Self.longestStep)
        let before = self
        self.quorum = nil
        self.majority = nil
        self.unhealthy = [:]
        self.silent = [:]
        self.unreachable = [:]
        self.withoutLogin = [:]
        for member in unreachable { self.unreachable[member] = before.unreachable[member].map { $0 + step } ?? .zero }
        guard let view else { return }
        if !view.isServing { self.quorum = before.quorum.map { $0 + step } ?? .zero }
        if !view.isQuorate { self.majority = before.majority.map { $0 + step } ?? .zero }
        for member in view.members where member.name != busy {
            if member.isLoginUnavailable {
                self.withoutLogin[member.name] = before.withoutLogin[member.name].map { $0 + step } ?? .zero
            } else if member.refusal != nil {
                // The fault may be the controller's.
                if !member.isHealthy { self.unhealthy[member.name] = .zero }
                continue
            }
            // Without quorum it may be this controller that is cut off. A member that has not joined yet cannot be healthy.
            let counted = view.isQuorate && member.entry != nil ? step : .zero
            if !member.isHealthy { self.unhealthy[member.name] = before.unhealthy[member.name].map { $0 + counted } ?? .zero }
            guard member.response == nil, member.refusal == nil else { continue }
            var silence = before.silent[member.name] ?? Silence()
            if before.silent[member.name] != nil { silence.duration += step }
            // It was started since the last observation, and has not answered. One that keeps ending counts as started once.
            if !silence.isAfterStart, let start = restarts[member.name], start.last > last {
                silence = Silence(isAfterStart: true)
            }
            // Every start touches the WAL.
            if let modified = member.walModified, restarts[member.name]?.keepsExiting(at: now) != true {
                if silence.walModified.map({ $0 != modified }) == true {
                    silence.duration = .zero
                    silence.hasWritten = true
                }
                silence.walModified = modified
            }
            self.silent[member.name] = silence
        }
    }
}

extension ClusterMemory.Attempt {
    /// For a member's starts: whether it runs, if at all, only because it has just been started once more.
    package func keepsExiting(at now: Timestamp) -> Bool { self.count >= 3 && now - self.last < .seconds(60) }
}
