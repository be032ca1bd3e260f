/// Holds back what happens again and again: the first time is told at once, what follows once a minute with its number, and
/// that it is over after a minute without.
struct Recurrence: Sendable {
    /// What is to be told.
    enum News: Hashable {
        case again(count: Int, longest: Duration)
        /// How often it was in all.
        case over(count: Int)
    }

    private var total = 0
    private var unsaid = 0
    private var longest = Duration.zero
    /// When there is something to say again; nil while nothing happens.
    private(set) var due: Duration?

    static let interval = Duration.seconds(60)

    /// It has happened.
    /// - Returns: Whether to tell it now.
    mutating func add(_ took: Duration = .zero, at uptime: Duration) -> Bool {
        self.total += 1
        guard self.due != nil else {
            self.due = uptime + Self.interval
            return true
        }
        self.unsaid += 1
        self.longest = max(self.longest, took)
        return false
    }

    mutating func news(at uptime: Duration) -> News? {
        guard let due, uptime >= due else { return nil }
        if self.unsaid > 0 {
            defer {
                self.unsaid = 0
                self.longest = .zero
                self.due = uptime + Self.interval
            }
            return .again(count: self.unsaid, longest: self.longest)
        }
        let total = self.total
        self = Recurrence()
        // What happened once is over with the line that told it.
        return total > 1 ? .over(count: total) : nil
    }
}

/// Holds back what lasts: told once it has lasted for a while, again after a minute, and then ever more rarely.
struct Lasting: Sendable {
    let since: Duration
    private(set) var due: Duration
    private var interval = Duration.seconds(60)
    /// Whether anything was told; then its end is news.
    private(set) var isTold = false

    private static let longest = Duration.seconds(3600)

    /// - Parameter timeout: For how long it may last without a word.
    init(since: Duration, timeout: Duration) {
        self.since = since
        self.due = since + timeout
    }

    /// Whether to tell it now.
    mutating func isDue(at uptime: Duration) -> Bool {
        guard uptime >= self.due else { return false }
        if self.isTold { self.interval = min(self.interval * 2, Self.longest) }
        (self.isTold, self.due) = (true, uptime + self.interval)
        return true
    }
}
