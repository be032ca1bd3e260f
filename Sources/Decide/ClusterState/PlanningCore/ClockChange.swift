package import Platform
internal import Resources

extension ClusterMemory {
    /// Shifts every remembered time when the clock was set, so that the time since then stays right. Call it before comparing
    /// the clock with any of them.
    /// - Parameter uptime: Advances evenly, whatever the clock does.
    package mutating func follow(now: Timestamp, uptime: Duration) {
        let origin = now - uptime
        let jump = origin - (self.clockOrigin ?? origin)
        if self.clockOrigin == nil || abs(jump.inSeconds) >= 1 { self.clockOrigin = origin }
        guard abs(jump.inSeconds) >= 1 else { return }
        for index in self.samples.indices { self.samples[index].time += jump }
        for name in self.restarts.keys { self.restarts[name]?.last += jump }
        for key in self.history.entries.keys {
            self.history.entries[key]?.endedAt += jump
            self.history.entries[key]?.wantedAt += jump
        }
        for key in self.failures.keys {
            self.failures[key]?.first += jump
            self.failures[key]?.last += jump
        }
        for member in self.defragmented.keys { self.defragmented[member]? += jump }
        for host in self.failedHosts.keys { self.failedHosts[host]? += jump }
        for member in self.metrics.keys { self.metrics[member]?.shift(by: jump) }
        self.leaderTransfers = self.leaderTransfers.map { $0 + jump }
        self.checkpointAttempts?.last += jump
        self.compaction?.time += jump
        self.troublesSince? += jump
        self.shrinkage?.since += jump
        self.growth?.time += jump
        self.verification?.time += jump
        self.lastStatusWrite? += jump
        self.absences.observedAt? += jump
    }
}

extension Timestamp {
    fileprivate static func += (time: inout Timestamp, duration: Duration) { time = time + duration }
}

extension EtcdClusterStatus {
    /// Replaces times in the future by now. They were written while the clock was ahead, and nothing may wait for a date that
    /// only a wrong clock has seen.
    mutating func forgetFuture(after now: Timestamp) {
        func known(_ time: Timestamp) -> Timestamp { min(time, now) }
        self.backup.lastScheduledTime = self.backup.lastScheduledTime.map(known)
        self.backup.lastVerified = self.backup.lastVerified.map(known)
        if let last = self.backup.verification?.lastScheduledTime { self.backup.verification?.lastScheduledTime = known(last) }
        self.maintenance.lastCompactionTime = self.maintenance.lastCompactionTime.map(known)
        self.maintenance.defragmentationCycle = self.maintenance.defragmentationCycle.map(known)
        self.maintenance.lastDefragmentation = self.maintenance.lastDefragmentation.mapValues(known)
        if let operation = self.operation { self.operation?.startedAt = known(operation.startedAt) }
    }
}
