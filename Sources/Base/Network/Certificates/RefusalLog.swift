internal import Synchronization

/// Says who was refused, and why. Whoever knocks without end must not fill the disk: the same is said once a minute, and
/// no more than so much in all.
package final class RefusalLog: Sendable {
    private struct State {
        var began = ContinuousClock.now
        var said: Set<String> = []
        var unsaid = 0
    }

    private static let limit = 20

    private let state = Mutex(State())
    private let log: @Sendable (String) -> Void

    package init(_ log: @escaping @Sendable (String) -> Void) { self.log = log }

    /// - Parameter text: May hold what a client has sent; it is cut to a length.
    package func write(_ text: String) {
        let text = String(text.prefix(500))
        let (isSaid, unsaid) = self.state.withLock { state in
            var unsaid = 0
            if .now - state.began >= .seconds(60) {
                unsaid = state.unsaid
                state = State()
            }
            let isSaid = state.said.count < Self.limit && state.said.insert(text).inserted
            if !isSaid { state.unsaid += 1 }
            return (isSaid, unsaid)
        }
        if unsaid > 0 { self.log("\(unsaid) more \(unsaid == 1 ? "refusal" : "refusals") not shown") }
        if isSaid { self.log(text) }
    }
}
