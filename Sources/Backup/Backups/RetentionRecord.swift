package import Platform

/// What decides how long the backups in one store last.
package struct RetentionPolicy: Sendable, Hashable {
    /// How much history compaction leaves in etcd itself.
    package enum History: Sendable, Hashable {
        case period(Duration)
        case revisions(Int64)
    }

    package var rules: Retention
    /// With a WAL archive, the snapshots that its ranges begin with are kept too.
    package var hasArchive: Bool
    /// The snapshot schedule, which decides how fast `keepLast` replaces snapshots.
    package var schedule: String?
    /// Whether ``schedule`` is only the last one that the cluster has had. It is kept for comparison with the next.
    package var isScheduleDisabled = false
    /// The etcd cluster that the data was last restored from. A restore can bring a predecessor's snapshots under the rules.
    package var restoredFrom: String?
    /// The compaction in force for an external cluster. The controller that takes over compares its own with it.
    package var history: History?

    package init(rules: Retention, hasArchive: Bool, schedule: String?) {
        self.rules = rules
        self.hasArchive = hasArchive
        self.schedule = schedule
    }
}

/// A change of a store's ``RetentionPolicy`` that is still in its grace period.
package struct RetentionChange: Sendable, Hashable {
    /// Why the earlier rules alone do not show what the earlier policy would have kept.
    package enum Cause: String, Sendable, CaseIterable {
        case policyUnknown, archiveDisabled, scheduleShortened
    }

    /// Keeps what any of the replaced rules kept.
    package var earlierRules: Retention
    package var causes: Set<Cause> = []
    /// While there are ``causes``, all snapshots up to this manifest number are kept.
    package var lastNumber: Int64 = 0
    /// What an approval names, and when the grace period ends. Both are nil until the store has recorded the change.
    package var id: String?
    package var deadline: Timestamp?

    package init(earlierRules: Retention) {
        self.earlierRules = earlierRules
    }
}

/// The contents of `.retention.UID.json`: the retention policy in force for one cluster's backups. It is in the store, so that
/// it also binds a standby, a recovered controller, and a cluster that is created again.
package struct RetentionRecord: Sendable, Hashable {
    /// What a listing found in a record's file.
    package enum Stored: Sendable, Hashable {
        case readable(RetentionRecord)
        case unreadable
    }

    static let prefix = ".retention."
    static let suffix = ".json"
    private static let kind = "RetentionRecord"

    package var policy: RetentionPolicy
    package var change: RetentionChange?

    package init(policy: RetentionPolicy, change: RetentionChange? = nil) {
        self.policy = policy
        self.change = change
    }

    init(decoding bytes: [UInt8], of path: String) throws(BackupError) {
        let reader = try SealedText.fields(kind: Self.kind, in: bytes, of: path)
        self.policy = RetentionPolicy(
            rules: try reader.rules("rules"), hasArchive: reader.object["archive"]?.bool ?? true,
            schedule: reader.object["schedule"]?.string)
        self.policy.isScheduleDisabled = reader.object["scheduleDisabled"]?.bool ?? false
        self.policy.restoredFrom = reader.object["restoredFrom"]?.string
        if let period = reader.object["historyNanoseconds"]?.int, period > 0 {
            self.policy.history = .period(.nanoseconds(Int64(clamping: period)))
        } else if let count = reader.object["historyRevisions"]?.int, count > 0 {
            self.policy.history = .revisions(Int64(clamping: count))
        }
        guard let fields = reader.object["change"].map({ FieldReader(object: $0, path: path) }) else { return }
        var change = RetentionChange(earlierRules: try fields.rules("earlierRules"))
        change.causes = Set(try fields.texts("causes").map { RetentionChange.Cause(rawValue: $0) ?? .policyUnknown })
        change.lastNumber = try fields.integer("lastNumber")
        change.id = try fields.text("id")
        change.deadline = try fields.time("deadline")
        self.change = change
    }

    func encoded() -> [UInt8] {
        var object: Mapping = ["rules": self.policy.rules.node, "archive": .bool(self.policy.hasArchive)]
        if let schedule = self.policy.schedule { object["schedule"] = .string(schedule) }
        if self.policy.isScheduleDisabled { object["scheduleDisabled"] = .bool(true) }
        if let source = self.policy.restoredFrom { object["restoredFrom"] = .string(source) }
        switch self.policy.history {
        case .period(let period)?: object["historyNanoseconds"] = .int(period.nanoseconds)
        case .revisions(let count)?: object["historyRevisions"] = .int(count)
        case nil: break
        }
        if let change {
            object["change"] = .mapping([
                "id": .string(change.id ?? ""), "deadline": .string(change.deadline?.exact ?? ""),
                "earlierRules": change.earlierRules.node, "lastNumber": .int(change.lastNumber),
                "causes": .sequence(change.causes.map(\.rawValue).sorted().map { .string($0) }),
            ])
        }
        return SealedText.record(kind: Self.kind, object)
    }
}

