/// How bad a ``Problem`` is, the most severe first. It decides the colour of a trouble, the result of `quorate check`, whether
/// the heartbeat is sent, and the severity of the alert.
package enum Severity: String, Sendable, CaseIterable {
    /// Clients are not served, data is at risk, or something that the spec asks of the backups does not work.
    case critical = "Critical"
    /// It cannot be determined whether the backups work.
    case unknown = "Unknown"
    /// Clients are served and the latest data can be restored, but someone should act.
    case warning = "Warning"
    case info = "Info"

    /// Whether a person is needed now: the alert is critical and, for a finding, `quorate check` fails and the heartbeat stops.
    package var isFailure: Bool { self == .critical || self == .unknown }
}
