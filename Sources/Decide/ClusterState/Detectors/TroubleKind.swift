package import Platform
package import Resources

/// Detects one problem that members can have: a condition of the cluster's status, which is True while the problem is there.
/// Its title, severity and alert are those of that condition's ``Problem``.
package struct TroubleKind: Sendable {
    /// The condition's type. `docs/guides/troubleshooting.md` has a part with this name in lower case.
    package var type: String
    package let kind: ConditionKind
    /// Finds the trouble; nil where there is none. Pure.
    package var detect: @Sendable (TroubleInput) -> FoundTrouble?
    /// What is known of each member that has figures: where nothing is, neither is whether there is a trouble.
    package let readings: @Sendable (TroubleInput) -> [Reading]

    /// - Parameters:
    ///   - read: What it is found by, of one member.
    ///   - judge: Finds it in what was read.
    init(
        _ kind: ConditionKind, read: @escaping @Sendable (MetricsHistory) -> Reading,
        judge: @escaping @Sendable (TroubleView) -> FoundTrouble?
    ) {
        self.kind = kind
        self.type = kind.rawValue
        self.readings = { input in input.current.map { read($0.history) } }
        self.detect = { input in judge(TroubleView(kind, input, read)) }
    }

    init(
        _ kind: ConditionKind, readings: @escaping @Sendable (TroubleInput) -> [Reading],
        detect: @escaping @Sendable (TroubleInput) -> FoundTrouble?
    ) {
        self.kind = kind
        self.type = kind.rawValue
        self.readings = readings
        self.detect = detect
    }
}

/// What troubles are found in.
package struct TroubleInput: Sendable {
    /// By the member's name.
    package var histories: [String: MetricsHistory]
    /// With the conditions as they were: a trouble that was there ends with a margin.
    package var cluster: EtcdCluster
    package var now: Timestamp
    /// What the comparisons of members' data have shown.
    package var data = DataCheck()
    /// When the controller transferred leadership. Members count that as a leader change, too.
    package var leaderTransfers: [Timestamp] = []

    package init(histories: [String: MetricsHistory], cluster: EtcdCluster, now: Timestamp) {
        self.histories = histories
        self.cluster = cluster
        self.now = now
    }

    /// How old figures may be. Those of a member that is silent say nothing of it.
    package static let timeout: Duration = .seconds(120)

    /// The histories that reach up to now, sorted by the member's name.
    package var current: [(member: String, history: MetricsHistory)] {
        let current = self.histories.filter { _, history in
            history.latest.map { self.now - $0.time < Self.timeout } ?? false
        }
        return current.map { ($0.key, $0.value) }.sorted { $0.member.naturallyPrecedes($1.member) }
    }
}

/// A trouble that was found.
package struct FoundTrouble: Sendable, Hashable {
    package var reason: ConditionReason
    /// What was measured, the likely cause, and the next step.
    package var message: String
    /// The members that have it, sorted by name; empty where it is the cluster's.
    package var members: [String]
    /// The figure of the worst of them, in seconds, bytes, as a share or a count.
    package var value: Double

    package init(reason: ConditionReason, message: String, members: [String], value: Double) {
        self.reason = reason
        self.message = message
        self.members = members
        self.value = value
    }
}

extension TroubleKind {
    /// Every kind, in the order of the status.
    package static let all: [TroubleKind] = [
        .slowLog, .slowCommits, .slowNetwork, .leaderUnstable, .overloaded, .largeDatabase, .fragmented, .diskFilling,
        .logGrowing, .memberDiffers,
    ]
}

/// An input as one kind sees it.
struct TroubleView {
    let input: TroubleInput
    /// Whether the trouble was there before. It begins once a figure has been too high for minutes, and ends once that has been
    /// lower by a margin for as long.
    let wasTrue: Bool
    /// What was read of each member that it is known of, sorted by name.
    let values: [MemberValue]

    struct MemberValue: Hashable {
        var member: String
        var value: Double
    }

    init(_ kind: ConditionKind, _ input: TroubleInput, _ read: (MetricsHistory) -> Reading) {
        self.input = input
        self.wasTrue = input.cluster.status.conditions.has(kind, .true)
        self.values = Self.values(of: input, wasTrue: self.wasTrue, read)
    }

    /// What the limits of a trouble are multiplied with.
    var margin: Double { self.wasTrue ? 0.7 : 1 }

    /// The same of other figures.
    func values(_ read: (MetricsHistory) -> Reading) -> [MemberValue] {
        Self.values(of: self.input, wasTrue: self.wasTrue, read)
    }

    private static func values(
        of input: TroubleInput, wasTrue: Bool, _ read: (MetricsHistory) -> Reading
    ) -> [MemberValue] {
        input.current.compactMap { member, history in
            guard case .held(let low, let high) = read(history) else { return nil }
            return MemberValue(member: member, value: wasTrue ? high : low)
        }
    }
}

extension [TroubleView.MemberValue] {
    package var names: [String] { self.map(\.member) }

    /// The first of those with the highest value.
    var worst: TroubleView.MemberValue? {
        self.reduce(nil) { worst, next in worst.map { $0.value >= next.value ? $0 : next } ?? next }
    }

    /// The one in the middle, the lower of two; nil where there are none.
    var median: Double? {
        let sorted = self.map(\.value).sorted()
        return sorted.isEmpty ? nil : sorted[(sorted.count - 1) / 2]
    }
}

/// What there is to say of one kind of trouble.
package struct TroubleVerdict: Hashable {
    package var status: Condition.Status
    package var reason: ConditionReason
    package var message: String
}

extension TroubleKind {
    /// - Parameter isNew: Whether the controller has looked for so short a time that what was known before still counts.
    package func verdict(_ input: TroubleInput, _ before: Condition?, isNew: Bool) -> TroubleVerdict {
        if let found = self.detect(input) {
            return TroubleVerdict(status: .true, reason: found.reason, message: found.message)
        }
        // That is never a pass, whatever was known before.
        let isRemembered = isNew && before?.status == .true
        if self.kind == .memberDiffers, let failure = input.data.last?.failure, !isRemembered {
            return TroubleVerdict(
                status: .unknown, reason: "NotCompared", message: "The members' data was not compared: \(failure).")
        }
        let readings = self.readings(input)
        let isKnown = readings.contains(where: \.isHeld)
        // After a restart its member has to be measured anew: until then it is as it was.
        let isMeasured = isKnown && !(before?.status == .true && readings.contains(.early))
        if let before, before.status != .unknown, !isMeasured, isNew || readings.contains(.early) {
            return TroubleVerdict(status: before.status, reason: before.reason, message: before.message)
        }
        if isKnown { return TroubleVerdict(status: .false, reason: "NotFound", message: "") }
        return readings.contains(.early) || isNew
            ? TroubleVerdict(
                status: .unknown, reason: .measuring, message: "Not enough measurements yet. This takes a few minutes.")
            : TroubleVerdict(
                status: .unknown, reason: "NoFigures", message: "No member reports the metrics that this check needs.")
    }
}
