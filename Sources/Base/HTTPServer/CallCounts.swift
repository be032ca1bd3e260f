internal import NIOCore

/// How many calls a server has served since it started, and what was said in them.
package struct CallCounts: Sendable, Hashable {
    /// Of one method.
    package struct Method: Sendable, Hashable {
        /// `/SERVICE/METHOD`.
        package internal(set) var path: String
        package internal(set) var kind: Kind
        package internal(set) var started: UInt64 = 0
        /// Messages that came, and that were sent.
        package internal(set) var received: UInt64 = 0
        package internal(set) var sent: UInt64 = 0
        /// Calls that have ended, by their status' code; other codes than gRPC's own are counted as unknown (2).
        package internal(set) var handled = [UInt64](repeating: 0, count: 17)
        /// How long they took; nil where that is not measured (``HTTPServerConfiguration/timesCalls``).
        package internal(set) var durations: Durations?
    }

    /// How long calls took, streams from their first moment to their last.
    package struct Durations: Sendable, Hashable {
        /// In seconds: those that gRPC's middleware for Prometheus has.
        package static let bounds = [0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10]
        /// Of each bound, the calls above the one before; last, those above all.
        package internal(set) var counts = [UInt64](repeating: 0, count: Self.bounds.count + 1)
        /// In seconds.
        package internal(set) var sum: Double = 0

        mutating func observe(_ time: TimeAmount) {
            let seconds = Double(time.nanoseconds) / 1e9
            self.counts[Self.bounds.firstIndex { seconds <= $0 } ?? Self.bounds.count] += 1
            self.sum += seconds
        }

        mutating func add(_ other: Durations) {
            for place in self.counts.indices { self.counts[place] += other.counts[place] }
            self.sum += other.sum
        }
    }

    package enum Kind: String, Sendable, Hashable {
        case unary
        case serverStream = "server_stream"
        case bidirectional = "bidi_stream"
    }

    package internal(set) var methods: [Method] = []
    /// Bytes of connections that speak gRPC, as they are on the wire.
    package internal(set) var receivedBytes: UInt64 = 0
    package internal(set) var sentBytes: UInt64 = 0

    mutating func add(_ other: CallCounts) {
        precondition(self.methods.count == other.methods.count, "the counts are of servers of the same methods")
        for place in self.methods.indices {
            self.methods[place].started += other.methods[place].started
            self.methods[place].received += other.methods[place].received
            self.methods[place].sent += other.methods[place].sent
            for code in 0..<17 { self.methods[place].handled[code] += other.methods[place].handled[code] }
            if let more = other.methods[place].durations {
                var durations = self.methods[place].durations ?? Durations()
                durations.add(more)
                self.methods[place].durations = durations
            }
        }
        self.receivedBytes += other.receivedBytes
        self.sentBytes += other.sentBytes
    }
}

extension MethodTable {
    /// Nothing counted yet.
    var counts: CallCounts {
        var counts = CallCounts()
        for (path, number) in self.numbers.sorted(by: { $0.value < $1.value }) {
            let kind: CallCounts.Kind =
                switch self.handlers[number] {
                case .unary: .unary
                case .serverStream: .serverStream
                case .bidirectional: .bidirectional
                }
            counts.methods.append(CallCounts.Method(path: path, kind: kind))
        }
        return counts
    }
}

/// The counts of one event loop, which it alone touches.
final class CallCounter {
    /// Messages and starts, by the method's number; and the ends, 17 codes for each.
    private var started: [UInt64]
    private var received: [UInt64]
    private var sent: [UInt64]
    private var handled: [UInt64]
    private(set) var receivedBytes: UInt64 = 0
    private(set) var sentBytes: UInt64 = 0
    /// By the method's number; empty where calls are not timed.
    private var durations: [CallCounts.Durations]

    /// - Parameter isTimed: Whether the clock is read for each call.
    init(methods: Int, isTimed: Bool) {
        self.started = Array(repeating: 0, count: methods)
        (self.received, self.sent) = (self.started, self.started)
        self.handled = Array(repeating: 0, count: methods * 17)
        self.durations = Array(repeating: CallCounts.Durations(), count: isTimed ? methods : 0)
    }

    /// - Returns: When the call began, for ``ends(_:_:since:)``; nil where calls are not timed.
    func starts(_ route: Int) -> NIODeadline? {
        self.started[route] += 1
        return self.durations.isEmpty ? nil : .now()
    }

    func receives(_ route: Int) { self.received[route] += 1 }
    func sends(_ route: Int, count: Int = 1) { self.sent[route] += UInt64(count) }
    func ends(_ route: Int, _ code: GRPCStatus.Code, since began: NIODeadline?) {
        self.handled[route * 17 + (code.rawValue < 17 ? Int(code.rawValue) : 2)] += 1
        if let began { self.durations[route].observe(.now() - began) }
    }
    func reads(bytes: Int) { self.receivedBytes += UInt64(bytes) }
    func writes(bytes: Int) { self.sentBytes += UInt64(bytes) }

    /// What was counted, where the methods are those of `empty`.
    func counts(_ empty: CallCounts) -> CallCounts {
        var counts = empty
        for place in counts.methods.indices {
            counts.methods[place].started = self.started[place]
            counts.methods[place].received = self.received[place]
            counts.methods[place].sent = self.sent[place]
            counts.methods[place].handled = Array(self.handled[(place * 17)..<(place * 17 + 17)])
            if !self.durations.isEmpty { counts.methods[place].durations = self.durations[place] }
        }
        counts.receivedBytes = self.receivedBytes
        counts.sentBytes = self.sentBytes
        return counts
    }
}
