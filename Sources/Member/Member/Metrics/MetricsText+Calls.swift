internal import HTTPServer

extension MetricsText {
    /// What gRPC's middleware for Prometheus counts, for every method and code from the start: a rate sees the first failure
    /// only where there was a 0 before, and streams that are open are those that began less those that ended.
    mutating func addCalls(_ calls: CallCounts) {
        var (started, handled, received, sent): (Written, Written, Written, Written) = ([], [], [], [])
        handled.reserveCapacity(calls.methods.count * Self.codes.count)
        var durations: [(labels: String, histogram: Histogram)] = []
        for method in calls.methods.sorted(by: { $0.path < $1.path }) {
            let parts = method.path.split(separator: "/")
            let labels = "grpc_method=\"\(parts[1])\",grpc_service=\"\(parts[0])\",grpc_type=\"\(method.kind.rawValue)\""
            started.append((labels, method.started))
            received.append((labels, method.received))
            sent.append((labels, method.sent))
            for (code, count) in zip(Self.codes, method.handled) { handled.append(("grpc_code=\"\(code)\"," + labels, count)) }
            if let times = method.durations { durations.append((labels, Histogram(times))) }
        }
        self.counters("grpc_server_started_total", "Calls that began.", started)
        self.counters("grpc_server_handled_total", "Calls that ended.", handled)
        self.counters("grpc_server_msg_received_total", "Messages that came.", received)
        self.counters("grpc_server_msg_sent_total", "Messages that were sent.", sent)
        self.histograms("grpc_server_handling_seconds", "How long calls took.", written: durations)
        let network = "etcd_network_client_grpc_"
        self.counter(network + "received_bytes_total", "Bytes that came from clients.", calls.receivedBytes)
        self.counter(network + "sent_bytes_total", "Bytes sent to clients.", calls.sentBytes)
    }

    /// gRPC's codes by name.
    private static let codes = [
        "OK", "Canceled", "Unknown", "InvalidArgument", "DeadlineExceeded", "NotFound", "AlreadyExists", "PermissionDenied",
        "ResourceExhausted", "FailedPrecondition", "Aborted", "OutOfRange", "Unimplemented", "Internal", "Unavailable",
        "DataLoss", "Unauthenticated",
    ]
}

extension Histogram {
    fileprivate init(_ durations: CallCounts.Durations) {
        self.init(bounds: CallCounts.Durations.bounds, counts: durations.counts, sum: durations.sum)
    }
}
