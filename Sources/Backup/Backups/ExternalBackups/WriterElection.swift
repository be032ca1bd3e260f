internal import EtcdWire
package import Platform

/// One controller's part in electing the writer of an external cluster's backups. It is stepped every few seconds.
///
/// For example, A writes as owner U in term 0. Alone, it only reads the ``StoreRecord``. B and C join, and request renewals
/// there. They see the lease change, and stay passive. A's host is lost. When the lease has not changed for ``leaseDuration``,
/// both try to replace it with their own in term 1, and the store lets one of them. That write fences A if it was only cut off.
///
/// The store's current cluster changes only together with the lease, so the holder always belongs to it.
///
/// A controller whose uid the store does not list yet claims the store as any cluster does, and creates the lease afterwards.
/// So nothing is written into a store that is missing, or that belongs to another cluster.
package struct WriterElection: Sendable {
    /// For how long a lease must be seen unchanged before it is taken over.
    static let leaseDuration = Duration.seconds(30)
    /// The time between the writer's steps, and between those of any other controller.
    private static let renewInterval = Duration.seconds(10)
    private static let pollInterval = Duration.seconds(5)
    /// Steps that are further apart than this do not show that the writer could have reached the store in between.
    private static let maxPause = Duration.seconds(20)
    /// A controller that has not seen the writer at work for this long cannot tell what happened to the cluster since.
    private static let maxSilence = Duration.seconds(600)
    /// The time between renewals that nobody has requested. They show that the writer can still write.
    private static let idleInterval = Duration.seconds(3600)
    /// How many renewals a passive host requests: those of an hour. It asks again when half are left.
    private static let renewalsPerRequest = 360

    package enum Role: Sendable, Hashable {
        case writer, passive
    }

    /// What a controller knows when it takes a step.
    package struct Candidate: Sendable, Hashable {
        /// The lease that it would write. The owner is the one that it acts as now.
        package var lease: WriterLease
        /// The role that it acts in; nil before it has had one.
        package var role: Role?
        /// `spec.backup.supersedes`.
        package var supersedes: String?
        /// The cluster at its endpoints; nil if that could not be read.
        package var cluster: ClusterFingerprint?
        /// The ID of the store that had its cluster's last snapshot; nil if any store will do.
        package var storeID: String?
        /// Of that cluster's members that have never started.
        package var unstartedPeerURLs: [String] = []
        /// The names of those that respond.
        package var respondingMembers: [String] = []
        /// Only dates a ``PassiveHost`` and ages a restore. No decision about the lease depends on it.
        package var now = Timestamp(seconds: 0)

        package init(_ lease: WriterLease, role: Role?, supersedes: String? = nil) {
            self.lease = lease
            self.role = role
            self.supersedes = supersedes
        }
    }

    /// Whether the cluster is known to continue the archive that the previous writer left. The end of an encrypted archive
    /// cannot be read without an identity, and so cannot be compared with the cluster.
    package enum Continuity: Sendable, Hashable {
        case unknown
        /// It will be known when the cluster has a leader.
        case pending
        case confirmed
    }

    /// What a passive host has seen of the writer.
    package enum Liveness: Sendable, Hashable {
        case renewing, notSeen, expired
    }

    package enum Outcome: Sendable, Hashable {
        /// No lease concerns this controller, and ownership alone decides whether it writes.
        case noLease
        case writer(WriterLease, Continuity)
        case passive(WriterLease, Liveness)
        /// The controller has taken part before, but the cluster at its endpoints is not the store's current one.
        case excluded(WriterLease, current: ClusterFingerprint)
    }

    /// On which terms a controller may hold the lease, given the cluster that it sees.
    private enum Admission {
        case member
        /// Its cluster was restored from the current one, and replaces it once no writer serves that.
        case successor
        /// The same, even while a writer serves the current one.
        case approvedSuccessor
        /// `spec.backup.supersedes` has the lease's token. It replaces the current cluster once no other host serves that.
        case forced
        case refused
    }

    /// A passive host's view of another controller's lease. Times are uptimes.
    private struct Watch: Sendable {
        var renewals: UInt64
        var holder: String
        var access: WriterLease.Access
        var checkedAt: Duration
        /// Since when the writer has not shown that it serves as well as this controller could.
        var eligibleSince: Duration
    }

    private var watch: Watch?
    private var sighting: WriterSighting?
    /// The uptime at which another controller's lease was last seen to change. It outlasts an error, unlike the watch.
    private var renewedAt: Duration?
    /// The position that this controller saw last, and the uptime at which it last found the cluster unreachable or behind that.
    private var position: WriterLease.Position?
    private var interruptedAt: Duration?
    /// The previous writer's last position, until it has been compared with the cluster.
    private var inherited: WriterLease.Position?
    private var continuity = Continuity.unknown
    /// A passive host writes at least once, and would otherwise find out that it may not when it has to take over.
    private var hasCheckedWriteAccess = false
    /// The entry with which this host last reported that it stands by; nil since it has held the lease.
    private var lastReport: PassiveHost?
    /// The uptime of this controller's last renewal.
    private var wroteAt: Duration?
    /// The last record that named a current cluster. It replaces one that is damaged or lost.
    package private(set) var remembered: StoreRecord?
    /// The cluster that was last seen at the endpoints, and the ID of the last one there that was the store's current cluster.
    private var seen: ClusterFingerprint?
    private var followedClusterID: String?
    /// The result of the last step that succeeded.
    package private(set) var outcome: Outcome?
    /// Whether that step made this controller the writer, or a passive host that has seen the store's current cluster. The
    /// controller of a restored copy is passive too, while it waits to replace that cluster or cannot reach its own.
    package private(set) var servesCurrentCluster = false
    /// What that step has shown of the other hosts.
    package private(set) var hosts = HostsView()

    package init() {}

    /// How long to wait before the next step.
    package var interval: Duration { if case .writer = self.outcome { Self.renewInterval } else { Self.pollInterval } }

    /// The last outcome for a controller that sees this cluster now. A writer must not back up a cluster that has taken the
    /// place and the ID of its own while the next step waits for the store.
    package func outcome(seeing cluster: ClusterFingerprint?) -> Outcome? {
        guard case .writer(let lease, _)? = self.outcome, let cluster, let current = self.remembered?.current,
            current.clusterID == cluster.clusterID, !current.matches(cluster.ignoringAuthorities)
        else { return self.outcome }
        return .excluded(lease, current: current)
    }

    /// Reads the lease, and renews it or takes it over if that is due. Blocks.
    ///
    /// After an error, the wait for a takeover begins again: the writer may not have reached the store either, and only its
    /// spool has what was written meanwhile.
    package mutating func step(_ candidate: Candidate, in files: any BackupFiles, at uptime: Duration) throws(BackupError) {
        self.seen = candidate.cluster ?? self.seen
        self.noteInterruption(in: candidate.lease, at: uptime)
        let (before, limitation) = (self, files.limitation)
        var next = self
        var isDecided = false
        self.watch = nil
        self.sighting = nil
        do throws(BackupError) {
            try StoreOwners.update(in: files) { (owners) throws(BackupError) in
                next = before
                isDecided = false
                let isChanged = try next.decide(candidate, &owners, files, at: uptime)
                isDecided = true
                // A takeover in a copy that is mounted in the store's place would fence the real writer there.
                if case .writer? = next.outcome, owners.isOtherStore(than: candidate.storeID) {
                    throw BackupError(
                        .refused,
                        "\(files.uri): another store is in its place. Mount the right one, or go on in this one with "
                            + "quorate backups \(FileName(candidate.lease.owner.cluster).leaf) --accept-empty-store")
                }
                return isChanged
            }
        } catch {
            if case .passive? = next.outcome { self.outcome = next.outcome }
            if isDecided, case .excluded(let lease, _)? = next.outcome {
                self.outcome = next.outcome
                self.servesCurrentCluster = false
                self.hosts = next.hosts
                // A writer whom nobody could ask to renew is silent even if it serves.
                if lease.requestedRenewals > 0 {
                    self.sighting = next.sighting
                } else {
                    self.hosts.mayCurrentClusterServe = true
                }
            }
            // A takeover may have been stored although its response was lost.
            self.inherited = next.inherited
            self.continuity = next.continuity
            throw error
        }
        self = next
        // Only a conditional write shows whether the store supports them, and the lease must say so.
        if limitation == nil, files.limitation != nil { try self.step(candidate, in: files, at: uptime) }
    }

    /// A restored cluster can outrun the previous writer's last position, so a comparison with that position counts only if the
    /// cluster has been in sight ever since.
    private mutating func noteInterruption(in own: WriterLease, at uptime: Duration) {
        defer { self.position = own.position ?? self.position }
        guard own.access == .unreachable || self.position.flatMap({ own.position?.continues($0) }) == false else { return }
        self.interruptedAt = uptime
        self.inherited = nil
        self.continuity = .unknown
    }

    /// Lets a passive host take over at once or, on a passive host, reports that it has stopped. Call it after the last upload.
    /// Blocks.
    package func release(in files: any BackupFiles) throws(BackupError) {
        if case .passive(let lease, _)? = self.outcome, let lastReport {
            return try StoreOwners.update(in: files) { (owners) throws(BackupError) in
                var record = try StoreRecord(of: lease.owner.cluster, in: owners, files)
                guard record.passiveHosts.contains(lastReport) else { return false }
                record.report(lastReport.name, renewals: nil, at: lastReport.time)
                record.store(of: lease.owner.cluster, in: &owners)
                return true
            }
        }
        guard case .writer(let held, _)? = self.outcome else { return }
        try StoreOwners.update(in: files) { (owners) throws(BackupError) in
            var record = try StoreRecord(of: held.owner.cluster, in: owners, files)
            guard var lease = record.lease, lease.holder == held.holder else { return false }
            if lease.renewals == held.renewals { lease.position = held.position }
            lease.isReleased = true
            lease.renewals &+= 1
            record.lease = lease
            record.store(of: held.owner.cluster, in: &owners)
            return true
        }
    }

    /// Takes this host out of the record for good, so that no other host reports it as stopped. If it has the lease, a passive
    /// host takes over at once. Call it after the last upload. Blocks.
    package func retire(_ host: String, in files: any BackupFiles) throws(BackupError) {
        let (cluster, holder): (String, String?)
        switch self.outcome {
        case .writer(let held, _)?: (cluster, holder) = (held.owner.cluster, held.holder)
        case .passive(let lease, _)?, .excluded(let lease, _)?: (cluster, holder) = (lease.owner.cluster, nil)
        case .noLease?, nil: return
        }
        try self.release(in: files)
        try StoreOwners.update(in: files) { (owners) throws(BackupError) in
            let stored = try StoreRecord(of: cluster, in: owners, files)
            var record = stored
            record.passiveHosts.removeAll { $0.name == host }
            record.reports.removeAll { $0.host == host }
            if let holder, record.lease?.holder == holder { record.lease?.host = "" }
            record.store(of: cluster, in: &owners)
            return record != stored
        }
    }

    /// Sets the outcome that holds once `owners` are stored. Only reads from `files`.
    /// - Returns: Whether they must be stored.
    private mutating func decide(
        _ candidate: Candidate, _ owners: inout StoreOwners, _ files: any BackupFiles, at uptime: Duration
    ) throws(BackupError) -> Bool {
        let (last, own, previous) = (self.watch.take(), candidate.lease, self.outcome)
        let stored = try StoreRecord(of: own.owner.cluster, in: owners, files)
        self.outcome = .noLease
        self.servesCurrentCluster = false
        self.hosts = HostsView()
        let sighting = self.sighting.take()
        guard case (var record, let term)? = self.repaired(stored, candidate, owners, files), var lease = record.lease,
            lease.owner.cluster == own.owner.cluster
        else { return false }
        let isHolder = lease.holder == own.holder && term <= lease.owner.term
        let admission = self.admission(of: candidate, to: record, lease, isHolder: isHolder)
        if lease.owner.uid == own.owner.uid { self.hosts.missedRestores = self.missedRestores(in: record, candidate) }
        defer {
            if record.current != nil { self.remembered = record }
            self.survey(record, candidate)
        }
        if admission == .refused {
            // If the current cluster returns to these endpoints, it may have been restored.
            self.inherited = nil
            self.continuity = .unknown
            guard lease.owner.uid == own.owner.uid, let current = record.current else { return false }
            self.outcome = .excluded(lease, current: current)
            let report = self.reportExclusion(in: record, lease, candidate, after: sighting, at: uptime)
            guard stored.lease == lease, lease.holder != own.holder else { return false }
            // The renewals show whether the current cluster serves, and they age the report.
            if lease.requestedRenewals < Self.renewalsPerRequest / 2 {
                record.lease?.requestedRenewals = Self.renewalsPerRequest
            }
            let isReported = files.limitation == nil && record.update(report, of: own.holder, under: lease)
            guard isReported || record.lease != lease else { return false }
            record.store(of: own.owner.cluster, in: &owners)
            return true
        }
        if admission == .member { self.followedClusterID = record.current?.clusterID }
        if isHolder, admission != .forced {
            if case .writer(let held, _)? = previous, held.renewals == lease.renewals { lease.position = held.position }
            lease = Self.renewed(lease, by: candidate)
        } else if let liveness = self.observeWriter(for: lease, candidate, admission, after: last, at: uptime) {
            var followed = lease
            // The status must keep the highest term, unless a writer is at work in a lower one.
            let isRenewed = last.map { $0.holder == lease.holder && $0.renewals < lease.renewals } ?? false
            if !isRenewed, own.owner.uid == lease.owner.uid { followed.owner.term = max(lease.owner.term, own.owner.term) }
            self.outcome = .passive(followed, liveness)
            let isServed = self.renewedAt.map { uptime - $0 < Self.leaseDuration } == true && lease.access == .quorum
            if admission == .forced, isServed, let current = record.current {
                self.outcome = .excluded(followed, current: current)
            }
            self.servesCurrentCluster = admission == .member && self.seen != nil
            // The writer replaces a lease that is missing.
            let isIntact = stored.lease == lease
            let isRequestDue = lease.requestedRenewals < Self.renewalsPerRequest / 2
            let isReportDue = files.limitation == nil && self.isReportDue(in: record, under: lease, for: candidate)
            var problem = self.problem(of: candidate, admission, under: lease)
            // Until it has the store, its cluster is still a second one.
            if admission == .forced, lease.owner.uid == own.owner.uid, lease.holder != own.holder {
                problem = self.reportExclusion(in: record, lease, candidate, after: sighting, at: uptime)
            }
            let hasNews = files.limitation == nil && record.update(problem, of: own.holder, under: lease)
            let isDue = isIntact && (isRequestDue || isReportDue || hasNews)
            guard isDue || !self.hasCheckedWriteAccess && !owners.isDamaged else { return false }
            if isDue {
                if isRequestDue { record.lease?.requestedRenewals = Self.renewalsPerRequest }
                if isReportDue {
                    record.report(own.host, renewals: lease.renewals, at: candidate.now)
                    self.lastReport = record.passiveHosts.last
                }
                record.store(of: own.owner.cluster, in: &owners)
            }
            self.hasCheckedWriteAccess = true
            return true
        } else {
            // A store that was set back has forgotten terms that the copies still enforce.
            let known = own.owner.uid == lease.owner.uid ? own.owner.term : 0
            lease.owner.term = max(lease.owner.term, term, known) + 1
            if lease.supportsFailover { record.report(lease.host, renewals: nil, at: candidate.now) }
        }
        lease.holder = own.holder
        lease.host = own.host
        lease.access = own.access
        lease.isReleased = false
        lease.supportsFailover = files.limitation == nil
        if let position = own.position, let inherited = self.inherited.take() {
            self.continuity = position.continues(inherited) ? .confirmed : .unknown
        }
        if let cluster = candidate.cluster, own.access == .quorum || record.current == nil {
            record.makeCurrent(cluster, on: own.host)
            // That restore assumed that this cluster was lost.
            if record.pendingRestore?.replacesRunningCluster == false { record.endPendingRestore(as: .abandoned) }
        }
        record.prunePassiveHosts(under: lease, after: stored.lease?.members ?? "", at: candidate.now)
        record.lease = lease
        record.lease?.position = stored.lease?.position
        let isIdle = lease.requestedRenewals == 0 && self.wroteAt.map { uptime - $0 < Self.idleInterval } == true
        let isDue = !isIdle || record != stored
        if isDue {
            lease.renewals &+= 1
            lease.requestedRenewals = max(0, min(lease.requestedRenewals, Self.renewalsPerRequest) - 1)
            record.lease = lease
            record.store(of: own.owner.cluster, in: &owners)
            owners.setWriter(lease.owner)
            self.wroteAt = uptime
        }
        self.outcome = .writer(lease, self.continuity)
        self.servesCurrentCluster = true
        self.lastReport = nil
        return isDue
    }

    /// Completes ``hosts`` from the record as this step leaves it.
    private mutating func survey(_ record: StoreRecord, _ candidate: Candidate) {
        guard self.outcome != .noLease, let lease = record.lease else { return }
        let seen = candidate.cluster?.clusterID
        let serving = candidate.lease.access == .quorum ? seen : nil
        self.hosts.incompleteRestore = record.incompleteRestore(
            serving: serving, responding: seen == record.current?.clusterID ? candidate.respondingMembers : [],
            at: candidate.now)
        if case .excluded? = self.outcome { return }
        self.hosts.otherHosts = record.otherHosts
        guard serving != nil, serving == record.current?.clusterID else { return }
        self.hosts.secondCluster = record.secondCluster(in: record.reports.filter { $0.isFresh(under: lease) }, isOwn: false)
    }

    /// Finds out whether this host's cluster serves beside the store's.
    /// - Returns: What to tell the other hosts.
    private mutating func reportExclusion(
        in record: StoreRecord, _ lease: WriterLease, _ candidate: Candidate, after last: WriterSighting?, at uptime: Duration
    ) -> HostReport {
        let sighting = WriterSighting(lease, after: last, at: uptime)
        let serves = sighting.serves(under: lease, at: uptime)
        self.sighting = sighting
        self.hosts.mayCurrentClusterServe = serves != false
        let own = candidate.lease
        guard own.access == .quorum, let cluster = candidate.cluster,
            [.replaced, .copy].contains(record.standing(of: cluster.ignoringAuthorities))
        else { return HostReport(.otherCluster, of: own) }
        var report = HostReport(.secondCluster, of: own)
        report.clusterID = cluster.clusterID
        report.members = own.members
        self.hosts.replacedCluster = record.replacedCluster(in: report)
        if serves == true { self.hosts.secondCluster = record.secondCluster(in: [report], isOwn: true) }
        return report
    }

    /// Why a passive host could not take the writer's place; nil if it could, or if its cluster is to replace the writer's.
    private func problem(of candidate: Candidate, _ admission: Admission, under lease: WriterLease) -> HostReport? {
        let own = candidate.lease
        guard admission == .member, own.access < max(lease.access, .withoutQuorum) else { return nil }
        return HostReport(own.access == .unreachable ? .unreachable : .withoutQuorum, of: own)
    }

    private func missedRestores(in record: StoreRecord, _ candidate: Candidate) -> [MissedRestore] {
        if let cluster = candidate.cluster, record.standing(of: cluster.ignoringAuthorities) == .current {
            return record.missedRestores(ofUnstarted: candidate.unstartedPeerURLs)
        }
        // A cluster with a quorum has writes that exist nowhere else, and its hosts must not be told to leave it.
        guard candidate.lease.access < .quorum, let id = self.seen?.clusterID ?? candidate.lease.clusterID else { return [] }
        return record.missedRestore(on: candidate.lease.host, lastSeen: id).map { [$0] } ?? []
    }

    /// A host reports itself only while it could take the writer's place. Without conditional writes it never does, because each
    /// write can undo another host's.
    private func isReportDue(in record: StoreRecord, under lease: WriterLease, for candidate: Candidate) -> Bool {
        guard self.servesCurrentCluster, lease.supportsFailover, candidate.cluster != nil,
            candidate.lease.access >= max(lease.access, .withoutQuorum)
        else { return false }
        let host = candidate.lease.host
        if ![lease.host, ""].contains(host), !record.passiveHosts.contains(where: { $0.name == host }) { return true }
        return self.lastReport?.renewals.map { lease.renewals &- $0 >= PassiveHost.reportInterval } ?? true
    }

    /// Watches another controller's lease.
    /// - Returns: Nil if the candidate takes it over now.
    private mutating func observeWriter(
        for lease: WriterLease, _ candidate: Candidate, _ admission: Admission, after last: Watch?, at uptime: Duration
    ) -> Liveness? {
        if let last, last.renewals != lease.renewals || last.holder != lease.holder {
            self.renewedAt = uptime
            // The current cluster is running, so the one at this controller's endpoints has not replaced it.
            if admission == .successor, lease.access == .quorum { self.followedClusterID = nil }
        }
        var (rival, access) = (lease, candidate.lease.access)
        if admission == .approvedSuccessor { rival.access = .unreachable }
        if admission != .member, access < .quorum { access = .unreachable }
        let watch = Self.follow(rival, after: last, access: access, at: uptime)
        let silence = self.renewedAt.map { uptime - $0 } ?? Self.maxSilence
        let mayBeServed =
            lease.holder != candidate.lease.holder && lease.access == .quorum && !planted(.replacedClusterReclaimsStore)
        // A writer that has shut down may only be restarting.
        let isFree = admission == .forced && !mayBeServed || lease.isReleased && admission != .successor
        let isExpired =
            access > .unreachable && candidate.cluster != nil && (isFree || uptime - watch.eligibleSince >= Self.leaseDuration)
        guard isExpired, lease.supportsFailover || candidate.supersedes == lease.holder || admission == .forced else {
            self.watch = watch
            return isExpired ? .expired : silence < Self.leaseDuration && admission == .member ? .renewing : .notSeen
        }
        let wasInSight = self.interruptedAt.map { uptime - $0 > silence + Self.pollInterval } ?? true
        self.inherited = wasInSight && silence < Self.maxSilence && admission == .member ? lease.position : nil
        self.continuity = self.inherited == nil ? .unknown : .pending
        return nil
    }

    /// The record in force, and its owner's term. If the lease is missing or void, and the candidate's owner still has the
    /// store, a lease is made up that only that term's writer holds.
    private func repaired(
        _ stored: StoreRecord, _ candidate: Candidate, _ owners: StoreOwners, _ files: any BackupFiles
    ) -> (StoreRecord, term: Int64)? {
        func term(of owner: StoreWriter) -> Int64? {
            owners[owner.uid].flatMap { $0.supersededBy == nil && (0..<1 << 62).contains($0.term) ? $0.term : nil }
        }
        var (record, lease) = (stored, candidate.lease)
        let remembered = self.remembered.flatMap { $0.lease?.owner.uid == lease.owner.uid ? $0 : nil }
        if record.restores.isEmpty { record.restores = remembered?.restores ?? [] }
        if let owner = stored.lease?.owner, let term = term(of: owner) {
            // A cluster ID alone does not tell two clusters from one template apart.
            if let known = remembered?.current, stored.current == ClusterFingerprint(clusterID: known.clusterID) {
                record.current = known
            }
            // Without conditional writes, a slow writer can undo a takeover. So does a store that is set back, and its lease
            // must not make a second writer of a former holder.
            let isFormerHolder = stored.lease?.holder == lease.holder && stored.lease?.supportsFailover == true
            let isUndone =
                (candidate.role == .writer || isFormerHolder) && owner.uid == lease.owner.uid && owner.term < lease.owner.term
            if !isUndone { return (record, term) }
        }
        // A damaged file shows that the store is there, which a missing one does not.
        guard let term = term(of: lease.owner) ?? (owners.isDamaged && candidate.role != nil ? lease.owner.term : nil) else {
            return nil
        }
        lease.supportsFailover = files.limitation == nil
        if candidate.role == .passive || term > lease.owner.term {
            lease.holder = ""
            lease.host = ""
            lease.position = nil
        }
        let isNewOwner = stored.lease.map { $0.owner.uid != lease.owner.uid } ?? false
        // A copy that has become the store has no lease, but knows its cluster. A new owner has superseded that one.
        let copied = stored.lease == nil && candidate.role != nil ? stored.current : nil
        return (
            StoreRecord(current: remembered?.current ?? copied, lease: lease, restores: isNewOwner ? [] : record.restores), term
        )
    }

    private func admission(of candidate: Candidate, to record: StoreRecord, _ lease: WriterLease, isHolder: Bool) -> Admission {
        let hasJoined = lease.owner.uid == candidate.lease.owner.uid
        // A new cluster that supersedes the owner claims the store under its own uid.
        if !hasJoined, candidate.role == nil, candidate.supersedes == lease.owner.uid { return .refused }
        guard let seen else { return hasJoined ? .member : .refused }
        let standing = record.standing(of: hasJoined ? seen.ignoringAuthorities : seen)
        if standing == .current { return .member }
        if planted(.restoredClusterNotBackedUp), standing == .restored { return .refused }
        if planted(.replacedClusterReclaimsStore), standing == .replaced { return .forced }
        if standing == .unclaimed { return hasJoined || seen.clusterID == lease.clusterID ? .member : .refused }
        // A controller observes another cluster ID only if its spec names it, or if that cluster descends from the current one
        // and has taken its place at the endpoints.
        let hasMoved = hasJoined && seen.clusterID != record.current?.clusterID
        if hasMoved, isHolder { return .member }
        if candidate.supersedes == lease.takeoverToken { return .forced }
        if standing == .restored {
            return record.pendingRestore?.replacesRunningCluster == true ? .approvedSuccessor : .successor
        }
        return hasMoved && self.followedClusterID == record.current?.clusterID ? .successor : .refused
    }

    private static func renewed(_ lease: WriterLease, by candidate: Candidate) -> WriterLease {
        // Until the controller acts in this term, its status may not have the timeline that it is to continue.
        guard candidate.role != .passive, candidate.lease.owner == lease.owner else { return lease }
        var next = candidate.lease
        next.renewals = lease.renewals
        next.requestedRenewals = lease.requestedRenewals
        if next.members.isEmpty { next.members = lease.members }
        // The cluster may have been restored a moment ago, and the next timeline has not begun yet.
        if next.timelineID == lease.timelineID, let known = lease.position, next.position?.continues(known) != true {
            next.position = known
        }
        return next
    }

    private static func follow(
        _ lease: WriterLease, after last: Watch?, access: WriterLease.Access, at uptime: Duration
    ) -> Watch {
        var watch = Watch(
            renewals: lease.renewals, holder: lease.holder, access: access, checkedAt: uptime, eligibleSince: uptime)
        guard let last, uptime - last.checkedAt <= Self.maxPause else { return watch }
        let isRenewed = last.renewals != lease.renewals || last.holder != lease.holder
        // A writer that cannot read the cluster gives way to a passive host that can.
        let isServed = isRenewed && lease.access >= access
        if !isServed, access > .unreachable, access <= last.access { watch.eligibleSince = last.eligibleSince }
        return watch
    }
}
