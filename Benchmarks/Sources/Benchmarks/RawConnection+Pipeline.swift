/// The beginning and the size of a unary response: enough to check it without decoding it.
struct ResponseSummary {
    /// Covers the gRPC prefix, the largest `ResponseHeader` and the field after it.
    private static let prefixLength = 64

    private var prefix: [UInt8] = []
    /// Size of the response in bytes; 0 if the server refused the request.
    private(set) var size = 0

    mutating func append(_ bytes: Span<UInt8>) {
        self.prefix.reserveCapacity(Self.prefixLength)
        for index in 0..<min(bytes.count, Self.prefixLength - self.prefix.count) { self.prefix.append(bytes[index]) }
        self.size += bytes.count
    }

    /// The offsets of the fields of the `ResponseHeader`, which both engines encode first.
    private var header: Range<Int>? {
        guard self.prefix.count >= 7, self.prefix[5] == 0x0A, 7 + Int(self.prefix[6]) <= self.prefix.count else { return nil }
        return 7..<(7 + Int(self.prefix[6]))
    }

    /// `header.revision`; nil if the server refused the request.
    var revision: Int64? {
        var rest = self.prefix[self.header ?? 0..<0]
        // All fields of the header are varints.
        while let tag = rest.popFirst() {
            var (value, shift) = (Int64(0), Int64(0))
            while let byte = rest.popFirst() {
                value |= Int64(byte & 0x7F) << shift
                shift += 7
                if byte < 0x80 { break }
            }
            if tag == 0x18 { return value }
        }
        return nil
    }

    /// `succeeded`, if this is a `TxnResponse`.
    var succeeded: Bool {
        self.header.map { self.prefix[$0.upperBound...].starts(with: [0x10, 1]) } ?? false
    }
}

extension RawConnection {
    /// Runs `clients` clients on this connection and the calling thread, each with at most one unary call in flight.
    ///
    /// - Parameters:
    ///   - interval: Time between any two calls; nil to call again as soon as a response arrives. If no client is idle
    ///     when a call is due, the wait for one counts towards its latency.
    ///   - request: Returns the next request of the client with this index, or nil to stop that client.
    ///   - completed: Receives the index of the client, its response and the latency in seconds.
    func pipeline(
        clients: Int, interval: Duration? = nil, request: (Int) -> [UInt8]?,
        completed: (Int, ResponseSummary, Double) throws -> Void
    ) throws {
        var calls: [Int: (client: Int, start: ContinuousClock.Instant, response: ResponseSummary)] = [:]
        var due = ContinuousClock.now
        var idle = (0..<clients).map { (client: $0, since: due) }
        while true {
            while !idle.isEmpty, due <= .now {
                let (client, since) = idle.removeFirst()
                guard let message = request(client) else { continue }
                let start = interval != nil && since > due ? due : .now
                calls[self.enqueue([message], ends: true)] = (client, start, ResponseSummary())
                due += interval ?? .zero
            }
            guard !calls.isEmpty || !idle.isEmpty else { return }
            try self.flush()
            guard idle.isEmpty || self.waitForBytes(until: due) else { continue }
            _ = try self.read { calls[$0]?.response.append($1) }
            let now = ContinuousClock.now
            for stream in self.endedStreams {
                guard let call = calls.removeValue(forKey: stream) else { continue }
                try completed(call.client, call.response, (now - call.start).seconds)
                idle.append((call.client, now))
            }
        }
    }
}
