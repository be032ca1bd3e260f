internal import Backups
internal import ClusterState
internal import Platform
internal import Resources
internal import Synchronization

/// Keeps the ``RetentionRecord`` of backup stores up to date. Only this starts a grace period, or ends one by time or approval.
final class RetentionRecorder: Sendable {
    /// A step of the clock that is smaller than this does not move a recorded deadline.
    private static let tolerance = Duration.seconds(60)

    private let clock: any WallClock
    /// When each change's grace period ends, by the change's ID and in the clock's uptime, so that a step of the clock does not
    /// shorten it; and the deadline that was first recorded.
    private let deadlines = Mutex<[String: (uptime: Duration, first: Timestamp)]>([:])

    init(clock: any WallClock) {
        self.clock = clock
    }

    /// Writes the record if it has changed. A write that fails is tried again with the next listing, and everything stays
    /// until then.
    /// - Returns: The listing, with the record that the store now has.
    func update(
        _ listing: SnapshotListing, in store: any SnapshotStore, for owner: SnapshotOwner
    ) async -> SnapshotListing {
        guard !Task.isCancelled, owner.claimsStore, listing.conflict == nil, let policy = owner.retentionPolicy,
            let newest = listing.snapshots.last, let store = store as? FileSnapshotStore
        else { return listing }
        var record = listing.retentionRecord(under: policy)
        let earlierID = if case .readable(let stored)? = listing.storedRetention { stored.change?.id } else { String?.none }
        if let id = record.change?.id, let deadline = record.change?.deadline {
            let (remaining, first) = self.remaining(id, until: deadline)
            // A clock that is behind must not give the next writer a deadline in the past.
            let corrected = max(self.clock.now() + remaining, first)
            if max(corrected, deadline) - min(corrected, deadline) > Self.tolerance { record.change?.deadline = corrected }
            if remaining <= .zero || owner.retentionApprovals.contains(id) { record.change = nil }
        } else {
            let now = self.clock.now()
            record.change?.id = "change-" + sha256("\(newest.uri) \(now.nanoseconds) \(earlierID ?? "")".utf8).prefix(12)
            record.change?.deadline = now + PendingRemoval.gracePeriod
        }
        let (change, uptime) = (record.change, self.clock.uptime())
        guard listing.retentionRecords?[owner.uid] != .readable(record) else { return listing }
        var updated = listing
        do { try await store.write(record, of: owner.boundWriter) } catch {
            updated.retentionFailure = "\(error)"
            return updated
        }
        if change?.id != earlierID {
            self.deadlines.withLock { deadlines in
                if let earlierID { deadlines[earlierID] = nil }
                if let id = change?.id, let first = change?.deadline {
                    deadlines[id] = (uptime + PendingRemoval.gracePeriod, first)
                }
            }
        }
        updated.retentionRecords?[owner.uid] = .readable(record)
        return updated
    }

    /// A controller that finds a change from before its start has only the wall clock.
    private func remaining(_ id: String, until deadline: Timestamp) -> (Duration, first: Timestamp) {
        let (left, uptime) = (deadline - self.clock.now(), self.clock.uptime())
        return self.deadlines.withLock { deadlines in
            let end = deadlines[id] ?? (uptime: uptime + min(left, PendingRemoval.gracePeriod), first: deadline)
            deadlines[id] = end
            return (end.uptime - uptime, end.first)
        }
    }
}
