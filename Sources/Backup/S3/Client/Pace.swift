/// How much time bytes get on their way to a store or from it, so that a request that hangs ends soon, and one on a slow line
/// does not. Each that was too late doubles it; what comes in time brings it back.
struct Pace: Sendable, Hashable {
    /// For 1 MiB.
    private static let least: Duration = .seconds(2)
    private static let most: Duration = .seconds(16)

    private var each = Self.least

    func time(for bytes: Int) -> Duration { self.each * bytes / (1 << 20) }

    /// - Parameters:
    ///   - pace: The one by which the request had its time: of several that hang at once, only one counts.
    ///   - taken: How long it took; nil where there was no answer in time.
    mutating func learn(from pace: Pace, bytes: Int, taken: Duration?) {
        // What is small tells of the store, not of the line.
        guard bytes >= 1 << 18 else { return }
        guard let taken else {
            self.each = max(self.each, min(Self.most, pace.each * 2))
            return
        }
        self.each = max(Self.least, min(self.each, taken * 2 * (1 << 20) / bytes))
    }
}
