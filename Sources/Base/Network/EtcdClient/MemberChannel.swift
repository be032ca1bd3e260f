internal import EtcdWire
internal import Synchronization

/// The connection that all unary calls to one endpoint share, and when the endpoint last failed.
final class MemberChannel: Sendable {
    let target: GRPCConnector.Target
    private let dialer: Dialer
    private let login: MemberLogin?
    /// Gets a new token for the same user from another member.
    private let borrow: @Sendable (MemberChannel) async -> String?
    private let state: Mutex<State>

    private struct State {
        /// One that calls may choose, and those that are left, as long as calls need them.
        var connections: [Shared] = []
        var made = 0
        var lastUse = ContinuousClock.now
        var lastFailure: ContinuousClock.Instant?
        var isShutDown = false
    }

    private struct Shared {
        let number: Int
        let transport: MemberTransport
        /// Calls that have chosen it and have not ended.
        var calls = 0
        var isLeft = false
    }

    /// An endpoint that failed within this time is tried after the others.
    private static let suspicion = Duration.seconds(5)
    /// A connection that was unused for this long is replaced, because a NAT or firewall may have dropped it silently.
    private static let maxIdleTime = Duration.seconds(300)

    init(
        to target: GRPCConnector.Target, dialer: Dialer = Dialer(),
        borrow: @escaping @Sendable (MemberChannel) async -> String? = { _ in nil }
    ) {
        self.target = target
        self.dialer = dialer
        self.login = target.credentials?.user.map { MemberLogin($0) }
        self.borrow = borrow
        self.state = Mutex(State())
    }

    var endpoint: Endpoint { self.target.endpoint }

    var lastUse: ContinuousClock.Instant {
        self.state.withLock { $0.lastUse }
    }

    var isSuspect: Bool {
        guard let lastFailure = self.state.withLock({ $0.lastFailure }) else { return false }
        return ContinuousClock.now - lastFailure < Self.suspicion
    }

    func succeeded() {
        self.state.withLock { $0.lastFailure = nil }
    }

    func failed() {
        self.state.withLock { $0.lastFailure = ContinuousClock.now }
    }

    /// Calls as the user that the credentials name, if they name one.
    func call<Request: WireMessage, Response: WireMessage>(
        _ method: Method<Request, Response>, _ request: Request, timeout: Duration, sendWithin: Duration?
    ) async throws(CallFailure) -> Response {
        let start = ContinuousClock.now
        return try await self.asUser(within: sendWithin ?? timeout, isEager: !method.isForEverybody) {
            token throws(CallFailure) in
            let spent = ContinuousClock.now - start
            return try await self.callOnce(
                method, request, as: token, timeout: timeout - spent, sendWithin: sendWithin.map { $0 - spent })
        }
    }

    /// Calls once; and once more over a new connection when the kept one turns out to be dead, where that is safe.
    private func callOnce<Request: WireMessage, Response: WireMessage>(
        _ method: Method<Request, Response>, _ request: Request, as token: String?, timeout: Duration, sendWithin: Duration?
    ) async throws(CallFailure) -> Response {
        let deadline = ContinuousClock.now + timeout
        let sendDeadline = sendWithin.map { ContinuousClock.now + $0 }
        while true {
            var used: (connection: Shared, isNew: Bool)?
            do throws(CallFailure) {
                let (connection, isNew) = try self.choose()
                defer { self.ended(connection) }
                used = (connection, isNew)
                let options = CallOptions(timeout: deadline - .now, sendTimeout: sendDeadline.map { $0 - .now }, token: token)
                return try await connection.transport.call(method, request, options)
            } catch {
                var failure = error
                failure.isRepeatable = failure.error.isUnsent || method.kind.isRepeatable
                guard let used, failure.isConnectionLost else { throw failure }
                // The next call connects anew, and nothing keeps trying to reach a member that may never come back.
                self.leave { $0.number == used.connection.number }
                let isBroken = failure.error.code == .unavailable || failure.error.isStreamReset
                guard isBroken, failure.isRepeatable, !used.isNew else { throw failure }
            }
        }
    }

