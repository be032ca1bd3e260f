package import Platform

/// A bad day that is practised on a copy of a cluster: once, or by a schedule.
package struct EtcdDrill: Resource, Hashable, Fielded {
    package static let kind = "EtcdDrill"
    package static let plural = "etcddrills"
    package static let shortName = "ed"

    package var metadata: ObjectMeta
    package var spec: EtcdDrillSpec
    package var status = EtcdDrillStatus()

    package init(metadata: ObjectMeta, spec: EtcdDrillSpec) {
        self.metadata = metadata
        self.spec = spec
    }

    package static var blank: EtcdDrill { EtcdDrill(metadata: .blank, spec: .blank) }

    package mutating func fields(_ list: inout Fields) {
        self.headerFields(&list)
        list.field("spec", &self.spec, .object, "The object's desired state.", .required)
        self.statusField(&list, "The result of the latest run.")
        list.checkRequests(of: self)
    }

    package var document: Node { self.written }
    package init(document: Node, file: String) throws(SpecErrors) { self = try Self.read(stored: document, file: file) }
}

/// What a drill practises, and when.
package struct EtcdDrillSpec: Sendable, Hashable, Fielded {
    /// The cluster's name.
    package var clusterRef: String
    /// What happens, one after the other, under one load.
    package var steps: [DrillScenario]
    /// Cron, five fields; nil for a drill that runs once.
    package var schedule: String?
    /// An IANA zone name; UTC when nil.
    package var timeZone: String?
    package var suspend = false
    package var load = DrillLoad()
    package var objectives = DrillObjectives()
    /// Where the copy runs. Nil for the cluster's runtime if that is pods, and otherwise for local processes.
    package var runtime: DrillRuntime?

    package init(clusterRef: String, steps: [DrillScenario]) {
        self.clusterRef = clusterRef
        self.steps = steps
    }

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

/// Where the members of a drill's copy run.
package enum DrillRuntime: String, Sendable, Hashable, CaseIterable {
    /// As processes of the drill, with a controller of their own.
    case local = "Local"
    /// Where the cluster's members run, as a temporary cluster of the same controller.
    case cluster = "Cluster"
}

extension EtcdCluster {
    /// Marks a drill's temporary copy, which the controller deletes with its data. The value is the copy's own name, so a
    /// cluster that is created from a copy's manifest under another name is not marked.
    package static let drillCopyAnnotation = "quorate.dev/drill-copy"

    package var isDrillCopy: Bool { self.metadata.annotations[Self.drillCopyAnnotation] == self.metadata.name }
}

/// What happens to the cluster.
package enum DrillScenario: String, Sendable, Hashable, CaseIterable {
    case scaleUp = "scale-up"
    case scaleDown = "scale-down"
    case memberLoss = "member-loss"
    case leaderLoss = "leader-loss"
    case diskLoss = "disk-loss"
    case quorumLoss = "quorum-loss"
    case restore
    case fullDisk = "full-disk"
    case slowDisk = "slow-disk"
    case upgrade
    case defragment
    case promotion
}

/// What clients do during a drill.
package struct DrillLoad: Sendable, Hashable, DefaultFielded {
    /// Writes and reads a second, over all clients.
    package var writes = 50
    package var reads = 50
    package var clients = 4

    package init() {}

    package mutating func fields(_ list: inout Fields) {
        list.field("writes", &self.writes, .integer(1...10_000), "Writes per second, across all clients.")
        list.field("reads", &self.reads, .integer(1...10_000), "Reads per second, across all clients.")
        list.field("clients", &self.clients, .integer(1...256), "The number of clients.")
    }
}

/// What a drill must keep to, in each of its steps.
package struct DrillObjectives: Sendable, Hashable, DefaultFielded {
    /// The longest time in which no write, or no read, is answered. When nil: 2 s, or ``recovery`` in steps in which writes
    /// are refused until the cluster has recovered.
    package var unavailable: Duration?
    /// From the fault, or the change of the spec, until all members are ready and nothing is in flight.
    package var recovery: Duration = .seconds(30)
    /// Writes that were acknowledged and are not there afterwards.
    package var lostWrites = 0

    package init() {}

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

/// How far a drill has come.
package enum DrillPhase: String, Sendable, Hashable, CaseIterable {
    case pending = "Pending"
    case running = "Running"
    case passed = "Passed"
    case failed = "Failed"
}

/// What came of a drill.
package struct EtcdDrillStatus: Sendable, Hashable, DefaultFielded {
    package var phase: DrillPhase = .pending
    package var message = ""
    package var startedAt: Timestamp?
    package var completedAt: Timestamp?
    /// The newest scheduled time for which the drill ran.
    package var lastScheduledTime: Timestamp?
    package var nextScheduledTime: Timestamp?
    package var results: [DrillResult] = []
    /// The path of the HTML report.
    package var report: String?
    /// Identifies the spec that the latest run tested. Nil in the results of earlier versions.
    package var specHash: String?
    /// The schedule and time zone from which ``nextScheduledTime`` was last computed.
    package var observedSchedule: String?
    /// The first violations of etcd's guarantees that clients observed.
    package var violations: [String] = []

    package init() {}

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

/// What came of one step.
package struct DrillResult: Sendable, Hashable, Fielded {
    package var scenario: DrillScenario
    package var isPassed: Bool
    /// The longest time in which no write, or no read, was answered.
    package var unavailable: Duration
    /// Nil when the cluster did not recover.
    package var recovery: Duration?
    package var lostWrites: Int
    /// What the step did.
    package var summary: String?

    package init(
        scenario: DrillScenario, isPassed: Bool, unavailable: Duration, recovery: Duration?, lostWrites: Int
    ) {
        self.scenario = scenario
        self.isPassed = isPassed
        self.unavailable = unavailable
        self.recovery = recovery
        self.lostWrites = lostWrites
    }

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
