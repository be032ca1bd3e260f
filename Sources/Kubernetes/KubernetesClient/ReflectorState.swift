internal import Platform

/// The resource version that a reflector watches from, and how it handles each event and the end of a watch.
struct ReflectorState: Sendable {
    private let kind: KubernetesKind
    private var random: SeededRandom
    /// Of the last event or list; nil when all must be listed.
    private var version: String?
    /// Whether nothing came since the list.
    private var isFresh = false
    /// What an event of the current watch said went wrong.
    private var failure: KubernetesError?
    private var hasEvents = false
    private var failures = 0
    private var lastOutput = ""

    init(kind: KubernetesKind, seed: UInt64) {
        self.kind = kind
        self.random = SeededRandom(seed: seed)
    }

    /// The next watch; nil when all must be listed first.
    mutating func request(_ namespace: String?, _ labels: String?) -> KubernetesRequest? {
        guard let version = self.version else { return nil }
        self.failure = nil
        self.hasEvents = false
        var request = KubernetesRequest("GET", self.kind.path(namespace: namespace))
        request.query = [
            "watch": "1", "resourceVersion": version, "allowWatchBookmarks": "true",
            // Not all watches of a restarted server end at one time.
            "timeoutSeconds": String(Int.random(in: 300...600, using: &self.random)),
        ]
        request.query["labelSelector"] = labels
        // Bookmarks come about once a minute: a connection without any is dead.
        request.timeout = .seconds(90)
        return request
    }

    mutating func listed(_ version: String) {
        self.version = version
        self.isFresh = true
    }

    /// - Parameter line: One event of a watch.
    mutating func take(_ line: [UInt8]) -> Reflector.Change? {
        guard self.failure == nil, !line.isEmpty else { return nil }
        let event: Node
        do { event = try Node.read(json: line, limits: .kubernetes) } catch {
            self.failure = KubernetesError(.other, "an event of a watch is not JSON: \(error)")
            return nil
        }
        guard let type = event["type"]?.string, let object = event["object"] else {
            self.failure = KubernetesError(.other, "an event of a watch has no type or no object")
            return nil
        }
        if type == "ERROR" {
            self.failure = KubernetesError(status: object, code: Int(clamping: object["code"]?.int ?? 500))
            return nil
        }
        if let version = object["metadata"]?["resourceVersion"]?.string { self.version = version }
        self.hasEvents = true
        self.isFresh = false
        switch type {
        case "ADDED", "MODIFIED": return .changed(self.kind.named(object))
        case "DELETED": return .deleted(self.kind.named(object))
        default: return nil
        }
    }

    /// Says how long to wait before the next watch or list, and what to tell people.
    ///
    /// - Parameter lasted: How long the watch, or the try to list, went on.
    mutating func ended(_ failure: KubernetesError?, after lasted: Duration) -> (pause: Duration, log: String?) {
        var failure = self.failure ?? failure
        self.failure = nil
        if self.hasEvents || lasted >= .seconds(120) { self.failures = 0 }
        if failure?.code == .gone {
            self.version = nil
            // A server that has no history even of what it has just listed is not asked at once again.
            if !self.isFresh { return (.zero, nil) }
        } else if self.version != nil, failure == nil || failure?.code == .unavailable {
            if self.hasEvents || lasted >= .seconds(30) { return (.zero, nil) }
            if lasted < .seconds(1), failure == nil {
                failure = KubernetesError(.unavailable, "the API server closed a watch immediately")
            }
        }
        guard let failure else { return (.zero, nil) }
        self.failures += 1
        // Only silence leaves the version good for sure: a server that refuses it again and again may have been restored to
        // an earlier state, and a kind that is gone may come back with other objects.
        let isSilence = failure.code == .unavailable && failure.reason.isEmpty
        if failure.code == .notFound || !isSilence && self.failures >= 3 { self.version = nil }
        let pause = Backoff(base: .milliseconds(800), cap: .seconds(30)).delay(after: self.failures, using: &self.random)
        let words = failure.message == self.lastOutput && self.failures > 1 ? nil : failure.message
        self.lastOutput = failure.message
        return (max(pause, failure.retryAfter ?? .zero), words)
    }
}
