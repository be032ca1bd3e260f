public import YAML

extension EtcdDrill: Fielded {
    package static var blank: EtcdDrill { EtcdDrill(metadata: .blank, spec: .blank) }

    package mutating func fields(_ list: inout Fields) {
        list.constant("apiVersion", apiVersion)
        list.constant("kind", Self.kind)
        list.field("metadata", &self.metadata, .object, "The object's name, labels and annotations.", .required)
        list.field("spec", &self.spec, .object, "What the owner wants.", .required)
        list.observed("status", &self.status, .object, "What came of it.")
    }

    public var document: Node { self.written }
    public init(document: Node, file: String) throws(SpecErrors) { self = try Self.read(stored: document, file: file) }
}

extension EtcdDrillSpec: Fielded {
    package static var blank: EtcdDrillSpec { EtcdDrillSpec(clusterRef: "", steps: []) }

    package mutating func fields(_ list: inout Fields) {
        list.field("clusterRef", &self.clusterRef, .label, "The name of the cluster, in the same namespace.", .required)
        list.field(
            "steps", &self.steps, .list(of: .choice), "What happens, one after the other; quorate drill --list explains each.",
            .required)
        list.rule("steps", message: self.steps.isEmpty ? "must name at least one: quorate drill --list explains each" : nil)
        list.field(
            "schedule", &self.schedule, .cron,
            "When the drill runs, on a copy of the cluster: cron, five fields. When left out: once, by quorate drill -f FILE.")
        list.field("timeZone", &self.timeZone, .timeZone, "The schedule's time zone, an IANA name; UTC when left out.")
        list.warning("timeZone", message: self.timeZone != nil && self.schedule == nil ? "has no effect without schedule" : nil)
        list.field("suspend", &self.suspend, .bool, "While true, no scheduled snapshots are taken.")
        list.field("load", &self.load, .object, "What clients do meanwhile.")
        list.field("objectives", &self.objectives, .object, "What each step must keep to; else the drill fails.")
    }
}

extension DrillLoad: Fielded {
    package static var blank: DrillLoad { DrillLoad() }

    package mutating func fields(_ list: inout Fields) {
        list.field("writes", &self.writes, .integer(1...10_000), "Writes a second, over all clients.")
        list.field("reads", &self.reads, .integer(1...10_000), "Reads a second, over all clients.")
        list.field("clients", &self.clients, .integer(1...256), "Clients that share the writes and reads.")
    }
}

extension DrillObjectives: Fielded {
    package static var blank: DrillObjectives { DrillObjectives() }

    package mutating func fields(_ list: inout Fields) {
        list.field(
            "unavailable", &self.unavailable, .duration(.zero...longest),
            "The longest time in which no write, or no read, is answered. When left out: 2s; but as long as recovery in "
                + "member-loss, quorum-loss, restore and full-disk, which refuse writes until then."
        )
        list.field(
            "recovery", &self.recovery, .duration(.milliseconds(1)...longest),
            "From the fault until all members are ready and nothing is in flight.")
        list.field(
            "lostWrites", &self.lostWrites, .integer(0...Int.max), "Writes that were acknowledged and are not there afterwards."
        )
    }
}

extension EtcdDrillStatus: Fielded {
    package static var blank: EtcdDrillStatus { EtcdDrillStatus() }

    package mutating func fields(_ list: inout Fields) {
        list.field("phase", &self.phase, .choice(unknown: .pending), "Pending, Running, Passed or Failed.")
        list.field("message", &self.message, .text, "What a person should know or do.")
        list.field("startedAt", &self.startedAt, .timestamp, "When the latest run began.")
        list.field("completedAt", &self.completedAt, .timestamp, "When the latest run passed or failed.")
        list.field("lastScheduledTime", &self.lastScheduledTime, .timestamp, "The latest scheduled time that was kept.")
        list.field("nextScheduledTime", &self.nextScheduledTime, .timestamp, "When the drill runs next.")
        list.field("results", &self.results, .list(of: .object), "What came of each step.")
        list.field("report", &self.report, .text, "The path of the HTML report.")
    }
}

extension DrillResult: Fielded {
    package static var blank: DrillResult {
        DrillResult(scenario: .scaleUp, isPassed: false, unavailable: .zero, recovery: nil, lostWrites: 0)
    }

    package mutating func fields(_ list: inout Fields) {
        list.field("scenario", &self.scenario, .choice, "The step of the drill, as in spec.steps.", .required)
        list.field("passed", &self.isPassed, .bool, "Whether it kept to the objectives.")
        list.field(
            "unavailable", &self.unavailable, .duration(.zero...longest),
            "The longest time in which no write, or no read, was answered.")
        list.field(
            "recovery", &self.recovery, .duration(.zero...longest),
            "The time until the cluster had recovered; left out when it had not.")
        list.field("lostWrites", &self.lostWrites, .integer, "Acknowledged writes that were not there afterwards.")
    }
}
