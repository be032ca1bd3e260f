package import Platform

/// What `kubectl wait`, Helm, Flux and Argo CD should conclude about an object.
package struct Readiness: Sendable, Hashable {
    /// The one condition that is True. kstatus takes an object that is neither `Reconciling` nor `Stalled` for ready.
    package enum State: Sendable {
        case ready, reconciling, stalled

        var kind: ConditionKind { self == .ready ? .ready : self == .stalled ? .stalled : .reconciling }
    }

    package var state: State
    package var reason: String
    package var message: String
    /// When the object entered the state, if that is recorded.
    package var since: Timestamp?

    package init(_ state: State, _ reason: String, _ message: String, since: Timestamp? = nil) {
        self.state = state
        self.reason = reason
        self.message = message
        self.since = since
    }
}

/// A resource whose `observedGeneration` and conditions are computed from its current spec and status whenever it is encoded.
/// No writer can forget them, and they cannot disagree with the phase. A cluster's conditions are observed instead.
package protocol ReadinessReporting: Resource {
    associatedtype Status: Fielded & Equatable

    var status: Status { get set }
    /// It must not be ready because of a result that belongs to an earlier spec.
    var readiness: Readiness { get }
    /// The name of the cluster that it has yet to run on; nil once it has started or finished.
    var awaitedCluster: String? { get }
}

extension ReadinessReporting {
    /// The encoded status, with an obstacle that the object itself does not show.
    package func statusDocument(obstacle: Readiness?) -> Node {
        var fields = self.reportedStatus(obstacle ?? self.readiness).written.mapping ?? [:]
        // A result is not overwritten, because the status is read back after a restart.
        if let obstacle, (fields["message"]?.string ?? "").isEmpty { fields["message"] = .string(obstacle.message) }
        return .mapping(fields)
    }

    mutating func statusField(_ list: inout Fields, _ note: String) {
        var reported = self.reportedStatus(self.readiness)
        list.observed("status", &reported, .object, note)
        self.status = reported.status
    }

    private func reportedStatus(_ accepted: Readiness) -> ReportedStatus<Status> {
        let generation = self.metadata.generation
        // A manifest that was never stored has no state.
        guard generation != 0 || self.status != .blank else { return .blank }
        let refusal = self.metadata.annotations[SpecRefusal.annotation]
        let readiness = refusal.map { Readiness(.stalled, ConditionReason.specRefused.rawValue, $0) } ?? accepted
        let types: [Readiness.State] = readiness.state == .ready ? [.ready] : [.ready, readiness.state]
        let conditions = types.map {
            DerivedCondition(
                type: $0.kind.rawValue, status: $0 == readiness.state ? .true : .false, reason: readiness.reason,
                message: readiness.message, observedGeneration: generation,
                lastTransitionTime: readiness.since ?? self.metadata.creationTimestamp)
        }
        return ReportedStatus(status: self.status, observedGeneration: generation, conditions: conditions)
    }
}

/// The encoded form of the status of a ``ReadinessReporting`` resource.
struct ReportedStatus<Status: Fielded>: Fielded {
    var status: Status
    var observedGeneration: Int64 = 0
    var conditions: [DerivedCondition] = []

    static var blank: Self { Self(status: .blank) }

    mutating func fields(_ list: inout Fields) {
        self.status.fields(&list)
        let isOmitted = self.conditions.isEmpty
        list.field(
            "observedGeneration", &self.observedGeneration, .integer, "The generation that the conditions describe.",
            isOmitted: isOmitted)
        list.field(
            "conditions", &self.conditions, .list(of: .object),
            "Ready, and while that is False, Reconciling if waiting may help or Stalled if you must act.", isOmitted: isOmitted)
    }
}

/// Unlike a ``Condition``, it may have no transition time.
struct DerivedCondition: DefaultFielded {
    var type = ""
    var status = Condition.Status.unknown
    var reason = ""
    var message = ""
    var observedGeneration: Int64 = 0
    var lastTransitionTime: Timestamp?

    mutating func fields(_ list: inout Fields) {
        list.field("type", &self.type, .text, "Ready, Reconciling or Stalled.", .required)
        list.field("status", &self.status, .choice(unknown: .unknown), "True, False or Unknown.", .required)
        list.field("reason", &self.reason, .text, "The phase, or a more specific reason, in CamelCase.")
        list.field("message", &self.message, .text, "A description of the state, and what to do about it.")
        list.field("observedGeneration", &self.observedGeneration, .integer, "The generation that the condition is based on.")
        list.field(
            "lastTransitionTime", &self.lastTransitionTime, .timestamp,
            "When the state began, if that is recorded, and otherwise when the object was created.")
    }
}
