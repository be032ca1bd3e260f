internal import ClusterState
internal import EtcdWire
internal import Platform
internal import Resources

extension MaintenanceRules {
    // MARK: Compaction

    mutating func mergeCompaction() {
        guard let done = self.memory.compaction else { return }
        self.state.maintenance.lastCompactedRevision = max(self.status.maintenance.lastCompactedRevision, done.revision)
        self.state.maintenance.lastCompactionTime = done.time
    }

    mutating func compact() -> RuleResult? {
        self.mergeCompaction()
        guard self.view.isQuorate else { return nil }
        if let revision = self.status.maintenance.request?.compactTo {
            return self.act(
                .compact(revision: revision, via: self.view.endpoints), why: "A compaction was requested.", yielding: true)
        }
        guard let wanted = self.spec.maintenance.compaction else {
            return self.spec.external == nil ? self.compactBeforeQuota() : nil
        }
        // While a change is delayed, only what both values discard is compacted.
        guard let rule = self.status.maintenance.compaction.inForce else { return nil }
        if let retention = rule.period ?? wanted.period { self.sampleRevision(for: retention) }
        let target = min(self.oldestRevision(keptBy: rule), self.oldestRevision(keptBy: wanted), self.compactionLimit)
        switch rule {
        case .periodic(let retention): return self.compactPeriodically(to: target, keeping: retention)
        case .revision(let retention): return self.compactByRevision(to: target, keeping: retention)
        }
    }

    private mutating func sampleRevision(for retention: Duration) {
        let spacing = max(retention / 20, .seconds(1))
        if (self.memory.samples.last.map { self.now - $0.time >= spacing }) ?? true {
            self.state.samples.append(.init(time: self.now, revision: self.view.revision))
        }
        guard let old = self.memory.samples.last(where: { $0.time <= self.now - retention }) else { return }
        self.state.samples.removeAll { $0.time < old.time }
    }

    private func oldestRevision(keptBy rule: CompactionSpec) -> Int64 {
        switch rule {
        case .periodic(let retention): self.memory.samples.last { $0.time <= self.now - retention }?.revision ?? 0
        case .revision(let retention): max(0, self.view.revision - retention)
        }
    }

    /// As etcd's own periodic compactor: once per retention (at most an hour), to the revision of that long ago.
    private mutating func compactPeriodically(to target: Int64, keeping retention: Duration) -> RuleResult? {
        if let last = self.status.maintenance.lastCompactionTime, self.now - last < min(retention, .seconds(3600)) {
            return nil
        }
        guard target > self.status.maintenance.lastCompactedRevision else { return nil }
        return self.act(
            .compact(revision: target, via: self.view.endpoints),
            why: "History older than the retention period is compacted.",
            yielding: true)
    }

    /// In steps of a tenth of the retention, so that a busy cluster is not compacted in every turn.
    private mutating func compactByRevision(to target: Int64, keeping retention: Int64) -> RuleResult? {
        let behind = target - self.status.maintenance.lastCompactedRevision
        guard target > 1, behind >= max(1, retention / 10) else { return nil }
        if let last = self.status.maintenance.lastCompactionTime, self.now - last < .seconds(10) { return nil }
        return self.act(
            .compact(revision: target, via: self.view.endpoints),
            why: "The history is \(behind) revisions longer than the retention.",
            yielding: true)
    }

    // MARK: Defragmentation

