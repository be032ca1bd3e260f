internal import EtcdWire
internal import NIOCore
internal import NIOHPACK
internal import Platform

/// Turns the HTTP/2 frames of one gRPC response into messages and a status.
///
/// Source: gRPC's `doc/PROTOCOL-HTTP2.md` and `doc/http-grpc-status-mapping.md`.
struct ResponseParser {
    /// A message's prefix: one byte that says whether it is compressed, and four with its length.
    static let prefixBytes = 5
    /// Leaves room for large ranges.
    static let maxMessageBytes = 64 << 20

    /// The start of a message that is not complete yet.
    private var pending = ByteBuffer()

    /// Returns the messages that `data` completes.
    mutating func messages(in data: ByteBuffer) throws(EtcdError) -> [ByteBuffer] {
        self.pending.writeImmutableBuffer(data)
        var messages: [ByteBuffer] = []
        while true {
            var rest = self.pending
            guard let (flag, length) = rest.readMultipleIntegers(as: (UInt8, UInt32).self) else { break }
            guard flag == 0 else { throw EtcdError(.internal, "the response is compressed, which was not requested") }
            guard length <= Self.maxMessageBytes else {
                throw EtcdError(.resourceExhausted, "a response has \(length) bytes; the limit is \(Self.maxMessageBytes)")
            }
            guard let message = rest.readSlice(length: Int(length)) else { break }
            messages.append(message)
            self.pending = rest
        }
        // Otherwise the buffer would grow for as long as the stream lasts.
        if !messages.isEmpty { self.pending = ByteBuffer(bytes: self.pending.readableBytesView) }
        return messages
    }

    /// Checks a block of headers, and throws the error that it reports.
    ///
    /// - Parameter isLast: Whether it ends the response, and so must carry the status.
    func check(_ headers: HPACKHeaders, isLast: Bool) throws(EtcdError) {
        if let status = headers.first(name: "grpc-status"), isLast {
            guard status == "0" else {
                let code = Int(status).flatMap { $0 > 0 ? EtcdError.Code(rawValue: $0) : nil } ?? .unknown
                let message = PercentEncoding.decode((headers.first(name: "grpc-message") ?? "").utf8).bytes
                throw EtcdError(code, String(decoding: message, as: UTF8.self))
            }
            guard self.pending.readableBytes == 0 else { throw EtcdError(.internal, "the response ends inside a message") }
        } else if let status = headers.first(name: ":status") {
            guard status == "200" || status.hasPrefix("1") else {
                throw EtcdError(Self.code(forHTTPStatus: status), "the server responded with HTTP status \(status), not gRPC")
            }
            guard status != "200" || headers.first(name: "content-type")?.hasPrefix("application/grpc") == true else {
                throw EtcdError(.unknown, "the server's response is not gRPC")
            }
            if isLast { throw Self.missingStatus }
        } else {
            throw Self.missingStatus
        }
    }

    static let missingStatus = EtcdError(.internal, "the response has no gRPC status")

    private static func code(forHTTPStatus status: String) -> EtcdError.Code {
        switch status {
        case "400": .internal
        case "401": .unauthenticated
        case "403": .permissionDenied
        case "404": .unimplemented
        case "429", "502", "503", "504": .unavailable
        default: .unknown
        }
    }
}
