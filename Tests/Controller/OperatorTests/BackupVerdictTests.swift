import Backups
import Platform
import Resources
import Testing

@testable import ClusterModel
@testable import ClusterState
@testable import Planning

@Suite("The findings about a cluster's backups")
struct BackupVerdictTests {
    /// The input of a cluster with one snapshot and no findings.
    private var input: DecisionInput

    init() {
        var play = Play(replicas: 1) { spec in
            spec.backup = BackupSpec()
            spec.backup?.schedule = "0 */4 * * *"
        }
        #expect(play.run { $0.isSettled && $0.status.backup.lastSnapshot != nil && $0.requests.snapshots.isEmpty })
        #expect(play.status.backup.findings == [])
        self.input = play.input
    }

    private var findings: [BackupFinding] {
        BackupVerdict(builder: DecisionBuilder(self.input), status: self.input.cluster.status).findings
    }

    @Test("The snapshot of an emptied store is not offered")
    mutating func emptiedStore() {
        self.input.observed.snapshots?.snapshots = []
        #expect(self.findings.first?.severity == .critical && self.findings.first?.preventsRestore == true)
    }

    @Test("A store that does not respond is a failure before a condition reports it")
    mutating func briefOutage() {
        self.input.observed.storeTrouble = BackupStoreProblem(BackupError(.unavailable, "slow"))
        self.input.observed.storeTrouble?.since = self.input.now
        #expect(self.findings.map(\.severity) == [.unknown, .info] && self.findings.first?.condition == nil)
    }

    @Test("Missing keys for the Secrets are a failure")
    mutating func encryptionKeys() {
        self.input.observed.external = ExternalObservation()
        self.input.observed.external?.missingEncryptionKeys = "No backup has key1."
        #expect(self.findings.contains { $0.reason == "NotBackedUp" && $0.severity.isFailure })
    }

    @Test("A pause of retention reaches the status, the problems and the report without a condition")
    mutating func retentionPause() {
        self.input.cluster.metadata.annotations[PinRequest.pinAnnotation] = "misspelled"
        self.input.cluster.status = decide(self.input).status
        #expect(BackupAccount.report(self.input).findings.map(\.severity) == [.warning])
        #expect(self.input.cluster.troubles.contains { $0.what == "Backups: RetentionPaused" })
    }
}