    /// One member at a time, the leader last, and only while every member is healthy.
    mutating func defragment() -> RuleResult? {
        self.mergeDefragmented()
        let rule = self.spec.maintenance.defragmentation
        if let rule { self.openDefragmentationCycle(rule) }
        let waiting = self.followersFirst.filter { member in
            if self.status.maintenance.request?.defragment.contains(member.name) == true { return true }
            if self.mayShrinkToQuota(member) || self.needsDefragmentationBeforeQuota(member) { return true }
            guard let rule, let cycle = self.status.maintenance.defragmentationCycle else { return false }
            return (self.status.maintenance.lastDefragmentation[member.name] ?? Timestamp(seconds: 0)) < cycle
                && Self.isFragmented(member, rule)
        }
        // One that did not help is only reported, and does not hold up the others.
        let next = waiting.first { !self.isSuspended($0.defragmentation) } ?? waiting.first
        guard let next, let endpoint = next.endpoint, self.jobs[.defragmentation] == nil else { return nil }
        guard self.operation == nil, self.view.isQuorate, self.areAllMembersHealthy else {
            self.block(
                "Defragment \(next.name)", "not every member is healthy", until: "every member is healthy", isTransient: true)
            if self.input.cluster.status.blocked.allSatisfy({ $0.action != "Defragment \(next.name)" }) {
                self.event("DefragmentationDeferred", "\(next.name): not every member is healthy.")
            }
            return nil
        }
        guard self.areCompactedRowsGone() else { return nil }
        return self.defragment(
            next, endpoint,
            why: "\(next.name) would free \((next.response?.dbSize ?? 0) - (next.response?.dbSizeInUse ?? 0)) bytes.",
            yielding: true)
    }

    /// Whether no database shrinks any more after the last compaction. Members remove its rows some time after they have
    /// answered, and a defragmentation wins back only what is free by then.
    mutating func areCompactedRowsGone() -> Bool {
        // A restored member compacts its history when it starts.
        let restored = self.status.maintenance.isQuotaRaised ? self.status.lastRestore?.startRevision : nil
        guard let revision = self.memory.compaction?.revision ?? restored else { return true }
        var known = self.memory.shrinkage ?? .init(revision: revision, since: self.now)
        if known.revision != revision { known = .init(revision: revision, since: self.now) }
        for member in self.view.listed {
            guard let size = member.response?.dbSizeInUse else { continue }
            if let before = known.sizes[member.name] {
                // A few pages come and go with every write.
                guard before - size > max(before / 1000, 1 << 16) else { continue }
                known.since = self.now
            }
            known.sizes[member.name] = size
        }
        self.state.shrinkage = known
        return self.now - known.since >= .seconds(3)
    }

    mutating func mergeDefragmented() {
        for name in self.memory.defragmented.keys.sorted() {
            let time = self.memory.defragmented[name] ?? self.now
            self.state.maintenance.request?.defragment.removeAll { $0 == name }
            if self.status.maintenance.lastDefragmentation[name] ?? Timestamp(seconds: 0) < time {
                self.state.maintenance.lastDefragmentation[name] = time
            }
        }
        self.state.defragmented = [:]
    }

    private mutating func openDefragmentationCycle(_ rule: DefragmentationSpec) {
        let last = self.status.maintenance.defragmentationCycle
        if let schedule = rule.schedule {
            guard let cron = try? Cron(schedule),
                let rules = self.zone(rule.timeZone, of: "spec.maintenance.defragmentation", toDo: "Defragment")
            else { return }
            let anchor = last ?? self.cluster.metadata.creationTimestamp ?? self.now
            // A cluster that was created while the clock was ahead has no time to count from.
            if anchor > self.now || cron.next(after: anchor, in: rules).map({ $0 <= self.now }) ?? false {
                self.state.maintenance.defragmentationCycle = self.now
            }
        } else if last.map({ self.now - $0 >= .seconds(600) }) ?? true,
            self.view.members.contains(where: { $0.entry != nil && Self.isFragmented($0, rule) })
        {
            self.state.maintenance.defragmentationCycle = self.now
        }
    }

    private static func isFragmented(_ member: MemberView, _ rule: DefragmentationSpec) -> Bool {
        guard let response = member.response, response.dbSize > 0 else { return false }
        let free = response.dbSize - response.dbSizeInUse
        return free >= rule.minReclaim && Double(free) * 100 >= Double(response.dbSize) * Double(rule.minFragmentation)
    }
}

extension CompactionSpec {
    fileprivate var period: Duration? {
        if case .periodic(let retention) = self { retention } else { nil }
    }
}
