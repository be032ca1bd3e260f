/// When the next request may be sent: a token bucket that holds the requests of one and a half seconds.
struct RequestRate {
    private let interval: Duration
    private let burst: Int
    /// When all that was saved up is there again.
    private var full = Duration.zero

    init(perSecond: Int = 20) {
        precondition(perSecond > 0, "the request rate is positive")
        self.interval = .seconds(1) / perSecond
        self.burst = perSecond + perSecond / 2
    }

    /// Takes a turn, and says how long to wait for it.
    mutating func wait(now: Duration) -> Duration {
        self.full = max(self.full, now) + self.interval
        return max(.zero, self.full - now - self.interval * self.burst)
    }
}

/// Whether one request is sent again, and after which pause.
struct Repeats {
    /// Asking twice changes nothing.
    let isRead: Bool
    private var count = 0

    init(isRead: Bool) { self.isRead = isRead }

    /// - Returns: Nil if the result stands.
    mutating func pause(after result: Result<KubernetesResponse, KubernetesError>) -> Duration? {
        self.count += 1
        let asked: Duration?
        switch result {
        case .success(let response):
            guard response.status == 429 || response.status >= 500 else { return nil }
            asked = response.retryAfter
        case .failure(let error):
            guard error.code == .unavailable else { return nil }
            asked = error.retryAfter
        }
        // Asked to come again, Kubernetes' own clients do, with changes too.
        if let asked { return self.count <= 10 ? min(max(asked, .milliseconds(100)), .seconds(32)) : nil }
        guard self.isRead, self.count <= 4 else { return nil }
        return .milliseconds(100 << self.count)
    }
}
