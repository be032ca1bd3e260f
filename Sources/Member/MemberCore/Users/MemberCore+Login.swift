internal import EtcdWire
internal import Store

/// How users log in. Their password is compared on another thread; what stands in the log is that they did.
extension MemberCore {
    /// Goes on with a login, now that this member has all users that anybody was told of. Again, where users changed while the
    /// password was being compared: it may be another now.
    mutating func beginLogin(_ caller: Caller, _ request: AuthenticateRequest) {
        do throws(StoreError) {
            let hash = try self.store.passwordHash(of: request.name)
            self.effects.passwordChecks.append(
                PasswordCheck(caller: caller, request: request, hash: hash, authRevision: self.store.authRevision))
        } catch {
            self.effects.answers.append((caller, .failure(error)))
        }
    }

    mutating func continueLogin(_ check: PasswordCheck, isRight: Bool) {
        guard isRight else { return self.effects.answers.append((check.caller, .failure(.authFailed))) }
        guard check.authRevision == self.store.authRevision, self.store.isAuthEnabled else {
            return self.beginLogin(check.caller, check.request)
        }
        var request = InternalAuthenticateRequest(name: check.request.name)
        if self.tokenVerifier == nil {
            request.simpleToken = SimpleTokens.makeLetters(&self.randomness)
            // Members of etcd make the token of these letters and an index: early releases take that of the entry, later ones
            // that of the entry before. Of two entries in a row, all of them have one token in common: that with the first's
            // index.
            let header = RequestHeader(id: self.proposals.makeID())
            self.batch.append(InternalRaftRequest(operation: .authenticate(request), header: header).encoded())
        }
        self.logins[check.caller] = check
        self.propose(check.caller, .authenticate(request), .login)
    }

    /// Tells the client its token, now that the members know it.
    mutating func finishLogin(_ caller: Caller, _ entry: InternalRaftRequest, _ result: Store.ApplyResult) {
        guard case .authenticate(let login) = entry.operation, let check = self.logins.removeValue(forKey: caller) else {
            return
        }
        do throws(StoreError) {
            _ = try result.get()
            guard check.authRevision == self.store.authRevision else { return self.beginLogin(caller, check.request) }
            var token = self.tokens.token(login.simpleToken)
            if let tokenVerifier {
                token = try tokenVerifier.sign(user: check.request.name, revision: check.authRevision, now: self.now)
            }
            guard let token else { throw .authFailed }
            self.effects.answers.append((caller, .success(.other(AuthenticateResponse(header: self.header, token: token)))))
        } catch {
            self.effects.answers.append((caller, .failure(error)))
        }
    }

    /// Keeps the tokens by what was done about users.
    mutating func updateTokens(_ operation: InternalRaftRequest.Operation?, at index: UInt64) {
        switch operation {
        case .authenticate(let login) where self.tokenVerifier == nil:
            self.tokens.add(login.simpleToken, of: login.name, index: index, until: self.uptime + self.tokenLifetime)
        case .authUserDelete(let request): self.tokens.remove { $0 == request.name }
        case .authUserChangePassword(let request): self.tokens.remove { $0 == request.name }
        case .authDisable: self.tokens.remove { _ in true }
        default: break
        }
    }

    /// The state has become a leader's, and what led to it is not known: tokens stay with the users whose password did.
    mutating func updateTokens(_ former: [String: [UInt8]]) {
        guard self.store.isAuthEnabled else { return self.tokens.remove { _ in true } }
        let passwords = self.store.passwords
        self.tokens.remove { former[$0] == nil || former[$0] != passwords[$0] }
    }
}

extension Store {
    /// The hashes of users, by name, while they count.
    var passwords: [String: [UInt8]] {
        guard self.isAuthEnabled else { return [:] }
        return Dictionary(self.users.map { (String(decoding: $0.name, as: UTF8.self), $0.password) }) { $1 }
    }
}
