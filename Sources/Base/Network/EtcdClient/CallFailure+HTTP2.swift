internal import EtcdWire
internal import NIOCore
internal import NIOHTTP2

extension CallFailure {
    /// A stream that the server, or a proxy, has reset.
    ///
    /// The codes are those of gRPC's `doc/PROTOCOL-HTTP2.md`, with two exceptions: callers take `canceled` for their own
    /// cancellation, and `permissionDenied` for a response about their user.
    init(reset code: HTTP2ErrorCode, by endpoint: Endpoint) {
        guard code != .refusedStream else {
            // A refused stream has not been processed (RFC 9113, 8.7).
            self.init(connectionTo: endpoint, .unavailable, "it refused the call", isUnsent: true)
            return
        }
        let status: EtcdError.Code =
            switch code {
            case .cancel: .unavailable
            case .enhanceYourCalm: .resourceExhausted
            default: .internal
            }
        self.init(connectionTo: endpoint, status, "it reset the call (RST_STREAM \(code.name))")
        self.error.isStreamReset = true
    }
}

/// A server's announcement that it closes the connection.
struct GoAway {
    /// Streams with a higher ID have not been processed, and never will be (RFC 9113, 6.8).
    let lastStreamID: HTTP2StreamID
    private let code: HTTP2ErrorCode
    /// The start of the debug data, in printable ASCII.
    private let text: String

    init(lastStreamID: HTTP2StreamID, code: HTTP2ErrorCode, debugData: ByteBuffer?) {
        self.lastStreamID = lastStreamID
        self.code = code
        let bytes = (debugData ?? ByteBuffer()).readableBytesView.prefix(200)
        self.text = String(decoding: bytes.map { (0x20..<0x7F).contains($0) ? $0 : UInt8(ascii: "?") }, as: UTF8.self)
    }

    var isTooManyPings: Bool { self.code == .enhanceYourCalm && self.text == "too_many_pings" }

    var reason: String {
        "it closed the connection (GOAWAY \(self.code.name)\(self.text.isEmpty ? "" : ": \(self.text)"))"
            + (self.isTooManyPings ? "; the ping interval is now doubled, to respect its --grpc-keepalive-min-time" : "")
    }
}

extension HTTP2ErrorCode {
    /// As in RFC 9113, section 7, and in the logs of proxies.
    fileprivate var name: String {
        let names = [
            "NO_ERROR", "PROTOCOL_ERROR", "INTERNAL_ERROR", "FLOW_CONTROL_ERROR", "SETTINGS_TIMEOUT", "STREAM_CLOSED",
            "FRAME_SIZE_ERROR", "REFUSED_STREAM", "CANCEL", "COMPRESSION_ERROR", "CONNECT_ERROR", "ENHANCE_YOUR_CALM",
            "INADEQUATE_SECURITY", "HTTP_1_1_REQUIRED",
        ]
        return names.indices.contains(self.networkCode) ? names[self.networkCode] : "code \(self.networkCode)"
    }
}
