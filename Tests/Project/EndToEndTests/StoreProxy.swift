internal import Platform
internal import Synchronization
internal import TestSupport

/// The network before a store that speaks S3. It passes everything on, and breaks connections in the middle of what it is told
/// to. Signatures stay valid: they are of the host and port that a client asks.
final class StoreProxy: Sendable {
    /// What is broken off: bodies only, and none that is shorter than this.
    private static let fewestBytes = 512

    /// A connection that is to break in the middle of a body.
    struct Cut: Sendable {
        /// `PUT` breaks the request, `GET` the answer.
        var method: String
        /// A part of the name of the file that it is about.
        var part: String
        var times: Int
    }

    let port: Int
    private let listener: Int32
    private let cuts = Mutex<[Cut]>([])

    var url: String { "http://127.0.0.1:\(self.port)" }

    /// - Parameter target: The port on which the store listens.
    init(to target: Int) throws {
        (self.listener, self.port) = try Sockets.listen()
        startThread(named: "store proxy") { [weak self, listener = self.listener] in
            while let client = Sockets.accept(listener) {
                guard let self, let server = Sockets.connect(to: target) else {
                    Sockets.close(client)
                    continue
                }
                let link = StoreLink(client, server)
                startThread(named: "to store") { self.passRequests(link) }
                startThread(named: "from store") { self.passAnswers(link) }
            }
            Sockets.close(listener)
        }
    }

    deinit {
        Sockets.end(self.listener)
    }

    /// Breaks the next connections on which this travels, so many times one after the other.
    func cut(_ method: String, _ part: String, times: Int = 1) {
        self.cuts.withLock { $0.append(Cut(method: method, part: part, times: times)) }
    }

    /// What has not been broken yet as often as it is to be.
    var left: [Cut] { self.cuts.withLock { $0 } }

    /// Whether the body that follows a request's first line, or answers it, is to break; counts it then.
    private func breaks(_ line: String, _ bytes: Int) -> Bool {
        guard bytes >= Self.fewestBytes else { return false }
        return self.cuts.withLock { cuts in
            guard let index = cuts.firstIndex(where: { line.hasPrefix("\($0.method) ") && line.contains($0.part) }) else {
                return false
            }
            cuts[index].times -= 1
            if cuts[index].times == 0 { cuts.remove(at: index) }
            return true
        }
    }

    /// Each request begins where the one before ends: all say how long they are.
    private func passRequests(_ link: StoreLink) {
        defer { link.end() }
        var rest: [UInt8] = []
        while let head = MessageHead(reading: link.client, &rest) {
            link.note(head.line)
            let isBroken = head.line.hasPrefix("PUT ") && self.breaks(head.line, head.length)
            guard Sockets.send(head.bytes[...], link.server) else { return }
            var left = isBroken ? head.length / 2 : head.length
            while left > 0 {
                if rest.isEmpty {
                    guard let part = Sockets.receive(link.client) else { return }
                    rest = part
                }
                guard Sockets.send(rest.prefix(left), link.server) else { return }
                let count = min(left, rest.count)
                rest.removeFirst(count)
                left -= count
            }
            if isBroken { return }
        }
    }

    /// Answers are passed on as they come, but for the one that is to break.
    private func passAnswers(_ link: StoreLink) {
        defer { link.end() }
        while var part = Sockets.receive(link.server) {
            // Nothing else travels meanwhile: what comes first after a request begins the answer to it.
            if let line = link.takeRequest(), line.hasPrefix("GET ") {
                guard let head = MessageHead(reading: link.server, &part) else { return }
                if self.breaks(line, head.length) {
                    while part.count < head.length / 2, let more = Sockets.receive(link.server) { part += more }
                    _ = Sockets.send((head.bytes + part.prefix(head.length / 2))[...], link.client)
                    return
                }
                part = head.bytes + part
            }
            guard Sockets.send(part[...], link.client) else { return }
        }
    }
}

/// The head of a request or of an answer of HTTP/1.1.
private struct MessageHead {
    var bytes: [UInt8]
    var line: String
    /// Bytes of the body; 0 where it does not say.
    var length: Int

    /// - Parameter rest: What was received already; then what was received beyond the head.
    init?(reading socket: Int32, _ rest: inout [UInt8]) {
        while true {
            if let end = rest.firstRange(of: Array("\r\n\r\n".utf8)) {
                self.bytes = Array(rest[..<end.upperBound])
                rest.removeFirst(self.bytes.count)
                break
            }
            guard let part = Sockets.receive(socket) else { return nil }
            rest += part
        }
        let lines = String(decoding: self.bytes, as: UTF8.self).split(separator: "\r\n")
        self.line = lines.first.map(String.init) ?? ""
        let length = lines.first { $0.lowercased().hasPrefix("content-length:") }
        self.length = length.flatMap { Int($0.dropFirst(15).drop { $0 == " " }) } ?? 0
    }
}

/// A connection through the proxy. Its sockets are closed when nobody uses it any more.
private final class StoreLink: Sendable {
    let client: Int32
    let server: Int32
    private let request = Mutex<String?>(nil)

    init(_ client: Int32, _ server: Int32) { (self.client, self.server) = (client, server) }

    deinit {
        Sockets.close(self.client)
        Sockets.close(self.server)
    }

    /// Notes the first line of a request that is sent on.
    func note(_ line: String) { self.request.withLock { $0 = line } }

    /// The request that nothing has answered yet.
    func takeRequest() -> String? {
        self.request.withLock { request in
            defer { request = nil }
            return request
        }
    }

    func end() {
        Sockets.end(self.client)
        Sockets.end(self.server)
    }
}
