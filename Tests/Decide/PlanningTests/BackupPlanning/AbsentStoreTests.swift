import Backups
import Platform
import Resources
import Runtimes
import Testing

@testable import ClusterState
@testable import Planning
@testable import PlanningTestSupport

@Suite("A new cluster whose backup store is not there")
struct AbsentStoreTests {
    private static func newCluster(mode: BootstrapMode?) -> DecisionInput {
        Play(replicas: 1) { spec in
            spec.backup = BackupSpec.onRequest
            spec.bootstrap = mode.map { _ in BootstrapSpec() }
            spec.bootstrap?.mode = mode
        }.input
    }

    private static func isCreated(_ input: DecisionInput) -> Bool { decide(input).status.operation != nil }

    @Test("Once it has seen the backups of a lost cluster, it does not take their mount point for an empty store")
    func vanished() throws {
        var lost = Play(replicas: 1) { $0.backup = BackupSpec.onRequest }
        lost.requestSnapshot("a")
        #expect(lost.run { $0.isSettled && $0.requests.snapshots.isEmpty })
        #expect(lost.status.backup.foundSnapshots.isEmpty)
        let snapshot = try #require(lost.input.observed.snapshots?.snapshots.last)

        var input = Self.newCluster(mode: nil)
        #expect(Self.isCreated(input))
        let empty = input.observed.snapshots
        input.observed.snapshots?.others = [snapshot]
        input.observed.snapshots?.conflict = .otherCluster(uid: "u1")
        input.cluster.status = decide(input).status
        for listing in [nil, empty, empty] {
            input.observed.snapshots = listing
            input.observed.backupFailure = listing == nil ? "no response" : nil
            #expect(!Self.isCreated(input))
            input.cluster.status = decide(input).status
        }
        let wait = try #require(input.cluster.status.blocked.first { $0.action == "Bootstrap" })
        #expect(wait.unblockedWhen.hasSuffix("to \"\(snapshot.name).snapshot\""))
        input.cluster.metadata.annotations[EmptyStoreAcceptance.annotation] = "older.snapshot"
        #expect(!Self.isCreated(input))
        input.cluster.metadata.annotations[EmptyStoreAcceptance.annotation] = "\(snapshot.name).snapshot"
        #expect(Self.isCreated(input) && decide(input).status.conditions[.requestIgnored] == nil)
    }

    @Test("It does not start empty in an emptied bucket whose versions it may not list", arguments: [nil, BootstrapMode.auto])
    func emptiedBucket(mode: BootstrapMode?) throws {
        var input = Self.newCluster(mode: mode)
        input.observed.snapshots?.earlierBackups = EarlierBackups(id: "v7", uri: nil)
        #expect(!Self.isCreated(input))
        let wait = try #require(decide(input).status.blocked.first { $0.action == "Bootstrap" })
        #expect(wait.unblockedWhen.contains("s3:ListBucketVersions") && wait.unblockedWhen.hasSuffix("to \"v7\""))
        input.cluster.metadata.annotations[EmptyStoreAcceptance.annotation] = "v7"
        #expect(Self.isCreated(input) && decide(input).status.conditions[.requestIgnored] == nil)
    }

    @Test("Mode Auto does not start empty in a directory that is on no volume of the operator", arguments: [false, true])
    func withoutOperatorVolume(isMounted: Bool) {
        var input = Self.newCluster(mode: .auto)
        input.observed.volumes = VolumeObservation()
        input.observed.volumes?.controllerMounts = Mounts(["/backups": isMounted])
        #expect(Self.isCreated(input) == isMounted)
    }

    @Test(
        "Only the default path is created on use, and directories on the operator's volumes",
        arguments: [
            ("./backups/orders", true), ("/srv/backups/other", true), ("./backups", true), ("./backups/nas/orders", false),
            ("./store", false), ("/mnt/backups/orders", false),
        ])
    func created(path: String, isDefault: Bool) {
        var cluster = Self.newCluster(mode: nil).cluster
        cluster.metadata.annotations[baseDirectoryAnnotation] = "/srv"
        cluster.spec.backup?.store.directory = DirectoryStoreSpec(path: path)
        let paths = ClusterPaths(cluster)
        #expect(paths.expectedDirectories(of: cluster, mounts: nil).map(\.isCreatedOnUse) == [isDefault])
        #expect(paths.expectedDirectories(of: cluster, mounts: Mounts(["/mnt": true])).isEmpty == path.hasPrefix("/mnt"))
    }
}
