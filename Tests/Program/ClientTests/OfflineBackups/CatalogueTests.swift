import Client
import Platform
import TestSupport
import Testing

@testable import ClusterState
@testable import Resources

/// An entry needs no other change to be displayed. `AlertAgreementTests` and `ManifestFileTests` show the same of the alerts.
@Suite("Every problem of the catalogue reaches check, describe and the reference")
struct CatalogueTests {
    private let healthy = Scenario.healthy()

    @Test func describeShowsIt() {
        for (index, problem) in Problem.all.enumerated() where problem.severity != .info {
            var cluster = self.healthy.cluster.having(problem)
            // One value of `AlarmsActive` is two problems.
            if !cluster.troubles.contains(where: { $0.urgency == index + 1 }) { cluster.status.alarms = [.corrupt] }
            let text = DescribeView(cluster: cluster, events: [], snapshots: [], now: self.healthy.now).lines()
                .joined(separator: "\n")
            #expect(text.contains(EtcdCluster.evidence), "\(problem.meaning)")
            guard let title = problem.display?.title else {
                let remedies = cluster.troubles.map(\.remedy)
                #expect(problem.severity == .unknown || remedies.contains(problem.remedy(cluster)), "\(problem.reason)")
                continue
            }
            let trouble = cluster.troubles(at: self.healthy.now).first
            #expect(trouble?.what == title && trouble?.urgency == index + 1, "\(problem.meaning)")
            #expect(trouble?.severity == problem.severity && trouble?.remedy == problem.remedy(cluster), "\(title)")
            #expect(text.contains(title) && text.contains("\(problem.remedy(cluster).text)\n"), "\(title)")
        }
    }

    @Test func aFailingCopyHasARemedy() {
        for problem in Problem.ofCopies where problem.display?.title != nil {
            #expect(!problem.remedy(self.healthy.cluster).text.isEmpty, "\(problem.reason)")
        }
    }

    @Test func checkShowsAFinding() {
        // `check` judges the ages again, by its own limits.
        for problem in Problem.all where problem.isFinding && !AgeLimits.isAboutAge(BackupFinding(problem, "")) {
            var check = BackupCheck(now: self.healthy.now, maxAge: nil, maxVerificationAge: nil)
            check.add(self.healthy.cluster.having(problem), BackupReport(time: self.healthy.now))
            let lines = check.lines.filter { $0.contains(EtcdCluster.evidence) }
            #expect(lines.map { String($0.prefix(4)) } == [problem.severity.label], "\(problem.reason): \(check.lines)")
        }
    }

    @Test func aConditionShowsAFinding() {
        for problem in Problem.all where problem.isFinding {
            #expect(BackupFinding(problem, "").conditionStatus == problem.display?.status ?? .unknown, "\(problem.reason)")
        }
    }

    @Test func theReferenceExplainsIt() {
        let rows = TemporaryDirectory.readText(Repository.path("docs/reference/conditions.md")).split(separator: "\n")
        for problem in Problem.all {
            let name = problem.isFinding ? problem.reason.rawValue : problem.display?.title ?? ""
            let isListed = rows.contains { row in
                row.hasPrefix("| `\(name)` |") && row.contains(problem.severity.rawValue)
                    && row.contains(problem.meaning.dropLast())
            }
            #expect(isListed && problem.meaning.hasSuffix("."), "\(name)")
        }
    }

    @Test func everyFindingIsListed() throws {
        let directory = Repository.path("Sources/Decide/Resources/Problems")
        let source = try RealDisk().list(directory).map { TemporaryDirectory.readText("\(directory)/\($0)") }.joined()
        let declared = source.matches(of: /static let \w+ =\s+(?:Problem\(|Self\.\w+\.variant\()/).count
        #expect(declared == Problem.all.count(where: \.isFinding), "add the new entry to a list of Problem.all")
    }
}

extension EtcdCluster {
    /// The message of the condition or finding that ``having(_:)`` adds.
    static let evidence = "What was seen."

    /// The same cluster with a status that has had the problem for an hour, as the controller reports it.
    func having(_ problem: Problem) -> EtcdCluster {
        var cluster = self
        let reason = problem.reasons.first ?? "AnyReason"
        if problem.isFinding { cluster.status.backup.findings = [BackupFinding(problem, Self.evidence)] }
        if problem.reason == Problem.passiveHostStopped.reason {
            cluster.status.backup.writer = BackupWriter(uid: "u", term: 1, host: "cp-1", isPassive: false)
            cluster.status.backup.writer?.stoppedHosts = ["cp-2"]
        }
        guard let display = problem.display else { return cluster }
        if display.condition == .backupCopiesReady {
            var copy = BackupCopyStatus(name: "offsite", store: "/offsite")
            (copy.ready, copy.reason, copy.message) = (display.status, reason, Self.evidence)
            cluster.status.backup.copies = [copy]
            cluster.status.backup.findings = [BackupFinding(unready: copy)]
        }
        let since = (self.status.conditions.first?.lastTransitionTime ?? Timestamp(seconds: 3600)) - .seconds(3600)
        cluster.status.conditions.removeAll { $0.kind == display.condition }
        cluster.status.conditions.append(
            Condition(
                type: display.condition.rawValue, status: display.status, reason: reason,
                message: cluster.status.backup.findings.first { $0.conditionKind == display.condition }?.text ?? Self.evidence,
                observedGeneration: self.metadata.generation, lastTransitionTime: since))
        return cluster
    }
}
