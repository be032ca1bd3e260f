internal import ControllerRuntime
internal import Drills
internal import Logging
internal import Platform
internal import Resources
internal import Runtimes

/// Holds the drills that have a schedule, one at a time, each in a process of its own.
struct DrillSchedules: Sendable {
    /// Where that process finds this controller and needs no certificate, as `--server` takes it.
    let server: String
    /// Where the controller keeps its logs.
    let logDirectory: String
    let workingDirectory: String
    let clock: any WallClock
    let zones: @Sendable (String) -> ZoneRules?
    let log: Logger

    private static let interval: Duration = .seconds(5)

    /// Looks for drills that are due, until the task is cancelled.
    func follow(_ objects: ObjectStore) async {
        while !Task.isCancelled {
            let drills = (try? await objects.list(EtcdDrill.self).items) ?? []
            for drill in drills where drill.spec.schedule != nil && drill.metadata.deletionTimestamp == nil {
                guard var scheduled = self.update(drill) else { continue }
                // A time in the future is from a clock that was ahead, and is only set right.
                let anchor = drill.status.lastScheduledTime ?? drill.metadata.creationTimestamp
                let isDue =
                    scheduled.status.lastScheduledTime != drill.status.lastScheduledTime
                    && anchor.map { $0 <= self.clock.now() } ?? false
                // The time is stored before the drill begins: one that ends the controller is not held again and again.
                guard scheduled != drill, let stored = try? await objects.update(scheduled) else { continue }
                scheduled = stored
                if isDue, await self.hasCluster(scheduled, objects) { await self.hold(scheduled) }
            }
            try? await self.clock.sleep(for: Self.interval)
        }
    }

    /// The drill with its times as they are now; nil where its schedule cannot be read.
    private func update(_ drill: EtcdDrill) -> EtcdDrill? {
        guard let rules = drill.spec.timeZone.map(self.zones) ?? ZoneRules.utc else { return nil }
        return drill.scheduled(at: self.clock.now(), in: rules)
    }

    /// Whether there is something to practise on. If not, the drill says so.
    private func hasCluster(_ drill: EtcdDrill, _ objects: ObjectStore) async -> Bool {
        let name = drill.spec.clusterRef
        let key = ObjectKey.key(plural: EtcdCluster.plural, namespace: drill.metadata.namespace, name: name)
        do {
            if try await objects.get(EtcdCluster.self, key: key) != nil { return true }
        } catch {
            // The drill itself finds out.
            return true
        }
        var drill = drill
        drill.status.phase = .failed
        drill.status.completedAt = self.clock.now()
        drill.status.message = "It did not run: \(OneTimeRequests.unknownCluster(name, near: nil))."
        _ = try? await objects.update(drill)
        self.log.warning("the drill \(drill.metadata.name): \(drill.status.message)", metadata: ["cluster": "\(name)"])
        return false
    }

    private func hold(_ drill: EtcdDrill) async {
        let name = drill.metadata.name
        self.log.info("the drill \(name) is starting", metadata: ["cluster": "\(drill.spec.clusterRef)"])
        do {
            let code = try await SubProgram.run(
                ["drill", "--scheduled", name, "--server", self.server], in: self.workingDirectory,
                log: "\(self.logDirectory)/drills.log", clock: self.clock)
            let level: Logger.Level = code == 0 ? .info : .warning
            self.log.log(level: level, "the drill \(name) exited with code \(code): quorate describe ed \(name)")
        } catch {
            self.log.error("the drill \(name) did not run: \(error)")
        }
    }
}
