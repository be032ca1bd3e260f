package import Platform

/// A compaction or defragmentation that is requested with an annotation on the cluster. Each new value is a new request.
///
/// The value is an ID and the task: `ID defragment`, `ID compact`, or `ID compact 1000` to keep that many revisions.
package struct MaintenanceRequest: Sendable, Hashable {
    package enum Task: Sendable, Hashable {
        case compact(keeping: Int64)
        case defragment
    }

    package static let annotation = "requests.quorate.dev/maintenance"

    /// Any word. If it is a time, the request expires, so that it does not run again when an old object is restored.
    package var id: String
    package var task: Task

    package init(_ task: Task, at now: Timestamp) {
        self.id = now.rfc3339
        self.task = task
    }

    package init?(_ text: String) {
        let words = text.split(whereSeparator: \.isWhitespace).map(String.init)
        guard (2...3).contains(words.count) else { return nil }
        self.id = words[0]
        if words.dropFirst() == ["defragment"] {
            self.task = .defragment
        } else if words[1] == "compact", let keep = words.count == 2 ? 0 : Int64(words[2]), keep >= 0 {
            self.task = .compact(keeping: keep)
        } else {
            return nil
        }
    }

    package var text: String {
        switch self.task {
        case .compact(let keep): "\(self.id) compact \(keep)"
        case .defragment: "\(self.id) defragment"
        }
    }

    package var time: Timestamp? { Timestamp(rfc3339: self.id) }

    package func hasExpired(at now: Timestamp) -> Bool {
        self.time.map { $0 < now - OneTimeRequests.timeout } ?? false
    }
}

/// What remains to be done for the last ``MaintenanceRequest``.
package struct MaintenanceRequestStatus: Sendable, Hashable, Fielded {
    /// The annotation's value.
    package var value = ""
    package var compactTo: Int64?
    package var defragment: [String] = []
    package var refusal: String?
    /// Earlier values that do not expire, oldest first. Git may bring one back after a command has replaced it.
    package var handled: [String] = []

    package static var blank: Self { Self() }

    package var isPending: Bool { self.compactTo != nil || !self.defragment.isEmpty }

    package mutating func fields(_ list: inout Fields) {
        list.field("value", &self.value, .text, "The value of the request's annotation.")
        list.field("compactTo", &self.compactTo, .integer, "The revision that is still to be compacted to.")
        list.field(
            "defragment", &self.defragment, .list(of: .text), "The members that are still to be defragmented.",
            isOmitted: self.defragment.isEmpty)
        list.field("refusal", &self.refusal, .text, "Why the request was refused, or was not completed.")
        list.field(
            "handled", &self.handled, .list(of: .text), "Earlier requests, which do not run again.",
            isOmitted: self.handled.isEmpty)
    }
}

/// The ID of a member to replace, in hexadecimal. Once no member has that ID, it has no effect.
package let replaceMemberAnnotation = "requests.quorate.dev/replace-member"
