import ClusterState
import Controller
import Platform
import Resources
import StateStore
import Testing

@testable import Simulation

@Suite("An external cluster")
struct ExternalClusterTests {
    private static let name = "cp"

    /// Returns once the first snapshot is taken.
    private func start() async throws -> Runner {
        var runner = await Runner()
        var cluster = EtcdCluster(metadata: ObjectMeta(name: Self.name), spec: EtcdClusterSpec())
        cluster.metadata.uid = Self.name
        cluster.metadata.creationTimestamp = runner.clock.now()
        cluster.spec.external = ExternalSpec()
        cluster.spec.external?.endpoints = [try await runner.world.machine.runForeign(3).endpoints[0]]
        cluster.spec.backup = BackupSpec.onRequest
        cluster.spec.backup?.schedule = "* * * * *"
        _ = try await runner.objects.create(cluster)
        let isBackedUp = await runner.run(Self.name) { $1?.status.backup.lastSnapshot != nil && $1?.status.readyReplicas == 3 }
        try #require(isBackedUp)
        return runner
    }

    @Test("No fault, request or deletion makes the controller change it", arguments: UInt64(0)..<4)
    func readOnly(seed: UInt64) async throws {
        var (runner, random) = (try await self.start(), SeededRandom(seed: seed))
        let (machine, timeline) = (runner.world.machine, await runner.cluster(Self.name)?.status.timelineID)
        var restore = EtcdRestore(metadata: ObjectMeta(name: "restore"), spec: EtcdRestoreSpec(clusterRef: Self.name))
        restore.spec.approved = true
        _ = try await runner.objects.create(restore)
        for round in 0..<6 {
            _ = await machine.write(3)
            let member = "etcd-\(Int.random(in: 1...3, using: &random))"
            switch Int.random(in: 0..<min(4, round + 1), using: &random) {
            case 0: await machine.isolate(member, for: .seconds(20))
            case 1: await machine.pause(member, for: .seconds(20))
            case 2: await machine.kill(member)
            default: await machine.loseData(of: member)
            }
            await runner.turn(Self.name, for: .seconds(40))
        }
        #expect(await runner.cluster(Self.name)?.status.timelineID == timeline)
        #expect(await runner.object(EtcdRestore.self, "restore")?.status.phase == .failed)
        let (running, now) = (await machine.runningMembers, runner.clock.now())
        await runner.change(Self.name) { $0.metadata.deletionTimestamp = now }
        #expect(await runner.run(Self.name) { $1 == nil })
        #expect(await machine.changeRequests == 0)
        #expect(await machine.runningMembers == running)
    }

    @Test("Defragmentation waits until every member is healthy, and takes the leader last")
    func defragmentation() async throws {
        var runner = try await self.start()
        let status = try #require(await runner.cluster(Self.name)).status
        let follower = try #require(status.members.first { $0.name != status.leader })
        await runner.world.machine.pause(follower.name, for: .seconds(60))
        await runner.change(Self.name) { cluster in
            var rule = DefragmentationSpec()
            (rule.minFragmentation, rule.minReclaim) = (0, 0)
            cluster.spec.maintenance.defragmentation = rule
        }
        await runner.turn(Self.name, for: .seconds(30))
        #expect(await runner.world.machine.changeRequests == 0)
        #expect(await runner.run(Self.name) { $1?.status.maintenance.lastDefragmentation.count == 3 })
        let times = await runner.cluster(Self.name)?.status.maintenance.lastDefragmentation
        #expect(times?[status.leader ?? ""] == times?.values.max())
    }

    @Test("Nothing is backed up from a cluster with another ID")
    func otherCluster() async throws {
        var runner = try await self.start()
        let before = await runner.cluster(Self.name)?.status.backup.lastSnapshot
        await runner.change(Self.name) { $0.spec.external?.clusterID = "1" }
        await runner.turn(Self.name, for: .seconds(90))
        let cluster = try #require(await runner.cluster(Self.name))
        #expect(cluster.status.backup.lastSnapshot == before)
        #expect(cluster.troubles.first?.message.contains("set spec.external.clusterID") == true)
    }

    @Test("The supervisor rejects what the spec has not opted in to")
    func supervisor() async throws {
        let runner = try await self.start()
        let cluster = try #require(await runner.cluster(Self.name))
        let supervisor = await SupervisorTable.simulated(in: runner.world).makeSupervisor(for: cluster)
        let via = cluster.status.members.map(\.endpoint)
        let actions: [Action] = [
            .compact(revision: 1, via: via), .defragment(member: "etcd-1", endpoint: via[0]), .deleteData,
            .addLearner(member: "new", peerURL: "http://10.0.0.9:2380", via: via), .disarmNoSpace(members: [1], via: via),
        ]
        for action in actions {
            let error = await #expect(throws: ActionError.self) { try await supervisor.perform(action, on: cluster) { _ in } }
            #expect(error?.reason == .notAllowed)
        }
    }
}

extension Machine {
    fileprivate var runningMembers: Set<String> { Set(self.places.filter { $0.value.process?.isUp == true }.keys) }
}
