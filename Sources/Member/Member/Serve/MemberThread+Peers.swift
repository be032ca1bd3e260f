internal import EtcdWire
internal import HTTPServer
internal import MemberCore
internal import NIOCore
internal import NIOHTTP1
internal import Platform
internal import Store

/// What members ask of each other besides consensus.
extension MemberThread {
    typealias Forward = MemberCore.Forward

    // MARK: Asked by a peer

    mutating func handle(
        _ request: PeerRoute, _ body: [UInt8], _ respond: @escaping @Sendable (PeerReply) -> Void,
        _ events: inout [MemberCore.Event]
    ) {
        switch request {
        case .leases:
            guard let keepAlive = try? LeaseKeepAliveRequest(decoding: body[...]) else { return respond(.malformed) }
            let stream = StreamID(raw: 1 << 63 | self.nextNumber())
            self.peerKeepAlives[stream] = respond
            events.append(.keepAlive(stream, keepAlive, .ofMember))
        case .leasesInternal:
            guard let ask = (try? LeaseInternalRequest(decoding: body[...]))?.timeToLive else { return respond(.malformed) }
            guard self.core.isLeader else { return respond(.text(500, "not leader")) }
            let caller = self.caller { answer in
                guard case .success(.other(let response as LeaseTimeToLiveResponse)) = answer else {
                    return respond(.text(500, "the leader could not say"))
                }
                guard response.ttl >= 0 else { return respond(.text(404, "lease not found")) }
                respond(PeerReply(status: 200, fields: Self.protobuf, body: LeaseInternalResponse(response).encoded()))
            }
            events.append(.call(caller, .leaseTimeToLive(ask), .ofMember))
        case .promote(let id, let token):
            guard self.core.isLeader else { return respond(.text(500, "not leader")) }
            let transport = self.transport
            let caller = self.caller { answer in
                switch answer {
                case .success: transport.respond(to: .members, [], respond)
                case .failure(.memberNotFound): respond(.text(404, "member \(id) not found in cluster"))
                case .failure(.memberNotLearner): respond(.text(412, "membership: can only promote a learner member"))
                case .failure(let error): respond(.text(error == .learnerNotReady ? 412 : 500, error.message))
                }
            }
            // A client that the follower knew by its certificate has no token. A peer with a certificate can vouch for it.
            let security = self.core.configuration.peerSecurity
            let isVouchedFor =
                (security.requiresCertificate || security.trustedAuthoritiesFile != nil)
                && self.core.configuration.listenPeerURLs.allSatisfy(MemberURL.isSecure)
            let who = token == nil && isVouchedFor ? .ofMember : Credentials(token: token, commonName: nil)
            events.append(.call(caller, .memberPromote(MemberPromoteRequest(id: id)), who))
        case .hashKV:
            guard let revision = try? PeerHashKV.read(request: body) else {
                return respond(.text(400, "error unmarshalling request"))
            }
            let level = self.core.configuration.level
            self.hash(HashKVRequest(revision: revision)) { answer in
                switch answer {
                case .success(let response): respond(.json(PeerHashKV.json(response.said(by: level))))
                case .failure(let error): respond(.text(400, error.message))
                }
            }
        default: respond(.refusal(.notFound))
        }
    }

    static var protobuf: [(name: String, value: String)] { [("Content-Type", "application/protobuf")] }

    /// False when the stream is a client's.
    mutating func respondToPeer(_ stream: StreamID, _ answer: Result<LeaseKeepAliveResponse, StoreError>) -> Bool {
        guard let respond = self.peerKeepAlives.removeValue(forKey: stream) else { return false }
        switch answer {
        case .success(let response) where response.ttl > 0:
            respond(PeerReply(status: 200, fields: Self.protobuf, body: response.encoded()))
        case .success: respond(.text(404, "lease not found"))
        case .failure(let error): respond(.text(500, error.message))
        }
        return true
    }

