import Client
internal import Glibc
import Platform
import Resources
import Runtimes
import TestSupport
import Testing

@testable import ClusterState
@testable import Planning

@Suite("check, the heartbeat and the shipped alerts display the same findings")
struct AlertAgreementTests {
    private static let promtool = Repository.tool("promtool")
    private static var isEnabled: Bool { unsafe getenv("CI") != nil || Self.promtool != nil }
    /// An alert is due within 15 minutes, of which the controller may need two to notice the problem.
    private static let minutes = 12

    private func check(_ input: DecisionInput, maxAge: Duration? = nil, maxVerificationAge: Duration? = nil) -> BackupCheck {
        var check = BackupCheck(now: input.now, maxAge: maxAge, maxVerificationAge: maxVerificationAge)
        check.add(input.cluster, BackupAccount.report(input))
        return check
    }

    @Test("Every kind of finding has a scenario")
    func coverage() {
        let reasons = Set(Problem.all.filter(\.isFinding).map(\.reason))
        let scenarios = Scenario.all()
        #expect(reasons.count > 40 && reasons.symmetricDifference(scenarios.compactMap(\.reason)) == [])
        for scenario in scenarios {
            let found = scenario.input.cluster.status.backup.findings
            let isAsExpected = scenario.reason.map(found.map(\.reason).contains) ?? found.allSatisfy { $0.severity == .info }
            #expect(isAsExpected, "\(scenario.name): \(found)")
        }
    }

    @Test("The heartbeat is sent exactly while check passes")
    func heartbeat() {
        // A passive host sends none, and a request that failed is retried.
        for scenario in Scenario.all() where !scenario.input.cluster.status.isPassive && scenario.reason != "RequestFailed" {
            let (cluster, check) = (scenario.input.cluster, self.check(scenario.input))
            let work = BackgroundWork(cluster, ClusterPaths(cluster), scenario.input.observed)
            #expect((work.heartbeat == nil) == check.hasFailed, "\(scenario.name): \(check.lines)")
        }
    }

    @Test("The flags of check replace the controller's limits")
    func flags() throws {
        let scenarios = Scenario.all()
        let month = Duration.seconds(30 * 86_400)
        let old = try #require(scenarios.first { $0.reason == "BackupTooOld" }).input
        #expect(self.check(old).hasFailed && !self.check(old, maxAge: month).hasFailed)
        let unverified = try #require(scenarios.first { $0.reason == "VerificationOverdue" }).input
        #expect(self.check(unverified).hasFailed && !self.check(unverified, maxVerificationAge: .zero).hasFailed)
        let weekly = try #require(scenarios.first { $0.name == "weekly" }).input
        #expect(!self.check(weekly).hasFailed && self.check(weekly, maxAge: .seconds(86_400)).hasFailed)
    }

    @Test("An alert of a severity fires exactly when check reports that severity", .enabled(if: Self.isEnabled))
    func alerts() throws {
        try self.expectAlerts(
            Scenario.all().map { scenario -> Case in
                let check = self.check(scenario.input)
                let hasWarning = check.document["findings"]?.sequence?.contains { $0["severity"]?.string == "Warning" } == true
                let expected = [
                    ("severity='critical'", check.hasFailed), ("severity='warning'", hasWarning),
                    (scenario.alert.map { "alertname='\($0)'" } ?? "alertname!=''", scenario.alert != nil),
                ]
                return (scenario.name, scenario.input.cluster, expected)
            })
    }

    @Test("Every finding of the catalogue raises an alert of its severity", .enabled(if: Self.isEnabled))
    func catalogue() throws {
        let healthy = Scenario.healthy().cluster
        try self.expectAlerts(
            Problem.all.filter(\.isFinding).map { problem -> Case in
                let expected = [
                    ("severity='critical'", problem.severity.isFailure), ("severity='warning'", problem.severity == .warning),
                ]
                return (problem.reason.rawValue, healthy.having(problem), expected)
            })
    }

    /// A cluster, and for each label matcher whether one of its alerts fires.
    private typealias Case = (name: String, cluster: EtcdCluster, expected: [(String, Bool)])

    private func expectAlerts(_ cases: [Case]) throws {
        var (series, questions): ([Node], [Node]) = ([self.series("quorate_leader", 1)], [])
        for (index, item) in cases.enumerated() {
            var cluster = item.cluster
            cluster.metadata.name = "\(index)-\(item.name)"
            series += self.series(of: cluster)
            questions += item.expected.map { matcher, fires in
                .mapping([
                    "expr": .string("group(ALERTS{alertstate='firing',cluster='\(cluster.metadata.name)',\(matcher)})"),
                    "eval_time": .string("\(Self.minutes)m"),
                    "exp_samples": .sequence(fires ? [.mapping(["labels": "{}", "value": 1])] : []),
                ])
            }
        }
        let test = Node.mapping(["interval": "1m", "input_series": .sequence(series), "promql_expr_test": .sequence(questions)])
        let document = Node.mapping(["rule_files": [.string(Repository.path("manifests/alerts.yaml"))], "tests": [test]])
        let directory = try TemporaryDirectory()
        try RealDisk().replace("\(directory.path)/test.json", with: document.json())
        let promtool = try #require(Self.promtool, "run scripts/setup")
        let output = try Command.runAndWait(promtool, ["test", "rules", "\(directory.path)/test.json"])
        #expect(output.status == 0, "\(output.text)")
    }

    /// What `/metrics` has of a cluster that does not change.
    private func series(of cluster: EtcdCluster) -> [Node] {
        EtcdCluster.metrics.flatMap { row in
            row.samples(cluster).compactMap { sample -> Node? in
                guard case .number(let value) = sample.value else { return nil }
                let labels = zip(row.metric.labels, sample.labels).filter { !$1.isEmpty }.map { "\($0)='\($1)'" }
                return self.series("\(row.metric.name){\(labels.joined(separator: ","))}", value)
            }
        }
    }

    private func series(_ name: String, _ value: Double) -> Node {
        .mapping(["series": .string(name), "values": .string("\(value)+0x\(Self.minutes)")])
    }
}
