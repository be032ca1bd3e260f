import EtcdWire
import Platform
import Resources
import Runtimes
import Testing

@testable import ClusterState
@testable import Planning
@testable import PlanningTestSupport
@testable internal import Workers

@Suite("Running clusters are adopted")
struct AdoptionTests {
    private static func condition(_ play: Play) -> Condition? {
        play.status.conditions.first { $0.type == "Adopting" }
    }

    /// How many voters there are, and how many of them may fail.
    private static func margin(_ play: Play) -> Int {
        let agreement = play.model.agreements[0]
        let voters = agreement.entries.filter { !$0.isLearner }
        let live = play.model.live(agreement)
        return voters.count { voter in live.contains { $0.memberID == voter.id } } - (voters.count / 2 + 1)
    }

    @Test("Every old member is replaced, with no moment of less margin", arguments: [1, 2, 3, 4, 5], [1, 3, 5])
    func replace(old: Int, replicas: Int) {
        var play = Play.adopting(old, replicas: old)
        #expect(play.run { $0.status.adoption != nil })
        play.cluster.spec.replicas = replicas
        let id = play.model.agreements[0].id
        let least = min(Self.margin(play), (replicas - 1) / 2)
        for _ in 0..<600 where !Play.isAdopted(play) {
            play.step()
            #expect(Self.margin(play) >= least, "\(play.actions.suffix(3))")
            let isWritten = play.model.put()
            #expect(isWritten)
        }
        #expect(Play.isAdopted(play), "\(play.status)")
        #expect(play.model.agreements.map(\.id) == [id], "no other cluster was made")
        #expect(play.voters.allSatisfy { $0.name.hasPrefix("orders-") })
        #expect(play.status.clusterID == String(id, radix: 16))
        #expect(Self.condition(play)?.reason == "Adopted")
        #expect(play.model.movedAside.isEmpty)
        #expect(play.status.adoption?.members.allSatisfy { $0.removedAt != nil } == true)
    }

    @Test("The leader goes last, after one of ours leads")
    func leaderLast() {
        var play = Play.adopting(3)
        let leader = play.model.agreements[0].entries.first { $0.id == play.model.agreements[0].leader }?.name
        #expect(play.run { Play.isAdopted($0) })
        let removed = play.actions.compactMap { action -> String? in
            if case .removeMember(let name, _, _) = action { name } else { nil }
        }
        #expect(removed.count == 3 && removed.last == leader)
        let heirs = play.actions.compactMap { action -> String? in
            if case .moveLeader(let name, _, _) = action { name } else { nil }
        }
        #expect(heirs.count == 1 && heirs[0].hasPrefix("orders-"))
    }

    @Test("Nothing is changed before that cluster was approved, and no other is taken")
    func approval() {
        var play = Play.adopting(3, isApproved: false)
        let before = play.model
        let id = play.model.agreements[0].hexadecimal
        for approved in [nil, "abc123"] {
            play.cluster.spec.bootstrap?.adopt?.clusterID = approved
            for _ in 0..<10 { play.step() }
            #expect(play.actions.isEmpty && play.model == before)
            #expect(play.status.clusterID == nil)
            #expect(Self.condition(play)?.reason == "NotBegun")
            #expect(play.status.blocked.contains { $0.unblockedWhen == "spec.bootstrap.adopt.clusterID is \"\(id)\"" })
        }
        play.cluster.spec.bootstrap?.adopt?.clusterID = id
        #expect(play.run { Play.isAdopted($0) })
    }

    @Test("A controller that starts anew goes on wherever the last one was", arguments: 1..<40)
    func newController(after steps: Int) {
        var play = Play.adopting(3)
        for _ in 0..<steps { play.step() }
        play.memory = ClusterMemory()
        #expect(play.run { Play.isAdopted($0) }, "\(play.status)")
        #expect(play.model.agreements.count == 1 && play.voters.count == 3)
    }

    @Test("Paused, it stays where it is")
    func pause() {
        var play = Play.adopting(3)
        #expect(play.run { $0.status.adoption?.members.contains { $0.removedAt != nil } == true })
        play.cluster.spec.paused = true
        play.step()
        let (before, count) = (play.model, play.actions.count)
        for _ in 0..<10 { play.step() }
        #expect(play.model == before && play.actions.count == count)
        play.cluster.spec.paused = false
        #expect(play.run { Play.isAdopted($0) })
    }

