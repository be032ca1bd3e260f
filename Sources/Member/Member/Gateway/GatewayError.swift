/// Why a request has no answer: what gRPC says of a call that failed, or the gateway of a request that it does not take.
/// HTTP status and texts are those of etcd.
struct GatewayError: Error, Hashable {
    /// gRPC's code.
    var code: Int
    var message: String

    init(code: Int, _ message: String) {
        self.code = code
        self.message = message
    }

    /// A request that cannot be read: `InvalidArgument`.
    init(_ message: String) {
        self.init(code: 3, message)
    }

    /// The HTTP status of the answer.
    func httpStatus(_ style: GatewayStyle) -> Int {
        switch self.code {
        case 0: 200
        case 1: style == .first ? 408 : 499
        case 3, 9, 11: 400
        case 4: 504
        case 5: 404
        case 6, 10: 409
        case 7: 403
        case 8: 429
        case 12: 501
        case 14: 503
        case 16: 401
        default: 500
        }
    }

    /// The body of the answer to a call, as `application/json`.
    func body(_ style: GatewayStyle) -> [UInt8] {
        var text = JSONText(style)
        text.error(self)
        return text.text
    }

    /// The line by which a stream of answers says that it failed.
    ///
    /// - Parameter reason: What HTTP calls the status, such as `Bad Request`. Only the first gateway says it.
    func line(reason: String, _ style: GatewayStyle) -> [UInt8] {
        guard style == .first else { return JSONText.line("error", self.body(style), style) }
        var text = JSONText(style)
        text.streamError(self, reason: reason)
        return text.text
    }
}
