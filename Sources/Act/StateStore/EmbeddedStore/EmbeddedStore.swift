package import EtcdWire
package import Platform
internal import Store

/// A store with etcd's semantics in one directory, in this process: the controller's memory.
///
/// Every change is durable before its call returns. Changes that wait together share one write and one sync. One thread
/// owns it all; calls suspend until that thread has answered. After the first failed write or sync nothing is done any
/// more: every call fails with `unavailable`, and ``EmbeddedStoreConfiguration/onFatal`` is told.
package final class EmbeddedStore: Sendable {
    let mailbox: Mailbox<StoreMessage>
    private let configuration: EmbeddedStoreConfiguration

    private init(_ mailbox: Mailbox<StoreMessage>, _ configuration: EmbeddedStoreConfiguration) {
        self.mailbox = mailbox
        self.configuration = configuration
    }

    deinit {
        self.mailbox.close()
    }

    /// Opens the store in a directory, or makes one there.
    /// - Throws: ``EmbeddedStoreError``: in use, damaged, or the disk failed.
    package static func open(
        directory: String, disk: any Disk = RealDisk(), clock: any WallClock = SystemClock(),
        configuration: EmbeddedStoreConfiguration = EmbeddedStoreConfiguration()
    ) async throws -> EmbeddedStore {
        let mailbox = Mailbox<StoreMessage>()
        try await withCheckedContinuation { (opened: CheckedContinuation<Result<Void, EmbeddedStoreError>, Never>) in
            startThread(named: "store") {
                do throws(EmbeddedStoreError) {
                    let core = try StoreCore.open(
                        directory: directory, disk: disk, configuration: configuration, uptime: clock.uptime())
                    let thread = StoreThread(core, directory, mailbox, clock, configuration)
                    opened.resume(returning: .success(()))
                    thread.run()
                } catch {
                    mailbox.close()
                    opened.resume(returning: .failure(error))
                }
            }
        }.get()
        // Ends by itself when the mailbox is closed, which the store's end does.
        Task {
            while (try? await clock.sleep(for: configuration.tickInterval)) != nil, mailbox.send(.tick) {}
        }
        return EmbeddedStore(mailbox, configuration)
    }

    /// Ends the store: what was sent before is answered, watches end, files are closed and the lock is let go.
    package func close() async throws(EtcdError) {
        try await self.ask { .close($0) }
    }

    /// Sends a message and waits for its answer.
    func ask<Value: Sendable>(
        _ message: (StoreMessage.Reply<Value>) -> StoreMessage
    ) async throws(EtcdError) -> Value {
        try await withCheckedContinuation { continuation in
            guard self.mailbox.send(message(continuation)) else {
                continuation.resume(returning: .failure(.storeClosed))
                return
            }
        }.get()
    }

    private func propose(_ operation: InternalRaftRequest.Operation) async throws(EtcdError) -> Store.ApplyResponse {
        try await self.ask { .propose(operation, $0) }
    }

    private static let wrongAnswer = EtcdError(.internal, "the store answered a different kind of request")
}

extension EtcdError {
    static let storeClosed = EtcdError(.unavailable, "the embedded store is closed", isUnsent: true)
}

extension EmbeddedStore: KeyValueClient {
    package func range(_ request: RangeRequest) async throws(EtcdError) -> RangeResponse {
        try await self.ask { .range(request, $0) }
    }

    package func put(_ request: PutRequest) async throws(EtcdError) -> PutResponse {
        guard case .put(let response) = try await self.propose(.put(request)) else { throw Self.wrongAnswer }
        return response
    }

    package func deleteRange(_ request: DeleteRangeRequest) async throws(EtcdError) -> DeleteRangeResponse {
        guard case .deleteRange(let response) = try await self.propose(.deleteRange(request)) else { throw Self.wrongAnswer }
        return response
    }

    package func txn(_ request: TxnRequest) async throws(EtcdError) -> TxnResponse {
        if Store.isReadOnly(request) { return try await self.ask { .readTxn(request, $0) } }
        guard case .txn(let response) = try await self.propose(.txn(request)) else { throw Self.wrongAnswer }
        return response
    }

    package func compact(_ request: CompactionRequest) async throws(EtcdError) -> CompactionResponse {
        guard case .compaction(let response) = try await self.propose(.compaction(request)) else { throw Self.wrongAnswer }
        return response
    }
}

extension EmbeddedStore: LeaseClient {
    /// An id of 0 is replaced by a random one.
    package func leaseGrant(_ request: LeaseGrantRequest) async throws(EtcdError) -> LeaseGrantResponse {
        var request = request
        if request.id == 0 { request.id = .random(in: 1 ... .max) }
        guard case .leaseGrant(let response) = try await self.propose(.leaseGrant(request)) else { throw Self.wrongAnswer }
        return response
    }

    package func leaseRevoke(_ request: LeaseRevokeRequest) async throws(EtcdError) -> LeaseRevokeResponse {
        guard case .leaseRevoke(let response) = try await self.propose(.leaseRevoke(request)) else { throw Self.wrongAnswer }
        return response
    }

    package func leaseKeepAlive(_ request: LeaseKeepAliveRequest) async throws(EtcdError) -> LeaseKeepAliveResponse {
        try await self.ask { .keepAlive(request, $0) }
    }

    package func leaseTimeToLive(_ request: LeaseTimeToLiveRequest) async throws(EtcdError) -> LeaseTimeToLiveResponse {
        try await self.ask { .timeToLive(request, $0) }
    }
}

extension EmbeddedStore: WatchClient {
    package func watch(
        _ request: WatchCreateRequest, onResponse: @escaping @Sendable (WatchResponse) async -> Void
    ) async throws(EtcdError) {
        let watcher = WatchBuffer(request, limit: self.configuration.watchQueueLimit)
        let mailbox = self.mailbox
        guard mailbox.send(.watch(watcher)) else { throw .storeClosed }
        defer { mailbox.send(.cancel(watcher)) }
        let outcome = await withTaskCancellationHandler {
            await Self.consume(watcher, mailbox, onResponse)
        } onCancel: {
            watcher.end(EtcdError(.canceled, "the watch was canceled by its task"))
        }
        try outcome.get()
    }

    private static func consume(
        _ watcher: WatchBuffer, _ mailbox: Mailbox<StoreMessage>,
        _ onResponse: @Sendable (WatchResponse) async -> Void
    ) async -> Result<Void, EtcdError> {
        do throws(EtcdError) {
            while true {
                let (responses, wasHeldBack) = try await watcher.next()
                for response in responses {
                    await onResponse(response)
                    if response.canceled { return .success(()) }
                }
                if wasHeldBack { mailbox.send(.resume(watcher)) }
            }
        } catch {
            return .failure(error)
        }
    }
}
