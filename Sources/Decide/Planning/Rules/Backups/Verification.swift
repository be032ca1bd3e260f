internal import Backups
internal import ClusterState
internal import Platform
internal import Resources

/// Snapshots are put to the proof by a schedule: most often the newest, and each older one in its turn.
///
/// The first store and each copy have their own results, and share one job. A `copy` of nil means the first store.
extension BackupRules {
    /// Of so many proofs by the schedule one is of an older snapshot, where the newest is always a new one.
    private static let olderEach: Int64 = 4
    /// More proofs are not kept in the status.
    private static let keptVerifications = 64
    /// Where one snapshot after the other is damaged, no more than this are taken for it.
    private static let snapshotPause: Duration = .seconds(3600)

    private var verifiedStores: [String?] { [nil] + self.status.backup.copies.map(\.name) }

    /// Nil until the store has been listed, and while it is missing.
    private func contents(ofCopy copy: String?) -> (snapshots: [SnapshotManifest], archives: ArchiveListing)? {
        let observed = self.input.observed
        guard let copy else {
            return observed.snapshots.flatMap { $0.conflict == .missing ? nil : ($0.snapshots, observed.archives) }
        }
        guard let found = observed.copies.first(where: { $0.name == copy }), found.snapshots?.conflict == nil else {
            return nil
        }
        return found.snapshots.map { ($0.snapshots, found.archives) }
    }

    /// The results that another writer left in a store, if they are newer than this controller's.
    private func inheritedResults(inCopy copy: String?, after known: VerificationStatus) -> [SnapshotVerification]? {
        let observed = self.input.observed
        let listing = copy == nil ? observed.snapshots : observed.copies.first { $0.name == copy }?.snapshots
        guard let listing, let record = listing.verifications[self.name],
            record.writer != VerificationRecord.id(of: self.input.paths.snapshotOwner.writer),
            record.time.seconds > known.proofs.last?.time.seconds ?? .min
        else { return nil }
        // An earlier cluster of the same name may have left the record.
        return VerificationStatus(record)?.proofs.filter { proof in
            listing.snapshots.contains { $0.name == proof.snapshot } || !proof.damagedSegments.isEmpty
        }
    }

    // MARK: What came of it

    /// Takes down what came of the proof that was under way.
    mutating func followVerification() {
        for copy in self.verifiedStores { self.followVerification(ofCopy: copy) }
    }

    private mutating func followVerification(ofCopy copy: String?) {
        guard self.spec.backup?.verification != nil else {
            // Forgetting damage lets retention remove the intact snapshots before it, so that has a grace period too.
            guard var known = self.status.backup[verificationOf: copy] else { return }
            let since = min(known.disabledAt ?? self.now, self.now)
            known.disabledAt = since
            known.underWay = nil
            known.nextScheduledTime = nil
            let isKept = known.proofs.contains(where: \.foundDamage) && self.now - since < PendingRemoval.gracePeriod
            if isKept, self.status.backup[verificationOf: copy]?.disabledAt == nil, let notice = known.disabledNotice {
                self.event("VerificationDisabled", notice, .warning)
            }
            self.state.backup[verificationOf: copy] = isKept ? known : nil
            return
        }
        var known = self.status.backup[verificationOf: copy] ?? VerificationStatus()
        known.disabledAt = nil
        if let inherited = self.inheritedResults(inCopy: copy, after: known) {
            let own = known.proofs.filter { proof in !inherited.contains { $0.snapshot == proof.snapshot } }
            known.proofs = own + inherited
            if inherited.last?.result.isGood == true { known.pendingSince = nil }
        }
        if let (snapshots, archives) = self.contents(ofCopy: copy) {
            let (names, damage) = (Set(snapshots.map(\.name)), known.damage(isCopy: copy != nil))
            // Damage in the WAL archive outlasts the snapshot whose verification found it, until retention removes the segment.
            func isListed(_ found: DamagedSegment) -> Bool {
                !archives.isCurrent || archives.segments.contains { $0.path == found.path }
            }
            known.proofs.removeAll {
                !names.contains($0.snapshot) && $0 != damage && !$0.damagedSegments.contains(where: isListed)
            }
        }
        if let done = self.memory.verificationResult, done.request == known.underWay {
            let proof = done.result
            known.underWay = nil
            if proof.result.isGood { known.pendingSince = nil }
            self.tell(proof, known, inCopy: copy)
            known.proofs.removeAll { $0.snapshot == proof.snapshot }
            known.proofs.append(proof)
            // The catalog needs what was found damaged for as long as the snapshot is there.
            while known.proofs.count > Self.keptVerifications,
                let index = known.proofs.dropLast().firstIndex(where: { !$0.foundDamage })
            {
                known.proofs.remove(at: index)
            }
        }
        let isNew = known.proofs != self.status.backup[verificationOf: copy]?.proofs ?? []
        self.state.backup[verificationOf: copy] = known
        if isNew, copy == nil { self.state.catalog = BackupCatalog(self.input.observed, self.status) }
    }

