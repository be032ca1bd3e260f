/// What a timeout gains if its work grows with the database. The rates are those of a slow, busy disk.
package struct DatabaseAllowance: Sendable {
    private let bytes: Int64

    package init(bytes: Int64) {
        self.bytes = min(max(0, bytes), 1 << 50)
    }

    /// For a member's start, in which it reads its whole database and does not respond: a minute for each full GiB.
    package var start: Duration { .seconds(60 * (self.bytes >> 30)) }
    /// For sending, storing, checking and loading the database: a minute for each full 256 MiB.
    package var transfer: Duration { .seconds(60 * (self.bytes >> 28)) }
}