    @Test("Before the first old member left, all of it is taken back", arguments: 1..<12)
    func withdraw(after steps: Int) {
        var play = Play.adopting(3)
        let old = play.model.agreements[0].entries
        for _ in 0..<steps where play.actions.last?.name != "RemoveMember" { play.step() }
        guard !play.actionNames.contains("RemoveMember") else { return }
        let adopt = play.cluster.spec.bootstrap
        play.cluster.spec.bootstrap = nil
        guard play.status.adoption != nil else { return }
        #expect(play.run { $0.status.adoption?.withdrawnAt != nil }, "\(play.status)")
        for _ in 0..<10 { play.step() }
        #expect(play.model.agreements.count == 1, "no empty cluster is made instead")
        #expect(play.model.agreements[0].entries == old)
        #expect(!play.model.nodes.contains { !$0.isForeign })
        #expect(play.status.members.isEmpty && play.status.clusterID == nil)
        play.cluster.spec.bootstrap = adopt
        #expect(play.run { Play.isAdopted($0) }, "\(play.status)")
    }

    @Test("Once an old member is gone, a spec without the adoption stops it, and nothing is removed")
    func late() {
        var play = Play.adopting(3)
        #expect(play.run { $0.status.adoption?.members.contains { $0.removedAt != nil } == true })
        let adopt = play.cluster.spec.bootstrap
        #expect(play.run { $0.status.operation == nil })
        play.cluster.spec.bootstrap = nil
        let count = play.actions.count
        for _ in 0..<20 { play.step() }
        #expect(play.actions.count == count, "\(play.actions.suffix(2))")
        #expect(Self.condition(play)?.reason == "Interrupted")
        play.cluster.spec.bootstrap = adopt
        #expect(play.run { Play.isAdopted($0) })
    }

    @Test("A cluster that is deleted leaves the old members a quorum", arguments: [1, 8, 12, 16, 20, 24, 28])
    func delete(after steps: Int) {
        var play = Play.adopting(3)
        for _ in 0..<steps { play.step() }
        guard play.status.adoption?.completedAt == nil, play.voters.contains(where: { $0.name.hasPrefix("etcd") }) else {
            return
        }
        play.cluster.metadata.deletionTimestamp = play.now
        #expect(play.run { $0.actions.last == .forget }, "\(play.status)")
        #expect(!play.voters.isEmpty && !play.voters.contains { !$0.name.hasPrefix("etcd-") })
        let isWritten = play.model.put()
        #expect(isWritten && !play.model.nodes.contains { !$0.isForeign && $0.pid != nil })
    }

    @Test("A cluster whose members somebody else changes is left alone, until a person takes the list as it is")
    func foreignHand() {
        var play = Play.adopting(3)
        #expect(play.run { $0.voters.count == 4 && $0.status.operation == nil })
        play.model.changeForeign { agreement in
            agreement.entries.append(Member(id: 7, name: "other", peerURLs: ["http://10.0.0.9:2380"], isLearner: true))
            agreement.entries.sort { $0.id < $1.id }
        }
        let count = play.actions.count
        for _ in 0..<20 { play.step() }
        #expect(play.actions.count == count, "\(play.actions.suffix(2))")
        #expect(play.status.blocked.contains { $0.reason.contains("other was added") })
        play.cluster.spec.paused = true
        play.step()
        play.cluster.spec.paused = false
        #expect(play.run { Play.isAdopted($0) }, "\(play.status)")
    }

    @Test("An old member that somebody else removes stops it too")
    func foreignRemoval() throws {
        var play = Play.adopting(5, replicas: 5)
        #expect(play.run { $0.voters.count == 6 && $0.status.operation == nil })
        let gone = try #require(play.voters.first { $0.name.hasPrefix("etcd-") && $0.id != play.model.agreements[0].leader })
        play.model.changeForeign { agreement in
            agreement.entries.removeAll { $0.id == gone.id }
            agreement.removed.insert(gone.id)
        }
        let count = play.actions.count
        for _ in 0..<20 { play.step() }
        #expect(play.actions.count == count)
        #expect(play.status.blocked.contains { $0.reason.contains("\(gone.name) was removed") })
    }

