import EtcdWire
@testable import Member
import TestSupport
import Testing

@testable import Network

/// Every RPC by an anonymous client, a user and root, over gRPC and the gateway, on a native member and on etcd.
@Suite("Who may call what", .enabled(if: EtcdVersion.v35.isEnabled, "etcd 3.5 is not installed"))
struct PermissionTableTests {
    /// The requests that need fields. `a` is the user's key, and `b` is not. Lease 7 has the key `b`.
    private static let requests: [String: String] = [
        "kv/range": #"{"key":"Yg=="}"#, "kv/put": #"{"key":"YQ=="}"#, "kv/deleterange": #"{"key":"Yw=="}"#,
        "kv/txn": #"{"success":[{"request_txn":{"success":[{"request_put":{"key":"Yw=="}}]}}]}"#,
        "kv/compaction": #"{"revision":999}"#, "watch": #"{"create_request":{"key":"Yg=="}}"#,
        "lease/grant": #"{"TTL":900}"#, "lease/revoke": #"{"ID":8}"#, "lease/keepalive": #"{"ID":7}"#,
        "lease/timetolive": #"{"ID":7}"#, "cluster/member/add": #"{"peerURLs":["not a url"]}"#,
        "cluster/member/remove": #"{"ID":77}"#, "cluster/member/update": #"{"ID":77,"peerURLs":["http://127.0.0.1:1"]}"#,
        "cluster/member/promote": #"{"ID":77}"#, "maintenance/transfer-leadership": #"{"targetID":77}"#,
        "maintenance/downgrade": #"{"version":"x"}"#, "auth/authenticate": #"{"name":"user","password":"wrong"}"#,
        "auth/user/get": #"{"name":"root"}"#, "auth/role/grant": #"{"name":"none","perm":{"key":"YQ=="}}"#,
        "lock/lock": #"{"name":"bA==","lease":7}"#, "lock/unlock": #"{"key":"bA=="}"#,
        "election/campaign": #"{"name":"ZQ==","lease":7}"#, "election/leader": #"{"name":"ZQ=="}"#,
        "election/observe": #"{"name":"ZQ=="}"#, "election/proclaim": #"{"leader":{"name":"ZQ==","key":"eA==","lease":7}}"#,
        "election/resign": #"{"leader":{"name":"ZQ==","key":"eA==","lease":7}}"#,
    ]

