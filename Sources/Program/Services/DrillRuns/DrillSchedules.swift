internal import Client
internal import Controller
internal import Drills
internal import Logging
internal import Platform
internal import Resources
internal import Runtimes
internal import StateStore

/// Starts the drills that are due or were requested, one at a time. A drill on a local copy runs in a process of its own, and
/// any other in the ``DrillRunner``.
struct DrillSchedules: DrillService {
    /// Where drills find this controller and need no certificate, as `--server` takes it.
    let server: String
    let runner: DrillRunner
    let metrics: DrillMetrics
    let log: Logger

    private static let interval: Duration = .seconds(5)

    private var clock: any WallClock { self.runner.clock }
    private var logFile: String { "\(self.runner.dataDirectory)/drills.log" }

    /// Runs until the task is cancelled.
    func follow(_ objects: ObjectStore) async {
        // A drill may run for many minutes, which must not delay the reports on others.
        async let reports: Void = DrillObstacles(objects: objects, clock: self.clock).follow(every: Self.interval)
        await self.runDrills(objects)
        await reports
    }

    private func runDrills(_ objects: ObjectStore) async {
        defer { self.metrics.update([]) }
        // An earlier leader may have been killed during a drill, and a copy whose creation timed out may appear later.
        var nextSweep = Duration.zero
        while !Task.isCancelled {
            if self.clock.uptime() >= nextSweep, (try? await self.runner.removeCopies(objects).isEmpty) == true {
                nextSweep = self.clock.uptime() + .seconds(300)
            }
            if let drills = try? await objects.list(EtcdDrill.self).items {
                self.metrics.update(drills)
                // The list is out of date after a drill has run.
                if let drill = await self.next(of: drills, objects) {
                    await self.run(drill, objects)
                    nextSweep = .zero
                }
            }
            try? await self.clock.sleep(for: Self.interval)
        }
    }

    /// The drill to run now: a requested one, or else the due one that has not run for longest.
    private func next(of drills: [EtcdDrill], _ objects: ObjectStore) async -> EtcdDrill? {
        let own = drills.filter {
            $0.metadata.deletionTimestamp == nil && ($0.spec.schedule != nil || $0.requestedTarget != nil)
        }
        // Only this loop runs these drills, and it is not running one now.
        if let interrupted = own.first(where: { $0.status.phase == .running }) {
            let remedy =
                interrupted.requestedTarget == .live ? " Check spec.replicas, and delete the keys under /quorate-drill/." : ""
            await self.fail(interrupted, "It was interrupted, because the controller stopped.\(remedy)", objects)
            return nil
        }
        if let requested = own.first(where: { $0.spec.schedule == nil && $0.status.phase == .pending }) { return requested }
        let never = Timestamp(seconds: 0)
        for drill in own.sorted(by: { $0.status.lastScheduledTime ?? never < $1.status.lastScheduledTime ?? never }) {
            guard let rules = drill.spec.timeZone.map(Zones(disk: RealDisk()).rules) ?? ZoneRules.utc else { continue }
            let scheduled = drill.scheduled(at: self.clock.now(), in: rules)
            // A time in the future is from a clock that was ahead, and is only corrected.
            let anchor = drill.status.lastScheduledTime ?? drill.metadata.creationTimestamp
            let isDue =
                scheduled.status.lastScheduledTime != drill.status.lastScheduledTime
                && anchor.map { $0 <= self.clock.now() } ?? false
            // The time is stored before the drill begins, so that one which crashes the controller is not repeated.
            if scheduled != drill, let stored = try? await objects.update(scheduled), isDue { return stored }
        }
        return nil
    }

    private func run(_ drill: EtcdDrill, _ objects: ObjectStore) async {
        self.log.info(
            "the drill \(drill.metadata.name) is starting",
            metadata: ["cluster": "\(drill.spec.clusterRef)", "namespace": "\(drill.metadata.namespace)"])
        var failure = "It ended without a result: see \(self.logFile) on the controller's host."
        do { try await self.start(drill, objects) } catch { failure = "It did not finish: \(error)." }
        guard !Task.isCancelled, let ended = try? await objects.get(EtcdDrill.self, key: drill.storeKey) else { return }
        if ended.status.completedAt == nil || ended.status.completedAt == drill.status.completedAt {
            await self.fail(ended, failure, objects)
        } else {
            await self.announce(ended, objects)
        }
    }

    private func start(_ drill: EtcdDrill, _ objects: ObjectStore) async throws {
        let (namespace, name, isScheduled) = (drill.metadata.namespace, drill.metadata.name, drill.spec.schedule != nil)
        let key = ObjectKey.key(plural: EtcdCluster.plural, namespace: namespace, name: drill.spec.clusterRef)
        guard let cluster = try await objects.get(EtcdCluster.self, key: key) else {
            throw DrillError(.failed, OneTimeRequests.unknownCluster(drill.spec.clusterRef, near: nil))
        }
        var spec = drill.spec
        let isLive = !isScheduled && drill.requestedTarget == .live
        if !isScheduled { spec.runtime = .cluster }
        if isLive, drill.requestExpiry == nil {
            throw DrillError(
                .refused, "a live drill needs the annotation \(RequestAnnotation.runBefore), with an RFC 3339 time")
        }
        if !isScheduled, let expiry = drill.requestExpiry, expiry <= self.clock.now() {
            throw DrillError(.refused, "the request expired before the drill could start")
        }
        try spec.check(on: cluster, isLive: isLive)
        guard spec.needsController(for: cluster, isLive: false) else {
            _ = try await SubProgram.run(
                ["drill", "--scheduled", name, "--namespace", namespace, "--server", self.server], in: self.runner.directory,
                log: self.logFile, clock: self.clock)
            return
        }
        var server = try ServerAddress(self.server)
        server.namespace = namespace
        let record =
            isScheduled
            ? try await DrillRecord.create(spec, template: name, target: .copy, server: server, at: self.clock.now())
            : DrillRecord(server: server, name: name, template: nil, specHash: spec.specHash)
        do {
            try await self.runner.run(spec, on: cluster, isLive: isLive, record, objects)
        } catch {
            await record.fail("It did not finish: \(error).", at: self.clock.now())
            throw error
        }
    }

    private func fail(_ drill: EtcdDrill, _ message: String, _ objects: ObjectStore) async {
        var drill = drill
        drill.status.phase = .failed
        drill.status.completedAt = self.clock.now()
        drill.status.message = message
        drill.status.results = []
        drill.status.violations = []
        drill.status.specHash = drill.spec.specHash
        drill.status.report = nil
        if let stored = try? await objects.update(drill) { await self.announce(stored, objects) }
    }

    /// Logs the result of a drill, and records it as an event.
    private func announce(_ drill: EtcdDrill, _ objects: ObjectStore) async {
        let isPassed = drill.status.phase == .passed
        self.log.log(
            level: isPassed ? .info : .warning, "the drill \(drill.metadata.name): \(drill.status.message)",
            metadata: ["cluster": "\(drill.spec.clusterRef)", "namespace": "\(drill.metadata.namespace)"])
        var event = Event(
            regarding: "\(EtcdDrill.kind)/\(drill.metadata.name)", type: isPassed ? .normal : .warning,
            reason: isPassed ? "DrillPassed" : "DrillFailed", message: drill.status.message, time: self.clock.now())
        event.uid = drill.metadata.uid
        await EventRecorder(objects: objects).record(event, namespace: drill.metadata.namespace)
    }

    func output(of drill: ResourceIdentity) -> Node? { self.runner.outputs.output(of: drill)?.document }
}
