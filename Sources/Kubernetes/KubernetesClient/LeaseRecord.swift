internal import Platform

/// What a contender for a lease knows, and what follows from it.
struct LeaseRecord: Sendable {
    enum Step: Sendable, Hashable {
        /// Another leads: look again after a while.
        case wait
        /// Write this, by which the term begins.
        case take(Node, term: Int64)
    }

    /// How long another must have been silent before he counts as gone.
    static let duration = Duration.seconds(15)
    /// For how long one may lead after the last renewal: less, since clocks run at different speeds.
    static let limit = Duration.seconds(10)
    static let pause = Duration.seconds(2)

    let namespace: String
    let name: String
    let identity: String
    /// The highest term seen, also of a lease that was deleted.
    private(set) var highest: Int64 = 0
    private var seen: (version: String, since: Duration)?

    init(namespace: String, name: String, identity: String) {
        self.namespace = namespace
        self.name = name
        self.identity = identity
    }

    /// - Parameters:
    ///   - found: The lease as it is; nil where there is none.
    ///   - highest: The highest term that is known elsewhere.
    ///   - uptime: By which silence is measured. The other's times are not to be trusted.
    mutating func look(at found: Node?, highest: Int64, now: Timestamp, uptime: Duration) -> Step {
        let spec = found?["spec"]
        self.highest = max(self.highest, highest, spec?["leaseTransitions"]?.int.map { Int64(clamping: $0) } ?? 0)
        let holder = spec?["holderIdentity"]?.string ?? ""
        if let found, !holder.isEmpty, holder != self.identity {
            let version = found["metadata"]?["resourceVersion"]?.string ?? ""
            if self.seen?.version != version { self.seen = (version, uptime) }
            let length = spec?["leaseDurationSeconds"]?.int.map { Duration.seconds(Int64(clamping: $0)) } ?? Self.duration
            if let seen = self.seen, uptime - seen.since < max(length, .seconds(1)) { return .wait }
        }
        self.seen = nil
        let term = self.highest + 1
        self.highest = term
        return .take(self.write(term, holder: self.identity, over: found, acquired: now, now: now), term: term)
    }

    /// The lease with a new time, or with no holder, so that the next one starts at once.
    func renewed(_ lease: Node, isGivenUp: Bool, now: Timestamp) -> Node {
        let acquired = lease["spec"]?["acquireTime"]?.string.flatMap { Timestamp(rfc3339: $0) } ?? now
        let holder = isGivenUp ? "" : self.identity
        return self.write(self.term(of: lease) ?? self.highest, holder: holder, over: lease, acquired: acquired, now: now)
    }

    /// Whether a lease is still that of a term of ours.
    func isOurs(_ lease: Node, term: Int64) -> Bool {
        lease["spec"]?["holderIdentity"]?.string == self.identity && self.term(of: lease) == term
    }

    private func term(of lease: Node) -> Int64? { lease["spec"]?["leaseTransitions"]?.int.map { Int64(clamping: $0) } }

    private func write(_ term: Int64, holder: String, over found: Node?, acquired: Timestamp, now: Timestamp) -> Node {
        var lease =
            found?.mapping ?? ["metadata": .mapping(["namespace": .string(self.namespace), "name": .string(self.name)])]
        var spec = lease["spec"]?.mapping ?? [:]
        spec["holderIdentity"] = .string(holder)
        spec["leaseDurationSeconds"] = .int(Self.duration.components.seconds)
        spec["acquireTime"] = .string(acquired.inMicroseconds)
        spec["renewTime"] = .string(now.inMicroseconds)
        spec["leaseTransitions"] = .int(term)
        lease["spec"] = .mapping(spec)
        return .mapping(lease)
    }
}

extension Timestamp {
    /// As Kubernetes' `MicroTime` is written: `2026-11-22T23:02:56.000042Z`.
    var inMicroseconds: String {
        let fraction = String((self.nanoseconds - self.seconds * 1_000_000_000) / 1000)
        return "\(self)".dropLast() + "." + String(repeating: "0", count: 6 - fraction.count) + fraction + "Z"
    }
}
