import EtcdWire
import Platform
import Resources
import Synchronization
import TestSupport
import Testing

@testable import Drills

/// The clients of a drill, on an etcd in memory that keeps its promises, and on one that does not.
@Suite struct DrillClientsTests {
    /// One step in the middle of a load, in which the cluster is crashed.
    private static func report(of etcd: ForgetfulEtcd, crash: () -> Void) async throws -> DrillReport {
        var load = DrillLoad()
        (load.writes, load.reads) = (2_000, 2_000)
        let clock = SystemClock()
        let clients = DrillClients(etcd, load: load, prefix: "drill", clock: clock, seed: 7)
        clients.use(["a", "b", "c"])
        async let work: Void = clients.run()
        try await clients.waitForAnswers(800)
        let start = clients.elapsed
        crash()
        let recovery = clients.elapsed - start
        try await clients.waitForAnswers(800)
        await clients.stop()
        await work
        var report = Self.report(from: start, to: clients.elapsed, recovery: recovery)
        try await clients.judge(&report, objectives: DrillObjectives(), endpoints: ["a"])
        return report
    }

    private static func report(from start: Duration, to end: Duration, recovery: Duration?) -> DrillReport {
        var report = DrillReport(
            cluster: "orders", engine: "Native 3.5.21", replicas: 3, isCopy: true, source: "", startedAt: .init(seconds: 0),
            duration: end)
        report.steps = [DrillStepReport(scenario: .memberLoss, summary: "", start: start, end: end, recovery: recovery)]
        return report
    }

    @Test(.timeLimit(.minutes(10))) func aCrashThatLosesNothingPasses() async throws {
        let etcd = ForgetfulEtcd()
        let report = try await Self.report(of: etcd) { _ = etcd.crash(forgetting: 0) }
        #expect(report.isPassed, "\(report.violations) \(report.steps)")
        #expect(report.load.writes.reduce(0, +) > 300 && report.load.reads.reduce(0, +) > 300)
    }

    @Test(.timeLimit(.minutes(10))) func writesThatTheClusterForgetsAreNamed() async throws {
        let etcd = ForgetfulEtcd()
        var forgotten: [(key: String, revision: Int64)] = []
        let report = try await Self.report(of: etcd) { forgotten = etcd.crash(forgetting: 50) }
        #expect(!report.isPassed)
        #expect(Set(report.lostWrites.map { "\($0.key)@\($0.revision)" }) == Set(forgotten.map { "\($0.key)@\($0.revision)" }))
        #expect(report.steps[0].lostWrites == 50)
        #expect(report.violations.isEmpty)
    }

    @Test func aClusterThatDoesNotAnswerFailsTheReport() async throws {
        let etcd = ForgetfulEtcd()
        etcd.stopAnswering()
        let clients = DrillClients(etcd, load: DrillLoad(), prefix: "drill", clock: TestClock.skippingSleeps(), seed: 7)
        var report = Self.report(from: .seconds(1), to: .seconds(2), recovery: nil)
        try await clients.judge(&report, objectives: DrillObjectives(), endpoints: ["a"])
        #expect(report.steps[0].objectives.map(\.measured).dropFirst() == ["not recovered", "unknown"])
        #expect(report.violations.count == 1)
    }
}

extension DrillClients {
    /// Waits until so many more requests are answered.
    fileprivate func waitForAnswers(_ count: Int) async throws {
        let goal = self.state.withLock { $0.history.operations.count } + count
        while self.state.withLock({ $0.history.operations.count }) < goal { try await self.clock.sleep(for: .milliseconds(2)) }
    }
}
