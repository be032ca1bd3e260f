import Backups
import Platform
import Testing

@testable import ClusterState
@testable import Planning
@testable import PlanningTestSupport
@testable import Resources

@Suite("A request whose snapshot leaves the store without Quorate")
struct MissingSnapshotTests {
    enum Sign: CaseIterable {
        case absent, fileAbsent
        case manifestAbsent, manifestDamaged, fileUnreadable, storeUnreadable, storeUnmounted, otherStore
    }

    /// A cluster with the finished request `gate`.
    private static func input() throws -> DecisionInput {
        var play = Play(replicas: 1) { spec in
            spec.backup = BackupSpec.onRequest
            spec.backup?.store.directory = DirectoryStoreSpec(path: "/model/backups")
        }
        play.requestSnapshot("gate")
        var request = play.requests.snapshots[0]
        #expect(play.run { $0.isSettled && $0.requests.snapshots.isEmpty })
        request.status.phase = .succeeded
        request.status.artifact = try #require(play.model.snapshots.first { $0.name == "gate" }).artifact
        var input = play.input
        input.requests = Requests(of: input.cluster, snapshots: [request], restores: [EtcdRestore]())
        return input
    }

    private static func update(_ input: DecisionInput) -> EtcdSnapshot? {
        decide(input).snapshots.first { $0.metadata.name == "gate" }
    }

    @Test("It is stalled only if a listing shows that its file is gone", arguments: Sign.allCases)
    func stalls(sign: Sign) throws {
        var input = try Self.input()
        #expect(Self.update(input) == nil)
        var listing = try #require(input.observed.snapshots)
        listing.snapshots = []
        let manifest = "gate.manifest.json"
        switch sign {
        case .absent: break
        case .fileAbsent, .fileUnreadable:
            listing.damaged[manifest] = "damage"
            listing.faultySnapshots[manifest] = "gate.snapshot"
            if sign == .fileUnreadable { listing.unreadable = [manifest] }
        case .manifestAbsent: listing.damaged["gate.snapshot"] = "damage"
        case .manifestDamaged: listing.damaged[manifest] = "damage"
        case .storeUnreadable:
            input.observed.storeTrouble = BackupStoreProblem(
                BackupError(.unavailable, "no response"), since: input.now, listedAt: nil, askedAt: nil)
        case .storeUnmounted: listing.conflict = .missing
        case .otherStore: input.cluster.spec.backup?.store.directory = DirectoryStoreSpec(path: "/other")
        }
        input.observed.snapshots = listing
        #expect(Self.update(input)?.readiness.state == (sign == .absent || sign == .fileAbsent ? .stalled : nil))
    }

    @Test("It is told once, and is ready again when the file is put back")
    func returns() throws {
        var input = try Self.input()
        let whole = input.observed.snapshots
        input.observed.snapshots?.snapshots = []
        let stalled = try #require(Self.update(input))
        #expect(stalled.readiness.reason == "SnapshotMissing" && stalled.status.message.contains("gate.snapshot"))
        #expect(EtcdSnapshot.rows.first { $0.name == "Phase" }?.value(stalled, input.now) == .word("Missing", .bad))
        input.requests = Requests(of: input.cluster, snapshots: [stalled], restores: [EtcdRestore]())
        #expect(Self.update(input) == nil)
        input.observed.snapshots = whole
        #expect(Self.update(input)?.readiness.state == .ready)
    }
}
