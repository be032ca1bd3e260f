internal import Platform

/// An entry of the catalogue of everything that can be wrong with a cluster, and the only place that has its severity, title
/// and remedy.
///
/// A problem is either a value of a condition, or a finding about the backups, which a condition may display. Rules and
/// detectors only say that it is there, and what they saw. The findings and their conditions, the troubles that `get`,
/// `describe` and the dashboard show, `quorate check`, the alerts and `docs/reference/conditions.md` are views of ``all``.
package struct Problem: Sendable {
    typealias Predicate = @Sendable (EtcdCluster, Condition) -> Bool
    typealias Onset = @Sendable (EtcdCluster, Condition) -> Timestamp?
    typealias Advice = @Sendable (EtcdCluster) -> Remedy

    /// The value of a condition that displays a problem. Many findings share one.
    package struct Display: Sendable {
        package let condition: ConditionKind
        package let status: Condition.Status
        /// In a few words, for the column TROUBLE; nil if this value of the condition is not a trouble.
        package let title: String?
        /// Whether it is a trouble in this cluster now. It is not if it is expected, or if another problem is its cause.
        let applies: Predicate
        /// From when on it is a trouble, because the controller fixes much before that; nil for at once.
        let begins: Onset

        init(
            _ condition: ConditionKind, _ status: Condition.Status, _ title: String?,
            when applies: @escaping Predicate = { _, _ in true }, from begins: @escaping Onset = { _, _ in nil }
        ) {
            self.condition = condition
            self.status = status
            self.title = title
            self.applies = applies
            self.begins = begins
        }
    }

    /// The alert that a value of a condition raises. The metric of conditions has no reason, so the problems with the same
    /// value share an alert, which is as severe as the worst of them.
    package struct Alerting: Sendable, Hashable {
        package let name: String
        /// How long the condition must hold.
        package let minutes: Int
        /// Nil for the meaning of its only problem.
        package let summary: String?
        /// Unlike a remedy, it fits every cluster.
        package let advice: String

        init(_ name: String, minutes: Int, summary: String? = nil, advice: String) {
            self.name = name
            self.minutes = minutes
            self.summary = summary
            self.advice = advice
        }
    }

    /// Nil for a finding that no condition displays.
    package let display: Display?
    /// A finding has exactly one.
    package let reasons: [ConditionReason]
    /// Whether it also stands for the reasons that no entry with the same value of the condition names, such as those of a
    /// later version.
    package let coversOtherReasons: Bool
    package let isFinding: Bool
    package let severity: Severity
    /// What is wrong, in Markdown for the reference. Links are relative to `docs/reference`.
    package let meaning: String
    /// Nil for a finding, because the alerts select those by their severity.
    package let alert: Alerting?
    let remedy: Advice

    /// A value of a condition.
    /// - Parameter reasons: Empty for all that no other entry names.
    init(
        _ display: Display, reasons: [ConditionReason] = [], _ severity: Severity, meaning: String, alert: Alerting?,
        remedy: @escaping Advice = { _ in Remedy() }
    ) {
        self.display = display
        self.reasons = reasons
        self.coversOtherReasons = reasons.isEmpty
        self.isFinding = false
        self.severity = severity
        self.meaning = meaning
        self.alert = alert
        self.remedy = remedy
    }

    /// A finding about the backups.
    /// - Parameter reason: It is a metric label, so it must not come from outside input.
    init(
        finding reason: ConditionReason, _ severity: Severity, in display: Display? = nil, coversOtherReasons: Bool = false,
        meaning: String, remedy: @escaping Advice = { _ in Remedy() }
    ) {
        self.display = display
        self.reasons = [reason]
        self.coversOtherReasons = coversOtherReasons
        self.isFinding = true
        self.severity = severity
        self.meaning = meaning
        self.alert = nil
        self.remedy = remedy
    }

    /// A finding with the same reason and meaning, for circumstances in which it matters more or less, or to another condition.
    func variant(_ severity: Severity, in display: Display? = nil, remedy: @escaping Advice = { _ in Remedy() }) -> Problem {
        Problem(finding: self.reason, severity, in: display, meaning: self.meaning, remedy: remedy)
    }

    /// The reason of a finding.
    package var reason: ConditionReason { self.reasons.first ?? "" }
}

extension Problem {
    /// The catalogue, in the order in which troubles are listed: what stops the service first, and a cause before its effects.
    /// What is not here is no trouble, so a condition that a later version adds alarms nobody.
    package static let all: [Problem] = [
        [Self.secondClusterServes, Self.restoreIncomplete], Self.ofService, [Self.rolledBack], Self.ofMembers, Self.ofStore,
        Self.ofSnapshots, Self.ofArchive, Self.ofEncryption,
        Self.ofExternalClusters, Self.ofVerification, Self.ofCopies, Self.ofSafeguards, Self.ofSchedules, Self.ofSpecs,
        Self.ofMeasurements, Self.ofRetention, Self.ofSites,
    ].flatMap(\.self)

    /// An entry, and its place in ``all``.
    typealias Ranked = (offset: Int, element: Problem)

    private static let byCondition: [ConditionKind?: [Ranked]] = Dictionary(grouping: Self.all.enumerated()) {
        $0.element.display?.condition
    }

    /// Those of a condition's entries that name the reason, or else those that cover other reasons.
    static func entries(
        of condition: ConditionKind?, for reason: ConditionReason, where isIncluded: (Problem) -> Bool
    ) -> [Ranked] {
        let candidates = (Self.byCondition[condition] ?? []).filter { isIncluded($0.element) }
        let named = candidates.filter { $0.element.reasons.contains(reason) }
        return named.isEmpty ? candidates.filter { $0.element.coversOtherReasons } : named
    }

    /// A trouble that begins when its condition has had its status for so long.
    static func after(seconds: Int) -> Onset { { _, condition in condition.lastTransitionTime + .seconds(seconds) } }

    /// A remedy that is the same for every cluster.
    static func advise(_ advice: String, command: String? = nil) -> Advice { { _ in Remedy(advice, command: command) } }

    /// A remedy whose command is `quorate VERB NAME`.
    static func advise(_ advice: String, quorate verb: String) -> Advice { { $0.remedy(advice, quorate: verb) } }
}

/// What the entries ask of a cluster.
extension EtcdCluster {
    var isNew: Bool { self.spec.external == nil && [.pending, .creating].contains(self.status.phase) }
    var isChanging: Bool { self.status.operation != nil || self.isNew }
    var isRestoring: Bool { self.status.operation?.type == .restore }

    func remedy(_ advice: String, quorate verb: String) -> Remedy {
        Remedy(advice, command: "quorate \(verb) \(self.metadata.name)")
    }
}
