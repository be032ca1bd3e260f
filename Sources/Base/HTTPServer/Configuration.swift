package import NIOCore
package import Network

/// Where a server listens, and what it lets a client do. Sizes are bytes.
package struct HTTPServerConfiguration: Sendable {
    /// A place to listen at.
    package enum Address: Hashable, Sendable {
        /// `127.0.0.1`, `::1`, `0.0.0.0`, or a name; port 0 for any that is free.
        case tcp(host: String, port: Int)
        /// A socket file of this path. One that is left over is replaced; one on which someone listens is not.
        case unix(path: String)

        /// The IPv6 wildcard that a listener on `0.0.0.0` stands for too, as it does in etcd. Nil for other listeners.
        package static func ipv6Counterpart(of bound: SocketAddress?) -> Address? {
            guard bound?.ipAddress == "0.0.0.0", let port = bound?.port else { return nil }
            return .tcp(host: "::", port: port)
        }
    }

    package var addresses: [Address]
    /// Those that speak TLS. The others speak clear text.
    package var security: [Address: Security] = [:]
    package var limits = Limits()
    package var keepalive = Keepalive()
    /// What calls end with that the server cannot wait for when it shuts down.
    package var farewell = GRPCStatus(.unavailable, "the server is shutting down")
    /// Whether ``CallCounts`` tells how long calls took. It costs two looks at the clock for each.
    package var timesCalls = false
    /// Whether the handler takes requests for a path before their body has ended; see ``HTTP1Request/bodyStream``.
    package var streamsBody: @Sendable (_ path: Substring) -> Bool = { _ in false }

    package init(addresses: [Address]) {
        self.addresses = addresses
    }

    /// How the connections to an address are secured.
    package struct Security: Sendable {
        package var tls: ServerSecurity
        /// Whether who does not begin with TLS is served in clear text: so clients can change over one by one.
        package var allowsClearText: Bool

        package init(tls: ServerSecurity, allowsClearText: Bool = false) {
            self.tls = tls
            self.allowsClearText = allowsClearText
        }
    }

    /// What a client may use up.
    package struct Limits: Hashable, Sendable {
        /// The largest request message. etcd's: 1.5 MiB for the request and 512 KiB of grace.
        package var maxMessageSize = (3 << 19) + (512 << 10)
        /// Calls under way on one connection; what is beyond is refused, and safe for the client to send again.
        package var maxConcurrentStreams = 1024
        /// All names and values of a request's header, and 32 for each field (RFC 9113, 6.5.2).
        package var maxHeaderListSize = 32 << 10
        package var maxHeaderFields = 128
        /// What a client may send on a stream before the handler has taken it.
        package var streamWindow = 65_535
        /// What a client may send on a connection before it has been read.
        var connectionWindow = 1 << 20
        /// Memory for the requests of a connection that are larger than a stream's window; a request waits for its share. The
        /// largest message always has room.
        package var requestBudget = 16 << 20
        /// Answers that wait for a client to read them; beyond it, a connection's new calls are refused.
        package var maxQueuedBytes = 256 << 20
        /// What is handed to the socket ahead of the client's reading.
        package var outputMark = 256 << 10
        /// Answers to a client's own control frames that it does not read.
        package var maxControlBacklog = 1 << 20
        /// Bytes under way on a stream at which ``StreamCall/canWrite`` turns false, and at which it turns true again.
        package var streamHighMark = 1 << 20
        package var streamLowMark = 256 << 10
        /// Bytes under way at which a stream is ended whose writer goes on all the same.
        package var streamLimit = 64 << 20
        /// Frames that cost work and carry nothing: so many at once, and so many a second. Each answer pays for a few.
        package var controlBurst = 5_000
        package var controlPerSecond = 500
        /// Streams that a client resets before they are answered: so many at once, and so many a second.
        package var resetBurst = 2_000
        package var resetsPerSecond = 200
        /// Connections to the server; fewer where the process may not open enough files (``OpenFiles/forConnections``). One
        /// address may have a quarter of them, one of this machine seven eighths: behind a proxy here all clients are one.
        /// Where there is no room, idle connections make it.
        package var maxConnections = 20_000
        /// Connections whose TLS is not agreed on yet. One address may have a quarter of them.
        package var maxHandshakes = 2_000
        /// Within which a new connection agrees on TLS and says what it speaks, and an HTTP/1 request comes whole.
        package var handshakeTimeout = TimeAmount.seconds(10)
        /// After which an HTTP/1 connection is closed that has no request, or whose client takes nothing of its answer; and a
        /// unary call is ended whose client takes nothing of a reply in parts.
        package var idleTimeout = TimeAmount.seconds(120)
        /// The largest body of an HTTP/1 request that is handed on.
        package var maxHTTP1Body = (3 << 19) + (512 << 10)

        package init() {}
    }

    /// gRPC's keepalive (https://github.com/grpc/grpc/blob/master/doc/keepalive.md).
    package struct Keepalive: Hashable, Sendable {
        /// A connection that has been silent for so long is sent a ping. etcd's default.
        package var interval = TimeAmount.hours(2)
        /// And is closed when nothing comes for so long after it. etcd's default.
        package var timeout = TimeAmount.seconds(20)
        /// A client that pings more often, while nothing is sent to it, is turned away with `too_many_pings`. Nil, the default:
        /// it is not. etcd's `--grpc-keepalive-min-time` is 5 s.
        var minimumPingInterval: TimeAmount?
        /// Whether a client may ping while it has no call under way.
        var permitWithoutCalls = false

        package init() {}
    }
}
