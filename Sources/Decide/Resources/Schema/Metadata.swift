internal import Platform

extension ObjectMeta: Fielded {
    package static var blank: ObjectMeta { ObjectMeta(name: "") }

    package mutating func fields(_ list: inout Fields) {
        list.acceptUnknownFromStore()
        list.field("name", &self.name, .label, "At most 63 lower-case letters, digits and hyphens.", .required)
        list.field("namespace", &self.namespace, .label, "The namespace of the object.")
        list.observed("uid", &self.uid, .text, "Assigned at creation, and never reused.", isOmitted: self.uid.isEmpty)
        list.observed(
            "resourceVersion", &self.resourceVersion, .text,
            "The version of the object. A change that names a different version is refused.",
            isOmitted: self.resourceVersion.isEmpty)
        list.observed(
            "generation", &self.generation, .integer, "Incremented whenever the spec changes.", isOmitted: self.generation == 0
        )
        list.observed("creationTimestamp", &self.creationTimestamp, .timestamp, "When the object was created.")
        list.observed(
            "deletionTimestamp", &self.deletionTimestamp, .timestamp,
            "When its deletion was requested. It is removed once its finalizers have completed.")
        list.observed(
            "finalizers", &self.finalizers, .list(of: .text), "What must complete before the object is removed.",
            isOmitted: self.finalizers.isEmpty)
        list.field(
            "labels", &self.labels, .map(of: .labelValue, key: labelKeyComplaint), "Labels, to select objects by.",
            isOmitted: self.labels.isEmpty)
        list.field(
            "annotations", &self.annotations, .map(of: .text, key: labelKeyComplaint),
            "Arbitrary metadata for users and tools.",
            isOmitted: self.annotations.isEmpty)
        list.observed(
            "managedFields", &self.managedFields, .list(of: .anyObject),
            "Which manager applied which fields. Tracked from the first server-side apply.",
            isOmitted: self.managedFields.isEmpty)
        list.ignored("ownerReferences", "generateName", "selfLink", "deletionGracePeriodSeconds")
    }
}

extension Format where Value == Node {
    /// A mapping that is kept as it is.
    fileprivate static var anyObject: Format {
        Format(schema: ["type": "object"]) { node, reading in
            node.mapping == nil ? reading.refuse(node, "must be a mapping") : node
        } write: {
            $0
        }
    }
}

extension Condition: Fielded {
    package static var blank: Condition {
        Condition(
            type: "", status: .unknown, reason: "", message: "", observedGeneration: 0,
            lastTransitionTime: .init(nanoseconds: 0))
    }

    package mutating func fields(_ list: inout Fields) {
        list.field(
            "type", &self.type, .text, "The type of the condition, such as Available, Quorate or BackupReady.", .required)
        list.field("status", &self.status, .choice(unknown: .unknown), "True, False or Unknown.", .required)
        list.field("reason", &self.reason, .reason, "The reason for the status, in CamelCase.")
        list.field("message", &self.message, .text, "A description of the state, and what to do about it.")
        list.field("observedGeneration", &self.observedGeneration, .integer, "The generation that the condition is based on.")
        list.field("lastTransitionTime", &self.lastTransitionTime, .timestamp, "When the status last changed.")
    }
}

extension Event: Fielded {
    package static var blank: Event {
        Event(regarding: "", type: .normal, reason: "", message: "", time: .init(nanoseconds: 0))
    }

    package mutating func fields(_ list: inout Fields) {
        list.constant("apiVersion", apiVersion)
        list.constant("kind", "Event")
        list.acceptUnknownFromStore()
        list.field("regarding", &self.regarding, .text, "", .required)
        list.field("uid", &self.uid, .text, "", isOmitted: self.uid.isEmpty)
        list.field("type", &self.type, .choice(unknown: .normal), "", .required)
        list.field("reason", &self.reason, .text, "", .required)
        list.field("message", &self.message, .text, "")
        list.field("firstSeen", &self.firstSeen, .timestamp, "", .required)
        list.field("lastSeen", &self.lastSeen, .timestamp, "", .required)
        list.field("count", &self.count, .integer(0...Int.max), "")
    }
}

extension Plan: Fielded {
    package static var blank: Plan { Plan(steps: [], blocked: [], summary: "") }

    package mutating func fields(_ list: inout Fields) {
        list.acceptUnknownFromStore()
        list.field("summary", &self.summary, .text, "")
        list.field("steps", &self.steps, .list(of: .object), "")
        list.field("blocked", &self.blocked, .list(of: .object), "")
        list.field("notes", &self.notes, .list(of: .text), "", isOmitted: self.notes.isEmpty)
        list.field("pendingRemovals", &self.pendingRemovals, .list(of: .object), "", isOmitted: self.pendingRemovals.isEmpty)
    }
}

extension PlanStep: Fielded {
    package static var blank: PlanStep { PlanStep(action: "", why: "", risk: .none, toleranceBefore: 0, toleranceAfter: 0) }

    package mutating func fields(_ list: inout Fields) {
        list.field("action", &self.action, .text, "", .required)
        list.field("why", &self.why, .text, "")
        list.field("risk", &self.risk, .choice, "", .required)
        list.field("toleranceBefore", &self.toleranceBefore, .integer, "")
        list.field("toleranceAfter", &self.toleranceAfter, .integer, "")
    }
}
