/// The violations in a simulation's report, as text.
enum ViolationList {
    /// A broken promise stays broken at each later step. The first lines name the cause.
    private static let shown = 20

    /// One violation a line, or "ok".
    static func text(_ violations: [String]) -> String {
        guard !violations.isEmpty else { return "ok" }
        let rest = violations.count - Self.shown
        return (violations.prefix(Self.shown) + (rest > 0 ? ["\(rest) more not shown"] : [])).joined(separator: "\n  ")
    }
}
