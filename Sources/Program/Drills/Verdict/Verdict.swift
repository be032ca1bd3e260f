internal import Platform
internal import Resources

extension DrillReport {
    /// How many violations are told.
    private static let toldViolations = 20

    /// Fills in what follows from what the clients saw. The steps must be there, with their times.
    /// - Parameter remaining: What the cluster holds when the load is over; nil when it does not answer.
    mutating func judge(_ history: LoadHistory, _ remaining: RemainingKeys?, _ objectives: DrillObjectives) {
        self.load = LoadSeries(history)
        let responses = ResponseTimes(history)
        for index in self.steps.indices {
            let begin = index == 0 ? .zero : self.steps[index - 1].end
            self.steps[index].measure(history, responses, from: begin)
        }
        let missing = remaining.map { MissingWrites(history, $0) }
        for write in missing?.lost ?? [] {
            let key = history.prefix.name(write.key)
            self.lostWrites.append(LostWrite(key: key, revision: write.revision, time: .nanoseconds(write.acknowledged)))
            self.change(at: write.noticed) { $0.lostWrites += 1 }
        }
        self.check(history, remaining, missing)
        if remaining == nil {
            self.violations.insert("The cluster did not respond at the end, so it is unknown which writes were lost.", at: 0)
        }
        if self.violations.count > Self.toldViolations {
            let rest = self.violations.count - Self.toldViolations
            self.violations = self.violations.prefix(Self.toldViolations) + ["And \(rest) more."]
        }
        for index in self.steps.indices { self.steps[index].compare(objectives, isLossKnown: remaining != nil) }
    }

    /// Changes the step to which a moment belongs: the first that was not over, else the last.
    mutating func change(at time: Int, _ body: (inout DrillStepReport) -> Void) {
        guard !self.steps.isEmpty else { return }
        let index = self.steps.firstIndex { .nanoseconds(time) < $0.end } ?? self.steps.count - 1
        body(&self.steps[index])
    }
}

extension DrillStepReport {
    /// The longest time without an answer, where nobody says otherwise.
    private static let unavailable = Duration.seconds(2)

    /// Holds what was measured against the objectives.
    fileprivate mutating func compare(_ objectives: DrillObjectives, isLossKnown: Bool) {
        let unavailable = max(self.withoutWrites, self.withoutReads)
        let longest = objectives.unavailable ?? (self.scenario.refusesWrites ? objectives.recovery : Self.unavailable)
        self.objectives = [
            ObjectiveResult(
                name: "unavailable", limit: longest.inWords, measured: unavailable.inWords, isPassed: unavailable <= longest),
            ObjectiveResult(
                name: "recovery", limit: objectives.recovery.inWords, measured: self.recovery?.inWords ?? "not recovered",
                isPassed: self.recovery.map { $0 <= objectives.recovery } ?? false),
            ObjectiveResult(
                name: "lostWrites", limit: "\(objectives.lostWrites)",
                measured: isLossKnown ? "\(self.lostWrites)" : "unknown",
                isPassed: isLossKnown && self.lostWrites <= objectives.lostWrites),
        ]
    }
}

extension Duration {
    /// `0.31s`, `12s`: to the hundredth of a second.
    var inWords: String {
        let hundredths = (self.nanoseconds + 5_000_000) / 10_000_000
        let (whole, part) = hundredths.quotientAndRemainder(dividingBy: 100)
        guard part > 0 else { return "\(whole)s" }
        return part % 10 == 0 ? "\(whole).\(part / 10)s" : "\(whole).\(part < 10 ? "0" : "")\(part)s"
    }
}
