internal import ClusterState
internal import Planning
internal import Platform
package import Resources

extension ClusterReconciler {
    /// Whether to store a status. A change of meaning is stored at once, figures and wording only now and then: so a steady
    /// cluster costs few writes.
    static func isWorthWriting(
        _ old: EtcdClusterStatus, _ new: EtcdClusterStatus, _ last: Timestamp?, _ now: Timestamp
    ) -> Bool {
        if old == new { return false }
        if old.withoutMeasurements != new.withoutMeasurements { return true }
        let isNews = old.messages != new.messages
        let isBusy = new.operation != nil || !new.jobs.isEmpty
        let pause: Duration =
            isBusy ? .seconds(5) : isNews ? .seconds(10) : old.isOlder(than: new) ? .seconds(300) : .seconds(30)
        return last.map { now - $0 >= pause } ?? true
    }
}

extension EtcdClusterStatus {
    /// Whether nothing but time has passed since.
    fileprivate func isOlder(than new: EtcdClusterStatus) -> Bool {
        var old = self
        old.backup.recoveryWindow = new.backup.recoveryWindow
        old.backup.replica?.sourceTime = new.backup.replica?.sourceTime
        old.backup.replica?.lagSeconds = new.backup.replica?.lagSeconds
        for (place, copy) in zip(old.backup.copies.indices, new.backup.copies) {
            old.backup.copies[place].recoveryWindow = copy.recoveryWindow
        }
        return old == new
    }

    /// All text for people. It is only compared as a whole, to store a new message sooner than a new measurement.
    package var messages: [String] {
        self.conditions.map(\.message) + self.members.flatMap(\.errors)
            + self.blocked.flatMap { [$0.reason, $0.unblockedWhen] }
    }

    /// The status without what moves by itself: revisions, indexes, sizes, wording.
    package var withoutMeasurements: EtcdClusterStatus {
        var status = self
        status.revision = 0
        status.operation?.details[progressDetail] = nil
        status.jobs = status.jobs.map { JobStatus(type: $0.type, target: $0.target, startedAt: Timestamp(seconds: 0)) }
        status.backup.recoveryWindow?.latest = Timestamp(seconds: 0)
        status.backup.lastAgreement = nil
        status.standby?.sourceTime = nil
        status.standby?.lagSeconds = nil
        status.standby?.missing = self.standby?.missing.map { _ in "" } ?? []
        status.backup.replica = self.backup.replica?.withoutMeasurements
        for index in status.backup.findings.indices { status.backup.findings[index].message = "" }
        for index in status.backup.copies.indices {
            status.backup.copies[index].recoveryWindow?.latest = Timestamp(seconds: 0)
            status.backup.copies[index].lagSeconds = nil
            status.backup.copies[index].message = ""
        }
        for index in (status.tls?.authorities ?? []).indices { status.tls?.authorities[index].neededUntil = nil }
        if status.backup.archiveLag != nil { status.backup.archiveLag = ArchiveLag(revisions: 0, seconds: 0) }
        for index in status.members.indices {
            status.members[index].dbSize = 0
            status.members[index].dbSizeInUse = 0
            status.members[index].raftIndex = 0
            status.members[index].raftTerm = 0
            status.members[index].errors = []
        }
        // What a file says wrong changes with the file alone, and is read by who has just saved it.
        let kept: [ConditionKind?] = [.synced, .requestIgnored]
        for index in status.conditions.indices where !kept.contains(status.conditions[index].kind) {
            status.conditions[index].message = ""
        }
        for index in status.blocked.indices {
            status.blocked[index].reason = ""
            status.blocked[index].unblockedWhen = ""
            status.blocked[index].since = Timestamp(seconds: 0)
        }
        return status
    }
}
