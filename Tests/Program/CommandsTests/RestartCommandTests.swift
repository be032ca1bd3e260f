internal import CLITestSupport
internal import NIOHTTP1
internal import Resources
internal import Synchronization
internal import Testing

@testable import Client
@testable internal import Commands
@testable import Platform

@Suite("quorate restart")
struct RestartCommandTests {
    private static let path = "/apis/quorate.dev/v1alpha1/namespaces/default/etcdclusters/orders"

    private static func step(_ action: String, _ tolerance: Int = 1) -> PlanStep {
        PlanStep(
            action: action, why: "A restart was requested.", risk: .memberRestart, toleranceBefore: tolerance,
            toleranceAfter: tolerance)
    }

    private static let plan = Plan(
        steps: [
            Self.step("Restart orders-2 as ordered"), Self.step("Restart orders-3 as ordered"),
            Self.step("MoveLeader to orders-2"), Self.step("Restart orders-1 as ordered"), Self.step("TakeSnapshot a"),
        ], blocked: [], summary: "5 steps.")

    /// A controller that has carried out an order once it was looked at a few times.
    private static func answer(_ plan: Plan = Self.plan, _ cluster: EtcdCluster = Samples.cluster()) -> FakeController.Answer {
        let state = Mutex((cluster: cluster, looks: 0))
        return { request in
            if request.path == "\(Self.path)/plan" { return .ok(plan.json()) }
            return state.withLock { state in
                if request.method == .PATCH {
                    let text = request.text.split(separator: "\"").dropLast().last.map(String.init)
                    state.cluster.metadata.annotations[RestartRequest.annotation] = text
                } else if let text = state.cluster.metadata.annotations[RestartRequest.annotation] {
                    var restart = RestartStatus(order: text)
                    for number in 1...3 where number > state.looks { restart.waiting["orders-\(number)"] = Int32(number) }
                    (state.cluster.status.restart, state.looks) = (restart, state.looks + 1)
                }
                return .ok(state.cluster.json())
            }
        }
    }

    @Test("It shows the steps, asks, stores the order, and follows it to its end")
    func followed() async throws {
        try await FakeController.run(Self.answer()) { controller, address in
            let refused = Recorder()
            #expect(await refused.run(["restart", "orders"], at: address) == .unsafe)
            #expect(refused.notes.contains("--approve"))
            #expect(await Recorder().run(["restart", "orders"], at: address, answer: "n") == .unsafe)
            #expect(controller.requests.allSatisfy { $0.method != .PATCH })

            let recorder = Recorder()
            #expect(await recorder.run(["restart", "ec/orders"], at: address, answer: "y") == .done)
            #expect(recorder.out.hasPrefix("orders: orders-2, then orders-3, then orders-1 will be restarted.\n"))
            #expect(!recorder.out.contains("TakeSnapshot") && recorder.out.hasSuffix("etcdcluster/orders restarted\n"))
            #expect(recorder.notes.contains("Still to be restarted: orders-2, orders-3"))
            let orders = controller.requests.filter { $0.method == .PATCH }.map(\.text)
            #expect(orders == [#"{"metadata":{"annotations":{"requests.quorate.dev/restart":"2026-11-22T23:02:56Z"}}}"#])
            // What is planned is this order, on the cluster as it stands then.
            let planned = try EtcdCluster(json: try #require(controller.requests.first { $0.path.hasSuffix("/plan") }).body)
            #expect(planned.metadata.annotations[RestartRequest.annotation] != nil && planned.metadata.resourceVersion.isEmpty)
        }
    }

    @Test("One member alone, without waiting")
    func one() async throws {
        try await FakeController.run(Self.answer()) { controller, address in
            let arguments = ["restart", "orders", "--member", "orders-2", "--yes", "--wait=false"]
            #expect(await Recorder().run(arguments, at: address) == .done)
            let order = controller.requests.last
            #expect(order?.method == .PATCH && order?.text.contains("2026-11-22T23:02:56Z orders-2\"") == true)
            let wrong = Recorder()
            #expect(await wrong.run(["restart", "orders", "--member", "orders-22"], at: address) == .usage)
            #expect(wrong.notes.contains("did you mean orders-2?"))
        }
    }

    @Test("The same order is not given twice while it is under way")
    func twice() async throws {
        var cluster = Samples.cluster()
        cluster.metadata.annotations[RestartRequest.annotation] = "earlier"
        cluster.status.restart = RestartStatus(order: "earlier")
        cluster.status.restart?.waiting = ["orders-3": 3]
        try await FakeController.run(Self.answer(Self.plan, cluster)) { controller, address in
            let recorder = Recorder()
            #expect(await recorder.run(["restart", "orders"], at: address) == .done)
            #expect(recorder.notes.contains("not repeated") && controller.requests.allSatisfy { $0.method == .GET })
        }
    }

    @Test("What cannot be done now is refused, with the reason")
    func refused() async throws {
        var paused = Samples.cluster()
        paused.spec.paused = true
        var lost = Samples.cluster()
        lost.status.conditions[0].status = .false
        let sick = BlockedAction(
            action: "Restart as requested", reason: "orders-3 not healthy", since: Samples.now,
            unblockedWhen: "every member is healthy")
        let blocked = Plan(steps: [], blocked: [sick], summary: "")
        for (plan, cluster, words) in [
            (Self.plan, paused, "quorate resume orders"), (Self.plan, lost, "no quorum"),
            (blocked, Samples.cluster(), "orders-3 not healthy"),
        ] {
            try await FakeController.run(Self.answer(plan, cluster)) { controller, address in
                let recorder = Recorder()
                #expect(await recorder.run(["restart", "orders", "--yes"], at: address) == .unsafe)
                #expect(recorder.notes.contains(words), "\(recorder.notes)")
                #expect(controller.requests.allSatisfy { $0.method != .PATCH })
            }
        }
        // No member is running.
        try await FakeController.run(Self.answer(Plan(steps: [], blocked: [], summary: ""))) { _, address in
            #expect(await Recorder().run(["restart", "orders", "--yes"], at: address) == .failed)
        }
    }

    @Test("How many others may fail at each step, and what that means")
    func view() {
        var cluster = Samples.cluster()
        expectLines(
            RestartView.lines([Self.step("MoveLeader to orders-2"), Self.step("Restart orders-1 as ordered")], of: cluster),
            """
            orders: orders-1 will be restarted.

              STEP   ACTION                        MAY FAIL   WHY
              1      MoveLeader to orders-2        1          A restart was requested.
              2      Restart orders-1 as ordered   0          A restart was requested.

              MAY FAIL is how many other members can fail during the step without losing quorum.
              The cluster stays available: members restart one at a time, each after all are healthy.
            """)
        cluster.status.members = [Samples.member(1, role: "Leader")]
        let alone = RestartView.lines([Self.step("Restart orders-1 as ordered", 0)], of: cluster)
        #expect(alone.contains { $0.contains("no quorum") } && alone.last?.contains("is unavailable") == true)
    }
}
