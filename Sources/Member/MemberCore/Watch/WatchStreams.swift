package import EtcdWire
package import Store

/// Names one client's watch stream. Whoever opens it chooses the number; it is used again only after it was closed.
package struct StreamID: Hashable, Comparable, Sendable {
    package var raw: UInt64

    package init(raw: UInt64) { self.raw = raw }

    package static func < (one: StreamID, other: StreamID) -> Bool { one.raw < other.raw }
}

/// The watch streams of a member: each client names the watches of its stream as it likes, the store names them all apart.
///
/// A stream whose client does not keep up is paused: its watches cost nothing meanwhile, and read what they missed from
/// history later. Behaviour as in etcd's `Watch` service, see its `rpc.proto`.
package struct WatchStreams {
    /// A watch as its client knows it.
    struct Receiver: Sendable {
        var stream: StreamID
        var watchID: Int64
    }

    /// What to send, and to whom: each receiver is told the same, under its own id.
    package struct Message: Sendable {
        /// One response, whole or in fragments; their `watchID` does not count. A receiver is sent all of them before the next
        /// is sent any: etcd's client puts together one response at a time.
        var fragments: [WatchResponse]
        var receivers: [Receiver]

        /// What each receiver is told.
        package var responses: [(stream: StreamID, response: WatchResponse)] {
            self.receivers.flatMap { receiver in
                self.fragments.map { fragment in
                    var response = fragment
                    response.watchID = receiver.watchID
                    return (receiver.stream, response)
                }
            }
        }
    }

    private struct Stream {
        let credentials: Credentials?
        /// The client's ids, and the store's.
        var watches: [Int64: Int64] = [:]
        var nextID: Int64 = 0
        var isPaused = false
        /// Whether the client waits to hear how far the stream is.
        var wantsProgress = false
    }

    /// Looked up, and iterated in order only.
    private var streams: [StreamID: Stream] = [:]
    private var watches = WatchTable()
    /// Streams that wait for their progress, in the order in which they asked.
    private var asking: [StreamID] = []
    private var nextProgress: Duration?
    private let progressInterval: Duration
    /// Bytes of a response over which it is sent in fragments, where the client allows it.
    private let fragmentBytes: Int

    init(progressInterval: Duration, fragmentBytes: Int) {
        self.progressInterval = progressInterval
        self.fragmentBytes = fragmentBytes
    }

    mutating func open(_ stream: StreamID, _ credentials: Credentials? = nil) {
        precondition(self.streams[stream] == nil, "stream \(stream.raw) opened twice")
        self.streams[stream] = Stream(credentials: credentials)
    }

    /// Ends a stream and its watches. Nothing is sent on it any more.
    mutating func close(_ stream: StreamID, _ store: inout Store) {
        guard let closed = self.streams.removeValue(forKey: stream) else { return }
        for id in closed.watches.values.sorted() {
            self.watches.remove(id)
            _ = store.cancelWatch(id)
        }
    }

    func isOpen(_ stream: StreamID) -> Bool { self.streams[stream] != nil }

    /// Whose stream it is.
    func credentials(of stream: StreamID) -> Credentials? { self.streams[stream]?.credentials }

    /// Every open stream, in order.
    var all: [StreamID] { self.streams.keys.sorted() }

    mutating func receive(_ request: WatchRequest, on stream: StreamID, _ store: inout Store) -> [Message] {
        guard self.streams[stream] != nil else { return [] }
        switch request {
        case .create(let create): return [Message(stream: stream, response: self.create(create, stream, &store))]
        case .cancel(let cancel): return self.cancel(cancel.watchID, stream, &store)
        case .progress:
            guard self.streams[stream]?.wantsProgress == false else { return [] }
            self.streams[stream]?.wantsProgress = true
            self.asking.append(stream)
            return self.respondToProgressRequests(store)
        }
    }

    private mutating func create(_ request: WatchCreateRequest, _ stream: StreamID, _ store: inout Store) -> WatchResponse {
        // In place: a copy of the stream would copy its watches, for each that is added.
        guard let index = self.streams.index(forKey: stream) else { preconditionFailure("stream \(stream.raw) is not open") }
        var id = request.watchID
        if id == 0 {
            id = self.streams.values[index].nextID
            while self.streams.values[index].watches[id] != nil { id += 1 }
        } else if self.streams.values[index].watches[id] != nil {
            return WatchResponse(
                header: store.header, watchID: -1, created: true, canceled: true,
                cancelReason: "mvcc: duplicate watch ID provided on the WatchStream")
        }
        var wanted = request
        let receiver = Receiver(stream: stream, watchID: id)
        wanted.watchID = self.watches.insert(
            WatchTable.Watch(receiver: receiver, fragments: request.fragment, progressNotify: request.progressNotify))
        var response = store.createWatch(wanted)
        guard !response.canceled else {
            self.watches.remove(wanted.watchID)
            return response
        }
        if request.watchID == 0 { self.streams.values[index].nextID = id + 1 }
        self.streams.values[index].watches[id] = wanted.watchID
        if self.streams.values[index].isPaused { store.pauseWatch(wanted.watchID) }
        response.watchID = id
        return response
    }

    private mutating func cancel(_ id: Int64, _ stream: StreamID, _ store: inout Store) -> [Message] {
        guard let name = self.streams[stream]?.watches.removeValue(forKey: id) else { return [] }
        self.watches.remove(name)
        guard var response = store.cancelWatch(name) else { return [] }
        response.watchID = id
        return [Message(stream: stream, response: response)]
    }

    // MARK: Telling

    /// Takes what the store has to tell. To be called again while the store has more.
    mutating func collect(_ store: inout Store) throws(StoreError) -> [Message] {
        var messages: [Message] = []
        for shared in try store.nextSharedWatchResponses() {
            var whole: [Receiver] = []
            var fragmented: [Receiver] = []
            whole.reserveCapacity(shared.watchIDs.count)
            for name in shared.watchIDs {
                guard let watch = self.watches.setQuiet(name, false) else { continue }
                if watch.fragments { fragmented.append(watch.receiver) } else { whole.append(watch.receiver) }
                guard shared.response.canceled else { continue }
                self.watches.remove(name)
                self.streams[watch.receiver.stream]?.watches[watch.receiver.watchID] = nil
            }
            if !whole.isEmpty { messages.append(Message(fragments: [shared.response], receivers: whole)) }
            guard !fragmented.isEmpty else { continue }
            messages.append(Message(fragments: shared.response.fragments(of: self.fragmentBytes), receivers: fragmented))
        }
        return messages + self.respondToProgressRequests(store)
    }

    /// A stream hears how far it is once each of its watches has been told everything.
    private mutating func respondToProgressRequests(_ store: borrowing Store) -> [Message] {
        guard !self.asking.isEmpty else { return [] }
        var (messages, waiting): ([Message], [StreamID]) = ([], [])
        for name in self.asking {
            guard let stream = self.streams[name] else { continue }
            guard !stream.isPaused, stream.watches.values.allSatisfy({ store.watchProgress($0) != nil }) else {
                waiting.append(name)
                continue
            }
            self.streams[name]?.wantsProgress = false
            messages.append(Message(stream: name, response: WatchResponse(header: store.header, watchID: -1)))
        }
        self.asking = waiting
        return messages
    }

    /// Responds to the progress requests that had to wait, and sends the periodic progress notifications.
    mutating func tick(_ store: borrowing Store, uptime: Duration) -> [Message] {
        self.respondToProgressRequests(store) + self.notifyProgress(store, uptime: uptime)
    }

    /// Tells watches that asked for it, and heard nothing for a while, how far they are.
    private mutating func notifyProgress(_ store: borrowing Store, uptime: Duration) -> [Message] {
        guard let due = self.nextProgress else {
            self.nextProgress = uptime + self.progressInterval
            return []
        }
        guard uptime >= due else { return [] }
        self.nextProgress = uptime + self.progressInterval
        var messages: [Message] = []
        for name in self.watches.ids {
            guard let watch = self.watches.setQuiet(name, true), watch.progressNotify, watch.isQuiet,
                let response = store.watchProgress(name)
            else { continue }
            messages.append(Message(fragments: [response], receivers: [watch.receiver]))
        }
        return messages
    }

    // MARK: Clients that do not keep up

    package mutating func pause(_ stream: StreamID, _ store: inout Store) {
        guard let opened = self.streams[stream], !opened.isPaused else { return }
        self.streams[stream]?.isPaused = true
        for name in opened.watches.values.sorted() { store.pauseWatch(name) }
    }

    mutating func resume(_ stream: StreamID, _ store: inout Store) {
        guard let opened = self.streams[stream], opened.isPaused else { return }
        self.streams[stream]?.isPaused = false
        // The store puts them in order.
        store.resumeWatches(Array(opened.watches.values))
    }
}

extension WatchStreams.Message {
    /// For the one watch that the response names.
    init(stream: StreamID, response: WatchResponse) {
        self.init(fragments: [response], receivers: [WatchStreams.Receiver(stream: stream, watchID: response.watchID)])
    }
}

extension WatchResponse {
    /// The response in parts of at most about `limit` bytes each, all but the last marked as fragments. An event alone is
    /// never cut.
    func fragments(of limit: Int) -> [WatchResponse] {
        var sizes = 0
        guard self.events.count > 1 else { return [self] }
        var parts: [WatchResponse] = []
        var part = self
        part.events = []
        for event in self.events {
            let size =
                event.kv.key.count + event.kv.value.count + (event.prevKv.map { $0.key.count + $0.value.count } ?? 0) + 64
            if sizes + size > limit, !part.events.isEmpty {
                part.fragment = true
                parts.append(part)
                part.events = []
                sizes = 0
            }
            part.events.append(event)
            sizes += size
        }
        part.fragment = false
        parts.append(part)
        return parts
    }
}
