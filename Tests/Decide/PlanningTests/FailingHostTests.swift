import EtcdWire
import Backups
import Platform
import Resources
import Runtimes
import Testing

@testable import ClusterState
@testable import Planning
@testable import PlanningTestSupport

@Suite("Hosts on which new members fail")
struct FailingHostTests {
    /// A settled cluster on the first hosts, with spares that joined later. The first letter of a host is its zone.
    private static func play(_ hosts: [String], spare: [String] = []) -> Play {
        var play = Play(replicas: hosts.count) { spec in
            spec.runtime.hosts = HostsSpec()
            spec.tls = TLSSpec()
            spec.recovery.memberLossReplaceAfter = .seconds(10)
        }
        play.join(hosts)
        #expect(play.run { $0.isSettled })
        play.join(spare)
        play.actions = []
        return play
    }

    @Test("A replacement goes to a spare, although the failed host has the better zone")
    func spare() {
        var play = Self.play(["a1", "b1", "c1"], spare: ["a2"])
        #expect(play.run(isolating: ["c1"]) { $0.voterHosts == ["a1", "a2", "b1"] })
        #expect(play.provisionedHosts == ["a2"])
        // Once the host works again, the members are spread.
        #expect(play.run { $0.isSettled && $0.voterHosts.contains("c1") })
        #expect(play.memory.failedHosts.isEmpty)
    }

    @Test("Failed hosts are tried in turn, and a spare that joins does not wait for a doubled timeout")
    func inTurn() {
        var play = Self.play(["a1", "b1", "c1"], spare: ["c2"])
        #expect(play.run(isolating: ["c1", "c2"]) { $0.provisionedHosts.count == 3 })
        #expect(play.provisionedHosts == ["c2", "c1", "c2"])
        play.join(["a2"])
        let joinedAt = play.now
        #expect(play.run(isolating: ["c1", "c2"]) { $0.voterHosts == ["a1", "a2", "b1"] })
        #expect(play.provisionedHosts.count == 4 && play.now - joinedAt < .seconds(20))
    }

    @Test("A member that has lost its data is replaced on its own host")
    func lostData() {
        var play = Self.play(["a1", "b1", "c1"], spare: ["a2"])
        play.model.change("orders-3") { ($0.pid, $0.data) = (nil, .lost) }
        #expect(play.run { $0.isSettled && !$0.provisionedHosts.isEmpty })
        #expect(play.provisionedHosts == ["c1"])
    }

    @Test("A host that cannot provision or start a member is passed over", arguments: [ActionID.Kind.provision, .start])
    func refusing(kind: ActionID.Kind) {
        var play = Self.play(["a1"], spare: ["b1", "c1", "d1"])
        play.cluster.spec.replicas = 3
        #expect(play.run(failing: kind, on: "b1") { $0.isSettled }, "\(play.status.blocked)")
        #expect(play.voterHosts == ["a1", "c1", "d1"])
    }

    @Test("A member whose host stops responding before it has joined leaves its name there")
    func silentDuringAddition() {
        var play = Self.play(["a1"], spare: ["b1", "c1"])
        play.cluster.spec.replicas = 2
        #expect(play.run { $0.provisionedHosts == ["b1"] })
        play.model.cut("b1")
        #expect(play.run { $0.voterHosts == ["a1", "c1"] })
        #expect(play.model.nodes.map(\.place.name) == ["orders-1", "orders-2", "orders-3"])
        play.model.cut("b1", isCut: false)
        #expect(play.run { $0.isSettled })
    }

    @Test("A restore whose host stops responding continues on another, under another name")
    func silentDuringRestore() throws {
        var play = Self.play(["a1", "b1", "c1"])
        play.cluster.spec.backup = BackupSpec.onRequest
        play.requestSnapshot("first")
        #expect(play.run { !$0.model.snapshots.isEmpty })
        let former = play.status.clusterID
        var restore = EtcdRestore(metadata: ObjectMeta(name: "r"), spec: EtcdRestoreSpec(clusterRef: "orders"))
        restore.spec.approved = true
        play.requests.restores = [restore]
        #expect(play.run { $0.actionNames.contains("Restore") })
        let host = try #require(play.provisionedHosts.first)
        play.model.cut(host)
        #expect(play.run { $0.status.clusterID != nil && $0.status.clusterID != former && $0.status.readyReplicas == 2 })
        #expect(play.model[memberNamed: "orders-1"]?.place.host == host && !play.voterHosts.contains(host))
        play.model.cut(host, isCut: false)
        #expect(play.run { $0.isSettled && $0.voterHosts == ["a1", "b1", "c1"] }, "\(play.status.blocked)")
    }
}

extension Play {
    fileprivate mutating func join(_ hosts: [String]) {
        self.model.hosts += hosts.map { Host(name: $0, labels: ["zone": String($0.prefix(1))]) }
    }

    fileprivate var voterHosts: [String] {
        self.model.nodes.filter { node in self.voters.contains { $0.id == node.memberID } }.compactMap(\.place.host).sorted()
    }

    fileprivate var provisionedHosts: [String] { self.actions.compactMap(\.id.firstProvisionedHost) }

    /// Steps while no member works on these hosts, although their agents respond.
    fileprivate mutating func run(isolating hosts: [String], until isDone: (Play) -> Bool) -> Bool {
        for _ in 0..<2000 where !isDone(self) {
            for node in self.model.nodes where node.pid != nil && hosts.contains(node.place.host ?? "") {
                self.model.change(node.place.name) { $0.isHung = true }
            }
            self.step()
        }
        return isDone(self)
    }

    /// Steps while one host fails every action of a kind.
    fileprivate mutating func run(failing kind: ActionID.Kind, on host: String, until isDone: (Play) -> Bool) -> Bool {
        for _ in 0..<2000 where !isDone(self) {
            let subjects = decide(self.input).action?.id.subjects ?? []
            self.failing = subjects.contains { $0 == host || self.model[memberNamed: $0]?.place.host == host } ? [kind] : []
            self.step()
        }
        return isDone(self)
    }
}
