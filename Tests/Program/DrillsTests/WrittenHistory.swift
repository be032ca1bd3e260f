import Platform
import Resources

@testable import Drills

/// What clients saw of a cluster, written by hand. Times are in milliseconds; each request takes one.
struct WrittenHistory {
    var history = LoadHistory(prefix: LoadPrefix("drill"))
    var remaining = RemainingKeys()
    private(set) var revision: Int64 = 1
    private var writes: Int32 = 0

    init() {
        self.history.watches = [LoadHistory.WatchedKeys(watcher: 0, isAnew: false, start: 2, listed: 0)]
        self.end(at: 0)
    }

    mutating func end(at time: Int) { self.history.end = time * 1_000_000 }

    /// Puts the next value; without a key, to one of its own.
    @discardableResult
    mutating func put(_ shared: LoadKey? = nil, at time: Int) -> LoadKey {
        self.writes += 1
        self.revision += 1
        let value = WriteID(client: 0, number: self.writes)
        let key = shared ?? .own(value)
        let found = self.remaining.rows[key]
        self.note(.put(key, value), found, at: time)
        let row = LoadModel.Row(value, over: found, at: self.revision)
        self.remaining.rows[key] = row
        self.remaining.revision = self.revision
        self.history.watches[self.history.watches.count - 1].events.append((key, row))
        return key
    }

    /// Reads what is there, or what is given.
    mutating func get(_ key: LoadKey, finding row: LoadModel.Row?? = .none, at time: Int) {
        self.note(.get(key), row ?? self.remaining.rows[key], at: time)
    }

    /// Goes back to how a key, or all, were, and skips revisions.
    mutating func goBack(to rows: [LoadKey: LoadModel.Row]) {
        self.remaining.rows = rows
        self.revision += 1_000
        self.remaining.revision = self.revision
    }

    private mutating func note(_ input: LoadModel.Input, _ found: LoadModel.Row?, at time: Int) {
        let output = LoadModel.Output(found: found, revision: self.revision)
        self.history.operations.append(
            LoadHistory.Operation(
                client: 0, input: input, invoked: time * 1_000_000, outcome: .returned(output, at: (time + 1) * 1_000_000)))
        self.end(at: max(time + 1, self.history.end / 1_000_000))
    }

    /// The report of one step.
    func judged(
        _ scenario: DrillScenario = .leaderLoss, from start: Int, recovery: Int? = 100, answers: Bool = true
    ) -> DrillReport {
        var report = DrillReport(
            cluster: "orders", engine: "Native 3.5.21", replicas: 3, isCopy: true, source: "", startedAt: .init(seconds: 0),
            duration: .nanoseconds(self.history.end))
        report.steps = [
            DrillStepReport(
                scenario: scenario, summary: "", start: .milliseconds(start), end: .nanoseconds(self.history.end),
                recovery: recovery.map { .milliseconds($0) })
        ]
        report.judge(self.history, answers ? self.remaining : nil, DrillObjectives())
        return report
    }
}
