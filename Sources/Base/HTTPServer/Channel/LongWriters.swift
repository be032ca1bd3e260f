internal import NIOCore

/// The connections of an event loop that have more to send than one write takes. They write in turns, and between two turns
/// the loop looks at its sockets: neither a small request nor a heartbeat waits for a long answer. Never leaves its loop.
final class LongWriters {
    /// Between two turns. A timer, because NIO runs a task that a task submits before it looks at any socket; and a thread
    /// that waits for this core gets it meanwhile.
    private static let pause = TimeAmount.microseconds(20)
    /// How long a turn lasts while there are no small requests, and how long at most.
    private static let quietTurn = TimeAmount.milliseconds(1)
    private static let longestTurn = TimeAmount.milliseconds(5)
    /// For so long after a small reply more small requests are expected: writes are then of about so many bytes.
    private static let memory = TimeAmount.milliseconds(20)
    private static let shortWrite = 96 << 10

    private var waiting = CircularBuffer<RPCHandler>()
    private var isScheduled = false
    private var expectsSmallUntil = NIODeadline.distantPast

    private var expectsSmall: Bool { .now() < self.expectsSmallUntil }

    /// Bytes that a connection should write at once, at most.
    var writeBytes: Int { self.expectsSmall ? Self.shortWrite : .max }

    func noteSmallReply() { self.expectsSmallUntil = .now() + Self.memory }

    func append(_ writer: RPCHandler, on loop: any EventLoop) {
        self.waiting.append(writer)
        if !self.isScheduled { self.schedule(on: loop) }
    }

    func removeAll() { self.waiting.removeAll() }

    private func schedule(on loop: any EventLoop) {
        self.isScheduled = true
        let due = NIODeadline.now() + Self.pause
        loop.assumeIsolated().scheduleTask(deadline: due) { self.turn(lateBy: .now() - due, on: loop) }
    }

    /// One write at least, and half as long as other work has held the turn up: on a busy loop long answers keep a third.
    private func turn(lateBy delay: TimeAmount, on loop: any EventLoop) {
        let share = min(Self.longestTurn, .nanoseconds(delay.nanoseconds / 2))
        let end = NIODeadline.now() + (self.expectsSmall ? share : max(share, Self.quietTurn))
        while let writer = self.waiting.popFirst() {
            writer.takeTurn()
            if .now() >= end { break }
        }
        self.isScheduled = false
        if !self.waiting.isEmpty { self.schedule(on: loop) }
    }
}
