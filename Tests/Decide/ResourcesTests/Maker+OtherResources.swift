import Platform
import Resources

/// The resources other than clusters.
extension Maker {
    mutating func snapshot() -> EtcdSnapshot {
        var snapshot = EtcdSnapshot(
            metadata: self.metadata(), spec: EtcdSnapshotSpec(clusterRef: self.label()))
        snapshot.spec.expires = self.maybe { $0.time() }
        snapshot.status.reason = self.pick(["", "Expired"])
        snapshot.status.phase = self.pick(SnapshotPhase.allCases)
        snapshot.status.artifact = self.maybe { $0.artifact() }
        snapshot.status.message = self.text()
        snapshot.status.completedAt = self.maybe { $0.time() }
        return snapshot
    }

    mutating func hibernation() -> HibernationStatus {
        var status = HibernationStatus(self.pick(HibernationStatus.Step.allCases), since: self.time())
        status.raftIndex = self.maybe { _ in 42 }
        status.member = self.maybe { $0.text() }
        status.keyHash = self.maybe { $0.text() }
        status.stores = self.list { $0.text() }
        return status
    }

    mutating func standby() -> StandbyStatus {
        var status = StandbyStatus()
        status.source = self.text()
        status.timelineID = self.maybe { $0.text() }
        status.sourceTime = self.maybe { $0.time() }
        status.lagSeconds = self.maybe { $0.int() }
        status.isSourceHibernated = self.pick([true, false])
        status.missing = self.list { $0.text() }
        return status
    }

    mutating func site() -> SiteRecord {
        var record = SiteRecord()
        record.id = self.text()
        record.sequence = self.int()
        record.role = self.pick(SiteRecord.Role.allCases)
        record.epoch = self.int()
        record.handover = self.maybe { $0.handover() }
        record.accepting = self.maybe { $0.handover() }
        record.accepted = self.list { $0.handover() }
        record.released = self.list { $0.handover() }
        return record
    }

    private mutating func handover() -> SiteRecord.Handover {
        SiteRecord.Handover(site: self.text(), number: self.int(), end: self.maybe { $0.text() })
    }

    mutating func restore() -> EtcdRestore {
        var restore = EtcdRestore(
            metadata: self.metadata(), spec: EtcdRestoreSpec(clusterRef: self.label()))
        restore.spec.source.from = self.maybe { $0.pick(["file:///a/b", "./x"]) }
        restore.spec.source.target = self.target()
        if restore.spec.source == RestoreSource() { restore.spec.source.isUndo = self.pick([true, false]) }
        if restore.spec.source == RestoreSource() { restore.spec.source.isEndOfArchive = self.pick([true, false]) }
        if restore.spec.source == RestoreSource() { restore.spec.namesLatest = self.pick([true, false]) }
        restore.spec.source.options.allowsDamagedLog = self.pick([true, false])
        if !restore.spec.source.isUndo {
            restore.spec.source.options.timeline = self.maybe { $0.pick(["a1", "6b02f5a1c41d9e07"]) }
        }
        restore.spec.source.requestID = self.maybe { $0.text() }
        restore.spec.source.isFenced = self.pick([true, false])
        restore.spec.source.isPromotion = self.pick([true, false])
        restore.spec.approved = self.pick([true, false])
        restore.spec.expires = self.maybe { $0.time() }
        restore.status.reason = self.pick(["", "Outdated"])
        restore.status.expires = self.maybe { $0.time() }
        restore.status.basis = self.maybe { make in
            RestoreBasis(clusterID: make.text(), isQuorate: make.pick([true, false]), survivors: make.pick([[], ["a-1"]]))
        }
        restore.status.basis?.sourceEnd = self.maybe { $0.text() }
        restore.status.basis?.specHash = self.maybe { $0.text() }
        restore.status.basis?.generation = self.maybe { $0.int() }
        restore.status.hadQuorum = self.maybe { $0.pick([true, false]) }
        restore.status.phase = self.pick(RestorePhase.allCases)
        restore.status.message = self.text()
        restore.status.startedAt = self.maybe { $0.time() }
        restore.status.completedAt = self.maybe { $0.time() }
        restore.status.report = self.maybe { make in
            var report = RestoreResult(
                artifact: make.maybe { $0.artifact() }, lastSeenRevision: make.int(),
                possiblyLost: make.maybe { $0.pick([5...9, 7...7, 0...Int64.max]) }, summary: make.text(),
                movedAside: make.list { $0.text() })
            (report.sources, report.startRevision) = (make.list { $0.text() }, make.int())
            (report.target, report.resolved) = (make.target(), make.text())
            (report.revision, report.timing) = (make.int(), make.list { $0.text() })
            report.writtenBy = make.maybe { $0.time() }
            report.usesReplica = make.maybe { _ in true } ?? false
            report.keepsAllWrites = make.maybe { _ in true } ?? false
            return report
        }
        return restore
    }

