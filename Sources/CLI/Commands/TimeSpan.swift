internal import ArgumentParser
internal import Platform

/// A length of time as people type it: `90s`, `2m`, `1h30m`, `2d`.
struct TimeSpan: Sendable, Hashable, ExpressibleByArgument, CustomStringConvertible {
    var seconds: Int64

    private static let units: [Character: Int64] = ["s": 1, "m": 60, "h": 3600, "d": 86_400]
    /// A hundred years: times that far back can still be told.
    private static let longest: Int64 = 100 * 365 * 86_400

    init(seconds: Int64) {
        self.seconds = seconds
    }

    init?(argument: String) {
        var (total, rest): (Int64, Substring) = (0, argument[...])
        repeat {
            let digits = rest.prefix { ("0"..."9").contains($0) }
            rest = rest.dropFirst(digits.count)
            let unit = rest.popFirst().flatMap { Self.units[$0] }
            guard let count = Int64(digits), count <= Self.longest, let unit else { return nil }
            total += count * unit
            guard total <= Self.longest else { return nil }
        } while !rest.isEmpty
        self.seconds = total
    }

    var duration: Duration { .seconds(self.seconds) }
    var description: String { "\(self.seconds)s" }

    /// A moment: as RFC 3339 has it, or how long ago it was.
    static func moment(_ word: String, now: Timestamp) throws(ValidationError) -> Timestamp {
        if let time = Timestamp(rfc3339: word) { return time }
        guard let span = TimeSpan(argument: word) else {
            throw ValidationError("expected a time such as 2026-11-22T14:03:22Z, or a duration ago: 90s, 2m, 1h30m, 2d")
        }
        return Timestamp(seconds: now.seconds - span.seconds)
    }
}

/// The value of a `--timeout` option: a ``TimeSpan``, or a number of seconds.
struct Timeout: Sendable, Hashable, ExpressibleByArgument, CustomStringConvertible {
    private var span: TimeSpan

    init(seconds: Int64) {
        self.span = TimeSpan(seconds: seconds)
    }

    init?(argument: String) {
        guard let span = TimeSpan(argument: Int64(argument).map { "\(max(0, $0))s" } ?? argument) else { return nil }
        self.span = span
    }

    var duration: Duration { self.span.duration }
    var description: String { self.span.description }
}
