/// When the next request may be sent: 20 a second, and up to 30 at once after a rest.
struct RequestRate {
    private static let interval = Duration.milliseconds(50)
    private static let atOnce = 30
    /// When all that was saved up is there again.
    private var full = Duration.zero

    /// Takes a turn, and says how long to wait for it.
    mutating func wait(now: Duration) -> Duration {
        self.full = max(self.full, now) + Self.interval
        return max(.zero, self.full - now - Self.interval * Self.atOnce)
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
