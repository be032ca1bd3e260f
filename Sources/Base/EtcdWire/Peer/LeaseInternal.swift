/// What a member asks the leader about a lease: the body of `POST /leases/internal`, etcd's `LeaseInternalRequest`.
public struct LeaseInternalRequest: ListedMessage {
    public var timeToLive: LeaseTimeToLiveRequest?

    public init() {}

    public init(_ timeToLive: LeaseTimeToLiveRequest) { self.timeToLive = timeToLive }

    public mutating func visit<Fields: MessageFields>(_ fields: inout Fields) throws(Fields.Failure) {
        try fields.message(1, "LeaseTimeToLiveRequest", &self.timeToLive)
    }
}

/// The answer to a ``LeaseInternalRequest``.
public struct LeaseInternalResponse: ListedMessage {
    public var timeToLive: LeaseTimeToLiveResponse?

    public init() {}

    public init(_ timeToLive: LeaseTimeToLiveResponse) { self.timeToLive = timeToLive }

    public mutating func visit<Fields: MessageFields>(_ fields: inout Fields) throws(Fields.Failure) {
        try fields.message(1, "LeaseTimeToLiveResponse", &self.timeToLive)
    }
}
