internal import Glibc
import TestSupport

/// Prometheus' own check of rules. `scripts/setup` installs it.
enum Promtool {
    private static let path = Repository.tool("promtool")

    /// Whether its tests are to run: it is here, or it must be (`CI` is set), and then its lack fails.
    static var isEnabled: Bool { unsafe getenv("CI") != nil || Self.path != nil }

    /// What it complains of; empty where it is content.
    static func complaints(_ arguments: String...) throws -> String {
        guard let path = Self.path else { throw TestSupportError("there is no promtool; run scripts/setup") }
        let output = try Command.runAndWait(path, arguments)
        return output.status == 0 ? "" : output.text + "\n\(output.status)"
    }
}
