internal import CoreFoundation
internal import Foundation

/// An HTTP/2 connection that reads as much at a time as has come and decodes nothing but frames, so that what is measured is
/// the server. It blocks, and one thread at a time uses it. Requests wait for the server's flow-control windows.
final class RawConnection {
    /// The part of a request body that has not been framed yet.
    private struct PendingBody {
        var stream: Int
        var bytes: ArraySlice<UInt8>
        var endsStream: Bool
        /// The stream's send window in bytes, minus the initial window, which the server may change at any time.
        var windowOffset = 0
    }

    /// The frame size that every server accepts (RFC 9113, 4.2).
    private static let maxFrameSize = 16_384

    private let socket: Int32
    private var buffer = [UInt8](repeating: 0, count: 256 << 10)
    /// Bytes of a frame that is not whole yet, at the buffer's beginning.
    private var kept = 0
    private var nextStream = 1
    private let method: String
    /// Bytes of data that the server has not been told of, by stream; 0 is the connection.
    private var unread: [Int: Int] = [:]
    private var pending: [PendingBody] = []
    /// Frames that the next ``flush()`` writes.
    private var output: [UInt8] = []
    /// How many bytes of data the server accepts on the connection now, and on a new stream.
    private var (connectionWindow, initialStreamWindow) = (65_535, 65_535)
    /// The streams whose calls ended during the last ``read(_:)``.
    private(set) var endedStreams: [Int] = []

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
        _ = self.enqueue(messages, ends: ends)
        try self.flush()
    }

    /// Prepares a call for the next ``flush()``, so that several calls share one write. Returns its stream.
    func enqueue(_ messages: [[UInt8]], ends: Bool) -> Int {
        let stream = self.nextStream
        let block = self.headerBlock()
        self.appendFrame(1, flags: 4, stream: stream, block[...])
        var body: [UInt8] = []
        for message in messages { body += gRPCFrame(message) }
        self.pending.append(PendingBody(stream: stream, bytes: body[...], endsStream: ends))
        self.nextStream += 2
        return stream
    }

    /// Writes as much as the server's windows allow. ``read(_:)`` writes the rest when they open.
    func flush() throws {
        for index in self.pending.indices where self.connectionWindow > 0 {
            var body = self.pending[index]
            while true {
                let window = min(self.connectionWindow, self.initialStreamWindow + body.windowOffset)
                let count = min(body.bytes.count, window, Self.maxFrameSize)
                guard count > 0 else { break }
                let isLast = body.endsStream && count == body.bytes.count
                self.appendFrame(0, flags: isLast ? 1 : 0, stream: body.stream, body.bytes.prefix(count))
                body.bytes = body.bytes.dropFirst(count)
                body.windowOffset -= count
                self.connectionWindow -= count
            }
            self.pending[index] = body
        }
        self.pending.removeAll { $0.bytes.isEmpty }
        try self.send(self.output)
        self.output.removeAll(keepingCapacity: true)
    }

    private func appendFrame(_ type: UInt8, flags: UInt8, stream: Int, _ payload: ArraySlice<UInt8>) {
        let prefix = payload.count << 16 | Int(type) << 8 | Int(flags)
        for shift in stride(from: 32, through: 0, by: -8) { self.output.append(UInt8(truncatingIfNeeded: prefix >> shift)) }
        for shift in stride(from: 24, through: 0, by: -8) { self.output.append(UInt8(truncatingIfNeeded: stream >> shift)) }
        self.output += payload
    }

    /// The first call adds its six fields to the dynamic table, and later calls refer to them (RFC 7541, 6.2.1 and 6.1).
    private func headerBlock() -> [UInt8] {
        guard self.nextStream == 1 else { return [0xC3, 0xC2, 0xC1, 0xC0, 0xBF, 0xBE] }
        let fields = [
            (":method", "POST"), (":scheme", "http"), (":path", "/etcdserverpb.\(self.method)"), (":authority", "127.0.0.1"),
            ("content-type", "application/grpc"), ("te", "trailers"),
        ]
        return fields.flatMap { field -> [UInt8] in [0x40] + [field.0, field.1].flatMap { [UInt8($0.utf8.count)] + $0.utf8 } }
    }

    /// Makes a unary call.
    ///
    /// - Throws: ``Failure`` where the reply has fewer than `least` bytes; a refusal has none.
    @discardableResult
    func call(_ message: [UInt8], least: Int = 1) throws -> ResponseSummary {
        try self.open([message], ends: true)
        var response = ResponseSummary()
        while try self.read({ response.append($1) }) {}
        guard response.size >= least else {
            throw Failure("\(self.method): a response of \(response.size) bytes, expected at least \(least)")
        }
        return response
    }

    /// Returns false if no bytes have arrived by `deadline`.
    func waitForBytes(until deadline: ContinuousClock.Instant) -> Bool {
        var descriptor = pollfd(fd: self.socket, events: Int16(POLLIN), revents: 0)
        let milliseconds = max(0, ((deadline - .now).seconds * 1000).rounded(.up))
        return unsafe poll(&descriptor, 1, Int32(milliseconds)) > 0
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
        self.endedStreams.removeAll(keepingCapacity: true)
        let used = try self.frames(self.buffer, kept + count, data)
        self.kept = kept + count - used
        self.buffer.replaceSubrange(..<self.kept, with: Array(self.buffer[used..<(kept + count)]))
        if !self.pending.isEmpty { try self.flush() }
        return self.endedStreams.isEmpty
    }

    private func frames(_ bytes: [UInt8], _ count: Int, _ data: (Int, Span<UInt8>) -> Void) throws -> Int {
        var start = 0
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
                self.pending.removeAll { $0.stream == stream }
                self.endedStreams.append(stream)
            case (3, _), (7, _): throw Failure("the server broke off: \(Array(bytes[payload]))")
            case (4, 0):
                // Each setting is an identifier of two bytes and a value of four; 4 is SETTINGS_INITIAL_WINDOW_SIZE.
                for offset in stride(from: 9, to: 9 + payload.count, by: 6) where number(offset..<(offset + 2)) == 4 {
                    self.initialStreamWindow = number((offset + 2)..<(offset + 6))
                }
                try self.send(Self.frame(4, flags: 1, []))
            case (8, _): self.openWindow(of: stream, by: number(9..<13) & 0x7FFF_FFFF)
            case (6, 0): try self.send(Self.frame(6, flags: 1, Array(bytes[payload])))
            default: break
            }
            start = payload.upperBound
        }
        return start
    }

    private func openWindow(of stream: Int, by increment: Int) {
        if stream == 0 {
            self.connectionWindow += increment
        } else if let index = self.pending.firstIndex(where: { $0.stream == stream }) {
            self.pending[index].windowOffset += increment
        }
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