    @Test("An old member that is down is replaced first, and a learner gives up its place")
    func impaired() {
        var play = Play.adopting(3)
        play.model.change("etcd-2") { $0.pid = nil }
        play.model.converge()
        #expect(play.run { Play.isAdopted($0) }, "\(play.status)")
        // Also where it is lost just before the new member would join.
        var late = Play.adopting(3)
        #expect(late.run { $0.actionNames.contains("Provision") })
        late.model.change("etcd-2") { $0.pid = nil }
        late.model.converge()
        #expect(late.run { Play.isAdopted($0) }, "\(late.status)")
        var other = Play.adopting(3)
        other.model.changeForeign { agreement in
            agreement.entries.append(Member(id: 7, name: "learner", peerURLs: ["http://10.0.0.9:2380"], isLearner: true))
            agreement.entries.sort { $0.id < $1.id }
        }
        #expect(other.run { Play.isAdopted($0) }, "\(other.status)")
    }

    @Test("An old member that nobody can ask is not taken for a dead one, and the condition says what is missing")
    func unasked() throws {
        var play = Play.adopting(3)
        #expect(play.run { $0.status.adoption != nil })
        let leader = play.model.agreements[0].leader
        for _ in 0..<40 {
            var input = play.input
            let index = try #require(input.observed.adopted?.members.firstIndex { $0.entry.id != leader })
            input.observed.adopted?.members[index].status = nil
            input.observed.adopted?.members[index].isAsked = false
            let decision = decide(input)
            #expect(decision.action == nil)
            (play.cluster.status, play.memory, play.now) = (decision.status, decision.memory, play.now + .seconds(1))
        }
        #expect(Self.condition(play)?.message.contains("spec.bootstrap.adopt.endpoints has a URL") == true)
        #expect(play.run { Play.isAdopted($0) }, "\(play.status)")
    }

    @Test("One of ours that is lost is replaced before the next old member goes", arguments: [false, true])
    func lostOwn(isLate: Bool) {
        var play = Play.adopting(3)
        // Before the first removal; or in the midst of the last one, when the old leader has handed over.
        let isThere = play.run {
            isLate ? $0.actionNames.last == "MoveLeader" : $0.voters.count == 4 && $0.status.operation == nil
        }
        #expect(isThere)
        play.model.change(isLate ? "orders-3" : "orders-1") { $0.isHung = true }
        play.model.converge()
        #expect(play.run { Play.isAdopted($0) }, "\(play.status)")
    }

    @Test("In pods, one of ours on a lost node is replaced though there are enough of them")
    func lostNode() throws {
        var play = Play.adopting(3) { $0.runtime.kubernetes = KubernetesRuntimeSpec() }
        let isThere = play.run { play in
            play.voters.count { $0.name.hasPrefix("orders-") } == 3 && play.status.operation == nil
        }
        #expect(isThere && play.voters.count == 4)
        let leader = play.model.agreements[0].leader
        let lost = try #require(play.voters.first { $0.name.hasPrefix("orders-") && $0.id != leader }?.name)
        play.model.hosts = [Host(name: "node-1")]
        play.model.change(lost) { $0.place.host = "node-1" }
        play.model.cut("node-1")
        #expect(play.run { $0.actionNames.last == "Retire" }, "\(play.status)")
        // Kubernetes knows what is to end; the model's machine does not.
        play.model.nodes.removeAll { $0.place.name == lost }
        #expect(play.run { Play.isAdopted($0) }, "\(play.status)")
    }

    @Test("The way back is open while one of ours is down", arguments: [false, true])
    func wayBack(isDeleted: Bool) {
        var play = Play.adopting(isDeleted ? 3 : 1)
        let isThere = play.run { play in
            play.voters.count { $0.name.hasPrefix("orders-") } == 2 && play.status.operation == nil
        }
        #expect(isThere)
        play.model.change("orders-2") { $0.isHung = true }
        play.model.converge()
        if isDeleted { play.cluster.metadata.deletionTimestamp = play.now } else { play.cluster.spec.bootstrap = nil }
        #expect(play.run { isDeleted ? $0.actions.last == .forget : $0.status.adoption?.withdrawnAt != nil }, "\(play.status)")
        #expect(!play.voters.isEmpty && play.voters.allSatisfy { $0.name.hasPrefix("etcd-") })
    }

