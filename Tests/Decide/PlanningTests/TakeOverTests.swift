import EtcdWire
import Platform
import Resources
import Runtimes
import Testing

@testable import ClusterState
@testable import Planning
@testable import PlanningTestSupport

@Suite("Running clusters are adopted in place")
struct TakeOverTests {
    /// A cluster that is to take over one that runs on this machine.
    private static func play(_ old: Int, _ change: (inout FoundProcess) -> Void = { _ in }) -> Play {
        var play = Play(replicas: old) { spec in
            spec.bootstrap = BootstrapSpec()
            spec.bootstrap?.adopt = AdoptSpec()
            spec.bootstrap?.adopt?.endpoints = ["http://10.0.0.5:2379"]
            spec.bootstrap?.adopt?.inPlace = true
        }
        play.model.runForeign((1...old).map { "etcd-\($0)" })
        let id = String(play.model.agreements[0].id, radix: 16)
        play.cluster.spec.bootstrap?.adopt?.clusterID = id
        for node in play.model.nodes {
            var process = FoundProcess(
                pid: node.pid ?? 0, program: "/usr/bin/etcd", version: node.release, name: node.place.name,
                dataDirectory: node.place.dataDirectory, clientURLs: [node.place.clientURL], peerURLs: [node.place.peerURL])
            process.clusterID = id
            change(&process)
            play.model.change(node.place.name) { $0.found = process }
        }
        return play
    }

    private static func isDone(_ play: Play) -> Bool {
        play.status.adoption?.completedAt != nil && play.isSettled && !play.model.nodes.contains(where: \.isTakenOver)
    }

    @Test("Members stay, and are restarted one at a time, the leader last", arguments: [2, 3, 5])
    func inPlace(old: Int) {
        var play = Self.play(old)
        let before = play.model.agreements[0]
        let leader = before.entries.first { $0.id == before.leader }?.peerURLs
        let places = play.model.nodes.map(\.place.dataDirectory)
        let isDone = play.run(until: Self.isDone)
        #expect(isDone, "\(play.status)")
        #expect(play.actionNames.first == "TakeOver")
        #expect(play.actionNames.count { $0 == "TakeOver" } == 1 && play.actionNames.count { $0 == "Restart" } == old)
        #expect(Set(play.actionNames).isSubset(of: ["TakeOver", "Restart", "MoveLeader"]), "\(play.actionNames)")
        #expect(play.model.agreements[0].entries.map(\.id) == before.entries.map(\.id), "no member came or went")
        #expect(play.model.nodes.map(\.place.dataDirectory) == places)
        #expect(play.model.nodes.map(\.place.name) == (1...old).map { "orders-\($0)" })
        let restarts = play.actions.compactMap { action -> String? in
            if case .restart(let member, _, _) = action { member.name } else { nil }
        }
        #expect(play.model.nodes.first { $0.place.name == restarts.last }.map { [$0.place.peerURL] } == leader)
    }

    @Test("A process whose settings cannot be read is named as the cause")
    func unreadable() {
        var play = Self.play(1) { process in
            process.clusterID = nil
            process.hasUnreadSettings = true
            process.obstacle = "it belongs to another user"
        }
        #expect(Planner.plan(play.input).adoptionBlockers.contains { $0.reason.hasSuffix("another user") })
        for _ in 0..<10 { play.step() }
        #expect(play.actions.isEmpty)
    }

    @Test("The plan for members with TLS restarts each of them, and is not blocked")
    func planWithTLS() {
        var play = Self.play(3) { process in
            process.peerURLs = process.peerURLs.map { $0.replacing("http:", with: "https:") }
            process.clientURLs = process.clientURLs.map { $0.replacing("http:", with: "https:") }
            for name in ["cert-file", "key-file", "peer-cert-file", "peer-key-file"] { process.settings[name] = "/m.pem" }
        }
        play.model.changeForeign { agreement in
            for index in agreement.entries.indices { agreement.entries[index].peerURLs[0].replace("http:", with: "https:") }
        }
        play.cluster.spec.tls = TLSSpec()
        let files = CertificateFiles(certFile: "/m.pem", keyFile: "/m.pem", caFile: nil)
        play.cluster.spec.tls?.client = files
        play.cluster.spec.tls?.peer = files
        let plan = Planner.plan(play.input)
        #expect(plan.blocked.isEmpty && plan.steps.count { $0.action.hasPrefix("Restart") } == 3, "\(plan)")
    }