extension FileSnapshotStore {
    /// Replaces the record of the writer's cluster. Refused unless the writer owns the store.
    package func write(_ record: RetentionRecord, of writer: StoreWriter) async throws(BackupError) {
        let files = FencedFiles(files: self.directory.files, writer: writer, isClaimRequired: true)
        try await self.threads.store.run { () throws(BackupError) in
            _ = try files.put(RetentionRecord.prefix + writer.uid + RetentionRecord.suffix, record.encoded(), if: .always)
        }
    }
}

extension Retention {
    /// The rules that keep a snapshot exactly if these or the other rules keep it.
    package func union(_ other: Retention) -> Retention {
        var union = Retention(
            keepLast: max(self.keepLast, other.keepLast), hourly: max(self.hourly, other.hourly),
            daily: max(self.daily, other.daily), weekly: max(self.weekly, other.weekly),
            monthly: max(self.monthly, other.monthly), yearly: max(self.yearly, other.yearly))
        union.window = [self.window, other.window].compactMap(\.self).max()
        union.walOnlyInWindow = self.walOnlyInWindow && other.walOnlyInWindow
        union.requestedWindow = [self.requestedWindow, other.requestedWindow].compactMap(\.self).max()
        union.keepsRequestedWAL = self.keepsRequestedWAL || other.keepsRequestedWAL
        return union
    }

    /// Whether these rules keep all that the other rules keep.
    package func covers(_ other: Retention) -> Bool { self.union(other) == self }

    fileprivate var node: Node {
        var object: Mapping = ["keepLast": .int(self.keepLast)]
        for rule in self.spans { object[rule.reason.rawValue] = .int(rule.limit) }
        if let window { object["windowNanoseconds"] = .int(window.nanoseconds) }
        if self.walOnlyInWindow { object["walOnlyInWindow"] = .bool(true) }
        if let requestedWindow { object["requestedWindowNanoseconds"] = .int(requestedWindow.nanoseconds) }
        if self.keepsRequestedWAL { object["keepsRequestedWAL"] = .bool(true) }
        return .mapping(object)
    }
}

extension FieldReader {
    fileprivate func rules(_ field: String) throws(BackupError) -> Retention {
        guard let object = self.object[field] else { throw self.error(field) }
        let reader = FieldReader(object: object, path: self.path)
        var rules = Retention(
            keepLast: try reader.integer("keepLast"), hourly: try reader.integer("hourly"), daily: try reader.integer("daily"),
            weekly: try reader.integer("weekly"), monthly: try reader.integer("monthly"), yearly: try reader.integer("yearly"))
        if object["windowNanoseconds"] != nil { rules.window = .nanoseconds(try reader.integer("windowNanoseconds") as Int64) }
        rules.walOnlyInWindow = object["walOnlyInWindow"]?.bool ?? false
        if object["requestedWindowNanoseconds"] != nil {
            rules.requestedWindow = .nanoseconds(try reader.integer("requestedWindowNanoseconds") as Int64)
        }
        rules.keepsRequestedWAL = object["keepsRequestedWAL"]?.bool ?? false
        return rules
    }
}
