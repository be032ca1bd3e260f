public import YAML

extension EtcdDrill: Fielded {
    package static var blank: EtcdDrill { EtcdDrill(metadata: .blank, spec: .blank) }

    package mutating func fields(_ list: inout Fields) {
        list.constant("apiVersion", apiVersion)
        list.constant("kind", Self.kind)
        list.field("metadata", &self.metadata, .object, "The object's name, labels and annotations.", .required)
        list.field("spec", &self.spec, .object, "The object's desired state.", .required)
        self.statusField(&list, "The result of the latest run.")
        list.checkRequests(of: self)
    }

    public var document: Node { self.written }
    public init(document: Node, file: String) throws(SpecErrors) { self = try Self.read(stored: document, file: file) }
}

extension EtcdDrillSpec: Fielded {
    package static var blank: EtcdDrillSpec { EtcdDrillSpec(clusterRef: "", steps: []) }

    package mutating func fields(_ list: inout Fields) {
        list.field("clusterRef", &self.clusterRef, .label, "The name of the cluster, in the same namespace.", .required)
        list.field(
            "steps", &self.steps, .list(of: .choice), "The scenarios, in order. quorate drill --list explains them.",
            .required)
        list.rule(
            "steps", message: self.steps.isEmpty ? "must have at least one scenario; quorate drill --list explains them" : nil)
        list.field(
            "schedule", &self.schedule, .cron,
            "The schedule, as five cron fields. Scheduled drills run on a copy of the cluster. If omitted, run it "
                + "with quorate drill -f FILE, or the annotation requests.quorate.dev/run: Copy.")
        list.field("timeZone", &self.timeZone, .timeZone, "The IANA time zone of the schedule. The default is UTC.")
        list.warning("timeZone", message: self.timeZone != nil && self.schedule == nil ? "has no effect without schedule" : nil)
        list.field("suspend", &self.suspend, .bool, "While true, no scheduled drills run.")
        list.field(
            "runtime", &self.runtime, .choice,
            "Where the copy runs: Cluster for the cluster's own runtime, or Local for processes on the drill's host. The "
                + "default is Cluster for pods, and otherwise Local.")
        list.field("load", &self.load, .object, "The client load during the drill.")
        list.field("objectives", &self.objectives, .object, "The objectives that each step must meet.")
    }
}

extension DrillLoad: Fielded {
    package static var blank: DrillLoad { DrillLoad() }

    package mutating func fields(_ list: inout Fields) {
        list.field("writes", &self.writes, .integer(1...10_000), "Writes per second, across all clients.")
        list.field("reads", &self.reads, .integer(1...10_000), "Reads per second, across all clients.")
        list.field("clients", &self.clients, .integer(1...256), "The number of clients.")
    }
}

extension DrillObjectives: Fielded {
    package static var blank: DrillObjectives { DrillObjectives() }

    package mutating func fields(_ list: inout Fields) {
        list.field(
            "unavailable", &self.unavailable, .duration(.zero...longest),
            "The longest time without a successful write or read. The default is 2s, or the recovery objective in "
                + "member-loss, quorum-loss, restore and full-disk, which refuse writes until they recover."
        )
        list.field(
            "recovery", &self.recovery, .duration(.milliseconds(1)...longest),
            "The time from the fault until all members are ready and no operation is in progress.")
        list.field(
            "lostWrites", &self.lostWrites, .integer(0...Int.max), "The number of acknowledged writes that may be lost."
        )
    }
}

extension EtcdDrillStatus: Fielded {
    package static var blank: EtcdDrillStatus { EtcdDrillStatus() }

    package mutating func fields(_ list: inout Fields) {
        list.field("phase", &self.phase, .choice(unknown: .pending), "Pending, Running, Passed or Failed.")
        list.field("message", &self.message, .text, "A description of the state, and what to do about it.")
        list.field("startedAt", &self.startedAt, .timestamp, "When the latest run started.")
        list.field("completedAt", &self.completedAt, .timestamp, "When the latest run passed or failed.")
        list.field("lastScheduledTime", &self.lastScheduledTime, .timestamp, "The scheduled time of the latest run.")
        list.field("nextScheduledTime", &self.nextScheduledTime, .timestamp, "When the drill runs next.")
        list.field(
            "observedSchedule", &self.observedSchedule, .text, "The schedule and time zone that nextScheduledTime is based on.")
        list.field("results", &self.results, .list(of: .object), "The result of each step.")
        list.field("report", &self.report, .text, "The path of the HTML report.")
        list.field("specHash", &self.specHash, .text, "Identifies the cluster, steps, load and objectives of the latest run.")
        list.field(
            "violations", &self.violations, .list(of: .text),
            "Up to ten violations of etcd's guarantees that clients observed.",
            isOmitted: self.violations.isEmpty)
    }
}

extension DrillResult: Fielded {
    package static var blank: DrillResult {
        DrillResult(scenario: .scaleUp, isPassed: false, unavailable: .zero, recovery: nil, lostWrites: 0)
    }

    package mutating func fields(_ list: inout Fields) {
        list.field("scenario", &self.scenario, .choice, "The step of the drill, as in spec.steps.", .required)
        list.field("summary", &self.summary, .text, "What the step did to the cluster.")
        list.field("passed", &self.isPassed, .bool, "Whether it met the objectives.")
        list.field(
            "unavailable", &self.unavailable, .duration(.zero...longest),
            "The longest time without a successful write or read.")
        list.field(
            "recovery", &self.recovery, .duration(.zero...longest),
            "The time until the cluster recovered. Absent if it did not.")
        list.field("lostWrites", &self.lostWrites, .integer, "The number of acknowledged writes that were lost.")
    }
}
