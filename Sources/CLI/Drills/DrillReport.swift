public import Platform
public import Resources

/// What a drill measured, and whether it kept to its objectives. Times are since the start of the load.
public struct DrillReport: Sendable, Hashable {
    /// The cluster's name.
    public var cluster: String
    /// `Native 3.5.21`
    public var engine: String
    /// Members when the drill began.
    public var replicas: Int
    /// Whether it ran on a copy, and not on the cluster itself.
    public var isCopy: Bool
    /// Where the copy's data came from, in words.
    public var source: String
    public var startedAt: Timestamp
    public var duration: Duration
    public var steps: [DrillStepReport] = []
    public var load = LoadSeries()
    public var marks: [DrillMark] = []
    public var members: [MemberTimeline] = []
    public var decisions: [DrillDecision] = []
    /// Acknowledged writes that are not there, in the order in which they were acknowledged.
    public var lostWrites: [LostWrite] = []
    /// What the checkers of histories refuse: reads that are not linearizable, events that did not come.
    public var violations: [String] = []
    /// Where the drill differs from the cluster's spec, and anything else that its reader should know.
    public var notes: [String] = []
    /// Which data the copy had, as the end of the verdict: `on an empty copy`. Nil for a live drill.
    package var subject: String?
    /// What the drill created and could not remove, in sentences.
    package var leftovers: [String] = []

    public init(
        cluster: String, engine: String, replicas: Int, isCopy: Bool, source: String, startedAt: Timestamp, duration: Duration
    ) {
        self.cluster = cluster
        self.engine = engine
        self.replicas = replicas
        self.isCopy = isCopy
        self.source = source
        self.startedAt = startedAt
        self.duration = duration
    }

    public var isPassed: Bool {
        !self.steps.isEmpty && self.steps.allSatisfy(\.isPassed) && self.violations.isEmpty
    }
}

extension DrillReport {
    /// The verdict in a sentence.
    public var sentence: String {
        let missed = self.steps.flatMap { step in
            step.objectives.filter { !$0.isPassed }
                .map { "\(step.scenario.rawValue): \($0.name) is \($0.measured), and the limit is \($0.limit)" }
        }
        let strange = self.violations.isEmpty ? [] : ["clients observed a violation of etcd's guarantees"]
        let reasons = missed + strange
        let subject = self.subject.map { " \($0)" } ?? ""
        let verdict =
            !reasons.isEmpty
            ? "Failed\(subject): \(reasons.joined(separator: "; "))."
            : self.steps.isEmpty ? "No step was run." : "Passed\(subject): every step met its objectives."
        return ([verdict] + self.leftovers).joined(separator: " ")
    }
}

/// One step of a drill.
public struct DrillStepReport: Sendable, Hashable {
    public var scenario: DrillScenario
    /// What was done, in a sentence: `The spec goes from 3 to 5 members.`
    public var summary: String
    /// When the fault, or the change of the spec, began.
    public var start: Duration
    /// When the step was over: what comes then belongs to the next.
    public var end: Duration
    /// Since `start`, until all members were ready and nothing was in flight; nil when that did not come.
    public var recovery: Duration?
    /// The longest time in which no write was answered, and no read.
    public var withoutWrites: Duration = .zero
    public var withoutReads: Duration = .zero
    /// Before the fault, from it until the cluster had recovered, and after.
    public var before = SlowestResponses()
    public var during = SlowestResponses()
    public var after = SlowestResponses()
    public var lostWrites = 0
    /// Events that a watch did not deliver.
    public var missedEvents = 0
    /// Answers with a revision lower than one that had been answered before.
    public var revisionsBack = 0
    public var objectives: [ObjectiveResult] = []

    public init(scenario: DrillScenario, summary: String, start: Duration, end: Duration, recovery: Duration?) {
        self.scenario = scenario
        self.summary = summary
        self.start = start
        self.end = end
        self.recovery = recovery
    }

    public var isPassed: Bool { self.objectives.allSatisfy(\.isPassed) }
}

/// The highest latencies in an interval; nil if there was no response.
public struct SlowestResponses: Sendable, Hashable {
    public var write: Duration?
    public var read: Duration?

    public init(write: Duration? = nil, read: Duration? = nil) {
        self.write = write
        self.read = read
    }
}

/// One objective, and what was measured.
public struct ObjectiveResult: Sendable, Hashable {
    /// `unavailable`, `recovery` or `lostWrites`, as in the spec.
    public var name: String
    /// `2s`, `0`
    public var limit: String
    /// `0.31s`, `3`, `not recovered`
    public var measured: String
    public var isPassed: Bool

    public init(name: String, limit: String, measured: String, isPassed: Bool) {
        self.name = name
        self.limit = limit
        self.measured = measured
        self.isPassed = isPassed
    }
}

/// Answers over time, in equal intervals from the start.
public struct LoadSeries: Sendable, Hashable {
    public var interval: Duration = .milliseconds(100)
    /// How many were answered in each interval.
    public var writes: [Int] = []
    public var reads: [Int] = []
    /// How many failed or timed out.
    public var failures: [Int] = []
    /// The slowest of those answered in each; zero where there was none.
    public var slowestWrites: [Duration] = []
    public var slowestReads: [Duration] = []

    public init() {}
}

/// Something that happened at one moment.
public struct DrillMark: Sendable, Hashable {
    public enum Kind: String, Sendable, Hashable {
        /// What the drill did to the cluster.
        case fault
        /// What an operator would have done: a changed spec, an approval.
        case change
        case recovered
        /// Anything else.
        case note
    }

    public var time: Duration
    public var kind: Kind
    public var text: String

    public init(time: Duration, kind: Kind, text: String) {
        self.time = time
        self.kind = kind
        self.text = text
    }
}

/// What one member was, over time.
public struct MemberTimeline: Sendable, Hashable {
    public enum State: String, Sendable, Hashable {
        case leader, follower, learner
        /// It runs and does not know a leader.
        case leaderless
        /// It does not answer.
        case down
    }

    public struct Span: Sendable, Hashable {
        public var start: Duration
        public var end: Duration
        public var state: State

        public init(start: Duration, end: Duration, state: State) {
            self.start = start
            self.end = end
            self.state = state
        }
    }

    public var name: String
    /// In the order of time. There is none where the member is not part of the cluster.
    public var spans: [Span]

    public init(name: String, spans: [Span]) {
        self.name = name
        self.spans = spans
    }
}

/// What the controller did, or saw, and why.
public struct DrillDecision: Sendable, Hashable {
    public var time: Duration
    /// `MemberAdded`
    public var reason: String
    public var message: String
    public var isWarning: Bool

    public init(time: Duration, reason: String, message: String, isWarning: Bool) {
        self.time = time
        self.reason = reason
        self.message = message
        self.isWarning = isWarning
    }
}

/// A write that was acknowledged and is not there.
public struct LostWrite: Sendable, Hashable {
    public var key: String
    /// The revision that it was acknowledged with.
    public var revision: Int64
    /// When it was acknowledged.
    public var time: Duration

    public init(key: String, revision: Int64, time: Duration) {
        self.key = key
        self.revision = revision
        self.time = time
    }
}
