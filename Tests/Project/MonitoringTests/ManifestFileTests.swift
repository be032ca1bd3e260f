internal import ClusterState
internal import Glibc
import Planning
import Platform
import Resources
import TestSupport
import Testing

/// The files that Prometheus and Grafana are given.
@Suite struct ManifestFileTests {
    /// With `UPDATE=1` in the environment the files are written instead.
    @Test(arguments: MonitoringFiles.all) func filesAreInStep(file: MonitoringFiles.File) throws {
        let path = Repository.path("manifests/\(file.name)")
        if unsafe getenv("UPDATE") != nil { try Repository.write(file.text, to: path) }
        #expect(TemporaryDirectory.readText(path) == file.text, "run again with UPDATE=1")
    }

    /// The troubleshooting guide has a section for each alert, and names it. Rules of earlier versions link to all of them.
    @Test(arguments: Alert.ofClusters + Alert.ofMembers + Alert.ofRequests) func alertsAreExplained(alert: Alert) {
        let page = TemporaryDirectory.readText(Repository.path("docs/guides/troubleshooting.md"))
        #expect(page.split(separator: "\n").contains("## \(alert.part)"))
        #expect(page.contains("`\(alert.name)`"))
        #expect(alert.summary.hasSuffix(".") && alert.advice.hasSuffix("."))
    }

    @Test(arguments: Alert.ofClusters + Alert.ofMembers + Alert.ofRequests) func linksResolve(alert: Alert) {
        let parts = alert.link.split(separator: "#").map { String($0) }
        let headings = TemporaryDirectory.readText(Repository.path(parts[0])).split(separator: "\n").filter {
            $0.hasPrefix("#")
        }
        let anchors = headings.map { $0.drop { $0 == "#" || $0 == " " }.lowercased().replacing(" ", with: "-") }
        #expect(!anchors.isEmpty, "\(parts[0]) does not exist")
        #expect(parts.dropFirst().allSatisfy { anchors.contains($0) }, "\(alert.link)")
    }

    @Test func emergenciesLinkToTheirRunbooks() {
        let alerts = (Alert.ofClusters + Alert.ofMembers).filter { $0.link.hasPrefix("docs/emergency/") }
        let ofClusters = [
            "QuorateNotActing", "QuorateClusterAbsent", "EtcdQuorumLost", "EtcdTwoClusters", "EtcdRestoreIncomplete",
        ]
        #expect(alerts.map(\.name) == ofClusters + ["EtcdQuorumLost"])
    }

    @Test func theGuideCountsTheRules() {
        let guide = TemporaryDirectory.readText(Repository.path("docs/guides/monitoring.md"))
        let count = (Alert.ofClusters + Alert.ofMembers + Alert.ofRequests).count
        #expect(guide.contains("SUCCESS: \(count) rules found"))
    }

    @Test func everyTroubleHasAnAlert() {
        #expect(TroubleKind.all.allSatisfy { kind in Alert.ofClusters.contains { $0.part == kind.type } })
        #expect(Set(Alert.ofClusters.map { [$0.name, $0.severity.alertLabel] }).count == Alert.ofClusters.count)
        // The others of these only add to them.
        #expect(Alert.ofMembers.allSatisfy { alert in Alert.ofClusters.contains { $0.name == alert.name } })
    }

    /// `AlertAgreementTests` shows the same of the findings.
    @Test func everyProblemOfAConditionRaisesItsAlert() throws {
        for problem in Problem.all where problem.alert != nil {
            let display = try #require(problem.display)
            let alert = try #require(Alert.ofClusters.first { $0.name == problem.alert?.name }, "\(problem.meaning)")
            #expect(alert.expression.contains("type='\(display.condition)',status='\(display.status.rawValue.lowercased())'"))
            #expect(alert.severity.isFailure || !problem.severity.isFailure, "\(alert.name)")
        }
        // The metric of conditions has no reason by which a rule could tell most of these from a healthy cluster.
        let silent = Problem.all.filter { !$0.isFinding && $0.alert == nil }.compactMap(\.display?.condition)
        #expect(Set(silent) == [.available, .statusStored, .synced, .allMembersUpdated])
    }

