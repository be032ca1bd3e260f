import Glibc
import Network
import Platform
import Synchronization
import TestSupport
import Testing

@testable import S3

/// What travels between `HTTPS3Transport` and a store, byte for byte.
@Suite struct S3TransportTests {
    private static let answer = "HTTP/1.1 200 OK\r\nContent-Length: 5\r\nETag: \"x\"\r\n\r\nhello"

    private func send(
        _ server: BareServer, _ method: String = "GET", target: String = "/", body: [UInt8]? = nil, most: Int = 100,
        limit: Duration = .seconds(10)
    ) -> Result<S3HTTPResponse, S3TransportError> {
        Result { () throws(S3TransportError) in
            try HTTPS3Transport().send(
                S3HTTPRequest(
                    method: method, url: "http://127.0.0.1:\(server.port)\(target)",
                    headers: [("host", "127.0.0.1:\(server.port)"), ("x-amz-date", "now")], body: body, maxBytes: most,
                    limit: limit))
        }
    }

    @Test("A request arrives as it was signed")
    func request() throws {
        let server = try BareServer(Array(Self.answer.utf8))
        let target = "/bucket/a%20b%2B%C3%BC~?list-type=2&prefix=%2F%2B&uploads="
        let reply = try self.send(server, "PUT", target: target, body: [1, 2, 3]).get()
        #expect(reply.status == 200 && reply.body == Array("hello".utf8) && reply.headers["etag"] == "\"x\"")
        let lines = server.received.split(separator: "\r\n").map { $0.lowercased() }
        #expect(lines.first == "put \(target) http/1.1".lowercased())
        #expect(lines.filter { $0.hasPrefix("host:") } == ["host: 127.0.0.1:\(server.port)"])
        #expect(lines.contains("content-length: 3") && !lines.contains { $0.hasPrefix("transfer-encoding") })
    }

    @Test("HTTPS goes through HTTPS_PROXY, and its password is in no message")
    func proxy() throws {
        let proxy = try BareServer(Array("HTTP/1.1 403 Forbidden\r\nContent-Length: 0\r\n\r\n".utf8))
        let transport = HTTPS3Transport(environment: ["https_proxy": "http://me:p%40ss@127.0.0.1:\(proxy.port)"])
        let error = #expect(throws: S3TransportError.self) {
            try transport.send(
                S3HTTPRequest(method: "GET", url: "https://store.test/b", headers: [], maxBytes: 100, limit: .seconds(3)))
        }
        #expect(proxy.received.hasPrefix("CONNECT store.test:443 ") && proxy.received.contains("Basic bWU6cEBzcw=="))
        #expect(error?.reason.hasSuffix("(through the proxy 127.0.0.1:\(proxy.port))") == true)
    }

    @Test(arguments: [
        ("https://s3.corp.test/b", "", true), ("http://s3.corp.test/b", "", false), ("https://127.0.0.2:9000/b", "", false),
        ("https://[::1]:9000", "", false), ("https://s3.corp.test/b", "a.test, corp.test", false),
        ("https://corp.test", ".corp.test", true), ("https://megacorp.test", "corp.test", true),
        ("https://s3.corp.test", "*.corp.test", false), ("https://s3.test:9000", "s3.test:443", true),
        ("https://10.1.2.3", "10.0.0.0/8", false), ("https://11.1.2.3", "10.0.0.0/8", true), ("https://s3.test", "*", false),
    ])
    func noProxy(url: String, exceptions: String, isProxied: Bool) throws {
        let chosen = try HTTPProxy.chosen(for: url, environment: ["HTTPS_PROXY": "proxy.test:3128", "NO_PROXY": exceptions])
        #expect(chosen?.description == (isProxied ? "proxy.test:3128" : nil))
    }

    @Test("A large body arrives whole, in order, and with its length", arguments: [1 << 20, (5 << 20) + 3])
    func largeBody(size: Int) throws {
        let server = try BareServer(Array(Self.answer.utf8), bodySize: size)
        let body = (0..<size).map { UInt8(truncatingIfNeeded: $0 >> 12 ^ $0) }
        #expect(try self.send(server, "PUT", body: body).get().status == 200)
        #expect(server.received.lowercased().contains("content-length: \(size)"))
        #expect(server.body == body)
    }

    @Test("Each part of a body that the network accepts counts as progress")
    func bodyProgress() async throws {
        let server = try BareServer(Array(Self.answer.utf8), bodySize: 1 << 20)
        var request = S3HTTPRequest(
            method: "PUT", url: "http://127.0.0.1:\(server.port)/", headers: [], body: [UInt8](repeating: 1, count: 1 << 20),
            maxBytes: 100, limit: .seconds(3600))
        let reports = Atomic(0)
        request.onProgress = { reports.add(1, ordering: .relaxed) }
        #expect(try await onOwnThread { try HTTPS3Transport().send(request).status } == 200)
        #expect(reports.load(ordering: .relaxed) == 4)
    }

    @Test("An answer that breaks off, wherever, is none")
    func brokenAnswers() throws {
        for count in 0..<Self.answer.utf8.count {
            let server = try BareServer(Array(Self.answer.utf8.prefix(count)))
            #expect(throws: S3TransportError.self, "after \(count) bytes") { try self.send(server).get() }
        }
    }

    @Test("A port that is out of range is an error, as in the variables that name credential endpoints")
    func portOutOfRange() {
        let request = S3HTTPRequest(
            method: "GET", url: "http://127.0.0.1:99999/", headers: [], body: nil, maxBytes: 100, limit: .seconds(10))
        #expect(throws: S3TransportError("the URL's port must be a number from 1 to 65535")) {
            try HTTPS3Transport().send(request)
        }
    }

    @Test("A query may follow the port without a path")
    func queryAfterPort() throws {
        let server = try BareServer(Array(Self.answer.utf8))
        #expect(try self.send(server, target: "?a=b:99999").get().status == 200)
    }

    @Test func otherAnswers() throws {
        let elsewhere = try BareServer(Array(Self.answer.utf8))
        let place = "Location: http://127.0.0.1:\(elsewhere.port)/"
        let redirecting = try BareServer(Array("HTTP/1.1 307 No\r\nContent-Length: 0\r\n\(place)\r\n\r\n".utf8))
        #expect(try self.send(redirecting).get().status == 307)
        #expect(elsewhere.received.isEmpty, "It is not followed")

        let long = try BareServer(Array(Self.answer.utf8))
        #expect(throws: S3TransportError("it sent more than was requested")) { try self.send(long, most: 4).get() }
        let silent = try BareServer(nil)
        #expect(throws: S3TransportError("no response within 0.2 seconds")) {
            try self.send(silent, limit: .milliseconds(200)).get()
        }
    }
}