    @Test("An old member whose removal has begun stays once the adoption is taken back, though it is down")
    func takenBack() {
        var play = Play.adopting(3)
        #expect(play.run { $0.voters.count == 4 && $0.status.operation == nil })
        play.model.change("etcd-2") { $0.isHung = true }
        play.model.converge()
        play.cluster.status.operation =
            Operation(
                change: .removeMember("etcd-2", id: nil, isReplaced: true), step: .removeMember, startedAt: play.now,
                intent: "Replace etcd-2."
            ).status
        play.cluster.spec.bootstrap = nil
        for _ in 0..<40 { play.step() }
        #expect(play.voters.count == 4, "\(play.actions.suffix(2))")
        play.model.change("etcd-2") { $0.isHung = false }
        #expect(play.run { $0.status.adoption?.withdrawnAt != nil }, "\(play.status)")
        #expect(play.voters.map(\.name).sorted() == ["etcd-1", "etcd-2", "etcd-3"])
    }

    @Test("Where the old members are not seen, nothing is restored and no member is removed")
    func cutOff() {
        var play = Play.adopting(3) { $0.recovery.quorumLossMode = .automatic }
        #expect(play.run { $0.voters.count == 4 && $0.status.operation == nil })
        for name in ["etcd-1", "etcd-2", "etcd-3"] { play.model.change(name) { $0.isHung = true } }
        play.model.converge()
        let count = play.actions.count
        for _ in 0..<200 { play.step() }
        #expect(play.actions.dropFirst(count).allSatisfy { !["Restore", "Retire", "RemoveMember"].contains($0.name) })
        #expect(play.requests.restores.isEmpty && play.status.phase != .recovering)
        for name in ["etcd-1", "etcd-2", "etcd-3"] { play.model.change(name) { $0.isHung = false } }
        #expect(play.run { Play.isAdopted($0) }, "\(play.status)")
    }

    @Test("What would harm the running cluster is said, and nothing is done")
    func obstacles() {
        func reason(_ change: (inout Play) -> Void) -> String {
            var play = Play.adopting(3)
            change(&play)
            for _ in 0..<5 { play.step() }
            #expect(play.actions.isEmpty && play.status.clusterID == nil)
            return play.status.blocked.first { $0.action == "Take over" }?.reason ?? ""
        }
        let full = reason { $0.model.changeForeign { $0.alarms = [AlarmMember(memberID: 1, alarm: .noSpace)] } }
        #expect(full.contains("NOSPACE"))
        let large = reason { $0.model.change("etcd-1") { $0.dbSize = 5 << 30 } }
        #expect(large.contains("spec.storage.quota"))
        let late = reason { play in
            for index in play.model.nodes.indices { play.model.nodes[index].release = "3.6.14" }
        }
        #expect(late.contains("3.6"))
        let secured = reason { play in
            play.model.changeForeign { $0.entries[0].peerURLs = ["https://10.0.0.5:2380"] }
            for index in play.model.nodes.indices { play.model.nodes[index].security = nil }
        }
        #expect(secured.contains("TLS") || secured.contains("leader"))
    }

    @Test("Without what is shown to old members, none is taken for dead, and the condition says what is missing")
    func access() {
        var play = Play.adopting(3)
        func expectToWait(_ moment: Comment) {
            var input = play.input
            input.observed.adopted = AdoptedObservation()
            input.observed.adopted?.failure = "there is no Secret default/etcd-client"
            let decision = decide(input)
            #expect(decision.action?.name != "RemoveMember" && decision.action?.name != "AddMember", moment)
            let condition = decision.status.conditions.first { $0.type == "Adopting" }
            #expect(condition?.reason == "Interrupted", moment)
            #expect(condition?.message.contains("there is no Secret default/etcd-client") == true, moment)
        }
        #expect(play.run { $0.status.adoption?.members.contains { $0.removedAt != nil } == true && $0.status.operation == nil })
        expectToWait("an old member leads")
        #expect(play.run { $0.actionNames.last == "MoveLeader" })
        expectToWait("one of ours leads, and the last old member is to go")
        #expect(play.run { Play.isAdopted($0) })
    }

    @Test("Old members in pods are replaced; they cannot stay, and the way back says that their pods go on")
    func pods() {
        var play = Play.adopting(3) { spec in
            spec.runtime.kubernetes = KubernetesRuntimeSpec()
            spec.bootstrap?.adopt?.inPlace = true
        }
        for _ in 0..<5 { play.step() }
        #expect(play.actions.isEmpty && play.status.clusterID == nil)
        #expect(play.status.blocked.contains { $0.unblockedWhen == "spec.bootstrap.adopt.inPlace is false" })
        play.cluster.spec.bootstrap?.adopt?.inPlace = false
        #expect(play.run { Play.isAdopted($0) }, "\(play.status)")
    }

