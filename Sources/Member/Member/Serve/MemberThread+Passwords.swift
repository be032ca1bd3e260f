internal import EtcdWire
internal import HTTPServer
internal import MemberCore
internal import Platform
internal import Store

/// Passwords are hashed and compared elsewhere. None gets into the log, nor to another member.
extension MemberThread {
    /// Hashes the password of a call, which then comes back.
    func hash(_ call: AuthCall, for id: CallID, _ who: Credentials?) {
        let (mailbox, server) = (self.mailbox, self.server)
        let (password, cost) = (call.password, self.core.configuration.passwordCost)
        self.passwords.run(bytes: password.utf8.count) { isInTime in
            let status: GRPCStatus
            if isInTime {
                do throws(PasswordHashError) {
                    let hash = try PasswordHash.make(password, cost: cost)
                    if mailbox.send(.hashed(id, call.with(hash), who)) { return }
                    status = GRPCStatus(.stopped)
                } catch {
                    status = GRPCStatus(.unknown, "\(error)")
                }
            } else {
                status = GRPCStatus(.tooManyRequests)
            }
            var batch = ReplyBatch()
            batch.finish(id, status)
            server.send(batch)
        }
    }

    /// Compares a password with a user's, for the core.
    func check(_ check: PasswordCheck) {
        let mailbox = self.mailbox
        self.passwords.run(bytes: check.request.password.utf8.count) { isInTime in
            let hash = String(decoding: check.hash, as: UTF8.self)
            let isRight = isInTime ? PasswordHash.matches(check.request.password, hash) : nil
            mailbox.send(.passwordChecked(check, isRight: isRight))
        }
    }
}

extension AuthCall {
    /// Whether it has a password that is to be hashed: as with etcd an empty one too, of a user that is not said to have none.
    /// A hash that comes from a client counts where there is no password.
    var hasPasswordToHash: Bool {
        switch self {
        case .userAdd(let request): request.options?.noPassword != true || !request.password.isEmpty
        case .userChangePassword(let request): !request.password.isEmpty
        default: false
        }
    }

    fileprivate var password: String {
        switch self {
        case .userAdd(let request): request.password
        case .userChangePassword(let request): request.password
        default: ""
        }
    }

    /// The same with the password's hash in its place.
    fileprivate func with(_ hash: String) -> AuthCall {
        let hash = Base64.encode(Array(hash.utf8))
        switch self {
        case .userAdd(var request):
            request.password = ""
            request.hashedPassword = hash
            return .userAdd(request)
        case .userChangePassword(var request):
            request.password = ""
            request.hashedPassword = hash
            return .userChangePassword(request)
        default: return self
        }
    }
}

extension StoreError {
    static let tooManyRequests = StoreError(code: 8, message: "etcdserver: too many requests")
}
