public import Platform

/// A bad day that is practised on a copy of a cluster: once, or by a schedule.
public struct EtcdDrill: Resource, Hashable {
    public static let kind = "EtcdDrill"
    public static let plural = "etcddrills"
    public static let shortName = "ed"

    public var metadata: ObjectMeta
    public var spec: EtcdDrillSpec
    public var status = EtcdDrillStatus()

    public init(metadata: ObjectMeta, spec: EtcdDrillSpec) {
        self.metadata = metadata
        self.spec = spec
    }
}

/// What a drill practises, and when.
public struct EtcdDrillSpec: Sendable, Hashable {
    /// The cluster's name.
    public var clusterRef: String
    /// What happens, one after the other, under one load.
    public var steps: [DrillScenario]
    /// Cron, five fields; nil for a drill that runs once.
    public var schedule: String?
    /// An IANA zone name; UTC when nil.
    public var timeZone: String?
    public var suspend = false
    public var load = DrillLoad()
    public var objectives = DrillObjectives()
    /// Where the copy runs. Nil for the cluster's runtime if that is pods, and otherwise for local processes.
    package var runtime: DrillRuntime?

    public init(clusterRef: String, steps: [DrillScenario]) {
        self.clusterRef = clusterRef
        self.steps = steps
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
public enum DrillScenario: String, Sendable, Hashable, CaseIterable {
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
public struct DrillLoad: Sendable, Hashable {
    /// Writes and reads a second, over all clients.
    public var writes = 50
    public var reads = 50
    public var clients = 4

    public init() {}
}

/// What a drill must keep to, in each of its steps.
public struct DrillObjectives: Sendable, Hashable {
    /// The longest time in which no write, or no read, is answered. When nil: 2 s, or ``recovery`` in steps in which writes
    /// are refused until the cluster has recovered.
    public var unavailable: Duration?
    /// From the fault, or the change of the spec, until all members are ready and nothing is in flight.
    public var recovery: Duration = .seconds(30)
    /// Writes that were acknowledged and are not there afterwards.
    public var lostWrites = 0

    public init() {}
}

/// How far a drill has come.
public enum DrillPhase: String, Sendable, Hashable, CaseIterable {
    case pending = "Pending"
    case running = "Running"
    case passed = "Passed"
    case failed = "Failed"
}

/// What came of a drill.
public struct EtcdDrillStatus: Sendable, Hashable {
    public var phase: DrillPhase = .pending
    public var message = ""
    public var startedAt: Timestamp?
    public var completedAt: Timestamp?
    /// The newest scheduled time for which the drill ran.
    public var lastScheduledTime: Timestamp?
    public var nextScheduledTime: Timestamp?
    public var results: [DrillResult] = []
    /// The path of the HTML report.
    public var report: String?
    /// Identifies the spec that the latest run tested. Nil in the results of earlier versions.
    package var specHash: String?
    /// The schedule and time zone from which ``nextScheduledTime`` was last computed.
    package var observedSchedule: String?
    /// The first violations of etcd's guarantees that clients observed.
    package var violations: [String] = []

    public init() {}
}

/// What came of one step.
public struct DrillResult: Sendable, Hashable {
    public var scenario: DrillScenario
    public var isPassed: Bool
    /// The longest time in which no write, or no read, was answered.
    public var unavailable: Duration
    /// Nil when the cluster did not recover.
    public var recovery: Duration?
    public var lostWrites: Int
    /// What the step did.
    package var summary: String?

    public init(
        scenario: DrillScenario, isPassed: Bool, unavailable: Duration, recovery: Duration?, lostWrites: Int
    ) {
        self.scenario = scenario
        self.isPassed = isPassed
        self.unavailable = unavailable
        self.recovery = recovery
        self.lostWrites = lostWrites
    }
}
