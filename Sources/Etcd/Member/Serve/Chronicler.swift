internal import Bolt
internal import EtcdWire
internal import MemberCore
internal import Platform
internal import Store

/// Writes down what a ``Chronicle`` has to say. Lives on the member's thread.
struct Chronicler {
    private var chronicle: Chronicle
    private let log: @Sendable (MemberLogLine) -> Void

    /// Begins with who the member is, and what it found on its disk.
    ///
    /// - Parameters:
    ///   - isJoining: Whether it is new in a cluster that runs.
    ///   - opening: When it began to read its data.
    init(
        _ core: borrowing MemberCore, isJoining: Bool, opening: Duration, _ clock: any WallClock,
        _ log: @escaping @Sendable (MemberLogLine) -> Void
    ) {
        let uptime = clock.uptime()
        self.chronicle = core.chronicle(at: uptime)
        self.log = log
        log(core.startLine(version: core.configuration.level.server, isJoining: isJoining, took: uptime - opening))
    }

    mutating func write(_ event: Chronicle.Event, _ uptime: Duration) {
        for line in self.chronicle.take(event, at: uptime) { self.log(line) }
    }

    /// After a turn, before what it did is carried out.
    mutating func write(_ core: borrowing MemberCore, _ effects: MemberCore.Effects, _ uptime: Duration) {
        if effects.hasNewMembers { self.chronicle.update(core.store.members) }
        if core.hasNews(since: self.chronicle.view) {
            for line in self.chronicle.see(core.view, at: uptime) { self.log(line) }
        }
        for line in self.chronicle.turn(at: uptime) { self.log(line) }
        for transfer in effects.snapshots {
            self.write(.snapshotBegan(transfer.message.to, bytes: transfer.database.imageBytes), uptime)
        }
    }
}
