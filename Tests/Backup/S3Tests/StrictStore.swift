import Platform
import Synchronization
import TestSupport

@testable import S3

/// A small S3 store in memory that takes nothing which S3 might refuse: it checks signatures, hashes, times, conditions, and
/// the order and sizes of parts. It does what a test asks for to single requests.
final class StrictStore: S3Transport {
    /// What happens to one request.
    enum Fault: Sendable, Hashable {
        /// The connection ends before all of the request is there.
        case cutRequest
        /// It is carried out, and the answer gets lost.
        case lostAnswer
        /// It is not carried out.
        case status(Int, String, retryAfter: Int? = nil)
        /// It is carried out, and yet the answer is an error.
        case lie(Int, String)
        /// Nothing comes of it, for as long as the client waits.
        case hang
    }

    /// What the store does with the conditions of a write.
    enum Conditions: Sendable, CaseIterable {
        case standard
        /// Ceph: an ETag in quotes never matches.
        case unquoted
        /// `rclone serve s3`
        case ignored
        /// Backblaze B2 responds with 501.
        case refused
    }

    /// How reads tell the marks of files.
    enum Tags: Sendable, CaseIterable {
        case strong
        /// `W/"…"`, as proxies make them; such a one never meets a condition.
        case weak
        /// Only where no part of the file is asked for.
        case hidden
    }

    struct Object: Sendable, Hashable {
        var bytes: [UInt8]
        var modified: Timestamp
    }

    struct Upload: Sendable {
        var key: String
        var begun: Timestamp
        var parts: [Int: [UInt8]] = [:]
    }

    struct State: Sendable {
        var objects: [String: Object] = [:]
        var uploads: [String: Upload] = [:]
        /// The secrets of keys, and the tokens that sessions need.
        var secrets = ["test": "testsecret"]
        var tokens: [String: String] = [:]
        /// How much later it is here.
        var skew: Duration = .zero
        var region = "us-east-1"
        var isFull = false
        var conditions = Conditions.standard
        var listsUploads = true
        var supportsDeleteObjects = true
        /// Objects that the bucket's policy protects from deletion.
        var protectedKeys: Set<String> = []
        /// Both are false in a bucket with a retention policy and without versions.
        var allowsOverwrites = true
        var allowsDeletions = true
        /// Keys that may not write.
        var readOnlyKeys: Set<String> = []
        /// The encryption headers that the bucket's policy requires.
        var encryption: [String: String] = [:]
        var tags = Tags.strong
        /// Whether lists of uploads are in the order of their ids, as SeaweedFS has them, and not of their names.
        var listsUploadsByID = false
        /// What `Location` of every answer says, with a redirection.
        var redirect: String?
        /// Names on a page of a list.
        var page = 1000
        /// By the number of the request, from 0 on.
        var faults: [Int: Fault] = [:]
        /// `PUT /bucket/name?partNumber=1&uploadId=2`, all that came.
        var requests: [String] = []
        /// What a client did that S3 might refuse.
        var complaints: [String] = []
        var count = 0
        /// How long each request might take.
        var limits: [Duration] = []
    }

    let part: Int
    /// Shared with its clients. It advances only while the store makes one wait.
    let clock = TestClock.skippingSleeps()
    let state = Mutex(State())

    var endpoint: String { "http://127.0.0.1:9" }

    /// - Parameter part: The size of all parts but the last.
    init(part: Int = 65_536) { self.part = part }

    func change(_ body: (inout State) -> Void) { self.state.withLock { body(&$0) } }

    /// The contents by name, in the bucket.
    var contents: [String: [UInt8]] { self.state.withLock { $0.objects.mapValues(\.bytes) } }

