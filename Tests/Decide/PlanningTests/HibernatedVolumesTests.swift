import Platform
import Resources
import Runtimes
import Testing

@testable import ClusterState
@testable import Planning
@testable import PlanningTestSupport

@Suite("A hibernated cluster whose nodes are replaced")
struct HibernatedVolumesTests {
    /// Three hibernated members in pods, whose last entry is 42, and of which some have lost their nodes.
    private static func hibernated(losing nodes: [String], mode: RecoverySpec.Mode = .approve) throws -> Play {
        var play = Play { spec in
            spec.runtime.kubernetes = KubernetesRuntimeSpec()
            spec.backup = BackupSpec.onRequest
            spec.backup?.archive = ArchiveSpec()
            spec.backup?.schedule = "* * * * *"
            spec.recovery.quorumLossMode = mode
            spec.recovery.quorumLossWaitFor = .seconds(5)
        }
        play.sites = ModelSites()
        play.step(for: .seconds(90))
        try #require(play.isSettled)
        play.model.hosts = ["a", "b", "c", "d", "e", "f"].map { Host(name: $0) }
        for index in play.model.nodes.indices { play.model.nodes[index].place.host = play.model.hosts[index].name }
        play.cluster.spec.hibernated = true
        play.expect { $0.status.phase == .hibernated }
        for node in nodes { play.model.cut(node) }
        play.volumes = VolumeObservation()
        let lost = play.model.nodes.filter { nodes.contains($0.place.host ?? "") }.map(\.place.name)
        play.volumes?.membersWithoutNode = lost
        play.restoredEntry = 42
        play.step(for: .seconds(60))
        play.actions = []
        return play
    }

    @Test("Waking restores it without approval, and no old member starts first", arguments: [["a", "b"], ["a", "b", "c"]])
    func lossless(nodes: [String]) throws {
        var play = try Self.hibernated(losing: nodes)
        #expect(play.status.conditions[.ready]?.message.contains("it is restored from its backups") == true)
        #expect(play.requests.restores.isEmpty)
        play.cluster.spec.hibernated = false
        play.expect { $0.status.operation?.type == .restore }
        #expect(play.actionNames == ["ResolveTarget"] && play.status.hibernation == nil)
        let summary = try #require(play.requests.restores.first?.status.report?.summary)
        #expect(summary.hasSuffix("so no acknowledged write is lost."))
    }

    @Test("Neither a preview nor hibernating again during the build forfeits that restore")
    func interrupted() throws {
        var play = try Self.hibernated(losing: ["a", "b"])
        play.slowJobs = [.restore]
        play.cluster.spec.hibernated = false
        play.expect { $0.jobs[.restore] != nil }
        play.cluster.spec.hibernated = true
        play.expect { $0.holds("Hibernated") }
        play.finishJob(.restore)
        play.slowJobs = []
        play.cluster.spec.hibernated = false
        play.requests.restores.append(
            EtcdRestore(metadata: ObjectMeta(name: "preview"), spec: EtcdRestoreSpec(clusterRef: "orders")))
        play.expect { $0.status.operation?.type == .restore }
        #expect(play.requests.restores.filter(\.isAutomatic).map(\.status.phase) == [.stopping])
    }

    @Test("Members that the restore has left behind do not count as voters when the new ones stop")
    func leftBehind() throws {
        var play = try Self.hibernated(losing: ["a", "b"])
        play.cluster.spec.hibernated = false
        play.expect { $0.status.operation?.type == .restore }
        play.expect { $0.status.operation == nil }
        play.step()
        var input = play.input
        input.observed.membership = nil
        let view = ClusterView(input)
        #expect(view.members.count(where: \.isUnreachable) == 2 && view.voters.map(\.isUnreachable) == [false])
    }

    @Test("If the backups lack the last entry, the restore is left to a person")
    func incompleteBackups() throws {
        var play = try Self.hibernated(losing: ["a", "b"])
        let id = play.status.clusterID
        play.restoredEntry = 41
        play.cluster.spec.hibernated = false
        play.expect { $0.status.phase == .quorumLost }
        #expect(play.events.count { $0.reason == "RecoveryRefused" } == 1 && play.status.clusterID == id)
        #expect(!play.actionNames.contains("Retire"))
    }

    @Test("Nothing is restored in the mode Manual, or while a majority has its data", arguments: [false, true])
    func noRestore(isManual: Bool) throws {
        var play = try Self.hibernated(losing: isManual ? ["a", "b"] : ["a"], mode: isManual ? .manual : .approve)
        play.cluster.spec.hibernated = false
        play.expect { isManual ? $0.status.phase == .quorumLost : $0.holds("Available") }
        #expect(play.requests.restores.isEmpty)
    }

    @Test("Drains pass only if a bucket has the last write")
    func drains() throws {
        var cluster = try Self.hibernated(losing: []).cluster
        #expect(cluster.holdsOnlyCopyWhileHibernated)
        cluster.spec.backup?.store.s3 = S3StoreSpec(bucket: "backups")
        #expect(!cluster.holdsOnlyCopyWhileHibernated)
        cluster.status.hibernation?.step = .archiving
        #expect(cluster.holdsOnlyCopyWhileHibernated)
    }
}
