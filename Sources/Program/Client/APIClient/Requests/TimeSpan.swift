package import ArgumentParser
package import Platform
internal import Resources

/// A duration on the command line: `90s`, `2m`, `1h30m`, `2d`.
package struct TimeSpan: Sendable, Hashable, ExpressibleByArgument, CustomStringConvertible {
    package let duration: Duration

    /// A hundred years, so that adding it to a time cannot overflow.
    private static let longest = Duration.seconds(100 * 365 * 86_400)

    package init(seconds: Int64) {
        self.duration = .seconds(seconds)
    }

    package init?(argument: String) {
        guard let duration = Duration(text: argument), duration <= Self.longest else { return nil }
        self.duration = duration
    }

    package var description: String {
        self.duration.components.attoseconds == 0 ? "\(self.duration.components.seconds)s" : self.duration.text
    }

    /// A point in time, or a duration before `now`.
    package static func moment(_ word: String, now: Timestamp) throws(ValidationError) -> Timestamp {
        if let time = Timestamp(pasted: word) { return time }
        if let span = TimeSpan(argument: word) { return Timestamp(seconds: now.seconds) - span.duration }
        throw ValidationError(
            Timestamp(pasted: "\(word)Z") == nil
                ? "expected a time such as 2026-11-22T14:03:22Z, or a duration ago: 90s, 2m, 1h30m, 2d"
                : "the time has no zone: add Z for UTC, or an offset such as +01:00")
    }
}

/// The value of a `--timeout` option: a ``TimeSpan``, or a number of seconds.
package struct Timeout: Sendable, Hashable, ExpressibleByArgument, CustomStringConvertible {
    private var span: TimeSpan

    package init(seconds: Int64) {
        self.span = TimeSpan(seconds: seconds)
    }

    package init?(argument: String) {
        guard let span = TimeSpan(argument: Int64(argument).map { "\(max(0, $0))s" } ?? argument) else { return nil }
        self.span = span
    }

    package var duration: Duration { self.span.duration }
    package var description: String { self.span.description }
}
