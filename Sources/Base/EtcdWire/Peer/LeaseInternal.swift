/// What a member asks the leader about a lease: the body of `POST /leases/internal`, etcd's `LeaseInternalRequest`.
package struct LeaseInternalRequest: ListedMessage {
    package var timeToLive: LeaseTimeToLiveRequest?

    package init() {}

    package init(_ timeToLive: LeaseTimeToLiveRequest) { self.timeToLive = timeToLive }

    package mutating func visit<Fields: MessageFields>(_ fields: inout Fields) throws(Fields.Failure) {
        try fields.message(1, "LeaseTimeToLiveRequest", &self.timeToLive)
    }
}

/// The answer to a ``LeaseInternalRequest``.
package struct LeaseInternalResponse: ListedMessage {
    package var timeToLive: LeaseTimeToLiveResponse?

    package init() {}

    package init(_ timeToLive: LeaseTimeToLiveResponse) { self.timeToLive = timeToLive }

    package mutating func visit<Fields: MessageFields>(_ fields: inout Fields) throws(Fields.Failure) {
        try fields.message(1, "LeaseTimeToLiveResponse", &self.timeToLive)
    }
}
