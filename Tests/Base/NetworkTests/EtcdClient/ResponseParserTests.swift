import EtcdWire
import NIOCore
import NIOHPACK
import Testing

@testable import Network

@Suite("Parsing gRPC responses")
struct ResponseParserTests {
    private static let grpc: HPACKHeaders = [":status": "200", "content-type": "application/grpc"]

    private static func error(_ headers: HPACKHeaders, isLast: Bool = true, after bytes: [UInt8] = []) -> EtcdError? {
        var parser = ResponseParser()
        do {
            _ = try parser.messages(in: ByteBuffer(bytes: bytes))
            try parser.check(headers, isLast: isLast)
            return nil
        } catch {
            return error
        }
    }

    @Test("Messages are the same however the bytes are split into frames", arguments: 1...30)
    func split(frameBytes: Int) throws {
        let messages: [[UInt8]] = [[1, 2, 3], [], [UInt8](repeating: 7, count: 11), [0]]
        let bytes = messages.flatMap { message -> [UInt8] in [0, 0, 0, 0, UInt8(message.count)] + message }
        var parser = ResponseParser()
        let found = try stride(from: 0, to: bytes.count, by: frameBytes).flatMap { start in
            try parser.messages(in: ByteBuffer(bytes: bytes[start...].prefix(frameBytes)))
        }
        #expect(found.map { Array(buffer: $0) } == messages)
        try parser.check(["grpc-status": "0"], isLast: true)
    }

    @Test("An oversized or compressed message is refused by its prefix, and a truncated one at the end")
    func invalidMessages() {
        #expect(Self.error(Self.grpc, isLast: false, after: [0, 4, 0, 0, 0]) == nil)
        #expect(Self.error(Self.grpc, isLast: false, after: [0, 4, 0, 0, 1])?.code == .resourceExhausted)
        #expect(Self.error(Self.grpc, isLast: false, after: [0, 255, 255, 255, 255])?.code == .resourceExhausted)
        #expect(Self.error(Self.grpc, isLast: false, after: [1, 0, 0, 0, 0])?.code == .internal)
        #expect(Self.error(["grpc-status": "0"], after: [0, 0, 0, 0, 2, 1])?.code == .internal)
    }

    @Test("Only grpc-status 0 at the end is a success")
    func statuses() {
        #expect(
            Self.error(["grpc-status": "9", "grpc-message": "caf%C3%A9 100%"]) == EtcdError(.failedPrecondition, "café 100%"))
        for status in ["99", "-1", "x", "", "00"] {
            #expect(Self.error(["grpc-status": status])?.code == .unknown, "\(status)")
        }
        #expect(Self.error(Self.grpc) == ResponseParser.missingStatus)
        #expect(Self.error([:]) == ResponseParser.missingStatus)
        #expect(Self.error([":status": "100"], isLast: false) == nil)
        #expect(Self.error([":status": "200", "content-type": "text/html"], isLast: false)?.code == .unknown)
        #expect(Self.error([":status": "503"])?.code == .unavailable)
        #expect(Self.error([":status": "404"], isLast: false)?.code == .unimplemented)
    }
}
