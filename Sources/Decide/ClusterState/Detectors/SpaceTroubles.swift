internal import Platform
internal import Resources

// What runs full, and when that will be.

extension TroubleKind {
    static let largeDatabase = TroubleKind(
        .largeDatabase,
        read: { history in history.level { $0.quotaShare } },
        judge: { view in
            let (name, now) = (view.input.cluster.metadata.name, view.input.now)
            // Then the database is full, and that is told.
            if view.input.cluster.status.hasAlarm(.noSpace) { return nil }
            let spec = view.input.cluster.spec
            let place = view.input.cluster.isOperatedWithKubectl ? "status.members" : "quorate describe ec \(name)"
            let hint = view.input.cluster.mode.runsMembers ? ". \(place) shows the sizes" : ""
            let next = "Delete unused keys, or raise \(spec.quotaSetting)\(hint)"
            let fragmented = Self.fragmented.detect(view.input)?.members ?? []
            // As in etcd's own alert.
            let near = view.values.filter { $0.value >= (view.wasTrue ? 0.9 : 0.95) && !fragmented.contains($0.member) }
            if let worst = near.worst {
                return FoundTrouble(
                    reason: "QuotaNear",
                    message: "The database of \(worst.member) uses \(MetricText.percent(worst.value)) of its quota. At "
                        + "the quota, the cluster refuses writes. \(next)",
                    members: [worst.member], value: worst.value)
            }
            return view.forecast({ $0.databaseBytes }, end: { $0.quotaBytes }, besides: fragmented) { member, growth, end in
                FoundTrouble(
                    reason: "QuotaForecast",
                    message: "The database of \(member) grows by \(Human.bytes(growth)) an hour, and will reach "
                        + "its quota in \(MetricText.span(end)), at \(now + .seconds(Int64(end))). \(next)",
                    members: [member], value: end)
            }
        })

    static let fragmented = TroubleKind(
        .fragmented,
        read: { history in history.level { $0.freeShare } },
        judge: { view in
            let free = view.values.filter { $0.value >= (view.wasTrue ? 0.4 : 0.5) }
            guard let worst = free.worst else { return nil }
            let latest = view.input.histories[worst.member]?.latest
            let bytes = (latest?.databaseBytes ?? 0) - (latest?.databaseBytesInUse ?? 0)
            let next =
                switch view.input.cluster.spec.maintenance.defragmentation {
                case nil:
                    "No defragmentation is configured: set spec.maintenance.defragmentation, or run etcdctl defrag "
                        + "on one member at a time"
                case let spec? where spec.schedule != nil:
                    "It will be defragmented at the next run of spec.maintenance.defragmentation.schedule"
                case _?:
                    "It will be defragmented once every member is healthy. To do so earlier, lower "
                        + "minFragmentation or minReclaim in spec.maintenance.defragmentation"
                }
            // They count towards it, and nothing else has to be done about it.
            let share = latest?.quotaShare ?? 0
            let isNear = share >= 0.8
            let quota = isNear ? "The file uses \(MetricText.percent(share)) of its quota, at which etcd refuses writes. " : ""
            return FoundTrouble(
                reason: "FreePages",
                message:
                    "\(MetricText.percent(worst.value)) of the database of \(worst.member) is free pages "
                    + "(\(Human.bytes(bytes))), which is usual after many deleted keys were compacted. "
                    + "\(quota)\(next)",
                members: free.names, value: worst.value)
        })

    static let diskFilling = TroubleKind(
        .diskFilling,
        read: { history in history.level { $0.diskFreeBytes } },
        judge: { view in
            let next = "Remove other files from the volume, or expand it. To see what uses the space: du -x"
            let full = view.input.current.filter { view.isFull($0.history.latest) }
            if let least = full.min(by: { $0.history.free < $1.history.free }), view.values.names.contains(least.member) {
                return FoundTrouble(
                    reason: "LittleSpace",
                    message: "The volume of \(least.member) has \(Human.bytes(least.history.free)) left. A member "
                        + "that runs out of space exits. \(next)",
                    members: full.map(\.member), value: least.history.free)
            }
            return view.forecast({ $0.diskUsedBytes }, end: { $0.diskBytes }) { member, growth, end in
                FoundTrouble(
                    reason: "SpaceForecast",
                    message: "The volume of \(member) fills by \(Human.bytes(growth)) an hour, and will be full in "
                        + "\(MetricText.span(end)), at \(view.input.now + .seconds(Int64(end))). \(next)",
                    members: [member], value: end)
            }
        })

