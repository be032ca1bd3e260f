internal import Glibc
import Platform
import Resources
import Runtimes
import TestSupport
import Testing

@testable import ClusterState
@testable import Planning

/// Generates the table of `docs/reference/conditions.md` from the catalogue of problems, `ConditionKind` and the shipped alert
/// rules. The catalogue has no healthy values, so the Meaning of a condition is written in the page, and is kept.
@Suite struct ConditionReferenceTests {
    private static let header = "| Name | Kind | Meaning | Alert and runbook |\n| --- | --- | --- | --- |\n"

    private struct Row {
        let name: String
        let kind: String
        /// What follows the kind, such as the severity.
        var details: [String] = []
        /// Nil if it is written in the page.
        var meaning: String?
        /// A sentence that stands in for the meaning until one is written.
        var draft: String?
        var links: [String]
    }

    /// A rule of `manifests/alerts.yaml`, which `ManifestFileTests` generates from the module `Monitoring`.
    private struct Rule {
        let name: String
        let expression: String
        let summary: String
        /// Such as `warning after 10m`.
        let firing: String
        /// The `runbook_url`, relative to the page.
        let runbook: String

        init(_ node: Node) throws {
            let severity = try #require(node["labels"]?["severity"]?.string)
            let delay = node["for"]?.string.map { "after \($0)" } ?? "at once"
            let source = node["labels"]?["source"]?.string == "members" ? " from member metrics" : ""
            let summary = try #require(node["annotations"]?["summary"]?.string)
            let url = try #require(node["annotations"]?["runbook_url"]?.string)
            self.name = try #require(node["alert"]?.string)
            self.expression = try #require(node["expr"]?.string)
            self.summary = summary.firstRange(of: "}}: ").map { String(summary[$0.upperBound...]) } ?? summary
            self.firing = "\(severity) \(delay)\(source)"
            self.runbook = url.replacing("docs/", with: "../")
        }

        /// Whether the condition raises the alert. Those that an expression names later only suppress it.
        func isRaised(by kind: ConditionKind) -> Bool {
            guard let first = self.expression.firstRange(of: "quorate_") else { return false }
            return self.expression[first.lowerBound...].hasPrefix("quorate_cluster_condition{type='\(kind)'")
        }
    }

    /// A finding, and the alert that its scenario shows to fire.
    private typealias Occurrence = (finding: BackupFinding, alert: String?)

    private let rules: [Rule]
    private let occurrences: [Occurrence]

    init() throws {
        let text = TemporaryDirectory.readText(Repository.path("manifests/alerts.yaml"))
        let groups = try #require(Node.read(yaml: Array(text.utf8)).first?.root?["groups"]?.sequence)
        self.rules = try groups.flatMap { $0["rules"]?.sequence ?? [] }.map { try Rule($0) }
        self.occurrences = Scenario.all().flatMap { scenario in
            scenario.input.cluster.status.backup.findings.map { finding -> Occurrence in
                (finding, finding.reason == scenario.reason ? scenario.alert : nil)
            }
        }
    }

    /// With `UPDATE=1` the page is written.
    @Test func theTableIsGenerated() throws {
        let path = Repository.path("docs/reference/conditions.md")
        let page = TemporaryDirectory.readText(path)
        let header = try #require(page.firstRange(of: Self.header))
        let rest = page[header.upperBound...].split(separator: "\n", omittingEmptySubsequences: false)
        let written = rest.prefix { $0.hasPrefix("|") }.map { $0.split(separator: " | ", omittingEmptySubsequences: false) }
        let rows = (self.conditions + self.problems + self.findings + self.alerts).sorted {
            ($0.name.lowercased(), $0.kind, $0.details.joined()) < ($1.name.lowercased(), $1.kind, $1.details.joined())
        }
        var lines: [String] = []
        for row in rows {
            let cells = written.first { $0.count > 2 && $0[0] == "| `\(row.name)`" && $0[1].hasPrefix(row.kind) }
            let meaning = row.meaning ?? cells.map { String($0[2]) } ?? row.draft.map { String($0.dropLast()) } ?? ""
            #expect(!meaning.isEmpty, "write the Meaning of \(row.name) (\(row.kind)) in docs/reference/conditions.md")
            let kind = row.details.isEmpty ? row.kind : "\(row.kind): \(row.details.joined(separator: "; "))"
            let links = row.links.isEmpty ? "None" : row.links.joined(separator: ", ")
            lines.append("| `\(row.name)` | \(kind) | \(meaning) | \(links) |")
        }
        lines += rest.dropFirst(written.count).map { String($0) }
        let generated = String(page[..<header.upperBound]) + lines.joined(separator: "\n")
        if unsafe getenv("UPDATE") != nil { try RealDisk().replace(path, with: Array(generated.utf8)) }
        let isCurrent = generated == page
        #expect(isCurrent, "run again with UPDATE=1")
    }

    private var conditions: [Row] {
        ConditionKind.allCases.map { kind in
            let direct = self.rules.filter { $0.isRaised(by: kind) }.map(\.name)
            let ofFindings = self.occurrences.filter { $0.finding.conditionKind == kind }.compactMap { $0.alert }
            return Row(
                name: kind.rawValue, kind: "Condition", draft: Problem.all.first { $0.display?.condition == kind }?.meaning,
                links: self.links(to: direct + ofFindings))
        }
    }

    private var problems: [Row] {
        Problem.all.filter { !$0.isFinding }.map { problem in
            Row(
                name: problem.display?.title ?? "", kind: "Problem", details: Self.details(of: [problem]),
                meaning: String(problem.meaning.dropLast()), links: self.links(to: problem.alert.map { [$0.name] } ?? []))
        }
    }

    /// The entries with one reason share their row and their meaning.
    private var findings: [Row] {
        Dictionary(grouping: Problem.all.filter(\.isFinding), by: \.reason).map { reason, problems in
            let alerts = self.occurrences.filter { $0.finding.reason == reason }.compactMap { $0.alert }
            let titles = Set(problems.compactMap { $0.display?.title }).sorted().map { "`\($0)`" }
            let shown = titles.isEmpty ? [] : ["shown as \(titles.joined(separator: " or "))"]
            return Row(
                name: reason.rawValue, kind: "Finding", details: Self.details(of: problems) + shown,
                meaning: String(problems[0].meaning.dropLast()), links: self.links(to: alerts))
        }
    }

    /// Each severity that the problems have, with the conditions that display it.
    private static func details(of problems: [Problem]) -> [String] {
        Severity.allCases.compactMap { severity -> String? in
            let found = problems.filter { $0.severity == severity }
            let conditions = Set(found.compactMap { $0.display?.condition.rawValue }).sorted()
            let names = conditions.map { "`\($0)`" }.joined(separator: ", ")
            return found.isEmpty ? nil : names.isEmpty ? severity.rawValue : "\(severity.rawValue) in \(names)"
        }
    }

    /// An alert's Meaning is its summary, unless that is a template.
    private var alerts: [Row] {
        Dictionary(grouping: self.rules, by: \.name).map { name, rules in
            let first = rules[0]
            return Row(
                name: name, kind: "Alert", details: rules.map(\.firing),
                meaning: first.summary.contains("{{") ? nil : String(first.summary.dropLast()),
                links: ["[Runbook](\(first.runbook))"])
        }
    }

    /// The names of the alerts, each linked to its runbook.
    private func links(to alerts: [String]) -> [String] {
        Set(alerts).sorted().compactMap { name in self.rules.first { $0.name == name }.map { "[`\(name)`](\($0.runbook))" } }
    }
}
