internal import CoreFoundation
internal import Foundation

/// An HTTP/2 connection that reads as much at a time as has come and decodes nothing but frames, so that what is measured is
/// the server. It blocks, and one thread at a time uses it. It does not heed the server's windows: its requests are small.
final class RawConnection {
    private let socket: Int32
    private var buffer = [UInt8](repeating: 0, count: 256 << 10)
    /// Bytes of a frame that is not whole yet, at the buffer's beginning.
    private var kept = 0
    private var nextStream = 1
    private let method: String
    /// Bytes of data that the server has not been told of, by stream; 0 is the connection.
    private var unread: [Int: Int] = [:]

    /// - Parameter method: Of all its calls, such as `KV/Range`.
    /// - Throws: ``Failure`` where nobody listens.
    init(port: Int, method: String) throws {
        let socket = Glibc.socket(AF_INET, Int32(SOCK_STREAM.rawValue | SOCK_CLOEXEC.rawValue), 0)
        self.socket = socket
        self.method = method
        var address = sockaddr_in()
        address.sin_family = sa_family_t(AF_INET)
        address.sin_port = UInt16(port).bigEndian
        address.sin_addr.s_addr = UInt32(0x7F00_0001).bigEndian
        let result = unsafe withUnsafePointer(to: &address) { pointer in
            unsafe pointer.withMemoryRebound(to: sockaddr.self, capacity: 1) { pointer in
                unsafe connect(socket, pointer, socklen_t(MemoryLayout<sockaddr_in>.size))
            }
        }
        guard result == 0 else { throw Failure("nobody listens on \(port): errno \(errno)") }
        var on: Int32 = 1
        unsafe setsockopt(socket, Int32(IPPROTO_TCP), TCP_NODELAY, &on, socklen_t(MemoryLayout<Int32>.size))
        var timeout = timeval(tv_sec: 300, tv_usec: 0)
        unsafe setsockopt(socket, SOL_SOCKET, SO_RCVTIMEO, &timeout, socklen_t(MemoryLayout<timeval>.size))
        let preface = Array("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n".utf8)
        try self.send(preface + Self.frame(4, [0, 4] + Self.word(1 << 30)) + Self.frame(8, Self.word(1 << 30)))
    }

    deinit {
        Glibc.close(self.socket)
    }

    /// Begins a call with these messages.
    func open(_ messages: [[UInt8]], ends: Bool) throws {
        let fields = [
            (":method", "POST"), (":scheme", "http"), (":path", "/etcdserverpb.\(self.method)"), (":authority", "127.0.0.1"),
            ("content-type", "application/grpc"), ("te", "trailers"),
        ]
        // The first call enters them into the table, and the others name them there (RFC 7541, 6.2.1 and 6.1).
        let block = fields.enumerated().flatMap { place, field -> [UInt8] in
            guard self.nextStream == 1 else { return [0x80 | UInt8(61 + fields.count - place)] }
            return [0x40] + [field.0, field.1].flatMap { [UInt8($0.utf8.count)] + $0.utf8 }
        }
        var bytes = Self.frame(1, flags: 4, stream: self.nextStream, block)
        for (place, message) in messages.enumerated() {
            let isLast = ends && place == messages.count - 1
            bytes += Self.frame(0, flags: isLast ? 1 : 0, stream: self.nextStream, gRPCFrame(message))
        }
        self.nextStream += 2
        try self.send(bytes)
    }

    /// Makes a unary call.
    ///
    /// - Throws: ``Failure`` where the reply has fewer than `least` bytes; a refusal has none.
    func call(_ message: [UInt8], least: Int = 1) throws {
        try self.open([message], ends: true)
        var count = 0
        while try self.read({ count += $1.count }) {}
        guard count >= least else { throw Failure("\(self.method): an answer of \(count) bytes, not of \(least)") }
    }

    /// Waits for bytes, and gives `data` the payload of each DATA frame with its stream.
    ///
    /// - Returns: False where a call has ended.
    func read(_ data: (Int, Span<UInt8>) -> Void) throws -> Bool {
        let (socket, kept) = (self.socket, self.kept)
        let count = unsafe self.buffer.withUnsafeMutableBytes {
            unsafe recv(socket, $0.baseAddress! + kept, $0.count - kept, 0)
        }
        guard count > 0 else { throw Failure("the connection is gone: errno \(errno)") }
        let (used, goesOn) = try self.frames(self.buffer, kept + count, data)
        self.kept = kept + count - used
        self.buffer.replaceSubrange(..<self.kept, with: Array(self.buffer[used..<(kept + count)]))
        return goesOn
    }

    private func frames(_ bytes: [UInt8], _ count: Int, _ data: (Int, Span<UInt8>) -> Void) throws -> (Int, Bool) {
        var (start, goesOn) = (0, true)
        func number(_ range: Range<Int>) -> Int { range.reduce(0) { $0 << 8 | Int(bytes[start + $1]) } }
        while count >= start + 9, count >= start + 9 + number(0..<3) {
            let (payload, stream) = ((start + 9)..<(start + 9 + number(0..<3)), number(5..<9))
            switch (bytes[start + 3], bytes[start + 4] & 1) {
            case (0, _):
                data(stream, bytes.span.extracting(payload))
                try self.credit(0, payload.count)
                try self.credit(stream, payload.count)
            case (1, 1):
                self.unread[stream] = nil
                goesOn = false
            case (3, _), (7, _): throw Failure("the server broke off: \(Array(bytes[payload]))")
            case (4, 0): try self.send(Self.frame(4, flags: 1, []))
            case (6, 0): try self.send(Self.frame(6, flags: 1, Array(bytes[payload])))
            default: break
            }
            start = payload.upperBound
        }
        return (start, goesOn)
    }

    private func credit(_ stream: Int, _ count: Int) throws {
        let unread = self.unread[stream, default: 0] + count
        self.unread[stream] = unread < 1 << 28 ? unread : 0
        if unread >= 1 << 28 { try self.send(Self.frame(8, stream: stream, Self.word(unread))) }
    }

    private static func word(_ number: Int) -> [UInt8] { (0..<4).map { UInt8(truncatingIfNeeded: number >> (24 - 8 * $0)) } }

    private static func frame(_ type: UInt8, flags: UInt8 = 0, stream: Int = 0, _ payload: [UInt8]) -> [UInt8] {
        Self.word(payload.count << 8 | Int(type)) + [flags] + Self.word(stream) + payload
    }

    private func send(_ bytes: [UInt8]) throws {
        var rest = bytes[...]
        while !rest.isEmpty {
            let count = unsafe rest.withUnsafeBytes { bytes in
                unsafe Glibc.send(self.socket, bytes.baseAddress, bytes.count, Int32(MSG_NOSIGNAL))
            }
            guard count > 0 else { throw Failure("the connection is gone: errno \(errno)") }
            rest = rest.dropFirst(count)
        }
    }
}
