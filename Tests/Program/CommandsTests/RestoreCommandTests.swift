internal import CLITestSupport
internal import NIOHTTP1
internal import Platform
internal import Resources
internal import Synchronization
internal import TestSupport
internal import Testing

@testable import Client
@testable internal import Commands

@Suite("restore against a controller")
struct RestoreCommandTests {
    /// A controller that has one cluster, and keeps restores.
    private final class Objects: Sendable {
        private let stored: Mutex<[String: EtcdRestore]>
        /// What becomes of a restore that is looked at.
        private let advance: @Sendable (inout EtcdRestore) -> Void

        init(_ restores: [EtcdRestore] = [], advance: @escaping @Sendable (inout EtcdRestore) -> Void) {
            self.stored = Mutex(Dictionary(uniqueKeysWithValues: restores.map { ($0.metadata.name, $0) }))
            self.advance = advance
        }

        var all: [EtcdRestore] { self.stored.withLock { $0.values.sorted { $0.metadata.name < $1.metadata.name } } }

        func answer(_ request: FakeRequest) -> FakeAnswer {
            let parts = request.path.split(separator: "/").map(String.init)
            if parts.contains("etcdclusters") { return .ok(Samples.cluster().json()) }
            if parts.last == "etcdsnapshots" { return .ok(#"{"metadata":{"resourceVersion":"7"},"items":[]}"#) }
            return self.stored.withLock { stored in
                if parts.last == "etcdrestores", request.method == .GET {
                    let items = stored.values.map { String(decoding: $0.json(), as: UTF8.self) }.joined(separator: ",")
                    return .ok(#"{"metadata":{"resourceVersion":"7"},"items":[\#(items)]}"#)
                }
                if request.method != .GET, var sent = try? EtcdRestore(json: request.body) {
                    if request.method == .POST {
                        guard stored[sent.metadata.name] == nil else { return .status(409, "AlreadyExists", "it is there") }
                        sent.metadata.creationTimestamp = Samples.now
                    }
                    stored[sent.metadata.name] = sent
                    return .ok(sent.json())
                }
                let name = parts[6]
                guard var restore = stored[name] else { return .status(404, "NotFound", "no such restore") }
                if request.method == .PATCH { restore.spec.approved = true } else { self.advance(&restore) }
                stored[name] = restore
                return .ok(restore.json())
            }
        }
    }

    private static func show(_ restore: inout EtcdRestore) {
        let report = Samples.restore().status.report
        if !restore.isOver { restore.status.phase = restore.spec.approved ? .succeeded : .awaitingApproval }
        restore.status.report = report
    }

    @Test("The ID of a plan does not approve the plan that replaced it after an edit")
    func editedPlan() async throws {
        let objects = Objects { restore in
            Self.show(&restore)
            restore.status.basis = RestoreBasis(clusterID: "1", isQuorate: true, survivors: [])
            restore.status.basis?.specHash = restore.spec.source.specHash
            restore.status.basis?.generation = 2
        }
        try await FakeController.run {
            objects.answer($0)
        } _: { _, address in
            #expect(await Recorder().run(["restore", "orders"], at: address) == .unsafe)
            let (name, stale) = ("orders-\(Samples.now.namePart)", Recorder())
            #expect(await stale.run(["restore", "orders", "--approve", "--plan", name], at: address) == .unsafe)
            #expect(stale.notes.hasSuffix("--plan \(name)@2\n") && objects.all.map(\.spec.approved) == [false])
            #expect(await Recorder().run(["restore", "orders", "--approve", "--plan", "\(name)@2"], at: address) == .done)
        }
    }

    @Test("The words that a plan prints carry out that plan")
    func asPrinted() async throws {
        let objects = Objects { Self.show(&$0) }
        try await FakeController.run {
            objects.answer($0)
        } _: { controller, address in
            let shown = Recorder()
            #expect(await shown.run(["restore", "orders", "--to-revision", "7"], at: address) == .unsafe)
            let plan = "orders-\(Samples.now.namePart)"
            #expect(shown.notes.hasSuffix("  quorate restore orders --approve --plan \(plan)\n"), "\(shown.notes)")
            let done = Recorder()
            #expect(await done.run(["restore", "orders", "--approve", "--plan", plan], at: address) == .done)
            #expect(done.out.contains("Moved aside"))
            #expect(objects.all.map(\.spec.approved) == [true] && objects.all[0].spec.source.target == .revision(7))
            // Given once more, it is answered with what it came to.
            let again = Recorder()
            #expect(await again.run(["restore", "orders", "--approve", "--plan", plan], at: address) == .done)
            #expect(again.notes.contains("not repeated") && again.out.contains("Moved aside"))
            #expect(controller.requests.count { $0.method == .PATCH } == 1)
        }
    }

    @Test(
        "A preview is awaited while the controller works on it, and until it expires if nobody does", arguments: [true, false])
    func slowPreview(isAttended: Bool) async throws {
        let recorder = Recorder()
        let objects = Objects { restore in
            recorder.clock.advance(by: .seconds(60))
            guard isAttended else { return }
            let minutes = recorder.clock.uptime().components.seconds / 60
            restore.status.message = "Replaying: \(minutes) %"
            if minutes >= 30 { Self.show(&restore) }
        }
        try await FakeController.run {
            objects.answer($0)
        } _: { _, address in
            #expect(await recorder.run(["restore", "orders"], at: address) == (isAttended ? .unsafe : .failed))
            #expect(
                recorder.notes.contains(isAttended ? "Replaying: 29 %" : "has not started the preview"), "\(recorder.notes)")
        }
    }

    @Test("--to-time 2m, and the same with --approve: one moment, that of the plan")
    func ago() async throws {
        let shown = Timestamp(seconds: Samples.now.seconds - 500)
        let objects = Objects { restore in
            // As if the plan had been asked for some minutes ago.
            if !restore.spec.approved { restore.spec.source.target = .time(shown) }
            Self.show(&restore)
        }
        try await FakeController.run {
            objects.answer($0)
        } _: { controller, address in
            #expect(await Recorder().run(["restore", "orders", "--to-time", "2m"], at: address) == .unsafe)
            let plan = "orders-\(Samples.now.namePart)"
            let both = Recorder()
            #expect(
                await both.run(["restore", "orders", "--plan", plan, "--to-time", "2m", "--approve"], at: address) == .usage)
            #expect(both.notes.contains("quorate restore orders --approve --plan \(plan)"), "\(both.notes)")
            let done = Recorder()
            #expect(await done.run(["restore", "orders", "--to-time", "120s", "--approve"], at: address) == .done)
            #expect(done.notes.contains("This approves the plan \(plan), with the target that was shown: "), "\(done.notes)")
            #expect(objects.all.map(\.spec.source.target) == [.time(shown)] && objects.all.map(\.spec.approved) == [true])
        }
    }

