import EtcdWire
import Testing

@testable import Member

@Suite("etcd's JSON gateway")
struct GatewayEncodingTests {
    private func route(_ path: String) throws -> GatewayRoute { try GatewayRoute.find(method: "POST", path: path) }

    private func string(_ bytes: [UInt8]) -> String { String(decoding: bytes, as: UTF8.self) }

    @Test("There is real etcd to compare with")
    func files() {
        #expect(EtcdAnswer.newest.count > 150 && EtcdAnswer.older.count == EtcdAnswer.newest.count)
    }

    /// etcd 3.5.1 has no `hashkv` yet; and it sends on to `/v3/` and `/v3/kv/range` what we do not know.
    @Test("Paths and methods are known or refused as by etcd", arguments: EtcdAnswer.newest)
    func paths(asked: EtcdAnswer) throws {
        guard asked.status != 301, asked.method != "OPTIONS", !asked.target.hasSuffix("hashkv") else { return }
        guard GatewayRoute.isPath(asked.path) else {
            #expect(asked.lines == ["404 page not found"])
            return
        }
        do throws(GatewayRoute.Refusal) {
            _ = try GatewayRoute.find(method: asked.method, path: asked.path)
            #expect(!asked.isText)
        } catch {
            let response = error == .unknownPath ? (404, "Not Found") : (405, "Method Not Allowed")
            #expect(asked.status == response.0 && asked.lines == [response.1])
        }
    }

    /// Bodies that we read otherwise than etcd 3.5: the alphabet of URLs is read, and an enum has no numbers without a name.
    private static let differences = [
        #"{"key":"_-8="}"#, #"{"sort_order":7}"#, #"{"key":"YQ==","sort_order":7}"#,
    ]

    @Test("Requests are read or refused as by etcd, in its words", arguments: EtcdAnswer.newest)
    func requests(asked: EtcdAnswer) throws {
        guard asked.method == "POST", !Self.differences.contains(asked.body), let route = try? self.route(String(asked.path)),
            !asked.isText
        else { return }
        var refusal: GatewayError?
        do throws(GatewayError) {
            if route.form == .conversation {
                _ = try route.messages(fromJSON: Array(asked.body.utf8))
            } else {
                _ = try route.message(fromJSON: Array(asked.body.utf8))
            }
        } catch {
            refusal = error
        }
        if let refusal {
            #expect([self.string(refusal.body(.first))] == asked.lines)
            #expect(refusal.httpStatus(.first) == asked.status)
            return
        }
        let message = try asked.lines.first.flatMap { try JSONValue($0)["error"]?.text } ?? ""
        let words = ["json: ", "invalid character", "illegal base64", "unexpected ", "unknown value"]
        #expect(!words.contains { message.hasPrefix($0) })
    }

    @Test("Errors have etcd's status and form", arguments: EtcdAnswer.newest)
    func errors(asked: EtcdAnswer) throws {
        guard asked.status >= 400, !asked.isText, let line = asked.lines.first else { return }
        let response = try JSONValue(line)
        if let message = response["error"]?.text, let code = response["code"]?.number {
            let error = GatewayError(code: code, message)
            #expect(self.string(error.body(.first)) == line)
            #expect(error.httpStatus(.first) == asked.status)
        } else {
            let inner = try #require(response["error"])
            let error = GatewayError(code: inner["grpc_code"]?.number ?? 0, inner["message"]?.text ?? "")
            #expect(self.string(error.line(reason: inner["http_status"]?.text ?? "", .first)) == line + "\n")
            #expect(error.httpStatus(.first) == asked.status)
        }
    }

    @Test("Answers are written as by etcd, byte for byte", arguments: EtcdAnswer.newest + EtcdAnswer.older)
    func answers(asked: EtcdAnswer) throws {
        guard asked.method == "POST", asked.status == 200, let route = try? self.route(String(asked.path)) else { return }
        for line in asked.lines {
            let value = try JSONValue(line)
            let response = try route.form == .unary ? value : #require(value["result"])
            let message = try JSONMessage.read(response, as: route.method.response)
            let ours = route.form == .unary ? route.json(fromMessage:) : route.line(fromMessage:)
            #expect(self.string(try ours(message.encoded())) == line + (route.form == .unary ? "" : "\n"))
        }
    }

    @Test("Every path leads to a call of its own form")
    func forms() throws {
        #expect(GatewayRoute.all.count == 51)
        let streams = GatewayRoute.all.filter { $0.value.form != .unary }.map { "\($0.key) \($0.value.form)" }.sorted()
        #expect(
            streams == [
                "election/observe answers", "lease/keepalive conversation", "maintenance/snapshot answers",
                "watch conversation",
            ])
        #expect(try self.route("/v3beta/kv/lease/revoke").rpc == "/etcdserverpb.Lease/LeaseRevoke")
    }

    private func read<Message: WireMessage>(_ text: String, _ path: String) throws -> Message {
        try Message(decoding: self.route("/v3/" + path).message(fromJSON: Array(text.utf8)))
    }

    @Test("A request becomes the message that it says")
    func message() throws {
        let text = #"""
            {"compare": [{"key": "YQ==", "target": "MOD", "result": "LESS", "modRevision": 7}], "later": [{}],
             "success": [{"request_put": {"key": "Yg==", "prevKv": true}}, {"requestRange": {"sort_target": 3}}]}
            """#
        var range = RangeRequest()
        range.sortTarget = .mod
        let transaction = TxnRequest(
            compare: [.modRevision(of: [0x61], .less, 7)],
            success: [.put(PutRequest(key: [0x62], prevKv: true)), .range(range)])
        #expect(try self.read(text, "kv/txn") == transaction)
        let put = PutRequest(key: [1, 2, 255], value: [0xFB, 0xFF], lease: -5)
        #expect(try self.read(#"{"key":[1,2,255],"value":"-_8=","lease":"-5"}"#, "kv/put") == put)
        let user = AuthUserGetRequest(name: "😀\u{FFFD}xA")
        #expect(try self.read(#"{"name":"\ud83d\ude00\ud83dx\u0041"}"#, "auth/user/get") == user)
    }

    @Test("Requests of a conversation stand one after another")
    func conversation() throws {
        let route = try self.route("/v3/lease/keepalive")
        let one = LeaseKeepAliveRequest(id: 1).encoded()
        #expect(try route.messages(fromJSON: Array(#"{"ID":1}{"ID":"1"} x {"ID":1}"#.utf8)) == [one, one])
        #expect(try route.messages(fromJSON: [0x20]) == [])
        #expect(throws: GatewayError(code: 2, "unexpected EOF")) { try route.messages(fromJSON: Array("{".utf8)) }
    }

    @Test("Deep values are refused, not followed")
    func depth() throws {
        for opening in ["[", #"{"success":[{"request_txn":"#] {
            let text = String(repeating: opening, count: 300_000)
            #expect(throws: GatewayError(code: 3, "exceeded max depth")) {
                try self.route("/v3/kv/txn").message(fromJSON: Array(text.utf8))
            }
        }
    }
}
