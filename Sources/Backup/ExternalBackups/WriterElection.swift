package import Backups

/// One controller's part in electing the writer of an external cluster's backups. It is stepped every few seconds.
///
/// For example, A writes as owner U in term 0, and renews the lease. B and C see it change, and stand by. A's host is lost.
/// When the lease has not changed for ``leaseDuration``, both try to replace it with their own in term 1, and the store lets
/// one of them. That one then claims term 1 in `.owners.json`, which fences A if it was only cut off.
///
/// A controller whose uid the store does not list yet claims the store as any cluster does, and creates the lease afterwards.
/// So nothing is written into a store that is missing, or that belongs to another cluster.
package struct WriterElection: Sendable {
    /// For how long a lease must be seen unchanged before it is taken over.
    package static let leaseDuration = Duration.seconds(30)
    /// The time between the writer's steps, and between those of any other controller.
    private static let renewInterval = Duration.seconds(10)
    private static let pollInterval = Duration.seconds(5)
    /// Steps that are further apart than this do not show that the writer could have reached the store in between.
    private static let maxPause = Duration.seconds(20)
    /// A controller that has not seen the writer at work for this long cannot tell what happened to the cluster since.
    private static let maxSilence = Duration.seconds(600)

    package enum Role: Sendable, Hashable {
        case writer, standby
    }

    /// What a controller knows when it takes a step.
    package struct Candidate: Sendable, Hashable {
        /// The lease that it would write. The owner is the one that it acts as now.
        package var lease: WriterLease
        /// The role that it acts in; nil before it has had one.
        package var role: Role?
        /// `spec.backup.supersedes`.
        package var supersedes: String?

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

    /// What a standby has seen of the writer.
    package enum Liveness: Sendable, Hashable {
        case renewing, notSeen, expired
    }

    package enum Outcome: Sendable, Hashable {
        /// No lease concerns this controller, and ownership alone decides whether it writes.
        case noLease
        case writer(WriterLease, Continuity)
        case standby(WriterLease, Liveness)
    }

    /// A standby's view of another controller's lease. Times are uptimes.
    private struct Watch: Sendable {
        var renewals: UInt64
        var holder: String
        var access: WriterLease.Access
        var checkedAt: Duration
        /// Since when the writer has not shown that it serves as well as this controller could.
        var eligibleSince: Duration
    }

    private var watch: Watch?
    /// The uptime at which another controller's lease was last seen to change. It outlasts an error, unlike the watch.
    private var renewedAt: Duration?
    /// The previous writer's last position, until it has been compared with the cluster.
    private var inherited: WriterLease.Position?
    private var continuity = Continuity.unknown
    private var hasCheckedWriteAccess = false
    /// The result of the last step that succeeded.
    package private(set) var outcome: Outcome?

    package init() {}

    /// How long to wait before the next step.
    package var interval: Duration { if case .writer = self.outcome { Self.renewInterval } else { Self.pollInterval } }

    /// Reads the lease, and renews it or takes it over if that is due. Blocks.
    ///
    /// After an error, the wait for a takeover begins again: the writer may not have reached the store either, and only its
    /// spool has what was written meanwhile.
    package mutating func step(_ candidate: Candidate, in files: any BackupFiles, at uptime: Duration) throws(BackupError) {
        let (watch, own) = (self.watch.take(), candidate.lease)
        let (stored, unchanged) = try WriterLease.readForUpdate(of: own.owner.cluster, in: files)
        let owners = try StoreOwners(reading: files)
        guard let (lease, term) = Self.current(stored, candidate, owners, files),
            try Self.concerns(lease, candidate, files)
        else {
            self.outcome = .noLease
            return
        }
        var next: WriterLease
        if lease.holder == own.holder, term <= lease.owner.term {
            next = Self.renewed(lease, by: candidate)
        } else {
            if let watch, watch.renewals != lease.renewals || watch.holder != lease.holder { self.renewedAt = uptime }
            let watch = Self.follow(lease, after: watch, access: own.access, at: uptime)
            let silence = self.renewedAt.map { uptime - $0 } ?? Self.maxSilence
            let isExpired =
                own.access > .unreachable && (lease.isReleased || uptime - watch.eligibleSince >= Self.leaseDuration)
            guard isExpired, lease.supportsFailover || candidate.supersedes == lease.holder else {
                let isRenewing = silence < Self.leaseDuration
                self.watch = watch
                self.outcome = .standby(lease, isExpired ? .expired : isRenewing ? .renewing : .notSeen)
                return try self.checkWriteAccess(as: own, in: files)
            }
            next = lease
            next.owner.term = max(lease.owner.term, term) + 1
            self.inherited = silence < Self.maxSilence ? lease.position : nil
            self.continuity = self.inherited == nil ? .unknown : .pending
        }
        next.holder = own.holder
        next.host = own.host
        next.access = own.access
        next.isReleased = false
        do throws(BackupError) { try Self.write(&next, to: files, if: unchanged) } catch {
            // Another controller was quicker. The next step reads its lease.
            guard error.code == .conflict else { throw error }
            return
        }
        if let position = own.position, let inherited = self.inherited.take() {
            self.continuity = position.continues(inherited) ? .confirmed : .unknown
        }
        self.outcome = .writer(next, self.continuity)
    }

    /// A standby only reads, and would otherwise find out that it may not write when it has to take over.
    private mutating func checkWriteAccess(as own: WriterLease, in files: any BackupFiles) throws(BackupError) {
        guard !self.hasCheckedWriteAccess else { return }
        let name = "\(WriterLease.fileName(of: own.owner.cluster)).check-\(own.holder)"
        try files.put(name, [UInt8(ascii: "\n")], if: .always)
        self.hasCheckedWriteAccess = true
        // A takeover does not need the permission to delete.
        try? files.remove([name])
    }

    /// Lets a standby take over at once. Call it after the last upload. Blocks.
    package func release(in files: any BackupFiles) throws(BackupError) {
        guard case .writer(let held, _)? = self.outcome else { return }
        let (stored, unchanged) = try WriterLease.readForUpdate(of: held.owner.cluster, in: files)
        guard var lease = stored, lease.holder == held.holder else { return }
        lease.isReleased = true
        try Self.write(&lease, to: files, if: unchanged)
    }

    /// The lease in force, and its owner's term in `.owners.json`. If the file is missing or void, and the candidate's owner
    /// still has the store, a lease is made up that only that term's writer holds.
    private static func current(
        _ stored: WriterLease?, _ candidate: Candidate, _ owners: StoreOwners, _ files: any BackupFiles
    ) -> (WriterLease, term: Int64)? {
        func term(of owner: StoreWriter) -> Int64? {
            owners[owner.uid].flatMap { $0.supersededBy == nil && (0..<1 << 62).contains($0.term) ? $0.term : nil }
        }
        if let stored, let term = term(of: stored.owner) { return (stored, term) }
        var lease = candidate.lease
        guard let term = term(of: lease.owner) else { return nil }
        lease.supportsFailover = files.limitation == nil
        if candidate.role == .standby || term > lease.owner.term {
            lease.holder = ""
            lease.host = ""
            lease.position = nil
        }
        return (lease, term)
    }

    /// Whether the lease is for the candidate's cluster, and not for another one of the same name.
    private static func concerns(
        _ lease: WriterLease, _ candidate: Candidate, _ files: any BackupFiles
    ) throws(BackupError) -> Bool {
        let own = candidate.lease
        guard lease.owner.cluster == own.owner.cluster else { return false }
        if lease.owner.uid == own.owner.uid { return true }
        guard let id = own.clusterID, candidate.role != nil || candidate.supersedes != lease.owner.uid else { return false }
        if id == lease.clusterID { return true }
        return try RestoredClusters(of: own.owner.cluster, in: files).contains(id)
    }

    private static func renewed(_ lease: WriterLease, by candidate: Candidate) -> WriterLease {
        // Until the controller acts in this term, its status may not have the timeline that it is to continue.
        guard candidate.role != .standby, candidate.lease.owner == lease.owner else { return lease }
        var next = candidate.lease
        next.renewals = lease.renewals
        next.supportsFailover = lease.supportsFailover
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
        // A writer that cannot read the cluster gives way to a standby that can.
        let isServed = isRenewed && lease.access >= access
        if !isServed, access > .unreachable, access <= last.access { watch.eligibleSince = last.eligibleSince }
        return watch
    }

    private static func write(
        _ lease: inout WriterLease, to files: any BackupFiles, if condition: PutCondition
    ) throws(BackupError) {
        let name = WriterLease.fileName(of: lease.owner.cluster)
        lease.renewals &+= 1
        let written = try files.put(name, lease.bytes, if: condition)
        // Only a conditional write shows whether the store supports them.
        guard lease.supportsFailover != (files.limitation == nil) else { return }
        lease.supportsFailover.toggle()
        try files.put(name, lease.bytes, if: .unchanged(written.tag))
    }
}