    // MARK: Asked of the leader

    func forward(_ forward: Forward) {
        let mailbox = self.mailbox
        let leader = self.core.leader
        let response =
            switch forward {
            case .keepAlive(_, let request):
                self.transport.request(.POST, leader, PeerPath.leases, body: request.encoded(), isRepeatable: true)
            case .timeToLive(_, let request, _):
                self.transport.request(
                    .POST, leader, PeerPath.leasesInternal, body: LeaseInternalRequest(request).encoded(), isRepeatable: true)
            case .promote(_, let id, let token):
                self.transport.request(.POST, leader, "\(PeerPath.promotion)/\(id)", token: token)
            }
        response.whenComplete { mailbox.send(.forwarded(forward, $0)) }
    }

    mutating func handle(
        _ forward: Forward, _ result: Result<PeerClient.Response, any Error>, _ batch: inout ReplyBatch
    ) {
        let answer = try? result.get()
        switch forward {
        case .keepAlive(let stream, let request):
            var response: LeaseKeepAliveResponse?
            if let answer, answer.status == 200 { response = try? LeaseKeepAliveResponse(decoding: answer.body[...]) }
            if answer?.status == 404 { response = LeaseKeepAliveResponse(id: request.id) }
            response?.header = self.core.header
            self.respond(stream, response.map { .success($0) } ?? .failure(.timedOut), &batch)
        case .timeToLive(let caller, let request, let who):
            var response: LeaseTimeToLiveResponse?
            if let answer, answer.status == 200 {
                response = (try? LeaseInternalResponse(decoding: answer.body[...]))?.timeToLive
            }
            if answer?.status == 404 { response = LeaseTimeToLiveResponse(id: request.id, ttl: -1) }
            response?.header = self.core.header
            if request.keys, let keys = response?.keys, let error = self.core.refusal(ofTelling: keys, to: who) {
                return self.respond(caller, .failure(error), &batch)
            }
            self.respond(caller, response.map { .success(.other($0)) } ?? .failure(.timedOut), &batch)
        case .promote(let caller, _, _): self.respond(caller, self.promotion(answer), &batch)
        }
    }

    private func promotion(_ answer: PeerClient.Response?) -> MemberCore.Response {
        guard let answer else { return .failure(.timedOut) }
        switch answer.status {
        case 200:
            let members = (try? PeerMembers.read(answer.body)) ?? []
            return .success(.other(MembersResponse(header: self.core.header, members: members.map(EtcdWire.Member.init))))
        case 404: return .failure(.memberNotFound)
        case 412:
            return .failure(EtcdError.mentions(.learnerNotReady, in: answer.body) ? .learnerNotReady : .memberNotLearner)
        default:
            guard EtcdError.mentions(.userEmpty, in: answer.body) else { return .failure(.timedOut) }
            return .failure(
                StoreError(
                    code: 7, message: "etcdserver: the leader needs a token to promote: log in, or ask the leader itself"))
        }
    }

    // MARK: Releases

    /// Asks all others for their releases: as the leader every 4 s, and otherwise when one has connected.
    mutating func requestVersions(_ uptime: Duration) {
        if !self.core.isSettledLeader { self.askedVersions = nil }
        let isDue = self.core.isSettledLeader && (self.askedVersions.map { uptime - $0 >= .seconds(4) } ?? true)
        guard isDue || self.hasNewContact, self.core.store.members.count > 1 else { return }
        self.hasNewContact = false
        self.askedVersions = self.core.isSettledLeader ? uptime : nil
        let others = self.core.store.members.map(\.id).filter { $0 != self.core.identity.memberID }
        self.transport.releases(of: others, timeout: .seconds(5)).whenSuccess { [mailbox] in mailbox.send(.versions($0)) }
    }
}

extension PeerReply {
    fileprivate static let malformed = PeerReply.text(400, "error unmarshalling request")
}