    /// Tells of a proof, and asks for a new snapshot where one is damaged.
    private mutating func tell(_ proof: SnapshotVerification, _ known: VerificationStatus, inCopy copy: String?) {
        let subject = proof.snapshot + (copy.map { " in the copy \($0)" } ?? "")
        if proof.result.isGood { self.event("SnapshotProven", "\(subject): \(proof.words).") }
        if proof.result == .unknown { self.event("SnapshotNotProven", "\(subject): \(proof.message)", .warning) }
        if proof.result == .damaged { self.event("SnapshotDamaged", "\(subject): \(proof.message)", .warning) }
        for segment in proof.damagedSegments { self.event("ArchiveDamaged", "\(segment.path): \(segment.message)", .warning) }
        guard proof.foundDamage else { return }
        let isRepeated = known.proofs.contains { $0.foundDamage && proof.time - $0.time < Self.snapshotPause }
        guard !isRepeated, self.spec.backup?.suspend == false, self.cluster.metadata.deletionTimestamp == nil else { return }
        var snapshot = EtcdSnapshot(
            metadata: ObjectMeta(name: DerivedName.name(self.name, "replacement-\(proof.time.namePart)")),
            spec: EtcdSnapshotSpec(clusterRef: self.name))
        snapshot.metadata.namespace = self.cluster.metadata.namespace
        snapshot.metadata.labels[EtcdSnapshot.scheduleLabel] = "true"
        self.write(snapshot)
    }

    // MARK: What is proven next

    /// Starts the verification that is due.
    mutating func verifySnapshots() -> RuleResult? {
        guard let spec = self.spec.backup?.verification, !self.input.isPlan,
            // A snapshot that retention is removing is still listed, and must not be chosen.
            self.jobs[.retention] == nil
        else { return nil }
        let due = self.verifiedStores.compactMap { self.dueVerification(spec, inCopy: $0) }
        // The oldest request is first, so that a slow store does not starve the others.
        guard let next = due.min(by: { $0.order.since < $1.order.since }) else { return nil }
        return self.act(
            .proveSnapshot(next.snapshot, spec.level, order: next.order),
            why: "A snapshot is due to be verified.",
            yielding: true)
    }

    private mutating func dueVerification(
        _ spec: VerificationSpec, inCopy copy: String?
    ) -> (snapshot: SnapshotManifest, order: VerificationStatus.Order)? {
        // The files that a copy still lacks would look like damage. That it is not ready is a finding already.
        guard !self.status.backup.copies.contains(where: { $0.name == copy && $0.ready != .true }),
            let snapshots = self.contents(ofCopy: copy)?.snapshots.filter({ $0.coldStorageClass == nil })
        else { return nil }
        // A result is forgotten with its snapshot, and a checkpoint may be removed within minutes.
        let lasting = snapshots.filter { !$0.labels.isCheckpoint }
        self.requestVerification(spec, lasting.isEmpty ? snapshots : lasting, inCopy: copy)
        guard let order = self.status.backup[verificationOf: copy]?.underWay, self.jobs[.verification] == nil else {
            return nil
        }
        guard let snapshot = snapshots.first(where: { $0.name == order.snapshot }) else {
            // Somebody has removed it.
            self.state.backup[verificationOf: copy]?.underWay = nil
            return nil
        }
        return (snapshot, order)
    }

    private func order(_ snapshot: SnapshotManifest, inCopy copy: String?) -> VerificationStatus.Order {
        var order = VerificationStatus.Order(snapshot: snapshot.name, since: self.now)
        order.copy = copy
        return order
    }

