internal import HTTPServer
internal import MemberCore
internal import NIOHTTP1
internal import Platform

/// What a member answers beside gRPC, over HTTP/1 and HTTP/2: on its client URLs, and on its metrics URLs all but the version.
/// Paths, bodies and header fields are those of etcd.
struct MemberHTTP: Sendable {
    let mailbox: Mailbox<MemberMessage>
    let meter: DiskMeter
    let peers: PeerMeter
    let access: HTTPAccessRules
    var isForMetrics = false
    /// Whether HTTP has URLs of its own, and these are for gRPC alone.
    var isElsewhere = false
    /// Answers etcd's API in JSON, on the clients' URLs.
    var gateway: HTTP1Handler?

    func handle(_ request: HTTP1Request, _ respond: @escaping @Sendable (HTTP1Response) -> Void) {
        guard !self.isForMetrics else { return self.route(request, respond) }
        if let rejection = self.access.rejection(of: request) { return respond(rejection) }
        let headers = self.access.headers(for: request)
        self.route(request) { response in
            var response = response
            response.headers.add(contentsOf: headers)
            respond(response)
        }
    }

    private func route(_ request: HTTP1Request, _ respond: @escaping @Sendable (HTTP1Response) -> Void) {
        // Whatever the path: a plain `option httpchk` of HAProxy asks so for `/`. On the metrics URLs etcd does not.
        if request.method == .OPTIONS, !self.isForMetrics { return respond(HTTP1Response(.ok)) }
        let path = request.path
        if let gateway, !self.isElsewhere, !self.isForMetrics, GatewayRoute.isPath(path) {
            return gateway(request, respond)
        }
        let isKnown = path == "/metrics" || path == "/version" && !self.isForMetrics || HealthProbe.isPath(path)
        guard isKnown, !self.isElsewhere else { return respond(.plain(.notFound, "404 page not found\n")) }
        guard request.method == .GET || path == "/metrics" else {
            var response = HTTP1Response.plain(.methodNotAllowed, "Method Not Allowed\n")
            response.headers.add(name: "allow", value: "GET")
            return respond(response)
        }
        let message: MemberMessage
        if let probe = HealthProbe(path: path, query: queryFields(of: request.target)) {
            message = .probe(probe) { respond($0.response) }
        } else if path == "/version" {
            message = .version(respond)
        } else {
            let (meter, peers) = (self.meter, self.peers)
            message = .metrics { member, calls in
                let text = MetricsText.all(member, calls, meter.stats, peers.stats)
                respond(HTTP1Response(.ok, "text/plain; version=0.0.4; charset=utf-8", text))
            }
        }
        if !self.mailbox.send(message) { respond(.plain(.serviceUnavailable, "the member has ended\n")) }
    }
}

extension HTTP1Response {
    /// A text, as Go's `http.Error` sends it.
    static func plain(_ status: HTTPResponseStatus, _ text: String) -> HTTP1Response {
        var response = HTTP1Response(status, "text/plain; charset=utf-8", text)
        response.headers.add(name: "x-content-type-options", value: "nosniff")
        return response
    }
}

extension HealthProbe.Verdict {
    fileprivate var response: HTTP1Response {
        guard self.isHealthy else { return .plain(.serviceUnavailable, self.text) }
        guard self.isPlain else { return HTTP1Response(.ok, "text/plain; charset=utf-8", self.text) }
        return .plain(.ok, self.text)
    }
}

/// The fields of a target's query with their values, in order.
func queryFields(of target: String) -> [(name: String, value: String)] {
    let query = target.utf8.drop { $0 != UInt8(ascii: "?") }.dropFirst()
    return query.split(separator: UInt8(ascii: "&")).map { part in
        let pair = part.split(separator: UInt8(ascii: "="), maxSplits: 1, omittingEmptySubsequences: false)
        return (percentDecoded(pair[0]), pair.count == 2 ? percentDecoded(pair[1]) : "")
    }
}

private func percentDecoded(_ text: Substring.UTF8View) -> String {
    String(decoding: PercentEncoding.decode(text, plusIsSpace: true).bytes, as: UTF8.self)
}
