/// etcd's simple tokens: `LETTERS.INDEX`. The letters stand in the entry by which a user logged in; every member knows the
/// token once it has applied that, and nobody after a restart.
struct SimpleTokens {
    private struct Token {
        let user: String
        /// Of the entry.
        let index: UInt64
        var end: Duration
    }

    /// By their letters. Never iterated but to remove some.
    private var tokens: [String: Token] = [:]
    private var nextSweep = Duration.zero

    /// Fewer could be guessed; a member that gives tokens of another kind leaves them out.
    static var letterCount: Int { 16 }

    static func makeLetters(_ randomness: inout some RandomNumberGenerator) -> String {
        let letters = Array("abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ".utf8)
        let chosen = (0..<Self.letterCount).map { _ in letters[Int.random(in: 0..<letters.count, using: &randomness)] }
        return String(decoding: chosen, as: UTF8.self)
    }

    /// The two parts of a token; nil for what is none.
    static func split(_ token: String) -> (letters: String, index: UInt64)? {
        let parts = token.split(separator: ".", omittingEmptySubsequences: false)
        guard parts.count == 2, let index = UInt64(parts[1]), String(index) == parts[1] else { return nil }
        return (String(parts[0]), index)
    }

    mutating func add(_ letters: String, of user: String, index: UInt64, until end: Duration) {
        guard letters.utf8.count >= Self.letterCount else { return }
        // The first of the two entries by which native members log in has the index that the client is told.
        guard self.tokens[letters]?.user != user else { return }
        self.tokens[letters] = Token(user: user, index: index, end: end)
    }

    /// The token as the client is to show it.
    func token(_ letters: String) -> String? { self.tokens[letters].map { "\(letters).\($0.index)" } }

    func knows(_ letters: String) -> Bool { self.tokens[letters] != nil }

    /// Whose token it is, which is good for another while from now on.
    mutating func user(of token: String, at now: Duration, lifetime: Duration) -> String? {
        guard let (letters, index) = Self.split(token), let known = self.tokens[letters], known.end > now else { return nil }
        // Newer releases of etcd name the entry before.
        guard index == known.index || index == known.index - 1 else { return nil }
        self.tokens[letters]?.end = now + lifetime
        return known.user
    }

    mutating func remove(where isGone: (_ user: String) -> Bool) {
        guard !self.tokens.isEmpty else { return }
        self.tokens = self.tokens.filter { !isGone($0.value.user) }
    }

    /// Forgets those whose time is over, now and then.
    mutating func sweep(at now: Duration) {
        guard !self.tokens.isEmpty, now >= self.nextSweep else { return }
        self.nextSweep = now + .seconds(1)
        self.tokens = self.tokens.filter { $0.value.end > now }
    }
}
