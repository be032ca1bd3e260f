package import Platform

extension UndeleteRequest: Fielded, Documented {
    package static var blank: UndeleteRequest { UndeleteRequest(prefix: "") }

    package mutating func fields(_ list: inout Fields) {
        // Without it a typing error would ask for all keys.
        list.field("prefix", &self.prefix, .text, "Keys with this prefix; \"\" for all keys.", .required)
        list.field("target", &self.target, .target, "The point in time at which they existed.")
        list.field("from", &self.from, .text, "A snapshot.")
        list.field("endedLeases", &self.takesEndedLeases, .bool, "Whether to restore keys whose lease has expired.")
        list.field(
            "deletedUntil", &self.deletedUntil, .integer(1...Int64.max),
            "Keys that were deleted after this revision are not restored.")
        list.field(
            "skippedChecks", &self.skippedChecks, .list(of: .text), "Checks of Kubernetes objects that are not applied.",
            isOmitted: self.skippedChecks.isEmpty)
        list.field("approved", &self.isApproved, .bool, "Whether to write.")
        list.field("list", &self.list, .text, "The list that was approved.")
    }

    package var document: Node { self.written }
    package init(document: Node, file: String) throws(SpecErrors) { self = try Self.read(stored: document, file: file) }
}

extension UndeleteEvent: Fielded, Documented {
    package static var blank: UndeleteEvent { UndeleteEvent() }

    package mutating func fields(_ list: inout Fields) {
        list.acceptUnknownFromStore()
        list.field("progress", &self.progress, .object, "")
        list.field("note", &self.note, .text, "")
        list.field("key", &self.key, .object, "")
        list.field("findings", &self.findings, .object, "")
        list.field("result", &self.result, .object, "")
        list.field("failure", &self.failure, .object, "")
    }

    package var document: Node { self.written }
    package init(document: Node, file: String) throws(SpecErrors) { self = try Self.read(stored: document, file: file) }
}

extension UndeleteProgress: Fielded {
    package static var blank: UndeleteProgress { UndeleteProgress(phase: "", done: 0, total: 0) }

    package mutating func fields(_ list: inout Fields) {
        list.field("phase", &self.phase, .text, "")
        list.field("done", &self.done, .integer, "")
        list.field("total", &self.total, .integer, "")
    }
}

extension UndeleteFailure: Fielded {
    package static var blank: UndeleteFailure { UndeleteFailure(message: "", isRefusal: false) }

    package mutating func fields(_ list: inout Fields) {
        list.field("message", &self.message, .text, "")
        list.field("refused", &self.isRefusal, .bool, "")
    }
}

extension UndeleteKey: Fielded {
    package static var blank: UndeleteKey { UndeleteKey(key: "", fate: .comesBack, size: 0, revision: 0) }

    package mutating func fields(_ list: inout Fields) {
        list.field("key", &self.key, .text, "", .required)
        list.field("fate", &self.fate, .choice, "", .required)
        list.field("size", &self.size, .integer, "")
        list.field("revision", &self.revision, .integer, "")
        list.field("deletedAt", &self.deletedAt, .integer, "")
        list.field("hadEndedLease", &self.hadEndedLease, .bool, "", isOmitted: !self.hadEndedLease)
        list.field("reason", &self.reason, .text, "")
    }
}

extension UndeleteFindings: Fielded {
    package static var blank: UndeleteFindings { UndeleteFindings(revision: 0, seenRevision: 0, list: "") }

    package mutating func fields(_ list: inout Fields) {
        list.field("revision", &self.revision, .integer, "")
        list.field("reasons", &self.reasons, .list(of: .text), "")
        list.field("warnings", &self.warnings, .list(of: .text), "", isOmitted: self.warnings.isEmpty)
        list.field("seenRevision", &self.seenRevision, .integer, "")
        list.field("list", &self.list, .text, "", .required)
        list.field("changed", &self.changed, .integer, "")
        list.field("new", &self.new, .integer, "")
        list.field("deletedBefore", &self.deletedBefore, .integer, "")
        list.field("lastDeletedBefore", &self.lastDeletedBefore, .integer, "")
    }
}

extension UndeleteResult: DefaultFielded {
    package mutating func fields(_ list: inout Fields) {
        list.field("back", &self.back, .integer, "")
        list.field("changedMeanwhile", &self.changedMeanwhile, .integer, "")
        list.field("failed", &self.failed, .integer, "")
        list.field("untried", &self.untried, .integer, "")
        list.field("stopped", &self.stopped, .text, "")
    }
}
