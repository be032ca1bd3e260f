internal import ClusterState
internal import Platform
internal import Resources

/// What there is to say of one kind of trouble.
struct TroubleVerdict: Hashable {
    var type: String
    var status: Condition.Status
    var reason: String
    var message: String
}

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
        for kind in self.mode.runsMembers ? TroubleKind.all : TroubleKind.ofExternalClusters {
            let before = self.cluster.status.conditions.first { $0.type == kind.type }
            let verdict = kind.verdict(input, before, isNew: isNew)
            if verdict.status == .true, before?.status != .true {
                self.event(kind.type, verdict.message, .warning, series: kind.type)
            }
            self.state.troubles.append(verdict)
        }
    }
}

extension TroubleKind {
    /// - Parameter isNew: Whether the controller has looked for so short a time that what was known before still counts.
    func verdict(_ input: TroubleInput, _ before: Condition?, isNew: Bool) -> TroubleVerdict {
        if let found = self.detect(input) {
            return TroubleVerdict(type: self.type, status: .true, reason: found.reason, message: found.message)
        }
        // That is never a pass, whatever was known before.
        let isRemembered = isNew && before?.status == .true
        if self.type == TroubleKind.memberDiffers.type, let failure = input.data.last?.failure, !isRemembered {
            return TroubleVerdict(
                type: self.type, status: .unknown, reason: "NotCompared",
                message: "The members' data was not compared: \(failure).")
        }
        let readings = self.readings(input)
        let isKnown = readings.contains(where: \.isHeld)
        // After a restart its member has to be measured anew: until then it is as it was.
        let isMeasured = isKnown && !(before?.status == .true && readings.contains(.early))
        if let before, before.status != .unknown, !isMeasured, isNew || readings.contains(.early) {
            return TroubleVerdict(type: self.type, status: before.status, reason: before.reason, message: before.message)
        }
        if isKnown { return TroubleVerdict(type: self.type, status: .false, reason: "NotFound", message: "") }
        return readings.contains(.early) || isNew
            ? TroubleVerdict(
                type: self.type, status: .unknown, reason: "Measuring",
                message: "Not enough measurements yet. This takes a few minutes.")
            : TroubleVerdict(
                type: self.type, status: .unknown, reason: "NoFigures",
                message: "No member reports the metrics that this check needs.")
    }
}

extension Conditions {
    func troubles() -> [Condition] {
        self.builder.troubles.map { self.make($0.type, $0.status, $0.reason, $0.message) }
    }
}

// MARK: Members that differ

extension HealthRules {
    private var condemned: [MemberView] { self.view.voters.filter { self.isCondemned($0) } }
}

extension RuleContext {
    /// What the status says of a member that differs.
    static var differingData: String { "its data differs from that of the others" }

    /// Voters whose data differs from that of a majority. Until a new controller has compared it, they are those of the status.
    var differing: [MemberView] {
        if self.operation?.type == .restore { return [] }
        return switch self.memory.data.proven {
        case .same?, .split?: []
        case .differ(let ids)?: self.view.voters.filter { $0.id.map(ids.contains) ?? false }
        case nil: self.view.voters.filter(\.wasDiffering)
        }
    }

    /// Whether a member may go for its data alone. The status is no proof: what it says may be from long ago.
    func isCondemned(_ member: MemberView) -> Bool {
        self.operation?.type != .restore && self.memory.data.condemns(member.id)
    }
}

extension MemberView {
    /// Whether the status says so of this very member, and not of an earlier one of its name.
    var wasDiffering: Bool {
        guard let previous = self.previous, let id = self.id, previous.id == String(id, radix: 16) else { return false }
        return previous.isReportedDifferent
    }
}
