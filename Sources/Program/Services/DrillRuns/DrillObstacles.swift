internal import Drills
internal import Platform
internal import Resources
internal import StateStore

/// Reports why drills do not run: with an event, and in the status unless that has the result of a run.
struct DrillObstacles {
    let objects: ObjectStore
    let clock: any WallClock

    /// Runs until the task is cancelled.
    func follow(every interval: Duration) async {
        // The obstacles of the last pass, and of the last event, by the drill's UID.
        var seen: [String: String] = [:]
        var announced: [String: String] = [:]
        while !Task.isCancelled {
            if let drills = try? await self.objects.list(EtcdDrill.self).items {
                let before = seen
                seen = [:]
                for drill in drills where drill.metadata.deletionTimestamp == nil {
                    let uid = drill.metadata.uid
                    seen[uid] = drill.obstacle { Zones(disk: RealDisk()).rules($0) != nil }
                    // The record of a drill that the command runs itself is pending for a moment, so two passes must agree.
                    guard seen[uid] == before[uid] else { continue }
                    await self.report(seen[uid], of: drill, isNew: seen[uid] != announced[uid])
                    announced[uid] = seen[uid]
                }
                announced = announced.filter { seen[$0.key] != nil }
            }
            try? await self.clock.sleep(for: interval)
        }
    }

    private func report(_ obstacle: String?, of drill: EtcdDrill, isNew: Bool) async {
        var explained = drill
        if drill.status.phase == .pending { explained.status.message = obstacle ?? "" }
        // A scheduled drill is ready once it has a next run, which must not wait for another drill to finish.
        if let rules = drill.spec.timeZone.map(Zones(disk: RealDisk()).rules) ?? ZoneRules.utc {
            let scheduled = explained.scheduled(at: self.clock.now(), in: rules)
            if scheduled.status.lastScheduledTime == drill.status.lastScheduledTime { explained = scheduled }
        } else {
            explained.status.nextScheduledTime = nil
        }
        if explained != drill { _ = try? await self.objects.update(explained) }
        guard let obstacle, isNew else { return }
        var event = Event(
            regarding: "\(EtcdDrill.kind)/\(drill.metadata.name)", type: .warning,
            reason: ConditionKind.requestIgnored.rawValue,
            message: obstacle, time: self.clock.now())
        event.uid = drill.metadata.uid
        await EventRecorder(objects: self.objects).record(event, namespace: drill.metadata.namespace)
    }
}
