internal import EtcdWire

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
    /// The stream has a connection of its own, so that pings can watch over it and it holds up no other call. A watch that its
    /// caller cancels leaves that connection to the next one, which opens another if it turns out to be closed.
    /// - Parameters:
    ///   - staysOpen: Whether the server would end the call when the requests end. The first response of such a call must
    ///     arrive within the timeout; any other call must only be sent within it.
    ///   - refusal: The error that a response stands for, if it does. Watches report a missing login that way.
    func stream<Request: WireMessage, Response: WireMessage>(
        _ method: Method<Request, Response>, _ request: Request, requiresLeader: Bool = false, staysOpen: Bool = false,
        refusal: (Response) -> EtcdError? = { _ in nil }, onResponse: (Response) async -> Bool
    ) async throws(EtcdError) {
        try await self.onSomeEndpoint(method.kind) { channel, others throws(CallFailure) in
            let limit = others > 0 ? self.timeout / 2 : self.timeout
            var hasDelivered = false
            var finalFailure: CallFailure?
            try await channel.asUser(within: limit) { token throws(CallFailure) in
                // What the caller has is not delivered again.
                if let finalFailure { throw finalFailure }
                let options = CallOptions(
                    sendTimeout: limit, firstResponseTimeout: staysOpen ? limit : nil, token: token,
                    requiresLeader: requiresLeader, staysOpen: staysOpen)
                var spare = staysOpen ? self.connector.takeSpare(to: channel.target) : nil
                while true {
                    var connection = spare
                    var isReusable = false
                    defer { if let connection { self.connector.endStream(connection, isReusable: isReusable) } }
                    do throws(CallFailure) {
                        if connection == nil { connection = try self.connector.openStream(to: channel.target) }
                        let isEndedByServer = try await connection?.transport.stream(method, request, options) {
                            response throws(CallFailure) in
                            if let refusal = refusal(response) { throw CallFailure(refusal) }
                            hasDelivered = true
                            return await onResponse(response)
                        }
                        if Task.isCancelled { throw .canceled }
                        if isEndedByServer == true, staysOpen {
                            throw CallFailure(EtcdError(.unavailable, "\(channel.endpoint): the server ended the stream"))
                        }
                        return
                    } catch {
                        let isBroken = error.isConnectionLost && error.error.code != .deadlineExceeded
                        if spare.take() != nil, isBroken, !hasDelivered, !Task.isCancelled { continue }
                        isReusable = staysOpen && hasDelivered && Task.isCancelled && error.error.code == .canceled
                        var failure = error
                        failure.isRepeatable = !hasDelivered
                        if hasDelivered { finalFailure = failure }
                        throw failure
                    }
                }
            }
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
