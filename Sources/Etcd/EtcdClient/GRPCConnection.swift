internal import EtcdAPI
internal import EtcdWire
internal import GRPCCore

/// A cluster as seen through some of its members' client URLs.
///
/// A call goes to the first endpoint that did not fail just now. When it fails, the next endpoint is asked, but only where
/// that is safe: for reads, and for requests that surely never left. A change that may have happened is reported, never
/// repeated.
struct GRPCConnection: Sendable {
    private let targets: Result<[GRPCConnector.Target], EtcdError>
    private let timeout: Duration
    private let connector: GRPCConnector
    /// Whether calls are made as a user.
    let hasLogin: Bool

    init(to endpoints: [String], as credentials: ClientCredentials?, timeout: Duration, connector: GRPCConnector) {
        self.timeout = timeout
        self.connector = connector
        self.hasLogin = credentials?.user != nil
        do {
            guard !endpoints.isEmpty else { throw EndpointError("", "no endpoint is given") }
            self.targets = .success(
                try endpoints.map { text throws(EndpointError) in
                    GRPCConnector.Target(try Endpoint(text), as: credentials)
                })
        } catch {
            self.targets = .failure(EtcdError(.invalidArgument, "\(error)", isUnsent: true))
        }
    }

    /// Sends a request and waits for its one response.
    func call<Request: WireMessage, Response: WireMessage>(
        _ method: Method<Request, Response>, _ request: Request
    ) async throws(EtcdError) -> Response {
        let deadline = ContinuousClock.now + self.timeout
        return try await self.onSomeEndpoint(method.kind) { channel, others throws(CallFailure) in
            // Leaves time for the others: of the whole call where it may be repeated, else of the sending.
            let left = deadline - .now
            let share = others > 0 ? left / 2 : left
            let isRepeatable = method.kind.isRepeatable
            return try await channel.call(
                method, request, timeout: isRepeatable ? share : left, sendWithin: isRepeatable ? nil : share)
        }
    }

    /// Sends one request and hands over the responses until `onResponse` returns false.
    ///
    /// The stream has a connection of its own, so that pings can watch over it and it holds up no other call.
    /// - Parameters:
    ///   - stage: What must be reached within the timeout; nothing limits the time after that.
    ///   - refusal: Whether a response says that the call is refused, which some are told in: then there are no others.
    func stream<Request: WireMessage, Response: WireMessage>(
        _ method: Method<Request, Response>, _ request: Request, metadata: Metadata = [:], staysOpen: Bool = false,
        until stage: CallProgress.Stage, refusal: @escaping @Sendable (Response) -> EtcdError? = { _ in nil },
        onResponse: @escaping @Sendable (Response) async throws -> Bool
    ) async throws(EtcdError) {
        try await self.onSomeEndpoint(method.kind) { channel, others throws(CallFailure) in
            let limit = others > 0 ? self.timeout / 2 : self.timeout
            let delivery = CallProgress()
            var failure: CallFailure?
            try await channel.asUser(within: limit) { token throws(CallFailure) in
                // What the caller has is not delivered again.
                if let failure, delivery.hasReached(.answered) { throw failure }
                var metadata = metadata
                if let token { metadata.addString(token, forKey: "token") }
                let call = StreamCall(
                    method: method, request: request, metadata: metadata, staysOpen: staysOpen, stage: stage, limit: limit)
                do throws(CallFailure) {
                    try await self.carry(call, over: channel) { response in
                        if let refusal = refusal(response) { throw refusal }
                        _ = delivery.reach(.answered)
                        return try await onResponse(response)
                    }
                } catch {
                    failure = error
                    throw error
                }
            }
        }
    }

    private struct StreamCall<Request: WireMessage, Response: WireMessage> {
        var method: Method<Request, Response>
        var request: Request
        var metadata: Metadata
        var staysOpen: Bool
        var stage: CallProgress.Stage
        var limit: Duration
    }

    private func carry<Request: WireMessage, Response: WireMessage>(
        _ call: StreamCall<Request, Response>, over channel: MemberChannel,
        onResponse: @escaping @Sendable (Response) async throws -> Bool
    ) async throws(CallFailure) {
        let progress = CallProgress()
        var used: MemberTransport?
        do {
            let transport = try self.connector.openStream(to: channel.target)
            used = transport
            defer { self.connector.endStream(transport) }
            let isEnded = try await progress.demand(call.stage, within: call.limit) {
                try await transport.call(
                    call.method, call.request, timeout: nil, progress: progress, metadata: call.metadata,
                    staysOpen: call.staysOpen
                ) { responses in
                    for try await response in responses {
                        guard progress.reach(.answered) else { throw CancellationError() }
                        guard try await onResponse(response) else { return true }
                    }
                    return false
                }
            }
            guard isEnded || !call.staysOpen, !Task.isCancelled else {
                throw EtcdError(.unavailable, "\(channel.endpoint): the server ended the stream")
            }
        } catch {
            var failure = CallFailure(error, of: channel.endpoint, progress, timeout: call.limit, over: used)
            failure.isRepeatable = !progress.hasReached(.answered)
            throw failure
        }
    }

    /// Tries one endpoint after another, as far as that is safe.
    private func onSomeEndpoint<Value: Sendable>(
        _ kind: MethodKind, _ attempt: (_ channel: MemberChannel, _ others: Int) async throws(CallFailure) -> Value
    ) async throws(EtcdError) -> Value {
        let channels = try self.channels(for: kind)
        var others = channels.count
        for channel in channels {
            others -= 1
            do {
                let value = try await attempt(channel, others)
                channel.succeeded()
                return value
            } catch {
                if error.isInconclusive { channel.failed() }
                guard others > 0, error.isInconclusive, error.isRepeatable else { throw error.error }
            }
        }
        preconditionFailure("a connection has at least one endpoint")
    }

    /// The channels to ask, in order: as given, but those that failed just now last.
    private func channels(for kind: MethodKind) throws(EtcdError) -> [MemberChannel] {
        let targets = try self.targets.get()
        guard !kind.speaksOfOneMember, targets.count > 1 else {
            return [try self.connector.channel(to: targets[0])]
        }
        var trusted: [MemberChannel] = []
        var suspect: [MemberChannel] = []
        for target in targets {
            let channel = try self.connector.channel(to: target)
            if channel.isSuspect { suspect.append(channel) } else { trusted.append(channel) }
        }
        return trusted + suspect
    }
}

extension GRPCConnection: AuthTokenSource {
    func authToken() async throws(EtcdError) -> String? {
        try await self.onSomeEndpoint(.read) { channel, _ throws(CallFailure) in
            try await channel.asUser(within: self.timeout) { token throws(CallFailure) in token }
        }
    }
}