    @Test("--approve alone does not restore the newest snapshot where another plan was shown")
    func unclear() async throws {
        let objects = Objects { Self.show(&$0) }
        try await FakeController.run {
            objects.answer($0)
        } _: { controller, address in
            #expect(await Recorder().run(["restore", "orders", "--to-revision", "7"], at: address) == .unsafe)
            let recorder = Recorder()
            #expect(await recorder.run(["restore", "orders", "--approve"], at: address) == .unsafe)
            #expect(recorder.notes.contains("quorate restore orders --approve --plan orders-\(Samples.now.namePart)"))
            #expect(objects.all.map(\.spec.approved) == [false])
        }
    }

    @Test("Typed twice, it is done once")
    func twice() async throws {
        let objects = Objects { restore in
            Self.show(&restore)
            restore.status.completedAt = Samples.now
        }
        try await FakeController.run {
            objects.answer($0)
        } _: { controller, address in
            for words in ["Created", "did this 0s ago"] {
                let recorder = Recorder()
                #expect(await recorder.run(["restore", "orders", "--approve"], at: address) == .done)
                #expect(recorder.notes.contains(words) && recorder.out.contains("Moved aside"), "\(recorder.notes)")
            }
            #expect(objects.all.count == 1)
        }
    }

    @Test("If quorum has returned since the plan, no restore of the newest snapshot is offered instead")
    func quorumReturned() async throws {
        let objects = Objects { restore in
            restore.status.basis = .init(clusterID: "a", isQuorate: false, survivors: [])
            guard restore.spec.approved else { return Self.show(&restore) }
            (restore.status.phase, restore.status.reason) = (.failed, "Outdated")
        }
        try await FakeController.run {
            objects.answer($0)
        } _: { _, address in
            #expect(await Recorder().run(["restore", "orders"], at: address) == .unsafe)
            let (recorder, plan) = (Recorder(), "orders-\(Samples.now.namePart)")
            #expect(await recorder.run(["restore", "orders", "--approve", "--plan", plan], at: address) == .unsafe)
            #expect(recorder.notes.contains("needs no restore") && !recorder.notes.contains("--approve"), "\(recorder.notes)")
            #expect(objects.all.count == 1)
        }
    }

    @Test("A plan that no longer holds is not carried out: the new one is shown with its name")
    func outdated() async throws {
        let objects = Objects { restore in
            guard restore.spec.approved else { return Self.show(&restore) }
            (restore.status.phase, restore.status.reason) = (.failed, "Outdated")
            restore.status.message = "Nothing was restored: the snapshot is gone."
        }
        try await FakeController.run {
            objects.answer($0)
        } _: { controller, address in
            #expect(await Recorder().run(["restore", "orders"], at: address) == .unsafe)
            let recorder = Recorder()
            let plan = "orders-\(Samples.now.namePart)"
            #expect(await recorder.run(["restore", "orders", "--approve", "--plan", plan], at: address) == .unsafe)
            #expect(
                recorder.notes.contains("the snapshot is gone")
                    && recorder.notes.contains("This is what the same restore would do now")
            )
            #expect(recorder.notes.hasSuffix("--approve --plan \(plan)-2\n"))
        }
    }

    @Test("Ctrl-C withdraws what has not begun, and says so; what has begun goes on", arguments: [false, true])
    func withdrawn(hasBegun: Bool) async throws {
        let objects = Objects { if hasBegun { $0.status.phase = .stopping } }
        try await FakeController.run {
            objects.answer($0)
        } _: { controller, address in
            let recorder = Recorder(waits: 2)
            #expect(await recorder.run(["restore", "orders", "--approve"], at: address) == .failed)
            #expect(recorder.notes.contains(hasBegun ? "has started, and continues" : "was withdrawn before it started"))
            #expect(objects.all.map(\.status.phase) == [hasBegun ? .stopping : .failed])
            #expect(objects.all.map(\.status.reason) == [hasBegun ? "" : "Withdrawn"])
        }
    }

    @Test("A plan of another cluster, or none, is not approved")
    func unknown() async throws {
        var other = Samples.restore()
        other.spec.clusterRef = "payments"
        let objects = Objects([other]) { _ in }
        try await FakeController.run {
            objects.answer($0)
        } _: { controller, address in
            for name in ["orders-1", "nothing"] {
                let recorder = Recorder()
                #expect(await recorder.run(["restore", "orders", "--approve", "--plan", name], at: address) == .usage)
                #expect(recorder.notes.contains("orders has no plan \(name)"))
            }
            #expect(await Recorder().run(["restore", "orders", "--plan", "x", "--to-revision", "7"], at: address) == .usage)
        }
    }
}
