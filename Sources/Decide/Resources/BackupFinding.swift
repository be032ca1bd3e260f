/// One result of the controller's assessment of a cluster's backups. Whatever reports on backups displays these, and decides by
/// their severity, never by their reason.
package struct BackupFinding: Sendable, Hashable {
    package enum Severity: String, Sendable, CaseIterable {
        /// Something that the spec asks for does not work.
        case critical = "Critical"
        /// It cannot be determined whether it works.
        case unknown = "Unknown"
        /// The latest data can be restored, but someone should act.
        case warning = "Warning"
        case info = "Info"

        /// Whether `quorate check` fails, the heartbeat stops, and the alert is critical.
        package var isFailure: Bool { self == .critical || self == .unknown }
    }

    package var severity: Severity
    /// One word in CamelCase. It is a metric label, so it must not come from outside input.
    package var reason: String
    package var message: String
    /// The type of the condition that displays it; nil if none does.
    package var condition: String?
    /// The name of the copy that it concerns; nil for the first store.
    package var copy: String?
    /// Whether the snapshots and the recovery window that the status remembers cannot be found in the first store now.
    package var preventsRestore = false

    package init(
        _ severity: Severity, _ reason: String, _ message: String, condition: ConditionKind? = nil, copy: String? = nil
    ) {
        self.severity = severity
        self.reason = reason
        self.message = message
        self.condition = condition?.rawValue
        self.copy = copy
    }

    /// Nil also for a condition that this version does not know.
    package var conditionKind: ConditionKind? {
        get { self.condition.flatMap(ConditionKind.init) }
        set { self.condition = newValue?.rawValue }
    }

    /// The message, after the name of its copy.
    package var text: String { self.copy.map { "\($0): \(self.message)" } ?? self.message }
}

extension BackupFinding: Fielded {
    package static var blank: BackupFinding { BackupFinding(.unknown, "", "") }

    package mutating func fields(_ list: inout Fields) {
        list.field(
            "severity", &self.severity, .choice(unknown: .unknown),
            "The severity of the finding: Critical, Unknown, Warning or Info.", .required)
        list.field("reason", &self.reason, .text, "The kind of finding, in CamelCase.")
        list.field("message", &self.message, .text, "A description of the finding for people.")
        list.field("condition", &self.condition, .text, "The type of the condition that also reports the finding.")
        list.field("copy", &self.copy, .text, "The name of the backup copy that the finding concerns.")
        list.field(
            "preventsRestore", &self.preventsRestore, .bool,
            "Whether the backups that the status names cannot be found in the first store now.",
            isOmitted: !self.preventsRestore)
    }
}
