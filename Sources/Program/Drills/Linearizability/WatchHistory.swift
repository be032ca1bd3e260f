package import EtcdWire

/// What one watch was asked for, and all that came of it in its order.
package struct WatchHistory: Sendable {
    package var request: WatchCreateRequest
    package var responses: [WatchResponse]

    package init(_ request: WatchCreateRequest, responses: [WatchResponse] = []) {
        self.request = request
        self.responses = responses
    }
}

/// What etcd promises of a watch, and what it delivers.
enum WatchGuarantee: String, Sendable, Hashable, CaseIterable {
    /// Events come in the order of their revisions.
    case ordered
    /// No event comes twice.
    case unique
    /// The events of one revision come together.
    case atomic
    /// No event is left out between two that came.
    case reliable
    /// The first event is the first at or after the start revision, and none before it comes.
    case resumable
    /// A progress notification tells a revision up to which every event has come, and after which no older one does.
    case bookmarkable
    /// Only events come that were asked for.
    case filtered
    /// With each event comes what the key was before it, if that was asked for.
    case previous
    /// What comes is what was written.
    case faithful
}

/// A promise that a watch broke.
package struct WatchViolation: Sendable, Hashable, CustomStringConvertible {
    var guarantee: WatchGuarantee
    /// Where it showed.
    package var revision: Int64
    package var what: String

    package var description: String { "watch not \(self.guarantee.rawValue) at revision \(self.revision): \(self.what)" }
}
