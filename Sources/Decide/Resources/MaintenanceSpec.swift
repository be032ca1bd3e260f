internal import Platform

/// `spec.maintenance`: compaction and defragmentation.
package struct MaintenanceSpec: Sendable, Hashable, DefaultFielded {
    package var compaction: CompactionSpec?
    package var defragmentation: DefragmentationSpec?

    package init() {}

    package mutating func fields(_ list: inout Fields) {
        list.field(
            "compaction", &self.compaction, .compaction,
            "How much history to keep. If omitted, a managed cluster's oldest history is compacted when it nears its quota.")
        list.field(
            "defragmentation", &self.defragmentation, .object,
            "When to defragment members. If omitted, a managed cluster's are defragmented when they near their quota.")
    }
}

/// How much history is kept.
package enum CompactionSpec: Sendable, Hashable {
    /// Keep the history of the last `retention`.
    case periodic(retention: Duration)
    /// Keep the last this many revisions.
    case revision(retention: Int64)
}

/// When members' databases are rewritten without their free pages.
package struct DefragmentationSpec: Sendable, Hashable, DefaultFielded {
    /// Cron, five fields; whenever the thresholds are passed when nil.
    package var schedule: String?
    package var timeZone: String?
    /// The share of the file not in use from which a member is defragmented, in percent.
    package var minFragmentation = 45
    /// Bytes to be won from which a member is defragmented.
    package var minReclaim: Int64 = 100 << 20

    package init() {}

    package mutating func fields(_ list: inout Fields) {
        list.field(
            "schedule", &self.schedule, .cron,
            "The defragmentation schedule, as five cron fields. If omitted, members are defragmented whenever they "
                + "pass the thresholds.")
        list.field("timeZone", &self.timeZone, .timeZone, "The IANA time zone of the schedule. The default is UTC.")
        list.field(
            "minFragmentation", &self.minFragmentation, .percent,
            "The share of a member's database that must be free before it is defragmented.")
        list.field(
            "minReclaim", &self.minReclaim, .quantity(0...Int64.max),
            "The number of bytes that defragmentation must be able to free.")
        list.warning("timeZone", message: self.timeZone != nil && self.schedule == nil ? "has no effect without schedule" : nil)
    }
}

extension Format where Value == CompactionSpec {
    static var compaction: Format {
        Format<CompactionFields>.object.mapped { fields in
            switch fields.retention {
            case .time(let duration): .periodic(retention: duration)
            case .count(let revisions): .revision(retention: revisions)
            }
        } from: { spec in
            switch spec {
            case .periodic(let retention): CompactionFields(mode: .periodic, retention: .time(retention))
            case .revision(let retention): CompactionFields(mode: .revision, retention: .count(retention))
            }
        }
    }
}

/// Compaction as it is written: the mode says what the retention counts.
private struct CompactionFields: Fielded {
    enum Mode: String, CaseIterable {
        case periodic = "Periodic"
        case revision = "Revision"
    }

    enum Retention {
        case time(Duration)
        case count(Int64)
    }

    var mode: Mode
    var retention: Retention

    static var blank: CompactionFields { CompactionFields(mode: .periodic, retention: .time(.seconds(3600))) }

    mutating func fields(_ list: inout Fields) {
        list.field("mode", &self.mode, .choice, "Whether retention is a duration or a number of revisions.")
        list.field(
            "retention", &self.retention, .retention,
            "How much history to keep: for example 1h with Periodic, or 10000 with Revision.",
            .required)
        list.rule("retention", "mode", message: self.mismatch)
    }

    private var mismatch: String? {
        switch (self.mode, self.retention) {
        case (.periodic, .count): "must be a duration such as 1h if mode is Periodic"
        case (.revision, .time): "must be a number of revisions such as 10000 if mode is Revision"
        default: nil
        }
    }
}

extension Format where Value == CompactionFields.Retention {
    fileprivate static var retention: Format {
        let time = Format<Duration>.duration(.seconds(1)...longest)
        let count = Format<Int64>.integer(1...Int64.max)
        return Format(schema: ["x-kubernetes-int-or-string": true]) { node, reading in
            if node.int != nil { return count.read(node, &reading).map { .count($0) } }
            return time.read(node, &reading).map { .time($0) }
        } write: { value in
            switch value {
            case .time(let duration): time.write(duration)
            case .count(let revisions): count.write(revisions)
            }
        }
    }
}