    func send(_ call: S3HTTPRequest) throws(S3TransportError) -> S3HTTPResponse {
        let request = StrictRequest(call)
        call.onProgress?()
        let fault = self.state.withLock { state in
            defer { state.count += 1 }
            state.requests.append("\(request.method) \(request.target)")
            state.limits.append(call.limit)
            if !call.url.hasPrefix("\(self.endpoint)/") { state.complaints.append("\(call.url) is another store") }
            if request.headers["host"] != "127.0.0.1:9" {
                state.complaints.append("\(request.headers["host"] ?? "") is no host")
            }
            return state.faults[state.count]
        }
        var response: StrictAnswer
        switch fault {
        case .cutRequest: throw S3TransportError("it closed the connection")
        case .lostAnswer:
            _ = self.answer(request, call.body ?? [])
            throw S3TransportError("not within 10 seconds")
        case .hang:
            self.clock.advance(by: call.limit)
            throw S3TransportError("not within \(call.limit)")
        case .status(let status, let code, let after):
            response = StrictAnswer(status, code)
            if let after { response.headers["retry-after"] = "\(after)" }
        case .lie(let status, let code):
            _ = self.answer(request, call.body ?? [])
            response = StrictAnswer(status, code)
        case nil: response = self.answer(request, call.body ?? [])
        }
        response.headers["date"] = httpDate(self.now)
        response.headers["content-length"] = "\(response.body.count)"
        if request.method == "HEAD" { response.body = [] }
        guard response.body.count <= call.maxBytes else { throw S3TransportError("it sent more than was requested") }
        return S3HTTPResponse(status: response.status, headers: response.headers, body: response.body)
    }

    var now: Timestamp { self.clock.now() + self.state.withLock { $0.skew } }
}

/// A request as it arrived.
struct StrictRequest {
    var method: String
    /// Encoded, with the query.
    var target: String
    /// Names in small letters.
    var headers: [String: String] = [:]

    var path: String { String(self.target.prefix { $0 != "?" }) }

    /// In the order in which it came, encoded.
    var query: [(name: String, value: String)] {
        self.target.drop { $0 != "?" }.dropFirst().split(separator: "&").map { item in
            let name = item.prefix { $0 != "=" }
            return (String(name), String(item.dropFirst(name.count + 1)))
        }
    }

    /// A value of the query, decoded.
    subscript(_ name: String) -> String? { self.query.first { $0.name == name }.map { Self.decoded($0.value) } }

    init(_ call: S3HTTPRequest) {
        self.method = call.method
        // What follows `http://host`.
        self.target = String(call.url.dropFirst(7).drop { $0 != "/" })
        for (name, value) in call.headers { self.headers[name] = value }
        if let body = call.body { self.headers["content-length"] = "\(body.count)" }
    }

    static func decoded(_ text: some StringProtocol) -> String {
        var (bytes, rest): ([UInt8], ArraySlice<UInt8>) = ([], Array(text.utf8)[...])
        while let byte = rest.popFirst() {
            guard byte == UInt8(ascii: "%"), let value = UInt8(String(decoding: rest.prefix(2), as: UTF8.self), radix: 16)
            else {
                bytes.append(byte)
                continue
            }
            bytes.append(value)
            rest = rest.dropFirst(2)
        }
        return String(decoding: bytes, as: UTF8.self)
    }
}

struct StrictAnswer {
    var status: Int
    var headers: [String: String] = [:]
    var body: [UInt8] = []

    /// An error.
    init(_ status: Int, _ code: String, _ more: String = "") {
        self.status = status
        self.body = Array("<?xml version=\"1.0\"?>\n<Error><Code>\(code)</Code>\(more)</Error>".utf8)
    }

    init(_ status: Int = 200, headers: [String: String] = [:], body: [UInt8] = []) {
        (self.status, self.headers, self.body) = (status, headers, body)
    }

    init(xml: String) { self.init(body: Array("<?xml version=\"1.0\"?>\n\(xml)".utf8)) }
}

/// `Sun, 22 Nov 2026 23:02:56 GMT`
func httpDate(_ time: Timestamp) -> String {
    let date = CivilTime(secondsSinceEpoch: time.seconds)
    func two(_ number: Int) -> String { number < 10 ? "0\(number)" : "\(number)" }
    let day = ["Sun", "Mon", "Tue", "Wed", "Thu", "Fri", "Sat"][date.weekday]
    let months = ["Jan", "Feb", "Mar", "Apr", "May", "Jun", "Jul", "Aug", "Sep", "Oct", "Nov", "Dec"]
    let clock = [date.hour, date.minute, date.second].map(two).joined(separator: ":")
    return "\(day), \(two(date.day)) \(months[date.month - 1]) \(date.year) \(clock) GMT"
}
