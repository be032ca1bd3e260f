internal import ClusterState
internal import Platform
internal import Resources

extension HealthRules {
    /// How long after its start a controller believes what was known before: so long it needs to measure.
    private static let troubleMemory: Duration = .seconds(300)

    /// Takes in what is new of members' data.
    mutating func followTroubles() {
        // New members may have the names of those before a restore.
        if self.operation?.type == .restore {
            self.state.data = DataCheck()
        } else {
            self.state.data.follow(self.input.observed.comparison)
        }
        self.state.data.note(self.condemned.map(\.name), at: self.now)
        self.state.troublesSince = self.memory.troublesSince ?? self.now
    }

    /// Judges all kinds of troubles, and tells of each that begins.
    mutating func judgeTroubles() {
        var input = TroubleInput(histories: self.memory.metrics, cluster: self.cluster, now: self.now)
        input.data = self.memory.data
        input.leaderTransfers = self.memory.leaderTransfers
        let isNew = self.memory.troublesSince.map { self.now - $0 < Self.troubleMemory } ?? true
        let conditions = self.mode.conditions
        let previous = self.cluster.status.conditions
        for kind in TroubleKind.all where conditions.contains(kind.kind) {
            let before = previous[kind.kind]
            let verdict = kind.verdict(input, before, isNew: isNew)
            if verdict.status == .true, before?.status != .true {
                self.event(kind.type, verdict.message, .warning, series: kind.type)
            }
            self.state.troubles[kind.kind] = verdict
        }
    }
}

// MARK: Members that differ

extension HealthRules {
    private var condemned: [MemberView] { self.view.voters.filter { self.isCondemned($0) } }
}

extension RuleContext {
    /// What the status says of a member that differs.
    static var differingData: String { "its data differs from that of the others" }

    /// Whether a member may go for its data alone. The status is no proof: what it says may be from long ago.
    func isCondemned(_ member: MemberView) -> Bool {
        self.operation?.type != .restore && self.memory.data.condemns(member.id)
    }
}
