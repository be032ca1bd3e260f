internal import CLITestSupport
internal import Client
internal import NIOHTTP1
internal import Resources
internal import Synchronization
internal import Testing

@testable internal import Commands
@testable internal import Platform

@Suite("restore --undo and --cancel")
struct TakeBackTests {
    /// Runs a command line against a controller that has one restore, which is under way.
    /// - Parameter advance: What becomes of it whenever it is looked at.
    private static func run(
        _ words: [String], _ phase: RestorePhase, isApproved: Bool = true,
        advance: @escaping @Sendable (inout EtcdRestore) -> Void = { _ in }
    ) async throws -> (status: CommandStatus, notes: String, restore: EtcdRestore) {
        var restore = EtcdRestore(metadata: ObjectMeta(name: "r"), spec: EtcdRestoreSpec(clusterRef: "orders"))
        (restore.spec.approved, restore.status.phase) = (isApproved, phase)
        let stored = Mutex(restore)
        let recorder = Recorder()
        var status = CommandStatus.failed
        try await FakeController.run { request in
            stored.withLock { stored in
                let isList = request.path.hasSuffix("etcdrestores") || request.path.contains("etcdrestores?")
                switch request.method {
                case .GET where isList:
                    let item = String(decoding: stored.json(), as: UTF8.self)
                    return .ok(#"{"metadata":{"resourceVersion":"7"},"items":[\#(item)]}"#)
                case .GET: advance(&stored)
                case .PATCH: stored.spec.approved = request.text.contains("true")
                default: if let sent = try? EtcdRestore(json: request.body) { stored = sent }
                }
                return .ok(stored.json())
            }
        } _: { _, address in
            status = await recorder.run(["restore", "orders"] + words, at: address)
        }
        return (status, recorder.notes, stored.withLock { $0 })
    }

    @Test("A restore that stops the old members loses its approval, and the command waits until it is given up")
    func cancelled() async throws {
        let ended = try await Self.run(["--cancel"], .stopping) { restore in
            guard !restore.spec.approved else { return }
            restore.withdraw("Cancelled before any data was moved aside.", at: Samples.now)
        }
        #expect(ended.status == .done && ended.notes.contains("Cancelled before any data"), "\(ended.notes)")
    }

    @Test("A preview is withdrawn, and does not end as an error")
    func preview() async throws {
        let ended = try await Self.run(["--cancel"], .awaitingApproval, isApproved: false)
        #expect(ended.status == .done && ended.restore.status.reason == "Withdrawn", "\(ended.notes)")
        let table = Columns.table(EtcdRestore.rows, of: [ended.restore], now: Samples.now, wide: false)
        #expect(table.header.last == "REASON" && table.rows.first?.last?.text == "Withdrawn")
        #expect(EtcdRestore.rows.allSatisfy { $0.value(ended.restore, Samples.now).tone != .bad })
        let ending = Entry.ending(of: CommandError.preview("Nothing was done."))
        #expect(ending.status == .unsafe && ending.text == "Nothing was done.\n")
    }

    @Test("One that has not begun is withdrawn; one that has moved data aside goes on, and --undo is named")
    func others() async throws {
        let waiting = try await Self.run(["--cancel"], .pending)
        #expect(waiting.status == .done && waiting.restore.status.reason == "Withdrawn", "\(waiting.notes)")
        for phase in [RestorePhase.restoring, .starting, .growing] {
            let late = try await Self.run(["--cancel"], phase)
            #expect(late.status == .unsafe && late.notes.contains("quorate restore orders --undo"), "\(late.notes)")
            #expect(late.restore.spec.approved && late.restore.status.phase == phase)
        }
        // It moved data aside while it was asked to end: it is as approved as before.
        let moving = try await Self.run(["--cancel"], .movingAside) { restore in
            if !restore.spec.approved { restore.status.phase = .restoring }
        }
        #expect(moving.status == .unsafe && moving.restore.spec.approved, "\(moving.notes)")
        #expect(try await Self.run(["--cancel"], .succeeded).status == .unsafe)
    }

    @Test(
        "Words that say nothing together are refused",
        arguments: [
            ["--undo", "--from", "x"], ["--undo", "--to-revision", "7"], ["--undo", "--cancel"], ["--cancel", "--approve"],
            ["--cancel", "plan"],
        ])
    func refused(words: [String]) async throws {
        #expect(try await Self.run(words, .restoring).status == .usage)
    }
}