    @Test("In place no member is added or removed, neither to adopt the cluster nor to undo that")
    func inPlace() {
        var play = Play.adopting(3) { $0.bootstrap?.adopt?.inPlace = true }
        for _ in 0..<10 { play.step() }
        #expect(play.actions.isEmpty && play.status.adoption != nil)
        // As if its process had been taken over.
        play.model.change("etcd-1") { $0.isForeign = false }
        let adopt = play.cluster.spec.bootstrap
        play.cluster.spec.bootstrap = nil
        for _ in 0..<10 { play.step() }
        #expect(play.actions.isEmpty && play.voters.count == 3)
        #expect(Self.condition(play)?.reason == "Interrupted")
        play.cluster.spec.bootstrap = adopt
        for name in ["etcd-2", "etcd-3"] { play.model.change(name) { $0.isForeign = false } }
        #expect(play.run { $0.status.adoption?.completedAt != nil })
        #expect(play.actions.isEmpty && play.voters.map(\.name).sorted() == ["etcd-1", "etcd-2", "etcd-3"])
    }

    @Test("A cluster that has members of its own adopts none")
    func existing() {
        var play = Play(replicas: 3)
        #expect(play.run { $0.isSettled })
        play.model.runForeign(["etcd-1"])
        play.actions = []
        play.cluster.spec.bootstrap = BootstrapSpec()
        play.cluster.spec.bootstrap?.adopt = AdoptSpec()
        play.cluster.spec.bootstrap?.adopt?.clusterID = play.model.agreements.last?.hexadecimal
        for _ in 0..<10 { play.step() }
        #expect(play.actions.isEmpty && play.status.adoption == nil)
    }

    @Test("Members join before others leave as long as that costs nothing")
    func order() {
        func order(old: Int, replicas: Int) -> String {
            var (own, old, text) = (0, old, "")
            while old > 0 {
                if MembershipRules.isAdditionDue(own: own, old: old, replicas: replicas) {
                    (own, text) = (own + 1, text + "+")
                } else {
                    (old, text) = (old - 1, text + "-")
                }
            }
            return text
        }
        #expect(order(old: 3, replicas: 3) == "+-+-+-")
        #expect(order(old: 1, replicas: 3) == "+++-")
        #expect(order(old: 5, replicas: 3) == "+-+-+---")
        #expect(order(old: 3, replicas: 1) == "+---")
        #expect(order(old: 1, replicas: 1) == "+-")
    }

    @Test("Who uses old members alone is told in the condition, the plan, and before the last one goes; nothing waits")
    func clientsLeft() throws {
        var play = Play.adopting(3)
        #expect(play.run { $0.status.adoption != nil })
        play.cluster.status.adoption?.clientsLeft = ["10.0.0.8", "10.0.0.9"]
        let message = "10.0.0.8, 10.0.0.9 are connected only to old members"
        let removals = Planner.plan(play.input).steps.filter { $0.action.hasPrefix("RemoveMember") }
        #expect(removals.map { $0.why.contains(message) } == [false, false, true], "\(removals)")
        play.step()
        #expect(Self.condition(play)?.message.contains(message) == true)
        #expect(play.run { Play.isAdopted($0) })
        let told = play.events.filter { $0.reason == "ClientsLeft" }
        #expect(told.count == 1 && told.first?.message.hasPrefix(message) == true, "\(told)")
    }

    @Test("The command that brings an old member back is safe to copy")
    func returnCommand() {
        let plain = FormerMember(id: "a1", name: "etcd-1", peerURLs: ["http://10.0.0.5:2380"])
        #expect(plain.returnCommand == "etcdctl member add etcd-1 --peer-urls=http://10.0.0.5:2380")
        let odd = FormerMember(id: "a1", name: "x; rm 'y'", peerURLs: [])
        #expect(odd.returnCommand == #"etcdctl member add 'x; rm '\''y'\''' --peer-urls="#)
    }
}

extension ModelCluster.Agreement {
    fileprivate var hexadecimal: String { String(self.id, radix: 16) }
}
