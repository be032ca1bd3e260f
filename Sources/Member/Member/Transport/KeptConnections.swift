internal import NIOCore
internal import NIOHTTP1

/// Connections to peers for single requests, a few to each. A follower hands every renewal of a lease on to its leader, and
/// thousands may come at once: each takes its turn on the next connection that is free. For requests that may come twice. All
/// on one event loop.
struct KeptConnections: Sendable {
    private struct Connection {
        let channel: any Channel
        let collector: ResponseCollector
    }

    private struct Request {
        let head: HTTPRequestHead
        let body: [UInt8]
        let deadline: NIODeadline
        let promise: EventLoopPromise<PeerClient.Response>

        var question: Question { Question(path: self.head.uri, body: self.body) }
    }

    /// What is asked: who asks the same while it waits for its turn gets the same answer.
    private struct Question: Hashable {
        let path: String
        let body: [UInt8]
    }

    private struct Peer {
        /// Connections that nobody uses.
        var idle: [Connection] = []
        /// All connections, and those of them that are being made.
        var count = 0
        var dialing = 0
        var waiting = CircularBuffer<Request>()
        var questions: [Question: EventLoopFuture<PeerClient.Response>] = [:]
    }

    let loop: any EventLoop
    private let dialer: PeerDialer
    /// By URL.
    private let peers: NIOLoopBoundBox<[String: Peer]>

    /// Connections to a URL. A leader answers whatever has come between two of its turns at once.
    private static let limit = 16

    init(_ loop: any EventLoop, _ dialer: PeerDialer) {
        self.loop = loop
        self.dialer = dialer
        self.peers = NIOLoopBoundBox.makeBoxSendingValue([:], eventLoop: loop)
    }

    /// - Parameter timeout: For the whole of it, the wait for a connection too.
    func send(
        _ head: HTTPRequestHead, _ body: [UInt8], to url: String, timeout: TimeAmount
    ) -> EventLoopFuture<PeerClient.Response> {
        self.loop.flatSubmit {
            let promise = self.loop.makePromise(of: PeerClient.Response.self)
            let request = Request(head: head, body: body, deadline: .now() + timeout, promise: promise)
            if let same = self.peers.value[url]?.questions[request.question] {
                promise.completeWith(same)
                return promise.futureResult
            }
            let timer = self.loop.scheduleTask(deadline: request.deadline) {
                promise.fail(ChannelError.connectTimeout(timeout))
            }
            promise.futureResult.whenComplete { _ in timer.cancel() }
            self.peers.value[url, default: Peer()].waiting.append(request)
            self.peers.value[url]?.questions[request.question] = promise.futureResult
            self.proceed(url)
            return promise.futureResult
        }
    }

    /// Sends what waits, as far as there are connections, and makes more where that is not all.
    private func proceed(_ url: String) {
        while self.peers.value[url]?.waiting.isEmpty == false, let connection = self.removeIdle(url) {
            guard let request = self.removeWaiting(url) else {
                self.peers.value[url]?.idle.append(connection)
                break
            }
            self.send(request, on: connection, isNew: false, url)
        }
        // Counted first: without a route, a connection fails before `dial` returns, and would be missing again.
        let missing = self.peers.value[url].map { min($0.waiting.count - $0.dialing, Self.limit - $0.count) } ?? 0
        for _ in 0..<max(0, missing) where self.peers.value[url]?.waiting.isEmpty == false { self.dial(url) }
    }

    private func removeIdle(_ url: String) -> Connection? {
        while let connection = self.peers.value[url]?.idle.popLast() {
            if connection.channel.isActive { return connection }
            self.peers.value[url]?.count -= 1
        }
        return nil
    }

    /// The next request whose time is not over.
    private func removeWaiting(_ url: String) -> Request? {
        while let request = self.peers.value[url]?.waiting.popFirst() {
            self.peers.value[url]?.questions[request.question] = nil
            if request.deadline > .now() { return request }
        }
        return nil
    }

    private func dial(_ url: String) {
        self.peers.value[url]?.count += 1
        self.peers.value[url]?.dialing += 1
        let bound = NIOLoopBound(ResponseCollector(nil, limit: PeerClient.limit), eventLoop: self.loop)
        self.dialer.connect(to: url, on: self.loop, timeout: .seconds(5)) { channel in
            try channel.pipeline.syncOperations.addHTTPClientHandlers()
            try channel.pipeline.syncOperations.addHandler(bound.value)
        }.hop(to: self.loop).whenComplete { result in
            self.peers.value[url]?.dialing -= 1
            switch result {
            case .success(let channel):
                let connection = Connection(channel: channel, collector: bound.value)
                if let request = self.removeWaiting(url) {
                    self.send(request, on: connection, isNew: true, url)
                } else {
                    self.peers.value[url]?.idle.append(connection)
                }
            case .failure(let error):
                self.peers.value[url]?.count -= 1
                // Where others stand, what waits will have its turn on them.
                guard self.peers.value[url]?.count == 0 else { return }
                while let request = self.removeWaiting(url) { request.promise.fail(error) }
            }
        }
    }

    private func send(_ request: Request, on connection: Connection, isNew: Bool, _ url: String) {
        let response = self.loop.makePromise(of: PeerClient.Response.self)
        connection.collector.expect(response)
        PeerClient.write(request.head, request.body, connection.channel)
        // When its time is over, an answer could still come, and be taken for the next one's.
        let channel = connection.channel
        request.promise.futureResult.whenFailure { _ in channel.close(promise: nil) }
        let kept = NIOLoopBound(connection, eventLoop: self.loop)
        response.futureResult.whenComplete { result in
            self.putBack(kept.value, url, result)
            if case .failure(let error) = result, !isNew, error as? ChannelError == .eof || error is IOError {
                // The peer may have closed it just now: then it has not looked at the request.
                self.peers.value[url]?.waiting.prepend(request)
            } else {
                request.promise.completeWith(result)
            }
            self.proceed(url)
        }
    }

    private func putBack(_ connection: Connection, _ url: String, _ result: Result<PeerClient.Response, any Error>) {
        if case .success(let response) = result, response.headers.first(name: "Connection")?.lowercased() != "close" {
            self.peers.value[url]?.idle.append(connection)
        } else {
            self.peers.value[url]?.count -= 1
            connection.channel.close(promise: nil)
        }
    }
}
