package import Platform
package import Resources

/// What a drill measured, and whether it kept to its objectives. Times are since the start of the load.
package struct DrillReport: Sendable, Hashable {
    /// The cluster's name.
    package var cluster: String
    /// `Native 3.5.21`
    package var engine: String
    /// Members when the drill began.
    package var replicas: Int
    /// Whether it ran on a copy, and not on the cluster itself.
    package var isCopy: Bool
    /// Where the copy's data came from, in words.
    package var source: String
    package var startedAt: Timestamp
    package var duration: Duration
    package var steps: [DrillStepReport] = []
    package var load = LoadSeries()
    var marks: [DrillMark] = []
    package var members: [MemberTimeline] = []
    package var decisions: [DrillDecision] = []
    /// Acknowledged writes that are not there, in the order in which they were acknowledged.
    package var lostWrites: [LostWrite] = []
    /// What the checkers of histories refuse: reads that are not linearizable, events that did not come.
    package var violations: [String] = []
    /// Where the drill differs from the cluster's spec, and anything else that its reader should know.
    package var notes: [String] = []
    /// Which data the copy had, as the end of the verdict: `on an empty copy`. Nil for a live drill.
    package var subject: String?
    /// What the drill created and could not remove, in sentences.
    package var leftovers: [String] = []

    package init(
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

    package var isPassed: Bool {
        !self.steps.isEmpty && self.steps.allSatisfy(\.isPassed) && self.violations.isEmpty
    }
}

extension DrillReport {
    /// The verdict in a sentence.
    package var sentence: String {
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
package struct DrillStepReport: Sendable, Hashable {
    package var scenario: DrillScenario
    /// What was done, in a sentence: `The spec goes from 3 to 5 members.`
    package var summary: String
    /// When the fault, or the change of the spec, began.
    package var start: Duration
    /// When the step was over: what comes then belongs to the next.
    package var end: Duration
    /// Since `start`, until all members were ready and nothing was in flight; nil when that did not come.
    package var recovery: Duration?
    /// The longest time in which no write was answered, and no read.
    package var withoutWrites: Duration = .zero
    package var withoutReads: Duration = .zero
    /// Before the fault, from it until the cluster had recovered, and after.
    package var before = SlowestResponses()
    package var during = SlowestResponses()
    package var after = SlowestResponses()
    package var lostWrites = 0
    /// Events that a watch did not deliver.
    var missedEvents = 0
    /// Answers with a revision lower than one that had been answered before.
    var revisionsBack = 0
    package var objectives: [ObjectiveResult] = []

    package init(scenario: DrillScenario, summary: String, start: Duration, end: Duration, recovery: Duration?) {
        self.scenario = scenario
        self.summary = summary
        self.start = start
        self.end = end
        self.recovery = recovery
    }

    package var isPassed: Bool { self.objectives.allSatisfy(\.isPassed) }
}

/// The highest latencies in an interval; nil if there was no response.
package struct SlowestResponses: Sendable, Hashable {
    package var write: Duration?
    package var read: Duration?

    package init(write: Duration? = nil, read: Duration? = nil) {
        self.write = write
        self.read = read
    }
}

/// One objective, and what was measured.
package struct ObjectiveResult: Sendable, Hashable {
    /// `unavailable`, `recovery` or `lostWrites`, as in the spec.
    package var name: String
    /// `2s`, `0`
    package var limit: String
    /// `0.31s`, `3`, `not recovered`
    package var measured: String
    package var isPassed: Bool

    package init(name: String, limit: String, measured: String, isPassed: Bool) {
        self.name = name
        self.limit = limit
        self.measured = measured
        self.isPassed = isPassed
    }
}

/// Answers over time, in equal intervals from the start.
package struct LoadSeries: Sendable, Hashable {
    package var interval: Duration = .milliseconds(100)
    /// How many were answered in each interval.
    package var writes: [Int] = []
    package var reads: [Int] = []
    /// How many failed or timed out.
    package var failures: [Int] = []
    /// The slowest of those answered in each; zero where there was none.
    var slowestWrites: [Duration] = []
    var slowestReads: [Duration] = []

    package init() {}
}

/// Something that happened at one moment.
package struct DrillMark: Sendable, Hashable {
    package enum Kind: String, Sendable, Hashable {
        /// What the drill did to the cluster.
        case fault
        /// What an operator would have done: a changed spec, an approval.
        case change
        case recovered
        /// Anything else.
        case note
    }

    package var time: Duration
    package var kind: Kind
    package var text: String

    package init(time: Duration, kind: Kind, text: String) {
        self.time = time
        self.kind = kind
        self.text = text
    }
}

/// What one member was, over time.
package struct MemberTimeline: Sendable, Hashable {
    package enum State: String, Sendable, Hashable {
        case leader, follower, learner
        /// It runs and does not know a leader.
        case leaderless
        /// It does not answer.
        case down
    }

    package struct Span: Sendable, Hashable {
        package var start: Duration
        package var end: Duration
        package var state: State

        package init(start: Duration, end: Duration, state: State) {
            self.start = start
            self.end = end
            self.state = state
        }
    }

    package var name: String
    /// In the order of time. There is none where the member is not part of the cluster.
    package var spans: [Span]

    package init(name: String, spans: [Span]) {
        self.name = name
        self.spans = spans
    }
}

/// What the controller did, or saw, and why.
package struct DrillDecision: Sendable, Hashable {
    package var time: Duration
    /// `MemberAdded`
    package var reason: String
    package var message: String
    package var isWarning: Bool

    package init(time: Duration, reason: String, message: String, isWarning: Bool) {
        self.time = time
        self.reason = reason
        self.message = message
        self.isWarning = isWarning
    }
}

/// A write that was acknowledged and is not there.
package struct LostWrite: Sendable, Hashable {
    package var key: String
    /// The revision that it was acknowledged with.
    package var revision: Int64
    /// When it was acknowledged.
    package var time: Duration

    package init(key: String, revision: Int64, time: Duration) {
        self.key = key
        self.revision = revision
        self.time = time
    }
}
