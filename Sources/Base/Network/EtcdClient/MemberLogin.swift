internal import EtcdWire
internal import Platform
internal import Synchronization

/// One user's token at one member.
///
/// Calls that need it at the same time wait for the same login, and a password that was refused is not shown again for a while:
/// a member takes 50 ms to check one.
final class MemberLogin: Sendable {
    /// What calls carry.
    enum Pass: Sendable, Hashable {
        case token(String)
        /// Authentication is not enabled.
        case nothing

        var token: String? { if case .token(let token) = self { token } else { nil } }
    }

    let user: UserLogin
    private let state = Mutex(State())

    private struct State {
        var pass: Pass?
        /// How often in a row the password was refused, how, and until when it is taken for wrong.
        var refusals = 0
        var refusal: (error: EtcdError, until: ContinuousClock.Instant)?
        /// Those who wait for the login that is under way; nil where none is.
        var waiting: [AsyncStream<Result<Pass, CallFailure>>.Continuation]?
    }

    /// For how long a refused password is taken for wrong. It may become right: somebody may change it in etcd.
    private static func pause(after refusals: Int) -> Duration {
        Backoff(base: .seconds(1), cap: .seconds(30)).longestDelay(after: refusals)
    }

    init(_ user: UserLogin) {
        self.user = user
    }

    /// What calls carry now; nil before the first login.
    var pass: Pass? { self.state.withLock { $0.pass } }

    /// Forgets what a member did not accept, unless there is something newer by now.
    func forget(_ pass: Pass?) {
        self.state.withLock { state in
            if state.pass == pass { state.pass = nil }
        }
    }

    /// What calls carry; found out first where that is not known.
    /// - Parameters:
    ///   - limit: How long the caller waits. The login goes on for others.
    ///   - ask: Logs in, and returns the token.
    func pass(
        at endpoint: Endpoint, within limit: Duration,
        ask: @escaping @Sendable (AuthenticateRequest) async throws(EtcdError) -> String
    ) async throws(CallFailure) -> Pass {
        let (results, waiter) = AsyncStream.makeStream(of: Result<Pass, CallFailure>.self)
        let (known, begins) = try self.state.withLock { state throws(CallFailure) -> (Pass?, Bool) in
            if let pass = state.pass { return (pass, false) }
            if let refusal = state.refusal, ContinuousClock.now < refusal.until { throw CallFailure(refusal.error) }
            defer { state.waiting = (state.waiting ?? []) + [waiter] }
            return (nil, state.waiting == nil)
        }
        if let known { return known }
        if begins { Task { self.end(with: await self.logIn(ask)) } }
        let timer = Task {
            try await Task.sleep(for: limit)
            waiter.yield(.failure(CallFailure(timeout: limit, of: endpoint)))
        }
        defer { timer.cancel() }
        for await result in results { return try result.get() }
        throw .canceled
    }

    private func logIn(
        _ ask: @Sendable (AuthenticateRequest) async throws(EtcdError) -> String
    ) async -> Result<Pass, EtcdError> {
        do throws(EtcdError) {
            return .success(.token(try await ask(AuthenticateRequest(name: self.user.name, password: self.user.password))))
        } catch {
            let hasNoUsers = error.kind == .authNotEnabled || error.code == .unimplemented
            return hasNoUsers ? .success(.nothing) : .failure(error)
        }
    }

    private func end(with result: Result<Pass, EtcdError>) {
        let waiting = self.state.withLock { state in
            switch result {
            case .success(let pass): (state.pass, state.refusal, state.refusals) = (pass, nil, 0)
            case .failure(let error) where error.needsUser:
                state.refusals += 1
                state.refusal = (error, ContinuousClock.now + Self.pause(after: state.refusals))
            case .failure: break
            }
            defer { state.waiting = nil }
            return state.waiting ?? []
        }
        for waiter in waiting {
            waiter.yield(result.mapError { CallFailure($0) })
            waiter.finish()
        }
    }
}