    @Test("The only member is not restarted, since its clients have no other")
    func only() {
        var play = Self.play(1)
        let isTaken = play.run { $0.status.adoption?.completedAt != nil && $0.isSettled }
        #expect(isTaken, "\(play.status)")
        for _ in 0..<20 { play.step() }
        #expect(play.actionNames == ["TakeOver"])
        #expect(play.status.blocked.contains { $0.action == "Restart orders-1" })
    }

    @Test("The only member keeps its engine until a restart is requested")
    func restartRequired() {
        var play = Self.play(1)
        play.cluster.spec.engine.type = .native
        play.expect { $0.status.adoption?.completedAt != nil && $0.isSettled }
        let updated = play.step().status.conditions[.allMembersUpdated]
        #expect(updated?.status == .false && updated?.reason == "RestartRequired")
        #expect(updated?.message.hasSuffix("quorate restart orders") == true)
    }

    @Test("What would be started again by others is left alone, and the way out is named")
    func obstacle() {
        var play = Self.play(3) { process in
            if process.name == "etcd-2" { process.obstacle = "etcd.service would start it again" }
        }
        for _ in 0..<50 { play.step() }
        #expect(play.actions.isEmpty)
        #expect(play.status.blocked.contains { $0.reason == "etcd.service would start it again" }, "\(play.status.blocked)")
    }

    @Test("A cluster that is deleted while only some of its processes were taken over runs on, with its data")
    func deletedMidway() {
        var play = Self.play(3)
        play.model.change("etcd-3") { $0.found = nil }
        for _ in 0..<5 { play.step() }
        #expect(play.actions.isEmpty && play.status.adoption != nil)
        play.model.change("etcd-1") { ($0.isForeign, $0.found, $0.isTakenOver) = (false, nil, true) }
        play.cluster.spec.deletionPolicy = .delete
        play.cluster.metadata.deletionTimestamp = play.now
        #expect(play.run { $0.actions.last == .forget })
        #expect(play.actions == [.forget] && play.model.nodes.allSatisfy { $0.pid != nil }, "\(play.actions)")
    }

    @Test("A member that was released and runs under a unit is not taken over again before that is off")
    func released() throws {
        var play = Self.play(3)
        // Its place was kept, so that it is seen as a member of this cluster at once.
        let found = try #require(play.model.nodes.first { $0.place.name == "etcd-1" }?.found)
        play.model.change("etcd-1") { ($0.isForeign, $0.found) = (false, nil) }
        var input = play.input
        input.observed.found.append(found)
        #expect(decide(input).status.adoption != nil)
        input.observed.found[input.observed.found.count - 1].obstacle = "etcd-orders-1.service would start it again"
        let refused = decide(input)
        #expect(refused.action == nil && refused.status.adoption == nil)
        #expect(refused.status.blocked.contains { $0.reason == "etcd-orders-1.service would start it again" })
    }

    @Test(
        "A member that runs elsewhere, or has data of another cluster, keeps all from being taken over",
        arguments: [true, false])
    func missing(isElsewhere: Bool) {
        var play = Self.play(3)
        play.model.change("etcd-3") { node in
            if isElsewhere { node.found = nil } else { node.found?.clusterID = "abc" }
        }
        for _ in 0..<50 { play.step() }
        #expect(play.actions.isEmpty)
        #expect(play.status.blocked.contains { $0.reason.contains("no process of etcd-3 was found") }, "\(play.status.blocked)")
    }
}
