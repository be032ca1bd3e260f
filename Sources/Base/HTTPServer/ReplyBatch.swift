package import NIOCore
package import Platform

/// Answers to calls, put together on any thread and handed to the event loops all at once: ``HTTPServer/send(_:)`` wakes
/// each loop that has any at most once.
package struct ReplyBatch: Sendable {
    /// One answer; its bytes stand in the part's arena.
    struct Entry: Sendable {
        enum Kind: Sendable {
            /// A unary call's reply, and its end.
            case reply
            /// The same, made as the client takes it.
            case longReply(any ByteSource)
            /// A message on a stream.
            case message(StreamCall)
            /// So many messages on a stream, made as the client takes them.
            case messages(StreamCall, count: Int, any ByteSource)
            /// The same, and then the end of the stream.
            case lastMessages(count: Int, any ByteSource)
            /// The end, with this status.
            case finish(GRPCStatus)
            /// The stream's handler takes messages again.
            case resume
        }

        var call: CallID
        var kind: Kind
        var start: Int
        var count: Int

        var isSmallReply: Bool { if case .reply = self.kind { true } else { false } }

        /// Tells the writer of a stream that the event loop has these bytes now.
        @inline(__always)
        func arrive() {
            switch self.kind {
            case .message(let stream): stream.arrived(self.count)
            case .messages(let stream, _, let source): stream.arrived(source.left)
            case .reply, .longReply, .lastMessages, .finish, .resume: break
            }
        }

        /// Releases the bytes of a message whose call has ended.
        func discard() {
            self.arrive()
            switch self.kind {
            case .message(let stream), .messages(let stream, _, _): _ = stream.waiting(0)
            case .reply, .longReply, .lastMessages, .finish, .resume: break
            }
        }
    }

    /// What is for one event loop.
    struct Part: Sendable {
        var arena = ByteBuffer()
        var entries: [Entry] = []
    }

    private(set) var parts: [Part] = []

    package init() {}

    package var isEmpty: Bool { self.parts.allSatisfy(\.entries.isEmpty) }

    /// Answers a unary call.
    package mutating func reply(_ call: CallID, _ message: [UInt8]) {
        self.append(call, .reply) { $0.writeBytes(message) }
    }

    /// Answers a unary call with what `write` appends.
    package mutating func reply(_ call: CallID, write: (inout ByteBuffer) -> Void) {
        self.append(call, .reply, write)
    }

    /// Answers a unary call with a message that the event loop reads from `source`, no faster than the client takes it. The
    /// source goes away with the call: also when the client has taken nothing for the limits' `idleTimeout`.
    package mutating func reply(_ call: CallID, from source: any ByteSource) {
        self.append(call, .longReply(source)) { _ in }
    }

    /// Sends `count` messages on a stream, which the event loop reads from `source` likewise, each with its gRPC prefix.
    package mutating func messages(_ call: StreamCall, count: Int, from source: any ByteSource) {
        call.handedOver(source.left)
        self.append(call.id, .messages(call, count: count, source)) { _ in }
    }

    /// Sends `count` messages likewise, and ends the stream after them. As with ``reply(_:from:)``, the source may be of any
    /// size, and goes away when the client stops reading.
    package mutating func finish(_ call: CallID, messages count: Int, from source: any ByteSource) {
        self.append(call, .lastMessages(count: count, source)) { _ in }
    }

    /// Sends a message on a stream.
    package mutating func message(_ call: StreamCall, _ message: [UInt8]) {
        self.append(call.id, .message(call)) { $0.writeBytes(message) }
        call.handedOver(message.count)
    }

    /// Sends the message that `write` appends on a stream.
    package mutating func message(_ call: StreamCall, write: (inout ByteBuffer) -> Void) {
        call.handedOver(self.append(call.id, .message(call), write))
    }

    /// Ends a call: a stream with any status, or a unary call with an error.
    package mutating func finish(_ call: CallID, _ status: GRPCStatus) {
        self.append(call, .finish(status)) { _ in }
    }

    /// Lets a stream's handler have messages again after ``StreamDemand/hold``.
    package mutating func resume(_ call: CallID) {
        self.append(call, .resume) { _ in }
    }

    @discardableResult
    private mutating func append(_ call: CallID, _ kind: Entry.Kind, _ write: (inout ByteBuffer) -> Void) -> Int {
        let loop = Int(call.loop)
        while self.parts.count <= loop { self.parts.append(Part()) }
        let start = self.parts[loop].arena.writerIndex
        write(&self.parts[loop].arena)
        let count = self.parts[loop].arena.writerIndex - start
        precondition(count >= 0, "a writer of a reply took bytes away")
        self.parts[loop].entries.append(Entry(call: call, kind: kind, start: start, count: count))
        return count
    }
}