/// Takes one connection on 127.0.0.1, reads a request, sends these bytes, and ends the connection.
private final class BareServer: Sendable {
    let port: Int
    private let request = Mutex("")
    private let content = Mutex<[UInt8]>([])

    /// What came in, without the body.
    var received: String { self.request.withLock { $0 } }

    /// What came in after that.
    var body: [UInt8] { self.content.withLock { $0 } }

    /// - Parameters:
    ///   - answer: Nil for none, until the client gives up.
    ///   - bodySize: How many bytes the body of a PUT has.
    init(_ answer: [UInt8]?, bodySize: Int = 3) throws {
        let socket = Glibc.socket(AF_INET, Int32(SOCK_STREAM.rawValue) | Int32(SOCK_CLOEXEC.rawValue), 0)
        var address = sockaddr_in()
        address.sin_family = sa_family_t(AF_INET)
        address.sin_addr.s_addr = UInt32(0x7F00_0001).bigEndian
        var length = socklen_t(MemoryLayout<sockaddr_in>.size)
        let result = unsafe withUnsafeMutablePointer(to: &address) { pointer in
            unsafe pointer.withMemoryRebound(to: sockaddr.self, capacity: 1) { pointer in
                let isOpen = unsafe bind(socket, pointer, length) == 0 && listen(socket, 1) == 0
                return isOpen ? unsafe getsockname(socket, pointer, &length) : -1
            }
        }
        self.port = Int(UInt16(bigEndian: address.sin_port))
        guard result == 0 else { throw TestSupportError("no server on 127.0.0.1: errno \(errno)") }
        // Nobody may come, as in a test of redirections: then it ends by itself.
        var limit = timeval(tv_sec: 10, tv_usec: 0)
        unsafe setsockopt(socket, SOL_SOCKET, SO_RCVTIMEO, &limit, socklen_t(MemoryLayout<timeval>.size))
        startThread(named: "bare.server") { [self] in
            let connection = accept(socket, nil, nil)
            close(socket)
            guard connection >= 0 else { return }
            defer { close(connection) }
            var (bytes, part): ([UInt8], [UInt8]) = ([], [UInt8](repeating: 0, count: 65_536))
            while true {
                let count = unsafe recv(connection, &part, part.count, 0)
                guard count > 0 else { return }
                bytes += part[..<count]
                let end = bytes.prefix(4096).firstRange(of: Array("\r\n\r\n".utf8))
                guard let end, let answer else { continue }
                let head = String(decoding: bytes[..<end.lowerBound], as: UTF8.self)
                guard !head.hasPrefix("PUT") || bytes.count >= end.upperBound + bodySize else { continue }
                self.request.withLock { $0 = head }
                self.content.withLock { $0 = Array(bytes[end.upperBound...]) }
                _ = unsafe Glibc.send(connection, answer, answer.count, Int32(MSG_NOSIGNAL))
                return
            }
        }
    }
}
