package import EtcdWire

/// An etcd cluster that `spec.bootstrap.adopt` names, as it was found just now. Once members of ours have joined it, they are
/// in its member list too.
package struct AdoptedObservation: Sendable, Hashable {
    /// As its leader gave it; nil when there is no leader or it did not answer.
    package var membership: ObservedMembership?
    /// Every member of the list that has no place of ours, sorted by id.
    package var members: [AdoptedMember] = []
    package var alarms: [AlarmMember] = []
    /// Addresses that are connected to old members and to no new one; nil where nobody looked, or no machine told.
    package var clientsLeft: [String]?
    /// Whether a login yields a JWT or a simple token; nil without a login, and once the adoption has begun.
    package var issuesJWTs: Bool?
    /// Why it is not known, or not wholly: a sentence without its full stop.
    package var failure: String?

    package init() {}
}

/// A member of an adopted cluster that has no place of ours.
package struct AdoptedMember: Sendable, Hashable {
    package var entry: Member
    /// The client URL that it was asked at.
    package var endpoint: String
    /// Nil when it did not answer in time.
    package var status: StatusResponse?
    package var failure: String?
    /// False where nobody knows at which URL to ask it: then it may be as healthy as the others.
    package var isAsked = true
    /// What it serves through the v2 API; nil if that was not checked.
    package var v2Store: V2Store?
    /// Whether its peer port accepts a certificate like those of new members; nil if that is not known.
    package var acceptsNewPeers: Bool?
    /// Addresses that are connected to its client port; nil where nobody looked, or its machine does not tell.
    package var clients: [String]?

    package init(entry: Member, endpoint: String, status: StatusResponse? = nil, failure: String? = nil) {
        self.entry = entry
        self.endpoint = endpoint
        self.status = status
        self.failure = failure
    }
}

/// The state of etcd's v2 keyspace, which is separate from the v3 keyspace, as a member's `/v2/keys` shows it.
package enum V2Store: Sendable, Hashable {
    /// The member does not serve the v2 API.
    case disabled
    case empty
    /// It has keys, or requires a v2 user to list them.
    case inUse
    /// The request failed.
    case unknown
}
