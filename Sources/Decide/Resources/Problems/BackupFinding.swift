/// A ``Problem`` that the controller has found in a cluster's backups, as the status has it. Whatever reports on backups
/// displays these, and decides by their severity, never by their reason.
package struct BackupFinding: Sendable, Hashable {
    package var severity: Severity
    package var reason: ConditionReason
    package var message: String
    /// The type of the condition that displays it; nil if none does.
    package var condition: String?
    /// The name of the copy that it concerns; nil for the first store.
    package var copy: String?
    /// Whether the snapshots and the recovery window that the status remembers cannot be found in the first store now.
    package var preventsRestore = false

    package init(_ problem: Problem, _ message: String, copy: String? = nil) {
        self.init(problem.severity, problem.reason, message, condition: problem.display?.condition, copy: copy)
    }

    /// The finding of a copy that is not ready. Its status may have a reason that this version does not know.
    package init(unready copy: BackupCopyStatus) {
        let entries = Problem.entries(of: .backupCopiesReady, for: copy.reason) { $0.display?.status == copy.ready }
        self.init(entries.first?.element ?? .copyCatchingUp, copy.message, copy: copy.name)
        self.reason = copy.reason
    }

    /// Any finding, as a status may have it. The controller's own come from the catalogue.
    package init(
        _ severity: Severity, _ reason: ConditionReason, _ message: String, condition: ConditionKind? = nil, copy: String? = nil
    ) {
        self.severity = severity
        self.reason = reason
        self.message = message
        self.condition = condition?.rawValue
        self.copy = copy
    }

    /// Nil also for a condition that this version does not know.
    package var conditionKind: ConditionKind? { self.condition.flatMap(ConditionKind.init) }

    /// Its entry in the catalogue, or the one that covers it; nil if this version has neither.
    var problem: Problem? {
        Problem.entries(of: self.conditionKind, for: self.reason) { $0.isFinding && $0.severity == self.severity }
            .first?.element
    }

    /// The status that its condition has while it displays the finding.
    package var conditionStatus: Condition.Status { self.problem?.display?.status ?? .unknown }

    /// The message, after the name of its copy.
    package var text: String { self.copy.map { "\($0): \(self.message)" } ?? self.message }
}

extension BackupFinding: Fielded {
    package static var blank: BackupFinding { BackupFinding(.unknown, "", "") }

    package mutating func fields(_ list: inout Fields) {
        list.field(
            "severity", &self.severity, .choice(unknown: .unknown),
            "The severity of the finding: Critical, Unknown, Warning or Info.", .required)
        list.field("reason", &self.reason, .reason, "The kind of finding, in CamelCase.")
        list.field("message", &self.message, .text, "A description of the finding for people.")
        list.field("condition", &self.condition, .text, "The type of the condition that also reports the finding.")
        list.field("copy", &self.copy, .text, "The name of the backup copy that the finding concerns.")
        list.field(
            "preventsRestore", &self.preventsRestore, .bool,
            "Whether the backups that the status names cannot be found in the first store now.",
            isOmitted: !self.preventsRestore)
    }
}
