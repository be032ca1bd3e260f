internal import EtcdWire
internal import Synchronization

/// Turns the JSON body of a gateway request into the request messages of a streaming call.
final class RequestFeed: Sendable {
    private struct State {
        var splitter: JSONObjectSplitter
        var hasSent = false
        var failure: GatewayError?
    }

    private let route: GatewayRoute
    private let call: any OwnStream
    private let state: Mutex<State>

    init(_ route: GatewayRoute, to call: any OwnStream, maxRequestBytes: Int) {
        self.route = route
        self.call = call
        self.state = Mutex(State(splitter: JSONObjectSplitter(maxObjectBytes: maxRequestBytes)))
    }

    /// The error in a streaming body for which the call was cancelled.
    var failure: GatewayError? { self.state.withLock(\.failure) }

    /// Sends the requests of a body that has arrived whole.
    func send(whole body: [UInt8]) throws(GatewayError) {
        let messages =
            self.route.form == .answers ? [try self.route.message(fromJSON: body)] : try self.route.messages(fromJSON: body)
        for message in messages { self.call.send(message) }
        self.call.end()
    }

    /// Takes a part of a streaming body; nil is its end.
    func receive(_ part: [UInt8]?) {
        self.state.withLock { state in
            guard state.failure == nil else { return }
            // A call that takes one request ignores the rest, and takes an empty body for a request without fields.
            let takesOne = self.route.form == .answers
            guard let part else {
                if takesOne, !state.hasSent { self.call.send([]) }
                return self.call.end()
            }
            var hasSent = state.hasSent
            defer { state.hasSent = hasSent }
            do throws(GatewayError) {
                try state.splitter.append(part) { (object) throws(GatewayError) in
                    if takesOne, hasSent { return }
                    self.call.send(try self.route.message(fromJSON: object))
                    hasSent = true
                    if takesOne { self.call.end() }
                }
            } catch {
                state.failure = error
                self.call.cancel()
            }
        }
    }
}