    private mutating func requestVerification(_ spec: VerificationSpec, _ snapshots: [SnapshotManifest], inCopy copy: String?) {
        guard var known = self.status.backup[verificationOf: copy], known.underWay == nil, let newest = snapshots.last else {
            return
        }
        defer { self.state.backup[verificationOf: copy] = known }
        // Damage to a copy's WAL is a failure until a newer snapshot is verified, so that does not wait for the schedule either.
        let recent = known.proofs.last.flatMap { copy != nil && $0.foundDamage ? $0 : nil }
        if let damage = known.damage(isCopy: copy != nil) ?? recent, newest.isNewer(than: damage, isCopy: copy != nil),
            !known.hasTried(newest, since: damage)
        {
            known.underWay = self.order(newest, inCopy: copy)
            return
        }
        guard let schedule = self.input.schedule(spec.schedule),
            let rules = self.zone(self.spec.backup?.timeZone, of: "spec.backup", toDo: "ProveSnapshot")
        else {
            known.nextScheduledTime = nil
            return
        }
        // A cluster whose snapshots were never proven has one proven soon.
        let anchor = known.lastScheduledTime ?? self.cluster.metadata.creationTimestamp ?? self.now
        known.nextScheduledTime = schedule.nextStart(after: anchor, in: rules)
        guard anchor > self.now || known.nextScheduledTime.map({ $0 <= self.now }) ?? false else {
            if let name = known.snapshotToRetry(at: self.now) {
                known.underWay = self.order(snapshots.first { $0.name == name } ?? newest, inCopy: copy)
            }
            return
        }
        let isOldersTurn = known.runs % Self.olderEach == Self.olderEach - 1
        let chosen = Self.choice(among: snapshots, newest, known, isOldersTurn: isOldersTurn)
        known.underWay = self.order(chosen, inCopy: copy)
        known.runs &+= 1
        known.lastScheduledTime = self.now
        known.pendingSince = min(known.pendingSince ?? self.now, self.now)
        known.nextScheduledTime = schedule.nextStart(after: self.now, in: rules)
    }

    /// The newest while nothing is known of it. Else the one that was proven longest ago, those that never were first, so that
    /// each has its turn.
    private static func choice(
        among snapshots: [SnapshotManifest], _ newest: SnapshotManifest, _ known: VerificationStatus, isOldersTurn: Bool
    ) -> SnapshotManifest {
        let isNew = (known[newest.name]?.result ?? .unknown) == .unknown
        guard !isNew || isOldersTurn else { return newest }
        let candidates = isNew ? Array(snapshots.dropLast()) : snapshots
        // More may be kept than proofs are: so it goes on after the one that was proven last.
        let last = known.proofs.last { proof in candidates.contains { $0.name == proof.snapshot } }
        let start = candidates.firstIndex { $0.name == last?.snapshot }.map { $0 + 1 } ?? 0
        func place(_ snapshot: SnapshotManifest) -> Int {
            known.proofs.firstIndex { $0.snapshot == snapshot.name } ?? -1
        }
        return (candidates[start...] + candidates[..<start]).min { place($0) < place($1) } ?? newest
    }
}

extension VerificationStatus {
    /// The snapshot whose verification was inconclusive, once it is time to try again. The delay is the time from the scheduled
    /// run to the last attempt, so it doubles, from five minutes to two hours.
    fileprivate func snapshotToRetry(at now: Timestamp) -> String? {
        guard let last = self.proofs.last, last.result == .unknown else { return nil }
        let elapsed: Duration = last.time - (self.lastScheduledTime ?? last.time)
        let delay = min(max(elapsed, .seconds(300)), .seconds(7200))
        return now - last.time >= delay ? last.snapshot : nil
    }

    /// Whether a snapshot was put to the proof after another one was found to be damaged.
    fileprivate func hasTried(_ snapshot: SnapshotManifest, since damage: SnapshotVerification) -> Bool {
        guard let index = self.proofs.firstIndex(of: damage) else { return false }
        return self.proofs[index...].contains { $0.snapshot == snapshot.name }
    }
}

extension SnapshotManifest {
    fileprivate func isNewer(than proof: SnapshotVerification, isCopy: Bool) -> Bool {
        !isCopy && self.number != proof.number ? self.number > proof.number : self.labels.takenAt > proof.takenAt
    }
}
