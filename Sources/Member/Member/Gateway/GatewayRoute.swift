internal import EtcdWire
internal import Platform

/// A request under `/v3/` told as gRPC, and its answer told as JSON: etcd's JSON gateway, without the calls themselves.
struct GatewayRoute: Sendable {
    /// The method to call: `/etcdserverpb.KV/Range`.
    var rpc: String { self.method.path }
    var form: APIMethod.Form { self.method.form }
    /// Whether the call may wait for other clients, for as long as its own does.
    var waits: Bool { ["/v3lockpb.Lock/Lock", "/v3electionpb.Election/Campaign"].contains(self.rpc) }
    let method: APIMethod
    var style = GatewayStyle.first

    /// Why there is no route for a request.
    enum Refusal: Error, Hashable {
        case unknownPath
        /// Every call is a `POST`.
        case wrongMethod

        /// What the second gateway answers.
        var error: GatewayError {
            switch self {
            case .unknownPath: GatewayError(code: 5, "Not Found")
            case .wrongMethod: GatewayError(code: 12, "Method Not Allowed")
            }
        }
    }

    /// Whether a request is for the gateway: other paths of a member are not its.
    static func isPath(_ target: some StringProtocol) -> Bool {
        target.hasPrefix("/v3/") || target.hasPrefix("/v3beta/")
    }

    /// - Parameter path: As the request has it, without the query, which has no meaning.
    static func find(
        method: String, path: some StringProtocol, _ style: GatewayStyle = .first
    ) throws(Refusal) -> GatewayRoute {
        guard self.isPath(path), let slash = path.dropFirst().firstIndex(of: "/"),
            var route = self.all[String(decoding: PercentEncoding.decode(path[slash...].utf8.dropFirst()).bytes, as: UTF8.self)]
        else { throw .unknownPath }
        guard method == "POST" else { throw .wrongMethod }
        route.style = style
        return route
    }

    /// Whether a path is that of a streaming call, which takes a streaming request body or a WebSocket.
    static func isStreaming(_ path: Substring) -> Bool {
        (try? self.find(method: "POST", path: path)).map { $0.form != .unary } ?? false
    }

    /// The request that a body has. An empty body is one without fields; what follows the first value is not looked at.
    func message(fromJSON body: [UInt8]) throws(GatewayError) -> [UInt8] {
        var scanner = JSONScanner(body[...])
        guard let element = try scanner.nextElement() else { return self.method.request.init().encoded() }
        return try self.read(element)
    }

    private func read(_ element: JSONValue.Element) throws(GatewayError) -> [UInt8] {
        switch self.style {
        case .first: try JSONMessage.read(element.value, as: self.method.request).encoded()
        case .second: try StrictJSONMessage.read(element, of: element.text, as: self.method.request).encoded()
        }
    }

    /// The requests of a conversation, which stand one after another. The first that cannot be read ends them, without a word
    /// if others came before.
    func messages(fromJSON body: [UInt8]) throws(GatewayError) -> [[UInt8]] {
        var scanner = JSONScanner(body[...])
        var messages: [[UInt8]] = []
        do {
            while let element = try scanner.nextElement() { messages.append(try self.read(element)) }
        } catch {
            // etcd does not say here that the fault is the client's; since 3.6 it says nothing.
            if messages.isEmpty, self.style == .first { throw GatewayError(code: 2, error.message) }
        }
        return messages
    }

    /// - Throws: An answer that cannot be read.
    func json(fromMessage message: [UInt8]) throws(GatewayError) -> [UInt8] {
        let response: any ListedMessage
        do throws(WireError) { response = try self.method.response.init(decoding: message) } catch {
            throw GatewayError(code: 13, "\(error)")
        }
        return JSONText.message(response, self.style)
    }

    /// One of many answers, as a line.
    func line(fromMessage message: [UInt8]) throws(GatewayError) -> [UInt8] {
        JSONText.line("result", try self.json(fromMessage: message), self.style)
    }

    /// By what follows `/v3/`.
    static let all: [String: GatewayRoute] = {
        var all = Dictionary(APIMethod.all.map { ($0.gatewayPath, GatewayRoute(method: $0)) }) { $1 }
        // The paths that etcd 3.3 had.
        for name in ["revoke", "timetolive", "leases"] { all["kv/lease/\(name)"] = all["lease/\(name)"] }
        return all
    }()
}