    /// The connection in use, or a new one, for one call that will end.
    private func choose() throws(CallFailure) -> (connection: Shared, isNew: Bool) {
        if ContinuousClock.now - self.lastUse > Self.maxIdleTime { self.leave { _ in true } }
        return try self.state.withLock { state throws(CallFailure) in
            guard !state.isShutDown else {
                throw CallFailure(connectionTo: self.endpoint, .unavailable, "the connection was closed", isUnsent: true)
            }
            state.lastUse = ContinuousClock.now
            if let index = state.connections.firstIndex(where: { !$0.isLeft }) {
                state.connections[index].calls += 1
                return (state.connections[index], false)
            }
            state.made += 1
            let number = state.made
            let transport = try MemberTransport(
                to: self.target, dialer: self.dialer, onClosing: { [weak self] in self?.leave { $0.number == number } })
            let connection = Shared(number: number, transport: transport, calls: 1)
            state.connections.append(connection)
            return (connection, true)
        }
    }

    private func ended(_ connection: Shared) {
        self.change { connections in
            guard let index = connections.firstIndex(where: { $0.number == connection.number }) else { return }
            connections[index].calls -= 1
        }
    }

    /// No further call chooses these. Each is closed when those that have chosen it are done: closed earlier, it would fail
    /// them as if they might have happened.
    private func leave(_ isMeant: (Shared) -> Bool) {
        self.change { connections in
            for index in connections.indices where isMeant(connections[index]) { connections[index].isLeft = true }
        }
    }

    /// Closes what nobody needs after a change.
    private func change(_ body: (inout [Shared]) -> Void) {
        let unused = self.state.withLock { state in
            body(&state.connections)
            let unused = state.connections.filter { $0.isLeft && $0.calls == 0 }
            state.connections.removeAll { $0.isLeft && $0.calls == 0 }
            return unused
        }
        for connection in unused { connection.transport.close() }
    }

    /// Lets calls in flight end, and takes no more.
    func shutDown() {
        self.state.withLock { $0.isShutDown = true }
        self.leave { _ in true }
    }

    func close() {
        let connections = self.state.withLock { state in
            state.isShutDown = true
            defer { state.connections = [] }
            return state.connections
        }
        for connection in connections { connection.transport.close() }
    }
}

// MARK: Users

extension MemberChannel {
    /// The token in use; nil where there is none.
    var token: String? { self.login?.pass?.token }

    /// Does something with the token of the user, and once more with a new one where the member does not accept the first.
    /// - Parameters:
    ///   - limit: For a login.
    ///   - isEager: Whether to log in before the member asks for it.
    func asUser<Value>(
        within limit: Duration, isEager: Bool = true, _ body: (String?) async throws(CallFailure) -> Value
    ) async throws(CallFailure) -> Value {
        guard let login else { return try await body(nil) }
        let deadline = ContinuousClock.now + limit
        let cached = login.pass
        let first = isEager ? try await self.pass(of: login, by: deadline) : cached
        do throws(CallFailure) {
            return try await body(first?.token)
        } catch {
            // A member waits for the entry that a token names, so a token of an earlier cluster at this address causes a
            // timeout. One that was just issued is kept, or a slow member would need a login for every call.
            if error.error.code == .deadlineExceeded { login.forget(cached) }
            // Without a token the caller is its certificate's common name, which may be no user, or one without rights.
            let wantsLogin = error.error.needsLogin || first?.token == nil && error.error.needsUser
            guard wantsLogin else { throw error }
            login.forget(first)
            let second: MemberLogin.Pass
            do throws(CallFailure) {
                second = try await self.pass(of: login, by: deadline)
            } catch let failure {
                // That the member runs and refuses says more than that nobody can log in now.
                throw failure.error.needsUser ? failure : error
            }
            guard second != first else { throw error }
            return try await body(second.token)
        }
    }

    private func pass(
        of login: MemberLogin, by deadline: ContinuousClock.Instant
    ) async throws(CallFailure) -> MemberLogin.Pass {
        let limit = deadline - .now
        do {
            return try await login.pass(at: self.endpoint, within: limit) { [self] request throws(EtcdError) in
                do throws(CallFailure) {
                    return try await self.authenticate(request)
                } catch {
                    // A learner checks no passwords. It learns tokens from the log, and a snapshot contains none, so it needs
                    // one that is issued after it has joined.
                    guard error.error.kind == .notSupportedForLearner, let token = await self.borrow(self) else {
                        throw error.error
                    }
                    return token
                }
            }
        } catch {
            var failure = error
            // The call itself was not sent.
            failure.error.isUnsent = true
            failure.isRepeatable = true
            throw failure
        }
    }

    /// Logs in, and returns a new token. The token in use stays.
    func authenticate(_ request: AuthenticateRequest) async throws(CallFailure) -> String {
        try await self.callOnce(Methods.authenticate, request, as: nil, timeout: Self.loginTimeout, sendWithin: nil).token
    }

    private static let loginTimeout = Duration.seconds(5)
}
