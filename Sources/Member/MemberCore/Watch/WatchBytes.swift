internal import EtcdWire
internal import Platform

/// What one message tells the watches of one stream, as gRPC messages with their prefixes. The response is encoded once for
/// all streams: only a watch's id is written for each.
package struct WatchBytes: ByteSource {
    /// A response on both sides of its `watchID`.
    private struct Encoded {
        let before: [UInt8]
        let after: [UInt8]

        init(_ response: WatchResponse) {
            var rest = response
            rest.header = ResponseHeader()
            rest.watchID = 0
            self.before = WatchResponse(header: response.header).encoded()
            // One allocation: room for the keys and values, and generously for the numbers.
            var after: [UInt8] = []
            after.reserveCapacity(rest.events.reduce(32) { $0 + Self.bytes(of: $1.kv) + Self.bytes(of: $1.prevKv) })
            rest.encode(into: &after)
            self.after = after
        }

        private static func bytes(of kv: KeyValue?) -> Int {
            kv.map { $0.key.count + $0.value.count + 48 } ?? 0
        }

        /// Protobuf leaves out an id of 0.
        func count(with id: UInt64) -> Int {
            self.before.count + (id == 0 ? 0 : 1 + ProtoWriter.size(ofVarint: id)) + self.after.count
        }
    }

    private let fragments: [Encoded]
    /// A copy: with a slice a slow client would keep the receivers of all streams in memory.
    private let ids: [UInt64]
    package private(set) var left = 0
    /// The message that goes out next, and how much of it has gone out.
    private var receiver = 0
    private var fragment = 0
    private var taken = 0

    /// Field 2, `watch_id`, a number.
    private static var idTag: UInt8 { 0x10 }
    /// Whether a gRPC message is compressed, and its length.
    private static var prefixBytes: Int { 5 }

    private init(_ fragments: [Encoded], _ receivers: ArraySlice<WatchStreams.Receiver>) {
        self.fragments = fragments
        self.ids = receivers.map { UInt64(bitPattern: $0.watchID) }
        for fragment in fragments {
            for id in self.ids { self.left += Self.prefixBytes + fragment.count(with: id) }
        }
    }

    /// Calls `body` for each run of a message's receivers that have one stream.
    package static func forEach(of message: WatchStreams.Message, _ body: (StreamID, WatchBytes) -> Void) {
        let fragments = message.fragments.map(Encoded.init)
        let receivers = message.receivers
        var start = 0
        while start < receivers.count {
            let stream = receivers[start].stream
            var end = start + 1
            while end < receivers.count, receivers[end].stream == stream { end += 1 }
            body(stream, WatchBytes(fragments, receivers[start..<end]))
            start = end
        }
    }

    package var messageCount: Int { self.fragments.count * self.ids.count }

    /// The encoded response is not counted: all streams share it.
    package var heldBytes: Int { self.ids.count * MemoryLayout<UInt64>.stride }

    package mutating func fill(_ part: inout OutputRawSpan) {
        self.left -= part.freeCapacity
        var encoded = self.fragments[self.fragment]
        while true {
            let before = part.byteCount
            self.write(encoded, to: &part)
            self.taken += part.byteCount - before
            if part.freeCapacity == 0 { return }
            self.taken = 0
            if self.fragments.count > 1 {
                self.fragment = (self.fragment + 1) % self.fragments.count
                encoded = self.fragments[self.fragment]
            }
            if self.fragment == 0 { self.receiver += 1 }
        }
    }

    @inline(__always)
    private func write(_ encoded: Encoded, to part: inout OutputRawSpan) {
        var skip = self.taken
        let id = self.ids[self.receiver]
        let count = encoded.count(with: id)
        part.append(0, skipping: &skip)
        for byte in 0..<4 { part.append(UInt8(truncatingIfNeeded: count >> (24 - 8 * byte)), skipping: &skip) }
        unsafe part.append(encoded.before.span.bytes, skipping: &skip)
        if id != 0 {
            part.append(Self.idTag, skipping: &skip)
            part.append(varint: id, skipping: &skip)
        }
        unsafe part.append(encoded.after.span.bytes, skipping: &skip)
    }
}
