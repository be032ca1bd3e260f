internal import EtcdFiles
internal import EtcdWire
internal import MemberCore
internal import Platform
internal import Store

/// Writes the lines of a ``MemberEventLog``, on the member's thread.
struct MemberEventLogger {
    private var eventLog: MemberEventLog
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
        self.eventLog = core.eventLog(at: uptime)
        self.log = log
        log(core.startLine(version: core.configuration.level.server, isJoining: isJoining, took: uptime - opening))
    }

    mutating func write(_ event: MemberEventLog.Event, _ uptime: Duration) {
        for line in self.eventLog.take(event, at: uptime) { self.log(line) }
    }

    /// After a turn, before what it did is carried out.
    mutating func write(_ core: borrowing MemberCore, _ effects: MemberCore.Effects, _ uptime: Duration) {
        if effects.hasNewMembers { self.eventLog.update(core.store.members) }
        if core.hasNews(since: self.eventLog.view) {
            for line in self.eventLog.see(core.view, at: uptime) { self.log(line) }
        }
        for line in self.eventLog.turn(at: uptime) { self.log(line) }
        for transfer in effects.snapshots {
            self.write(.snapshotBegan(transfer.message.to, bytes: transfer.database.imageBytes), uptime)
        }
    }
}
