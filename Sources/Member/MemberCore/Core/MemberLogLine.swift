internal import Platform

/// One line of a member's log.
package struct MemberLogLine: Sendable, Hashable {
    /// How much it matters. Each counts for those after it too.
    package enum Level: Int, Sendable, Hashable, Comparable {
        case debug, info, warning, error

        package static func < (one: Self, other: Self) -> Bool { one.rawValue < other.rawValue }
    }

    package var level: Level
    package var message: String
    /// What the message is about, by names that can be searched for, such as `peer`, `took` and `leader`.
    package var fields: [String: String]

    package init(_ level: Level, _ message: String, _ fields: [String: String] = [:]) {
        self.level = level
        self.message = message
        self.fields = fields
    }
}

extension Duration {
    /// For people: `4.2 s`, `3 min`, `2.5 h`.
    var forPeople: String {
        let milliseconds = max(0, self.nanoseconds / 1_000_000)
        func tenths(_ unit: Int64, _ name: String) -> String {
            let count = (milliseconds * 10 + unit / 2) / unit
            return count % 10 == 0 ? "\(count / 10) \(name)" : "\(count / 10).\(count % 10) \(name)"
        }
        switch milliseconds {
        case ..<1000: return "\(milliseconds) ms"
        case ..<120_000: return tenths(1000, "s")
        case ..<7_200_000: return tenths(60_000, "min")
        default: return tenths(3_600_000, "h")
        }
    }

    /// For machines, as Go writes it: `4.217s`.
    var inField: String {
        let milliseconds = max(0, self.nanoseconds / 1_000_000)
        let rest = String(milliseconds % 1000)
        return "\(milliseconds / 1000).\(String(repeating: "0", count: 3 - rest.count))\(rest)s"
    }
}
