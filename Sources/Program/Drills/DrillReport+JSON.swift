package import Platform
internal import Resources

extension DrillReport {
    /// How many lost writes the document names; it has their number in any case.
    private static let namedWrites = 1000

    /// The report for programs and for the page. Times are in seconds.
    package var document: Node {
        .mapping([
            "kind": "DrillReport", "version": 1,
            "cluster": .string(self.cluster), "engine": .string(self.engine), "replicas": .int(self.replicas),
            "isCopy": .bool(self.isCopy), "source": .string(self.source),
            "startedAt": .string(self.startedAt.description), "duration": seconds(self.duration),
            "passed": .bool(self.isPassed), "sentence": .string(self.sentence),
            "steps": .sequence(self.steps.map(\.document)),
            "load": self.load.document,
            "marks": .sequence(
                self.marks.map { mark in
                    .mapping(["time": seconds(mark.time), "kind": .string(mark.kind.rawValue), "text": .string(mark.text)])
                }),
            "members": .sequence(self.members.map(\.document)),
            "decisions": .sequence(
                self.decisions.map { decision in
                    .mapping([
                        "time": seconds(decision.time), "reason": .string(decision.reason),
                        "message": .string(decision.message), "warning": .bool(decision.isWarning),
                    ])
                }),
            "lostWrites": .int(self.lostWrites.count),
            "lost": .sequence(
                self.lostWrites.prefix(Self.namedWrites).map { write in
                    .mapping(["key": .string(write.key), "revision": .int(write.revision), "time": seconds(write.time)])
                }),
            "violations": .sequence(self.violations.map { .string($0) }),
            "notes": .sequence((self.notes + self.leftovers).map { .string($0) }),
            "subject": self.subject.map { .string($0) } ?? .null,
        ])
    }
}

extension DrillStepReport {
    fileprivate var document: Node {
        .mapping([
            "scenario": .string(self.scenario.rawValue), "summary": .string(self.summary), "passed": .bool(self.isPassed),
            "start": seconds(self.start), "end": seconds(self.end), "recovery": seconds(self.recovery),
            "withoutWrites": seconds(self.withoutWrites), "withoutReads": seconds(self.withoutReads),
            "slowest": .mapping([
                "before": self.before.document, "during": self.during.document, "after": self.after.document,
            ]),
            "lostWrites": .int(self.lostWrites), "missedEvents": .int(self.missedEvents),
            "revisionsBack": .int(self.revisionsBack),
            "objectives": .sequence(
                self.objectives.map { objective in
                    .mapping([
                        "name": .string(objective.name), "limit": .string(objective.limit),
                        "measured": .string(objective.measured), "passed": .bool(objective.isPassed),
                    ])
                }),
        ])
    }
}

extension SlowestResponses {
    fileprivate var document: Node { .mapping(["write": seconds(self.write), "read": seconds(self.read)]) }
}

extension LoadSeries {
    fileprivate var document: Node {
        .mapping([
            "interval": seconds(self.interval),
            "writes": .sequence(self.writes.map { .int($0) }), "reads": .sequence(self.reads.map { .int($0) }),
            "failures": .sequence(self.failures.map { .int($0) }),
            "slowestWrites": .sequence(self.slowestWrites.map { seconds($0) }),
            "slowestReads": .sequence(self.slowestReads.map { seconds($0) }),
        ])
    }
}

extension MemberTimeline {
    fileprivate var document: Node {
        .mapping([
            "name": .string(self.name),
            "spans": .sequence(
                self.spans.map { span in
                    .mapping(["start": seconds(span.start), "end": seconds(span.end), "state": .string(span.state.rawValue)])
                }),
        ])
    }
}

/// To the tenth of a millisecond.
private func seconds(_ duration: Duration?) -> Node {
    guard let duration else { return Node(.null) }
    return .float(Double(duration.nanoseconds / 100_000) / 10_000)
}
