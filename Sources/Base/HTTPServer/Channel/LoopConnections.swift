internal import NIOCore

/// A connection as its event loop keeps it, whatever it speaks.
protocol LoopConnection: AnyObject {
    /// Takes no new requests, and closes when those under way are done.
    func drain()
    /// Ends the requests under way, and closes when their clients have heard of it.
    func endCalls()
    func close()
    /// About a second has passed.
    func tick(_ now: NIODeadline)
}

extension LoopConnection {
    /// HTTP/1 has no words for it.
    func endCalls() { self.close() }
}

/// The connections of one event loop, each in a place of its own. Never leaves its loop.
final class LoopConnections {
    private struct Slot {
        var generation: UInt32 = 0
        var connection: (any LoopConnection)?
        /// The same, where it speaks gRPC.
        var rpc: RPCHandler?
    }

    let number: UInt32
    let counter: CallCounter
    let writers = LongWriters()
    private var slots: [Slot] = []
    private var free: [Int] = []
    /// The places that have been given answers since they were last flushed.
    private var touched: [Int] = []
    private var isDraining = false

    /// - Parameters:
    ///   - methods: How many the server has.
    ///   - timesCalls: Whether their calls are timed.
    init(number: UInt32, methods: Int, timesCalls: Bool) {
        self.number = number
        self.counter = CallCounter(methods: methods, isTimed: timesCalls)
    }

    func add(_ connection: any LoopConnection) -> RPCConnection.Place {
        if self.free.isEmpty {
            self.free.append(self.slots.count)
            self.slots.append(Slot())
        }
        let index = self.free.removeLast()
        self.slots[index].connection = connection
        return RPCConnection.Place(
            loop: self.number, connection: UInt32(index), generation: self.slots[index].generation)
    }

    /// What stands in a place turns out to be this.
    func replace(_ place: RPCConnection.Place, _ connection: any LoopConnection) {
        let index = Int(place.connection)
        guard self.slots[index].generation == place.generation, self.slots[index].connection != nil else { return }
        self.slots[index].connection = connection
        self.slots[index].rpc = connection as? RPCHandler
        if self.isDraining { connection.drain() }
    }

    func remove(_ place: RPCConnection.Place) {
        let index = Int(place.connection)
        guard self.slots[index].generation == place.generation, self.slots[index].connection != nil else { return }
        self.slots[index] = Slot(generation: place.generation &+ 1)
        self.free.append(index)
    }

    /// Hands answers to their connections, and then lets each send all it has at once.
    func answer(_ parts: [ReplyBatch.Part]) {
        for part in parts {
            if part.entries.contains(where: \.isSmallReply) { self.writers.noteSmallReply() }
            for entry in part.entries {
                let index = Int(entry.call.connection)
                guard index < self.slots.count, self.slots[index].generation == entry.call.connectionGeneration,
                    let rpc = self.slots[index].rpc
                else {
                    self.answerInner(entry, part.arena)
                    continue
                }
                if rpc.answer(entry, part.arena) { self.touched.append(index) }
            }
        }
        for index in self.touched {
            let rpc = self.slots[index].rpc
            rpc?.flushAnswers()
        }
        self.touched.removeAll(keepingCapacity: true)
    }

    /// Hands an answer to a call of this process; there may be nobody for it any more.
    private func answerInner(_ entry: ReplyBatch.Entry, _ arena: ByteBuffer) {
        let index = Int(entry.call.connection)
        guard index < self.slots.count, self.slots[index].generation == entry.call.connectionGeneration,
            let call = self.slots[index].connection as? InnerCall
        else { return entry.discard() }
        call.answer(entry, arena)
    }

    /// Lets a connection that speaks HTTP/2 do something, and send what comes of it.
    /// - Returns: Whether it is still there.
    func turn(_ place: RPCConnection.Place, _ body: (inout RPCConnection) -> Void) -> Bool {
        let index = Int(place.connection)
        guard self.slots[index].generation == place.generation, let rpc = self.slots[index].rpc else { return false }
        rpc.turn(body)
        return true
    }

    func drain() {
        self.isDraining = true
        for connection in self.slots.compactMap(\.connection) { connection.drain() }
    }

    func endCalls() {
        for connection in self.slots.compactMap(\.connection) { connection.endCalls() }
    }

    func closeAll() {
        for connection in self.slots.compactMap(\.connection) { connection.close() }
        self.writers.removeAll()
    }

    func tick() {
        let now = NIODeadline.now()
        for connection in self.slots.compactMap(\.connection) { connection.tick(now) }
    }
}