    static let logGrowing = TroubleKind(
        .logGrowing,
        read: { history in history.level { $0.logBytes } },
        judge: { view in
            // etcd keeps five segments of 64 MiB, and those that its last snapshot needs.
            let large = view.values.filter { $0.value >= 0x1p30 * view.margin }
            guard let worst = large.worst else { return nil }
            let count = view.input.cluster.spec.options.snapshotCount
            return FoundTrouble(
                reason: "LargeLog",
                message: "The WAL of \(worst.member) takes \(Human.bytes(worst.value)); about 320 MiB is usual. "
                    + "Members keep the entries since their last Raft snapshot, which they take every \(count) "
                    + "entries. If values are large, lower spec.options.snapshotCount. Otherwise see why old "
                    + "segments are not purged: "
                    + view.input.cluster.howTo(.readLogs),
                members: large.names, value: worst.value)
        })
}

extension MemberMetrics {
    fileprivate var quotaShare: Double? {
        guard let bytes = self.databaseBytes, let quota = self.quotaBytes, quota > 0 else { return nil }
        return bytes / quota
    }

    /// The share of the database that is free; 0 where that is so little that it is not worth a defragmentation.
    fileprivate var freeShare: Double? {
        guard let bytes = self.databaseBytes, let used = self.databaseBytesInUse, bytes > 0 else { return nil }
        return bytes - used < Double(100 << 20) ? 0 : (bytes - used) / bytes
    }

    fileprivate var diskUsedBytes: Double? {
        guard let size = self.diskBytes, let free = self.diskFreeBytes else { return nil }
        return max(0, size - free)
    }
}

extension MetricsHistory {
    fileprivate var free: Double { self.latest?.diskFreeBytes ?? .infinity }
}

extension TroubleView {
    /// On a large volume a small share is still much.
    fileprivate func isFull(_ metrics: MemberMetrics?) -> Bool {
        guard let free = metrics?.diskFreeBytes, let size = metrics?.diskBytes, size > 0 else { return false }
        let ease = self.wasTrue ? 1.4 : 1
        return free < 0.05 * size * ease && free < Double(10 << 30) * ease
    }

    /// Finds the member that first comes to an end within a day, at the rate of the last hours. Who looks back for a short time
    /// looks ahead for a short time: a load that lasts minutes says nothing of tomorrow.
    /// - Parameters:
    ///   - used: What grows.
    ///   - end: What it must not reach.
    ///   - others: Members that are not looked at.
    ///   - message: Of the member, the growth in an hour, and the seconds that are left.
    fileprivate func forecast(
        _ used: (MemberMetrics) -> Double?, end: (MemberMetrics) -> Double?, besides others: [String] = [],
        _ message: (String, Double, Double) -> FoundTrouble
    ) -> FoundTrouble? {
        var first: (member: String, growth: Double, left: Double)?
        for (member, history) in self.input.current where !others.contains(member) {
            guard let latest = history.latest, let now = used(latest), let limit = end(latest) else { continue }
            for growth in history.growths(used) where growth.rate > 0 {
                let left = max(0, limit - now) / growth.rate
                let horizon = min(24 * 3600, growth.span * 4) * (self.wasTrue ? 1.5 : 1)
                if left <= horizon, left < first?.left ?? .infinity { first = (member, growth.rate * 3600, left) }
            }
        }
        return first.map { message($0.member, $0.growth, $0.left) }
    }
}

extension MetricsHistory {
    /// What growth is looked for in, in seconds.
    private static let growthSpans: [Double] = [1200, 3600, 14_400]

    /// How much a figure grows in a second, over each span up to now: in every quarter of it. So neither a leap, as a restore
    /// makes, nor what has ended says anything of what comes.
    fileprivate func growths(_ metric: (MemberMetrics) -> Double?) -> [(rate: Double, span: Double)] {
        let all = self.known(metric)
        guard let last = all.last else { return [] }
        return Self.growthSpans.compactMap { limit in
            let known = all.drop { (last.time - $0.time).inSeconds > limit }
            guard let first = known.first, last.time - first.time >= .seconds(600) else { return nil }
            let span = (last.time - first.time).inSeconds
            var (rate, begin) = (Double.infinity, first)
            for quarter in 1...4 {
                let age = span * Double(4 - quarter) / 4
                guard let end = known.last(where: { (last.time - $0.time).inSeconds >= age }), end.time > begin.time else {
                    return nil
                }
                rate = min(rate, (end.value - begin.value) / (end.time - begin.time).inSeconds)
                begin = end
            }
            return (rate, span)
        }
    }
}
