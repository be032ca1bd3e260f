import NIOCore
import NIOHPACK
import NIOPosix

/// An HTTP/2 server on loopback that sends the frames that a test chooses. By itself, it only exchanges settings.
final class ScriptedServer: Sendable {
    /// A frame from the client. Its methods respond on the same connection and stream.
    struct Frame: Sendable {
        let kind: FrameKind?
        let endsStream: Bool
        let stream: UInt32
        let payload: ByteBuffer
        let channel: any Channel

        /// Sends the headers, and a message with default values.
        func sendMessage() {
            self.sendHeaders([":status": "200", "content-type": "application/grpc"], isLast: false)
            self.send(.data, stream: self.stream, [0, 0, 0, 0, 0])
        }

        func succeed() {
            self.sendMessage()
            self.sendHeaders(["grpc-status": "0"], isLast: true)
        }

        func reset(_ code: UInt8) { self.send(.reset, stream: self.stream, [0, 0, 0, code]) }

        func goAway(last: UInt32, code: UInt8 = 0, _ text: String = "") {
            self.send(.goAway, Array(buffer: ByteBuffer(integer: last)) + [0, 0, 0, code] + Array(text.utf8))
        }

        /// Leaves the input open, so that unread bytes cause no TCP reset.
        func close() { self.channel.close(mode: .output, promise: nil) }

        private func sendHeaders(_ headers: KeyValuePairs<String, String>, isLast: Bool) {
            func literal(_ text: String) -> [UInt8] { [UInt8(text.utf8.count)] + text.utf8 }
            let block = headers.flatMap { header -> [UInt8] in [0] + literal(header.key) + literal(header.value) }
            self.send(.headers, flags: isLast ? 5 : 4, stream: self.stream, block)
        }

        fileprivate func send(_ kind: FrameKind, flags: UInt8 = 0, stream: UInt32 = 0, _ payload: [UInt8]) {
            var buffer = ByteBuffer()
            buffer.writeMultipleIntegers(UInt32(payload.count) << 8 | kind.rawValue, flags, stream)
            buffer.writeBytes(payload)
            self.channel.writeAndFlush(buffer, promise: nil)
        }
    }

    enum FrameKind: UInt32 {
        case data = 0
        case headers = 1
        case reset = 3
        case settings = 4
        case ping = 6
        case goAway = 7
    }

    let frames: Collector<Frame>
    let connectRequests: Collector<String>
    let url: String
    private let listener: any Channel

    /// - Parameter proxyStatus: Makes it expect a CONNECT request first, and respond with this status.
    init(proxyStatus: Int? = nil) async throws {
        let (frames, requests) = (Collector<Frame>(), Collector<String>())
        let listener = try await ServerBootstrap(group: MultiThreadedEventLoopGroup.singleton).childChannelInitializer {
            channel in
            channel.eventLoop.makeCompletedFuture {
                try channel.pipeline.syncOperations.addHandler(Connection(frames, requests, proxyStatus))
            }
        }.bind(host: "127.0.0.1", port: 0).get()
        self.frames = frames
        self.connectRequests = requests
        self.listener = listener
        self.url = "http://127.0.0.1:\(listener.localAddress?.port ?? 0)"
    }

    func stop() { self.listener.close(promise: nil) }

    /// Waits for a frame. `number` counts those of its kind on all connections, from 1.
    func frame(_ kind: FrameKind, _ number: Int = 1) async throws -> Frame {
        try await self.frames.wait { $0.count { $0.kind == kind } >= number }.filter { $0.kind == kind }[number - 1]
    }

    func firstHeaders() async throws -> HPACKHeaders {
        var block = try await self.frame(.headers).payload
        var decoder = HPACKDecoder(allocator: ByteBufferAllocator())
        return try decoder.decodeHeaders(from: &block)
    }

    private final class Connection: ChannelInboundHandler {
        typealias InboundIn = ByteBuffer

        private static let settings: [UInt8] = [0, 0, 0, 4, 0, 0, 0, 0, 0]
        private let frames: Collector<Frame>
        private let requests: Collector<String>
        private var proxyStatus: Int?
        private var prefaceBytes = 24
        private var input = ByteBuffer()

        init(_ frames: Collector<Frame>, _ requests: Collector<String>, _ proxyStatus: Int?) {
            self.frames = frames
            self.requests = requests
            self.proxyStatus = proxyStatus
        }

        func channelActive(context: ChannelHandlerContext) {
            if self.proxyStatus == nil { context.channel.writeAndFlush(ByteBuffer(bytes: Self.settings), promise: nil) }
        }

        func channelRead(context: ChannelHandlerContext, data: NIOAny) {
            self.input.writeImmutableBuffer(Self.unwrapInboundIn(data))
            if let status = self.proxyStatus {
                guard String(buffer: self.input).hasSuffix("\r\n\r\n") else { return }
                self.requests.append(String(buffer: self.input))
                self.input.clear()
                self.proxyStatus = nil
                // In one write, because a server's first bytes can arrive together with the proxy's response.
                let response = Array("HTTP/1.1 \(status) Scripted\r\n\r\n".utf8) + Self.settings
                context.channel.writeAndFlush(ByteBuffer(bytes: response), promise: nil)
            }
            guard self.input.readSlice(length: self.prefaceBytes) != nil else { return }
            self.prefaceBytes = 0
            var rest = self.input
            while let (head, flags, stream) = rest.readMultipleIntegers(as: (UInt32, UInt8, UInt32).self),
                let payload = rest.readSlice(length: Int(head >> 8))
            {
                self.input = rest
                let frame = Frame(
                    kind: FrameKind(rawValue: head & 0xFF), endsStream: flags & 1 == 1, stream: stream, payload: payload,
                    channel: context.channel)
                if frame.kind == .settings, flags == 0 { frame.send(.settings, flags: 1, []) }
                self.frames.append(frame)
            }
        }
    }
}
