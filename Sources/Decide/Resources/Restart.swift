package import Platform

/// A rolling restart requested with `quorate restart`. It is an annotation on the cluster, and each new value is a new request.
package struct RestartRequest: Sendable, Hashable {
    /// Unlike the annotations of the controller's own, it is for people to write.
    package static let annotation = "requests.quorate.dev/restart"

    /// Tells the order from the one before it: any word, such as the time.
    package var id: String
    /// Their names; empty for all members.
    package var members: [String]

    package init(id: String, members: [String]) {
        self.id = id
        self.members = members
    }

    /// - Parameter text: The annotation's: a word, and after it the members, if not all are meant.
    package init?(_ text: String?) {
        let words = (text ?? "").split { $0 == "," || $0.isWhitespace }.map(String.init)
        guard let id = words.first else { return nil }
        self.init(id: id, members: Array(words.dropFirst()))
    }

    /// An order of this moment.
    /// - Parameter last: The one before, which may have been given by a clock that is ahead.
    package init(_ members: [String], at now: Timestamp, after last: RestartStatus?) {
        let before = last.flatMap { RestartRequest($0.order)?.time }
        self.init(id: (before.map { max(now, $0 + .nanoseconds(1)) } ?? now).rfc3339, members: members)
    }

    package var text: String { ([self.id] + self.members).joined(separator: " ") }
    /// When it was given, if it says so.
    package var time: Timestamp? { Timestamp(rfc3339: self.id) }

    /// Whether it is still to be taken up. One of an earlier time than the last is not: it came back with an older text of the
    /// object.
    package func isNew(after last: RestartStatus?) -> Bool {
        guard let last, let other = RestartRequest(last.order) else { return true }
        guard self != other else { return false }
        guard let mine = self.time, let theirs = other.time else { return true }
        return mine >= theirs
    }
}

/// How far the last order to restart members has come.
package struct RestartStatus: Sendable, Hashable {
    /// The annotation's text when it was taken up.
    package var order: String
    /// Members that are still to be restarted, each with the number of the process that is to end.
    package var waiting: [String: Int32] = [:]
    /// Why nothing was done for it; nil where something was.
    package var refusal: String?

    package init(order: String) {
        self.order = order
    }

    /// The members that are still to be restarted, sorted.
    package var members: [String] { self.waiting.keys.sorted() }
}
