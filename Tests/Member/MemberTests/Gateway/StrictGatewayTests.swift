import EtcdWire
import Testing

@testable import Member

/// Expectations are what `protojson` and grpc-gateway 2.26 say, by their source.
@Suite("The JSON gateway since etcd 3.6")
struct StrictGatewayTests {
    private func read<Message: WireMessage>(_ text: String, _ path: String) throws -> Message {
        let route = try GatewayRoute.find(method: "POST", path: "/v3/" + path, .second)
        return try Message(decoding: route.message(fromJSON: Array(text.utf8)))
    }

    private func refusal(_ text: String, _ path: String) throws -> GatewayError? {
        let route = try GatewayRoute.find(method: "POST", path: "/v3/" + path, .second)
        do throws(GatewayError) {
            _ = try route.message(fromJSON: Array(text.utf8))
            return nil
        } catch {
            return error
        }
    }

    @Test(
        "Base64 in either alphabet, with padding or without",
        arguments: [
            ("", []), ("YQ==", [0x61]), ("YQ", [0x61]), ("YWI=", [0x61, 0x62]), ("YWI", [0x61, 0x62]),
            ("YWJj", [0x61, 0x62, 0x63]),
            ("+/8=", [0xFB, 0xFF]), ("-_8=", [0xFB, 0xFF]), ("-_8", [0xFB, 0xFF]), (#"\u0059Q"#, [0x61]),
            ("Y", nil), ("YQ=", nil), ("+_8=", nil), ("Y===", nil), ("=", nil), ("Y Q=", nil), ("YQ==YQ==", nil),
        ] as [(String, [UInt8]?)])
    func bytes(text: String, expected: [UInt8]?) throws {
        let json = #"{"key":"\#(text)"}"#
        if let expected {
            #expect(try self.read(json, "kv/put") == PutRequest(key: expected))
        } else {
            let message = #"proto: (line 1:8): invalid value for bytes type: "\#(text)""#
            #expect(try self.refusal(json, "kv/put")?.message == message)
        }
    }

    @Test(
        "Numbers are whole ones, however written",
        arguments: [
            ("7", 7), (#""7""#, 7), ("-7", -7), ("7.0", 7), ("0", 0), ("0e5", 0), ("1.5e1", 15), ("1e3", 1000), ("70e-1", 7),
            ("9223372036854775807", .max), ("null", 0),
            ("9223372036854775808", nil), ("7.5", nil), ("75e-1", nil), ("1e30", nil), (#"" 7""#, nil), (#""7 ""#, nil),
            ("\"\"", nil), (#""x""#, nil), ("true", nil),
        ] as [(String, Int64?)])
    func numbers(text: String, expected: Int64?) throws {
        let json = #"{"lease":\#(text)}"#
        if let expected {
            #expect(try self.read(json, "kv/put") == PutRequest(lease: expected))
        } else {
            #expect(try self.refusal(json, "kv/put")?.message == "proto: (line 1:10): invalid value for int64 type: \(text)")
        }
    }

    @Test(
        "What is said twice or has another form is refused, with its place",
        arguments: [
            (#"{"key":"YQ==","key":"Yg=="}"#, "kv/put", #"(line 1:15): duplicate field "key""#),
            ("{\"prev_kv\":true,\n \"prevKv\":false}", "kv/put", #"(line 2:2): duplicate field "prevKv""#),
            (
                #"{"success":[{"request_put":{"key":"YQ=="},"request_delete_range":{"key":"YQ=="}}]}"#, "kv/txn",
                #"(line 1:43): error parsing "request_delete_range", oneof etcdserverpb.RequestOp.request is already set"#
            ),
            (
                #"{"compare":[{"version":"1","lease":"1"}]}"#, "kv/txn",
                #"(line 1:28): error parsing "lease", oneof etcdserverpb.Compare.target_union is already set"#
            ),
            ("[]", "kv/put", "syntax error (line 1:1): unexpected token ["),
            ("null", "kv/put", "syntax error (line 1:1): unexpected token null"),
            (#"{"success":{}}"#, "kv/txn", "syntax error (line 1:12): unexpected token {"),
            (#"{"key":[1]}"#, "kv/put", "(line 1:8): invalid value for bytes type: ["),
            (#"{"sort_order":"UP"}"#, "kv/range", #"(line 1:15): invalid value for enum type: "UP""#),
            (#"{"prev_kv":"true"}"#, "kv/put", #"(line 1:12): invalid value for bool type: "true""#),
        ])
    func refusals(text: String, path: String, message: String) throws {
        #expect(try self.refusal(text, path) == GatewayError(code: 3, "proto: " + message))
    }

    @Test("Without a fault a request means what it meant before")
    func same() throws {
        let text = #"""
            {"compare": [{"key": "YQ==", "target": "MOD", "result": "LESS", "modRevision": 7}], "later": [{}],
             "success": [{"request_put": {"key": "Yg==", "prevKv": true}}, {"requestRange": {"sort_target": 3}}]}
            """#
        let before = try GatewayRoute.find(method: "POST", path: "/v3/kv/txn").message(fromJSON: Array(text.utf8))
        #expect(try self.read(text, "kv/txn") == TxnRequest(decoding: before))
        #expect(try self.read("", "kv/put") == PutRequest())
    }

    @Test("Requests of a conversation end at one that cannot be read, without a word")
    func conversation() throws {
        let route = try GatewayRoute.find(method: "POST", path: "/v3/lease/keepalive", .second)
        #expect(try route.messages(fromJSON: Array(#"{"ID":1} {"ID":[]}"#.utf8)) == [LeaseKeepAliveRequest(id: 1).encoded()])
        #expect(try route.messages(fromJSON: Array("{".utf8)) == [])
    }

    @Test("Errors are a google.rpc.Status")
    func errors() {
        let error = GatewayError(code: 1, "a <b>\u{8}")
        #expect(String(decoding: error.body(.second), as: UTF8.self) == #"{"code":1,"message":"a <b>\b"}"#)
        let line = #"{"error":{"code":1,"message":"a \u003cb\u003e\b"}}"# + "\n"
        #expect(String(decoding: error.line(reason: "", .second), as: UTF8.self) == line)
        #expect(error.httpStatus(.first) == 408 && error.httpStatus(.second) == 499)
        #expect(GatewayRoute.Refusal.unknownPath.error.httpStatus(.second) == 404)
        #expect(GatewayRoute.Refusal.wrongMethod.error.httpStatus(.second) == 501)
    }

    @Test("Only lines of a stream escape what would mean something in HTML")
    func escapes() throws {
        let message = AuthUserListResponse(header: ResponseHeader(), users: ["<&>\u{2028}"]).encoded()
        let route = try GatewayRoute.find(method: "POST", path: "/v3/auth/user/list", .second)
        #expect(String(decoding: try route.json(fromMessage: message), as: UTF8.self).contains("\"<&>\u{2028}\""))
        #expect(String(decoding: try route.line(fromMessage: message), as: UTF8.self).contains(#""\u003c\u0026\u003e\u2028""#))
    }
}
