package import Platform
package import Resources

extension EtcdDrill {
    /// The drill with its scheduled times as they are now. When `lastScheduledTime` has changed, the drill is due. Of several
    /// times that passed, as while the controller was down, one is kept.
    package func scheduled(at now: Timestamp, in rules: ZoneRules) -> EtcdDrill {
        var drill = self
        guard let cron = self.spec.schedule.flatMap({ try? Cron($0) }), !self.spec.suspend else {
            drill.status.nextScheduledTime = nil
            return drill
        }
        let anchor = self.status.lastScheduledTime ?? self.metadata.creationTimestamp ?? now
        // A time in the future is from a clock that was ahead: there is nothing to count from.
        let isDue = anchor <= now && cron.next(after: anchor, in: rules).map { $0 <= now } ?? false
        if isDue || anchor > now { drill.status.lastScheduledTime = now }
        drill.status.nextScheduledTime = cron.next(after: now, in: rules)
        drill.status.observedSchedule = self.spec.zonedSchedule
        return drill
    }
}
