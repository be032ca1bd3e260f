import EtcdWire
import Glibc
import Platform
import Synchronization
import TestSupport

/// One connection with one `Watch` call, in the bytes of HTTP/2: for as many watches as wanted, and for a client that reads
/// when it is told to, or never.
final class RawWatchStream: Sendable {
    private let socket: Int32
    private let reading = Mutex(Reading())

    /// What came.
    fileprivate struct Reading {
        var frames: [UInt8] = []
        var messages: [UInt8] = []
        /// By stream: the bodies of unary responses, and the streams that have ended.
        var responses: [Int: [UInt8]] = [:]
        var ended: Set<Int> = []
        var created = 0
        var events = 0
    }

    /// - Parameter readsLittle: Leaves the windows as they are at the beginning: 65,535 bytes, until more is asked for, and
    ///   nothing ever asks. Otherwise they are as large as can be.
    init(to port: Int, readsLittle: Bool = false) throws {
        guard let socket = Sockets.connect(to: port) else { throw TestSupportError("nobody listens on \(port)") }
        self.socket = socket
        var bytes = Array("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n".utf8)
        let limit: [UInt8] = [0x7F, 0xFF, 0xFF, 0xFF]
        bytes += readsLittle ? Self.frame(4, []) : Self.frame(4, [0, 4] + limit)
        if !readsLittle { bytes += Self.frame(8, [0x7F, 0xFF, 0, 0]) }
        try self.send(bytes + Self.headers("/etcdserverpb.Watch/Watch", stream: 1))
    }

    deinit {
        close(self.socket)
    }

    fileprivate static func frame(_ type: UInt8, flags: UInt8 = 0, stream: UInt8 = 0, _ payload: [UInt8]) -> [UInt8] {
        let length = UInt32(payload.count)
        return [UInt8(length >> 16 & 255), UInt8(length >> 8 & 255), UInt8(length & 255), type, flags, 0, 0, 0, stream]
            + payload
    }

    private func send(_ bytes: [UInt8]) throws {
        guard Sockets.send(bytes[...], self.socket) else { throw TestSupportError("the connection is gone: errno \(errno)") }
    }

    private static func headers(_ path: String, stream: UInt8) -> [UInt8] {
        let fields = [
            (":method", "POST"), (":scheme", "http"), (":path", path), (":authority", "127.0.0.1"),
            ("content-type", "application/grpc"), ("te", "trailers"),
        ]
        let block = fields.flatMap { name, value -> [UInt8] in
            // Literal, not indexed, not compressed (RFC 7541, 6.2.2).
            [0, UInt8(name.utf8.count)] + Array(name.utf8) + [UInt8(value.utf8.count)] + Array(value.utf8)
        }
        return Self.frame(1, flags: 4, stream: stream, block)
    }

    private static func prefixed(_ message: [UInt8]) -> [UInt8] {
        let length = UInt32(message.count)
        return [0, UInt8(length >> 24), UInt8(length >> 16 & 255), UInt8(length >> 8 & 255), UInt8(length & 255)] + message
    }

    func watch(_ request: WatchCreateRequest) throws {
        try self.send(Self.frame(0, stream: 1, Self.prefixed(WatchRequest.create(request).encoded())))
    }

    /// Makes a unary call on the watch's connection, as etcd's Go client does.
    /// - Parameter stream: An odd number above that of the previous call, and above 1.
    /// - Returns: The response message; nil if the call failed.
    func call(_ path: String, _ request: [UInt8], stream: UInt8) throws -> [UInt8]? {
        try self.send(Self.headers(path, stream: stream) + Self.frame(0, flags: 1, stream: stream, Self.prefixed(request)))
        try self.read("the response to \(path)") { $0.ended.contains(Int(stream)) }
        return self.reading.withLock { $0.responses[Int(stream)].map { Array($0.dropFirst(5)) } }
    }

    /// Reads until so many watches were created and so many events told, in all.
    func read(created: Int, events: Int) throws {
        try self.read("\(created) watches and \(events) events") { $0.created >= created && $0.events >= events }
    }

    private func read(_ what: String, until isDone: (Reading) -> Bool) throws {
        try self.reading.withLock { reading in
            var limit = timeval(tv_sec: Int(hangTimeout.components.seconds), tv_usec: 0)
            unsafe setsockopt(self.socket, SOL_SOCKET, SO_RCVTIMEO, &limit, socklen_t(MemoryLayout<timeval>.size))
            var part = [UInt8](repeating: 0, count: 262_144)
            while !isDone(reading) {
                let count = unsafe recv(self.socket, &part, part.count, 0)
                guard count > 0 else {
                    throw TestSupportError(
                        "expected \(what), got \(reading.created) watches and \(reading.events) events; errno \(errno)")
                }
                reading.frames += part[..<count]
                for response in try reading.takeFrames() { try self.send(response) }
                try reading.takeMessages()
            }
        }
    }
}

extension RawWatchStream.Reading {
    /// - Returns: What is to be sent for them.
    fileprivate mutating func takeFrames() throws -> [[UInt8]] {
        var responses: [[UInt8]] = []
        var start = 0
        while self.frames.count >= start + 9 {
            let head = self.frames[start..<(start + 9)].map { Int($0) }
            let end = start + 9 + (head[0] << 16 | head[1] << 8 | head[2])
            guard self.frames.count >= end else { break }
            let payload = Array(self.frames[(start + 9)..<end])
            switch (head[3], head[4] & 1) {
            case (0, _) where head[8] == 1: self.messages += payload
            case (0, _): self.responses[head[8], default: []] += payload
            case (1, 1): self.ended.insert(head[8])
            case (3, _), (7, _): throw TestSupportError("the stream is ended: \(payload)")
            case (4, 0): responses.append(RawWatchStream.frame(4, flags: 1, []))
            case (6, 0): responses.append(RawWatchStream.frame(6, flags: 1, payload))
            default: break
            }
            start = end
        }
        self.frames.removeFirst(start)
        return responses
    }

    fileprivate mutating func takeMessages() throws {
        var start = 0
        while self.messages.count >= start + 5 {
            let length = self.messages[(start + 1)..<(start + 5)].reduce(0) { $0 << 8 | Int($1) }
            guard self.messages.count >= start + 5 + length else { break }
            let response = try WatchResponse(decoding: Array(self.messages[(start + 5)..<(start + 5 + length)]))
            if response.canceled { throw TestSupportError("canceled: \(response)") }
            if response.created { self.created += 1 }
            self.events += response.events.count
            start += 5 + length
        }
        self.messages.removeFirst(start)
    }
}
