package import Drills
internal import Platform
internal import Resources

/// A drill on the terminal: what happens, as it happens, and what came of it.
package enum DrillView {
    package static func scenarios() -> [String] {
        DrillScenario.allCases.flatMap { scenario in
            let otherwise = scenario == .scaleDown ? "  With --live, only after scale-up." : ""
            let live = scenario.isSafeLive ? "  Also with --live." : otherwise
            return ["\(scenario.rawValue)", "  \(scenario.explanation)\(live)"]
        }
    }

    /// ` 12.3s  orders-1, which leads, is killed.`
    package static func line(_ mark: DrillMark) -> String {
        let tenths = mark.time.nanoseconds / 100_000_000
        let time = "\(tenths / 10).\(tenths % 10)s"
        return String(repeating: " ", count: max(0, 7 - time.count)) + "\(time)  \(mark.text)\n"
    }

    /// The measurements of each step. The last line is the verdict.
    package static func result(_ report: DrillReport, style: Style) -> [String] {
        var lines = [""]
        for step in report.steps {
            lines += [style.paint(step.scenario.rawValue, .bold) + "  \(step.summary)"]
            lines += self.objectives(step).lines(style: style, indent: 2)
            lines += [""] + self.slowest(step).lines(style: style, indent: 2) + [""]
        }
        if !report.lostWrites.isEmpty {
            lines.append(style.paint("\(Human.count(report.lostWrites.count, "acknowledged write")) lost:", .red))
            lines += report.lostWrites.prefix(10).map { "  \($0.key), revision \($0.revision), at \(Self.seconds($0.time))" }
            if report.lostWrites.count > 10 {
                lines.append("  and \(report.lostWrites.count - 10) more, listed in the report")
            }
            lines.append("")
        }
        if !report.violations.isEmpty {
            lines +=
                [style.paint("The clients observed a violation of etcd's guarantees:", .red)]
                + report.violations.map { "  \($0)" } + [""]
        }
        let failures = report.load.failures.reduce(0, +)
        if failures > 0 {
            let total = failures + report.load.writes.reduce(0, +) + report.load.reads.reduce(0, +)
            lines += ["\(failures) of \(total) requests failed or timed out. The report shows when.", ""]
        }
        let notes = report.notes + report.leftovers.map { style.paint($0, .red) }
        lines += notes.isEmpty ? [] : notes + [""]
        let verdict = report.isPassed ? style.paint("Passed", .green) : style.paint("Failed", .red)
        return lines + ["\(verdict) in \(Self.seconds(report.duration))\(report.subject.map { ", \($0)" } ?? "")."]
    }

    private static func objectives(_ step: DrillStepReport) -> TextTable {
        TextTable(
            header: ["OBJECTIVE", "LIMIT", "MEASURED", ""],
            rows: step.objectives.map { objective in
                [
                    .init(objective.name), .init(objective.limit), .init(objective.measured),
                    objective.isPassed ? .init("ok", .green) : .init("missed", .red),
                ]
            })
    }

    private static func slowest(_ step: DrillStepReport) -> TextTable {
        func cell(_ duration: Duration?) -> TextTable.Cell { .init(duration.map(Self.seconds) ?? "-") }
        return TextTable(
            header: ["MAX LATENCY", "BEFORE", "DURING", "AFTER"],
            rows: [
                [.init("write"), cell(step.before.write), cell(step.during.write), cell(step.after.write)],
                [.init("read"), cell(step.before.read), cell(step.during.read), cell(step.after.read)],
            ])
    }

    /// `0.042s` below a second, `12.3s` above. Below 10 ms, `3ms`.
    static func seconds(_ duration: Duration) -> String {
        let milliseconds = max(0, duration.nanoseconds / 1_000_000)
        if milliseconds < 10 { return "\(milliseconds)ms" }
        if milliseconds < 1000 { return "0.\(String(milliseconds + 1000).dropFirst())s" }
        return "\(milliseconds / 1000).\(milliseconds % 1000 / 100)s"
    }
}