    /// Grafana shows what lies above each other as one heap.
    @Test func panelsDoNotOverlap() throws {
        let panels = try Dashboard.panels()
        #expect(Set(panels.compactMap { $0["id"]?.int }).count == panels.count)
        var taken: Set<[Int128]> = []
        for panel in panels {
            let place = try #require(panel["gridPos"])
            let (x, y) = (try #require(place["x"]?.int), try #require(place["y"]?.int))
            let (width, height) = (try #require(place["w"]?.int), try #require(place["h"]?.int))
            #expect(x + width <= 24)
            for column in x..<(x + width) {
                for line in y..<(y + height) {
                    #expect(taken.insert([column, line]).inserted, "\(panel["title"]?.string ?? "")")
                }
            }
        }
    }

    /// Whatever is asked for of the controller's metrics is one of them, and the manual has all.
    @Test func metricsAreThere() throws {
        let queries = try Dashboard.queries() + (Alert.ofClusters + Alert.ofMembers + Alert.ofRequests).map(\.expression)
        let words = queries.flatMap { $0.split { !$0.isLetter && !$0.isNumber && $0 != "_" } }
        // A histogram is asked for by its buckets.
        let known = Metric.all.map { $0.kind == .histogram ? "\($0.name)_bucket" : $0.name }
        let asked = Set(words.map { String($0) }.filter { $0.hasPrefix("quorate_") })
        #expect(asked.count > 20)
        #expect(asked.subtracting(known).sorted() == [])
        let manual = TemporaryDirectory.readText(Repository.path("docs/reference/monitoring.md"))
        #expect(Metric.all.map(\.name).filter { !manual.contains("`\($0)`") } == [])
    }
}

/// Prometheus understands them as they are meant.
@Suite(.enabled(if: Promtool.isEnabled)) struct PromtoolTests {
    private static let hostCases = Repository.path("Tests/Project/MonitoringTests/Rules/hosts.yaml")

    /// Each alert comes where its trouble is, and no other with it.
    @Test func alertsCome() throws {
        #expect(try Promtool.complaints("check", "rules", Repository.path("manifests/alerts.yaml")) == "")
        let cases = Repository.path("Tests/Project/MonitoringTests/Rules/alerts.yaml")
        #expect(try Promtool.complaints("test", "rules", cases) == "")
        // A new alert needs its case there.
        let text = TemporaryDirectory.readText(cases) + TemporaryDirectory.readText(Self.hostCases)
        #expect((Alert.ofClusters + Alert.ofRequests).filter { !text.contains("alertname='\($0.name)'") }.map(\.name) == [])
    }

    @Test func hostsWarnAndClustersPage() throws {
        #expect(try Promtool.complaints("test", "rules", Self.hostCases) == "")
    }

    /// The same cases, as a collector stores them that gives every series its own `cluster`, and a controller's its `namespace`.
    @Test(arguments: ["alerts.yaml", "hosts.yaml"]) func aCollectorOverwritesLabels(name: String) throws {
        let text = TemporaryDirectory.readText(Repository.path("Tests/Project/MonitoringTests/Rules/\(name)"))
        var document = try #require(Node.read(yaml: Array(text.utf8)).first?.root?.mapping)
        document["rule_files"] = [.string(Repository.path("manifests/alerts.yaml"))]
        let tests = try #require(document["tests"]?.sequence).compactMap(\.mapping).filter { $0["promql_expr_test"] != nil }
        document["tests"] = .sequence(try tests.map { .mapping(try Self.overwritingLabels(in: $0)) })
        let folder = try TemporaryDirectory()
        try Repository.write(String(decoding: Node.mapping(document).json(), as: UTF8.self), to: "\(folder.path)/test.json")
        #expect(try Promtool.complaints("test", "rules", "\(folder.path)/test.json") == "")
    }

    /// Its questions get the cluster's own labels back, so that the expected samples stay.
    private static func overwritingLabels(in original: Mapping) throws -> Mapping {
        func change(_ list: String, _ field: String, _ change: (String) -> String) throws -> Node {
            let entries = try #require(original[list]?.sequence).compactMap(\.mapping)
            return .sequence(
                entries.map { entry in
                    var entry = entry
                    entry[field] = entry[field]?.string.map { .string(change($0)) }
                    return .mapping(entry)
                })
        }
        var test = original
        test["alert_rule_test"] = nil
        test["input_series"] = try change("input_series", "series") { series in
            let moved = series.replacing(",cluster=", with: ",cluster='gke',exported_cluster=")
            return series.hasPrefix("quorate_")
                ? moved.replacing("{namespace=", with: "{namespace='ops',exported_namespace=") : moved
        }
        test["promql_expr_test"] = try change("promql_expr_test", "expr") { query in
            let parts = query.split(separator: ") (", maxSplits: 1)
            let restored = ["namespace", "cluster"].reduce("(\(parts[1])") {
                "label_replace(\($0), '\($1)', '$1', 'exported_\($1)', '(.+)')"
            }
            return "\(parts[0])) (\(restored))"
        }
        return test
    }

    @Test func queriesAreUnderstood() throws {
        let rules = try Dashboard.queries().enumerated().map { index, query -> Node in
            let names = ["$__rate_interval": "5m", "$namespace": "default", "$cluster": "orders"]
            let whole = names.reduce(query) { $0.replacing($1.key, with: $1.value) }
            return .mapping(["record": .string("query_\(index)"), "expr": .string(whole)])
        }
        #expect(rules.count > 20)
        let group = Node.mapping(["name": "dashboard", "rules": .sequence(rules)])
        let folder = try TemporaryDirectory()
        try Repository.write(Node.mapping(["groups": [group]]).yaml(), to: "\(folder.path)/queries.yaml")
        #expect(try Promtool.complaints("check", "rules", "\(folder.path)/queries.yaml") == "")
    }
}

/// Grafana's, as it is in the file.
private enum Dashboard {
    static func panels() throws -> [Node] {
        let file = try #require(MonitoringFiles.all.first { $0.name == "grafana.json" })
        return try #require(try Node.read(json: Array(file.text.utf8))["panels"]?.sequence)
    }

    static func queries() throws -> [String] {
        try self.panels().flatMap { $0["targets"]?.sequence ?? [] }.compactMap { $0["expr"]?.string }
    }
}

extension Repository {
    fileprivate static func write(_ text: String, to path: String) throws {
        let file = try RealDisk().open(path, .create)
        defer { try? file.close() }
        try file.truncate(to: 0)
        try file.write(Array(text.utf8), at: 0)
    }
}
