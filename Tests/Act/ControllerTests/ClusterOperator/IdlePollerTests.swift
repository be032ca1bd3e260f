import Backups
import EtcdWire
import Platform
import Resources
import Synchronization
import TestSupport
import Testing

@testable import ClusterState
@testable import Controller
@testable import Planning
@testable import PlanningTestSupport

@Suite("Idle clusters")
struct IdlePollerTests {
    private final class FakeMonitor: IdlePoller.Monitor {
        let polls = Mutex<[String: @Sendable (StatusPollEvent) -> Void]>([:])
        let confirmations = Mutex<[Timestamp]>([])
        let isArchiveHealthy = Mutex(true)
        let wakes = Mutex(0)

        func pollStatus(
            at endpoint: String, of cluster: EtcdCluster, onEvent: @escaping @Sendable (StatusPollEvent) -> Void
        ) -> (@Sendable () -> Void)? {
            self.polls.withLock { $0[endpoint] = onEvent }
            return { self.polls.withLock { $0.removeValue(forKey: endpoint) }?(.ended) }
        }

        func confirmCommit(_ index: UInt64, at time: Timestamp, of key: String) -> Bool {
            let isHealthy = self.isArchiveHealthy.withLock { $0 }
            self.confirmations.withLock { $0.append(time) }
            return isHealthy
        }

        func send(_ event: StatusPollEvent, from endpoint: String) { self.polls.withLock { $0[endpoint] }?(event) }
    }

    private let monitor = FakeMonitor()
    private let clock = TestClock()
    private let idle: IdlePoller
    private var wakes: Int { self.monitor.wakes.withLock { $0 } }
    private var polls: Int { self.monitor.polls.withLock { $0.count } }

    init() {
        self.idle = IdlePoller(monitor: self.monitor, clock: self.clock) { [monitor] in monitor.wakes.withLock { $0 += 1 } }
    }

    /// Runs a turn, and lets as much time pass as the reconciler would. Returns whether that was the long interval.
    private func turn(_ play: inout Play) -> Bool {
        let input = play.input
        let isIdle = self.idle.record(input, play.step()) == IdlePoller.interval
        if isIdle { play.now = input.now + IdlePoller.interval }
        self.clock.advance(by: play.now - input.now)
        return isIdle
    }

    private func settle(_ play: inout Play) -> Bool { (0..<200).contains { _ in self.turn(&play) } }

    @Test("A changed status or a broken connection starts a turn, once", arguments: [false, true])
    func interruption(isBroken: Bool) throws {
        var play = Play()
        #expect(self.settle(&play))
        #expect(self.polls == 3 && self.clock.uptime() >= IdlePoller.settlingTime + IdlePoller.interval)
        let member = play.status.members[0]
        var status = try #require(play.input.observed.probes.first { $0.name == member.name }?.status)
        self.monitor.send(.status(status, requestedAt: .now), from: member.endpoint)
        #expect(self.wakes == 0)
        status.leader = 0
        self.monitor.send(isBroken ? .ended : .status(status, requestedAt: .now), from: member.endpoint)
        #expect(self.wakes == 1 && self.polls == 0)
        #expect(!self.turn(&play))
    }

    @Test(
        "A trickle of writes needs no turns, but its end, a burst, an entry without a revision and large values do",
        arguments: [(0, 0, 0), (300, 300, 0), (2, 1, 0), (2, 2, 1 << 20)])
    func writes(entries: Int, revisions: Int, bytes: Int) {
        let cluster = Play().cluster
        var status = StatusResponse()
        func turn() -> Bool { self.idle.record(.init(uid: "", generation: 1, statuses: ["a": status]), of: cluster) }
        func poll(entries: Int, revisions: Int) {
            status.raftIndex += UInt64(entries)
            status.header.revision += Int64(revisions)
            self.monitor.send(.status(status, requestedAt: .now), from: "a")
        }
        #expect(!turn())
        self.clock.advance(by: IdlePoller.settlingTime)
        #expect(turn())
        poll(entries: 2, revisions: 2)
        #expect(self.wakes == 1 && turn())
        for _ in 0..<7 { poll(entries: 2, revisions: 2) }
        #expect(self.wakes == 1)
        status.dbSizeInUse += Int64(bytes)
        poll(entries: entries, revisions: revisions)
        #expect(self.wakes == 2 && self.polls == 1)
    }

    @Test("Writes that wait for their upload do not keep a cluster from being observed rarely")
    func pendingUpload() throws {
        var play = Play { spec in
            spec.backup = BackupSpec.onRequest
            spec.backup?.archive = ArchiveSpec()
        }
        play.model.walBytes = 0
        #expect(self.settle(&play))
        play.model.put()
        var input = play.input
        let now = input.now
        try #require(input.observed.archive != nil)
        input.observed.archive?.position.index -= 1
        input.observed.archive?.lacksSince = now
        #expect(self.idle.record(input, decide(input)) != nil)
    }

    @Test("A cluster stays idle when its health checks finish measuring and report no problem")
    func healthChecks() {
        var play = Play()
        #expect(self.settle(&play))
        #expect(play.status.conditions[.slowLog]?.reason == "Measuring")
        for _ in 0..<20 { #expect(self.turn(&play)) }
        #expect(play.status.conditions[.slowLog]?.reason == "NoFigures")
    }

    @Test("A spec change ends the polling")
    func specChange() {
        var play = Play()
        #expect(self.settle(&play))
        play.cluster.spec.replicas = 5
        play.cluster.metadata.generation += 1
        #expect(!self.turn(&play))
        #expect(self.polls == 0 && self.wakes == 0)
        #expect(self.settle(&play))
        #expect(self.polls == 5)
    }

    @Test("Scheduled snapshots are taken as early as without idling")
    func schedule() {
        var play = Play { $0.backup = BackupSpec.onRequest }
        play.cluster.spec.backup?.schedule = "*/7 * * * *"
        var control = play
        let end = play.now + .seconds(1500)
        var idleTurns = 0
        while play.now < end { idleTurns += self.turn(&play) ? 1 : 0 }
        while control.now < end { control.step() }
        let times = play.model.snapshots.map(\.labels.takenAt)
        #expect(times.count >= 3 && times == control.model.snapshots.map(\.labels.takenAt))
        #expect(idleTurns > 40)
    }

    @Test("The recovery point advances to the oldest response of a full round, and an archive problem starts a turn")
    func archive() async throws {
        var cluster = Play { $0.backup = BackupSpec.onRequest }.cluster
        cluster.spec.backup?.archive = ArchiveSpec()
        let baseline = IdlePoller.Baseline(uid: "", generation: 1, statuses: ["a": StatusResponse(), "b": StatusResponse()])
        #expect(!self.idle.record(baseline, of: cluster))
        self.clock.advance(by: IdlePoller.settlingTime)
        #expect(self.idle.record(baseline, of: cluster))
        func respond(_ endpoint: String) { self.monitor.send(.status(StatusResponse(), requestedAt: .now), from: endpoint) }

        respond("a")
        let first = self.clock.now()
        self.clock.advance(by: .seconds(3600))
        respond("b")
        try await waitUntil("the round is confirmed") { self.monitor.confirmations.withLock { !$0.isEmpty } }
        #expect(self.monitor.confirmations.withLock { $0.map { $0 <= first } } == [true] && self.wakes == 0)

        self.monitor.isArchiveHealthy.withLock { $0 = false }
        ["a", "b"].forEach(respond)
        try await waitUntil("the cluster is woken") { self.wakes == 1 }
    }
}
