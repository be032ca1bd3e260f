internal import EtcdFiles
internal import EtcdWire
internal import MemberCore
internal import NIOCore
internal import NIOHTTP1
internal import Platform
internal import Store

/// Whether all members hold the same, as etcd finds out with `--corrupt-check-time` and `--initial-corrupt-check`.
extension MemberThread {
    /// Works out the hash of the keys. Of a large database that takes longer than the others wait for a leader, so another
    /// thread does it.
    mutating func hash(
        _ request: HashKVRequest, _ response: @escaping @Sendable (Result<HashKVResponse, StoreError>) -> Void
    ) {
        do throws(StoreError) {
            let hasher = try self.core.store.keyHasher(request)
            let snapshot = try self.core.snapshot()
            self.hashing.send {
                defer { snapshot.close() }
                do throws(StoreError) { response(.success(try hasher.hash(snapshot))) } catch { response(.failure(error)) }
            }
        } catch {
            if error.isFatal { self.core.failure = MemberError(.disk, error.message) }
            response(.failure(error))
        }
    }

    /// As the leader: has all members' keys compared, each so often.
    mutating func requestHashes(_ uptime: Duration) {
        let interval = self.core.configuration.corruptCheckTime
        guard interval > .zero else { return }
        let last = self.askedHashes ?? uptime
        self.askedHashes = uptime - last >= interval ? uptime : last
        guard self.askedHashes != last else { return }
        let (members, memberID) = (self.core.store.members.map(\.id), self.core.identity.memberID)
        guard self.core.isLeader, members.count > 1 else { return }
        let (mailbox, transport) = (self.mailbox, self.transport)
        self.hash(HashKVRequest()) { response in
            guard case .success(let own) = response else { return }
            transport.compare(own, of: memberID, members).whenSuccess { mailbox.send(.hashes($0, isSettled: false)) }
        }
    }

    /// - Parameter isSettled: Whether this member has applied since whatever the others had when they answered.
    mutating func raiseAlarms(_ hashes: KeyHashes, isSettled: Bool, _ events: inout [MemberCore.Event]) {
        guard isSettled else {
            let mailbox = self.mailbox
            let caller = self.caller { if case .success = $0 { mailbox.send(.hashes(hashes, isSettled: true)) } }
            return events.append(.call(caller, .memberList(MemberListRequest(linearizable: true)), .ofMember))
        }
        let store = (revision: self.core.store.revision, compactRevision: self.core.store.compactRevision)
        let ahead = hashes.ahead(of: store.revision, compactRevision: store.compactRevision)
        for member in Set(hashes.corrupt + ahead).sorted() {
            let isKnown = self.core.store.alarms.contains { $0.memberID == member && $0.alarm == .corrupt }
            guard !isKnown else { continue }
            let alarm = AlarmRequest(action: .activate, memberID: member, alarm: .corrupt)
            events.append(.call(self.caller { _ in }, .alarm(alarm), .ofMember))
        }
    }
}

extension MemberCore {
    /// Before a member that ran before serves: compares its keys with those of the others that answer. Blocks for as long.
    ///
    /// - Throws: When they hold other keys.
    mutating func checkHashes(_ transport: PeerTransport) throws(MemberError) {
        let members = self.store.members.map(\.id)
        guard self.configuration.initialCorruptCheck, self.store.appliedIndex > 0, members.count > 1 else { return }
        let own: HashKVResponse
        do throws(StoreError) { own = try self.store.hashKV(HashKVRequest()) } catch {
            throw MemberError(.corrupt, error.message)
        }
        let hashes = try? transport.compare(own, of: self.identity.memberID, members).wait()
        if let hashes, let error = MemberError(hashes, self.configuration) { throw error }
    }
}

extension PeerTransport {
    /// Asks all others for the hash of their keys at the revision of a member's own.
    fileprivate func compare(
        _ own: HashKVResponse, of memberID: UInt64, _ members: [UInt64]
    ) -> EventLoopFuture<KeyHashes> {
        let responses = members.filter { $0 != memberID }.map { self.hash(of: $0, at: own.hashRevision) }
        return EventLoopFuture.whenAllSucceed(responses, on: self.loop).map { responses in
            KeyHashes(memberID: memberID, own: own, peers: responses.compactMap { $0 }, memberCount: members.count)
        }
    }

    /// The hash of another member's keys at a revision; nil when it does not answer, or cannot say.
    private func hash(of member: UInt64, at revision: Int64) -> EventLoopFuture<KeyHashes.Peer?> {
        self.request(.GET, member, PeerPath.hashKV, body: PeerHashKV.request(revision: revision))
            .map { answer in
                guard answer.status == 200, let response = try? PeerHashKV.read(answer.body) else { return nil }
                return KeyHashes.Peer(id: member, response: response)
            }
            .flatMapErrorThrowing { _ in nil }
    }
}
