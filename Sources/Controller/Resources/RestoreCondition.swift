internal import Platform

/// A condition of an `EtcdRestore`, for `kubectl wait`, Helm and Flux. It is derived from the phase whenever the status is
/// encoded, so the two cannot disagree. It has no `observedGeneration`: a restore runs once, whatever is edited afterwards.
struct RestoreCondition: Fielded {
    var type = ""
    var status = Condition.Status.unknown
    var reason = ""
    var message = ""
    var lastTransitionTime: Timestamp?

    static var blank: RestoreCondition { RestoreCondition() }

    mutating func fields(_ list: inout Fields) {
        list.field("type", &self.type, .text, "Ready, Reconciling or Stalled.", .required)
        list.field("status", &self.status, .choice(unknown: .unknown), "True, False or Unknown.", .required)
        list.field("reason", &self.reason, .text, "The phase, or why the restore failed.")
        list.field("message", &self.message, .text, "A description of the state, and what to do about it.")
        list.field("lastTransitionTime", &self.lastTransitionTime, .timestamp, "When the restore finished, if it has.")
    }
}

extension EtcdRestoreStatus {
    /// `Ready`, with `Reconciling` until the restore finishes and `Stalled` if it failed, as kstatus expects them.
    var conditions: [RestoreCondition] {
        let reason = self.phase == .failed && !self.reason.isEmpty ? self.reason : self.phase.rawValue
        let values: [(String, Condition.Status)] =
            switch self.phase {
            case .succeeded: [("Ready", .true)]
            case .failed: [("Ready", .false), ("Stalled", .true)]
            default: [("Ready", .false), ("Reconciling", .true)]
            }
        return values.map {
            RestoreCondition(type: $0, status: $1, reason: reason, message: self.message, lastTransitionTime: self.completedAt)
        }
    }
}
