internal import Platform
internal import YAML

extension ObjectMeta: Fielded {
    package static var blank: ObjectMeta { ObjectMeta(name: "") }

    package mutating func fields(_ list: inout Fields) {
        list.acceptUnknownFromStore()
        list.field("name", &self.name, .label, "Lower-case letters, digits and -, at most 63.", .required)
        list.field("namespace", &self.namespace, .label, "Keeps names apart; default when left out.")
        list.observed("uid", &self.uid, .text, "Given at creation, never reused.", isOmitted: self.uid.isEmpty)
        list.observed(
            "resourceVersion", &self.resourceVersion, .text,
            "The version of the object. A change that names a different version is refused.",
            isOmitted: self.resourceVersion.isEmpty)
        list.observed(
            "generation", &self.generation, .integer, "Rises by one whenever the spec changes.", isOmitted: self.generation == 0
        )
        list.observed("creationTimestamp", &self.creationTimestamp, .timestamp, "When the object was created.")
        list.observed(
            "deletionTimestamp", &self.deletionTimestamp, .timestamp,
            "When its deletion was asked for; it goes once its finalizers are done.")
        list.observed(
            "finalizers", &self.finalizers, .list(of: .text), "What must be done before it goes.",
            isOmitted: self.finalizers.isEmpty)
        list.field(
            "labels", &self.labels, .map(of: .labelValue, key: labelKeyComplaint), "Words of the owner, to select objects by.",
            isOmitted: self.labels.isEmpty)
        list.field(
            "annotations", &self.annotations, .map(of: .text, key: labelKeyComplaint), "Notes of the owner and of tools.",
            isOmitted: self.annotations.isEmpty)
        list.observed(
            "managedFields", &self.managedFields, .list(of: .anyObject),
            "Who applied which fields; begins with the first server-side apply.", isOmitted: self.managedFields.isEmpty)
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
        list.field("type", &self.type, .text, "The aspect: Available, Quorate, BackupReady and so on.", .required)
        list.field("status", &self.status, .choice(unknown: .unknown), "True, False or Unknown.", .required)
        list.field("reason", &self.reason, .text, "Why the status is so, as one word in CamelCase.")
        list.field("message", &self.message, .text, "What a person should know or do.")
        list.field("observedGeneration", &self.observedGeneration, .integer, "The generation that was judged.")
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