    mutating func drill() -> EtcdDrill {
        let steps = [self.pick(DrillScenario.allCases), self.pick(DrillScenario.allCases)]
        var drill = EtcdDrill(metadata: self.metadata(), spec: EtcdDrillSpec(clusterRef: self.label(), steps: steps))
        drill.spec.schedule = self.maybe { _ in "0 4 * * 1" }
        drill.spec.timeZone = self.maybe { _ in "Asia/Kolkata" }
        drill.spec.suspend = self.pick([true, false])
        drill.spec.runtime = self.maybe { $0.pick(DrillRuntime.allCases) }
        drill.spec.load.writes = self.pick([1, 100, 10_000])
        drill.spec.load.reads = self.pick([1, 100, 10_000])
        drill.spec.load.clients = self.pick([1, 256])
        drill.spec.objectives.unavailable = self.maybe { $0.span() }
        drill.spec.objectives.recovery = self.span()
        drill.spec.objectives.lostWrites = self.pick([0, .max])
        drill.status.phase = self.pick(DrillPhase.allCases)
        drill.status.message = self.text()
        drill.status.startedAt = self.maybe { $0.time() }
        drill.status.completedAt = self.maybe { $0.time() }
        drill.status.lastScheduledTime = self.maybe { $0.time() }
        drill.status.nextScheduledTime = self.maybe { $0.time() }
        drill.status.report = self.maybe { $0.text() }
        drill.status.results = self.list { make in
            DrillResult(
                scenario: make.pick(DrillScenario.allCases), isPassed: make.pick([true, false]), unavailable: make.span(),
                recovery: make.maybe { $0.span() }, lostWrites: make.int())
        }
        drill.status.observedSchedule = self.maybe { $0.text() }
        drill.status.specHash = self.maybe { $0.text() }
        drill.status.violations = self.list { $0.text() }
        for index in drill.status.results.indices { drill.status.results[index].summary = self.maybe { $0.text() } }
        return drill
    }

    mutating func host() -> EtcdHost {
        var host = EtcdHost(metadata: self.metadata(), spec: EtcdHostSpec(address: self.text()))
        (host.spec.unschedulable, host.spec.drain) = (self.pick([true, false]), self.pick([true, false]))
        (host.status.ready, host.status.message) = (self.pick([true, false]), self.text())
        (host.status.since, host.status.members) = (self.maybe { $0.time() }, self.pick([0, 3]))
        (host.status.free, host.status.version) = (self.pick([0, 1 << 30, .max]), self.text())
        return host
    }

    mutating func event() -> Event {
        var event = Event(
            regarding: self.text(), type: self.pick(Event.Kind.allCases), reason: self.text(),
            message: self.text(),
            time: self.time())
        event.lastSeen = self.time()
        event.count = self.pick([0, 1, .max])
        return event
    }

    mutating func plan() -> Plan {
        var plan = Plan(
            steps: self.list { make in
                PlanStep(
                    action: make.text(), why: make.text(), risk: make.pick(PlanStep.Risk.allCases),
                    toleranceBefore: make.int(),
                    toleranceAfter: make.int())
            }, blocked: self.list { $0.blocked() }, summary: self.text())
        plan.notes = self.list { $0.text() }
        return plan
    }
}
