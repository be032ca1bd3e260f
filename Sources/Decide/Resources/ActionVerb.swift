/// How the `action` of a ``BlockedAction`` or a ``PlanStep`` begins, for the actions that programs look for. The status and the
/// API have only that text, a verb and then its object, and this is the only place that takes it apart.
package enum ActionVerb: String, Sendable, CaseIterable {
    case everything = "Everything"
    case bootstrap = "Bootstrap"
    case provision = "Provision"
    case start = "Start"
    case restart = "Restart"
    case stop = "Stop"
    case changeMembers = "Change members"
    case addMember = "AddMember"
    case addLearner = "AddLearner"
    case promote = "Promote"
    case replace = "Replace"
    case move = "Move"
    case removeMember = "RemoveMember"
    case updatePeerURL = "UpdatePeerURL"
    case issueCertificates = "IssueCertificates"
    case takeOver = "Take over"
    case snapshot = "Snapshot"
    case hibernate = "Hibernate"
    case wake = "Wake"
    case release = "Release"
    case delete = "Delete"

    /// Nil for any other action.
    package init?(of action: String) {
        guard let verb = Self.allCases.first(where: { action == $0.rawValue || action.hasPrefix("\($0.rawValue) ") }) else {
            return nil
        }
        self = verb
    }
}

extension BlockedAction {
    /// Whether the action is the verb alone, without an object.
    package func isFor(_ verb: ActionVerb) -> Bool { self.action == verb.rawValue }
}

extension PlanStep {
    /// The member that the step restarts; nil if it does something else.
    package var restartedMember: String? {
        guard ActionVerb(of: self.action) == .restart else { return nil }
        return self.action.split(separator: " ").dropFirst().first.map(String.init)
    }
}