    @Test("Native members allow and reject what etcd does", arguments: EtcdVersion.maintained.filter { !$0.isOutdated })
    func table(version: EtcdVersion) async throws {
        let etcd = try await EtcdProcess.start(EtcdBinary.find(version), extra: ["--bcrypt-cost=4"])
        let native = try await MemberBench.start(["--bcrypt-cost=4", "--etcd-version=\(version)"])
        let (wanted, found) = (try await Self.table(port: etcd.clientPort), try await Self.table(port: native.clientPort))
        // 3.5.28 to 3.5.31 tell their status to root alone.
        let changed = etcd.binary.predates35(patch: 32) ? ["maintenance/status by user"] : []
        for row in wanted.keys.sorted() where !changed.contains(row) { #expect(found[row] == wanted[row], "\(row)") }
        let open = found.filter { $0.key.hasSuffix("anonymous") && $0.value.contains("allowed") }.keys.sorted()
        #expect(open == (version == .v37 ? ["auth/status by anonymous"] : []))
        try await native.member.stop()
        etcd.kill()
    }

    /// The outcomes over gRPC and the gateway, by method and caller.
    private static func table(port: Int) async throws -> [String: [String]] {
        let tokens = try await Self.enableUsers(port: port)
        let transport = try MemberTransport(to: .init(endpoint: try Endpoint("http://127.0.0.1:\(port)")))
        var table: [String: [String]] = [:]
        for method in APIMethod.all {
            for (caller, token) in tokens where method.gatewayPath != "auth/disable" || caller != "root" {
                let json = Self.requests[method.gatewayPath] ?? "{}"
                table["\(method.gatewayPath) by \(caller)"] = [
                    try await Self.call(method, json, token, over: transport),
                    try await Self.post(method, json, token, port: port),
                ]
            }
        }
        transport.close()
        return table
    }

    private static func enableUsers(port: Int) async throws -> [(caller: String, token: String?)] {
        for (path, body) in [
            ("lease/grant", #"{"ID":7,"TTL":900}"#), ("kv/put", #"{"key":"Yg==","lease":7}"#),
            ("auth/user/add", #"{"name":"root","password":"secret"}"#),
            ("auth/user/add", #"{"name":"user","password":"secret"}"#),
            ("auth/role/add", #"{"name":"own"}"#), ("auth/role/grant", #"{"name":"own","perm":{"permType":2,"key":"YQ=="}}"#),
            ("auth/user/grant", #"{"user":"user","role":"own"}"#), ("auth/user/grant", #"{"user":"root","role":"root"}"#),
            ("auth/enable", "{}"),
        ] { try #require(try await postToGateway(path, body, port: port).status == 200, "\(path)") }
        var tokens: [(caller: String, token: String?)] = [("anonymous", nil)]
        for name in ["user", "root"] {
            let login = try await postToGateway("auth/authenticate", #"{"name":"\#(name)","password":"secret"}"#, port: port)
            let match = try #require(login.body.firstMatch(of: /"token": ?"([^"]+)"/))
            tokens.append((name, String(match.1)))
        }
        return tokens
    }

    private static func call(
        _ method: APIMethod, _ json: String, _ token: String?, over transport: MemberTransport
    ) async throws -> String {
        let bytes = try GatewayRoute.find(method: "POST", path: "/v3/\(method.gatewayPath)").message(fromJSON: Array(json.utf8))
        let parts = method.path.dropFirst().split { $0 == "." || $0 == "/" }.map(String.init)
        func first<Response: WireMessage>(as type: Response.Type) async throws -> Response? {
            var first: Response?
            try await transport.stream(
                Method<RawMessage, Response>(parts[1], parts[2], .write, package: parts[0]), RawMessage(bytes: bytes),
                CallOptions(timeout: hangTimeout, token: token)
            ) { response in
                first = response
                return false
            }
            return first
        }
        do {
            guard method.gatewayPath == "watch" else {
                return try await first(as: RawMessage.self) == nil ? "empty" : "allowed"
            }
            let reason = try await first(as: WatchResponse.self)?.cancelReason ?? "empty"
            return reason.isEmpty ? "allowed" : reason
        } catch {
            return "\(error)"
        }
    }

    private static func post(_ method: APIMethod, _ json: String, _ token: String?, port: Int) async throws -> String {
        let headers = token.map { [(name: "Authorization", value: $0)] } ?? []
        let answer = try await postToGateway(method.gatewayPath, json, headers: headers, untilFirstLine: true, port: port)
        let error = answer.body.firstMatch(of: /"(?:message|cancel_reason)": ?"([^"]*)"/)
        return error.map { "\(answer.status) \($0.1)" } ?? (answer.body.isEmpty ? "empty" : "allowed")
    }
}

/// Posts JSON to a member's gateway, from a thread that may block.
func postToGateway(
    _ path: String, _ body: String, headers: [(name: String, value: String)] = [], untilFirstLine: Bool = false, port: Int
) async throws -> LoopbackAnswer {
    try await onOwnThread {
        try Loopback.exchange("POST", "/v3/\(path)", headers: headers, body: body, untilFirstLine: untilFirstLine, port: port)
    }
}

/// A request that is encoded already, or a response that is not read.
private struct RawMessage: WireMessage {
    var bytes: [UInt8] = []

    mutating func decode(field: Int, from reader: inout ProtoReader) throws(WireError) { try reader.skip() }
    func encode(into writer: inout ProtoWriter) { writer.raw(self.bytes) }
}
