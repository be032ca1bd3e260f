import Backups
import Platform
import Resources
import Runtimes
import Testing

@testable import ClusterState
@testable import Planning
@testable import PlanningTestSupport

@Suite("A restore does not start a second cluster beside a majority that it cannot stop")
struct RestoreFenceTests {
    enum Moment: CaseIterable {
        case beforeRequest, duringBuild, beforeStop
    }

    private static func rollback(_ play: Play, isApproved: Bool = true, isFenced: Bool = false) -> EtcdRestore {
        var restore = EtcdRestore(metadata: ObjectMeta(name: "r"), spec: EtcdRestoreSpec(clusterRef: "orders"))
        restore.spec.source.from = play.model.snapshots.last?.uri
        restore.spec.source.isFenced = isFenced
        restore.spec.approved = isApproved
        return restore
    }

    /// Steps until the request has failed, and returns its last status.
    private static func refusal(_ play: inout Play) -> EtcdRestoreStatus? {
        for _ in 0..<600 {
            if let failed = play.step().restores.first(where: { $0.status.phase == .failed }) { return failed.status }
        }
        return nil
    }

    /// Requests a restore, and cuts the followers' hosts off at a moment of it.
    private static func cutOff(_ moment: Moment, _ play: inout Play) -> [String] {
        let hosts = play.followerHosts
        if moment == .duringBuild { play.slowJobs = [.restore] }
        if moment != .beforeRequest { play.requests.restores = [Self.rollback(play)] }
        switch moment {
        case .beforeRequest: break
        case .duringBuild: play.expect { $0.jobs[.restore] != nil }
        case .beforeStop: play.expect { $0.status.operation?.type == .restore }
        }
        for host in hosts { play.model.cut(host) }
        play.slowJobs = []
        play.finishJob(.restore)
        if moment == .beforeRequest {
            play.step(for: .seconds(5))
            play.requests.restores = [Self.rollback(play)]
        }
        return hosts
    }

    @Test("It stops no member, and is refused with the command that confirms a fence", arguments: Moment.allCases)
    func refused(moment: Moment) throws {
        var play = Play.onHosts()
        let id = play.status.clusterID
        let hosts = Self.cutOff(moment, &play)
        let status = try #require(Self.refusal(&play))
        #expect(status.reason == "SourceNotFenced" && status.message.hasSuffix("--fenced"), "\(status.message)")
        #expect(Set(play.actionNames).isSubset(of: ["ResolveTarget", "DiscardStagedData"]), "\(play.actionNames)")
        for host in hosts { play.model.cut(host, isCut: false) }
        play.expect { $0.isSettled }
        #expect(play.status.clusterID == id && play.model.movedAside.isEmpty)
    }

    @Test("Seeing no quorum confirms no fence, because the minority side of a partition sees none")
    func withoutTarget() throws {
        var play = Play.onHosts()
        for host in play.followerHosts { play.model.cut(host) }
        play.step(for: .seconds(60))
        var restore = Self.rollback(play)
        restore.spec.source.from = nil
        play.requests.restores = [restore]
        let status = try #require(Self.refusal(&play))
        #expect(status.reason == "SourceNotFenced" && status.message.hasSuffix("--fenced"), "\(status.message)")
        #expect(!play.actionNames.contains("Stop"))
    }

    @Test("It goes on if the hosts are back within seconds", arguments: Moment.allCases)
    func passingCut(moment: Moment) {
        var play = Play.onHosts()
        let id = play.status.clusterID
        let hosts = Self.cutOff(moment, &play)
        play.step(for: .seconds(10))
        #expect(!play.actionNames.contains("Stop"))
        for host in hosts { play.model.cut(host, isCut: false) }
        play.expect { $0.isSettled && $0.status.clusterID != id }
    }

    @Test("A fence, or the approval of a plan that names the members, lets it run", arguments: [true, false])
    func confirmed(isFenced: Bool) throws {
        var play = Play.onHosts()
        let id = play.status.clusterID
        for host in play.followerHosts { play.model.cut(host) }
        play.step(for: .seconds(5))
        play.requests.restores = [Self.rollback(play, isApproved: isFenced, isFenced: isFenced)]
        if !isFenced {
            play.expect { $0.requests.restores.first?.isPlan == true }
            let summary = try #require(play.requests.restores.first?.status.report?.summary)
            #expect(summary.contains("They are a majority"), "\(summary)")
            play.requests.restores[0].spec.approved = true
        }
        play.expect { $0.status.clusterID != nil && $0.status.clusterID != id }
    }

    @Test(
        "An old majority that returns while the restored one is unreachable neither runs nor votes", arguments: [true, false])
    func returnedMajority(isRunning: Bool) throws {
        var play = Play.onHosts()
        let (id, old) = (play.status.clusterID, play.followerHosts)
        let names = play.status.members.filter { old.contains($0.host) }.map(\.name)
        if !isRunning { for name in names { play.model.change(name) { $0.pid = nil } } }
        for host in old { play.model.cut(host) }
        play.step(for: .seconds(5))
        play.requests.restores = [Self.rollback(play, isFenced: true)]
        play.expect { $0.status.clusterID != id && $0.status.readyReplicas == 3 && $0.status.operation == nil }
        for host in play.followerHosts { play.model.cut(host) }
        for host in old { play.model.cut(host, isCut: false) }
        play.step(for: .seconds(60))
        #expect(play.status.members.filter { names.contains($0.name) }.map { $0.pid == nil } == [true, true])
        #expect(play.status.conditions[.quorate]?.status == .unknown)
        play.requests.restores = [Self.rollback(play)]
        #expect(try #require(Self.refusal(&play)).reason == "SourceNotFenced")
    }

    @Test("A restore to the end goes on when hosts that were cut off during the moves are back", arguments: [true, false])
    func cutDuringMoves(isResponseLost: Bool) throws {
        var play = Play.onHosts()
        play.model.put()
        let (id, revision) = (play.status.clusterID, play.model.agreements[0].revision)
        var restore = Self.rollback(play)
        (restore.spec.source.from, restore.spec.namesLatest) = (nil, true)
        play.requests.restores = [restore]
        play.expect { !$0.model.movedAside.isEmpty }
        let places = play.model.nodes.map(\.place)
        for place in places {
            if isResponseLost { _ = try play.model.perform(.retire(member: place.name, label: "r"), now: play.now) }
            play.model.cut(place.host ?? "")
        }
        play.expect { $0.status.blocked.contains { $0.reason.contains("last acknowledged writes") } }
        for place in places { play.model.cut(place.host ?? "", isCut: false) }
        play.expect { $0.isSettled }
        #expect(play.status.clusterID != id && play.model.agreements.last?.revision == revision)
        #expect(play.model.removed.map(\.label) == ["r", "r", "r"])
    }

    @Test("An undo reads the members whose hosts returned after the restore", arguments: [true, false])
    func undoAfterReturn(isRunning: Bool) {
        var play = Play.onHosts()
        let (id, old) = (play.status.clusterID, play.followerHosts)
        for member in play.status.members where !isRunning && old.contains(member.host) {
            play.model.change(member.name) { $0.pid = nil }
        }
        for host in old { play.model.cut(host) }
        play.step(for: .seconds(5))
        play.requests.restores = [Self.rollback(play, isFenced: true)]
        play.expect { $0.status.clusterID != id && $0.status.readyReplicas == 3 && $0.status.operation == nil }
        // The controller restarts.
        play.memory = ClusterMemory()
        // One that has lost its state does not know the absent hosts' places.
        var input = play.input
        input.observed.processes.removeAll { $0.isUnreachable }
        #expect(decide(input).status.leftBehind.count == 2)
        for host in old { play.model.cut(host, isCut: false) }
        play.expect { $0.isSettled }
        #expect(play.status.leftBehind.isEmpty)
        let sources = DecisionBuilder(play.input).undoSources
        #expect(sources.count == 3 && Set(sources) == Set(play.model.movedAside), "\(sources)")
    }

    @Test("What an unfinished restore wrote is not kept for an undo of the one that replaced it", arguments: [true, false])
    func returnedAfterUnfinished(afterUnfinished: Bool) {
        var play = Play.onHosts()
        let (id, old) = (play.status.clusterID, play.followerHosts)
        for host in old { play.model.cut(host) }
        play.step(for: .seconds(5))
        play.requests.restores = [Self.rollback(play, isFenced: true)]
        play.expect { $0.status.clusterID != id && $0.status.readyReplicas == 3 && $0.status.operation == nil }
        if afterUnfinished { play.cluster.status.lastRestore?.movedAsideAs = "r" }
        for host in old { play.model.cut(host, isCut: false) }
        var labels: [String] = []
        for _ in 0..<100 where labels.isEmpty {
            var input = play.input
            for index in input.observed.processes.indices {
                input.observed.processes[index].origin = RestoredData(revision: 1, startRevision: 1, sources: [])
            }
            if case .retire(_, let label)? = decide(input).action { labels.append(label) }
            play.step()
        }
        #expect(labels == [afterUnfinished ? "removed" : "r"])
    }

    @Test("An old majority that returns is stopped while a member of the restored cluster cannot start")
    func returnedWhileStartFails() {
        var play = Play.onHosts()
        let (id, old) = (play.status.clusterID, play.followerHosts)
        let names = play.status.members.filter { old.contains($0.host) }.map(\.name)
        for host in old { play.model.cut(host) }
        play.step(for: .seconds(5))
        play.requests.restores = [Self.rollback(play, isFenced: true)]
        play.expect { $0.status.clusterID != id && $0.status.readyReplicas == 3 && $0.status.operation == nil }
        play.failing = [.start]
        for member in play.status.members where !names.contains(member.name) { play.model.change(member.name) { $0.pid = nil } }
        for host in old { play.model.cut(host, isCut: false) }
        play.step(for: .seconds(5))
        #expect(play.model.nodes.filter { names.contains($0.place.name) }.map { $0.pid == nil } == [true, true])
    }

    @Test("Members that a recovered status does not know yet are started")
    func staleRecord() throws {
        var play = Play.onHosts()
        let first = try #require(play.status.members.first)
        var recorded = MemberStatus(name: first.name)
        recorded.id = first.id
        for member in play.status.members { play.model.change(member.name) { $0.pid = nil } }
        play.cluster.status.members = [recorded]
        play.memory = ClusterMemory()
        play.expect { $0.isSettled && $0.status.members.count == 3 }
        #expect(play.model.movedAside.isEmpty)
    }

    @Test("An approval does not cover members that were reachable when the plan was shown")
    func plannedBeforeCut() throws {
        var play = Play.onHosts()
        play.requests.restores = [Self.rollback(play, isApproved: false)]
        play.expect { $0.requests.restores.first?.isPlan == true }
        for host in play.followerHosts { play.model.cut(host) }
        play.requests.restores[0].spec.approved = true
        #expect(try #require(Self.refusal(&play)).reason == "SourceNotFenced" && !play.actionNames.contains("Stop"))
    }

    @Test("A cluster that serves behind an unreachable leader is not restored as if it had lost its quorum")
    func hiddenLeader() throws {
        var play = Play.onHosts()
        play.hiddenHosts = [play.leaderHost]
        var restore = Self.rollback(play)
        restore.spec.source.from = nil
        play.requests.restores = [restore]
        #expect(try #require(Self.refusal(&play)).message.contains("has quorum and serves clients") && play.actions.isEmpty)
    }

    @Test("The restored member is not made again on another host while its own is unreachable")
    func restoredMemberCutOff() throws {
        var play = Play.onHosts()
        play.requests.restores = [Self.rollback(play)]
        play.expect { $0.actionNames.contains("Restore") && $0.actionNames.last == "Start" }
        let host = try #require(play.model.nodes.first?.place.host)
        play.hiddenHosts = [host]
        play.actions = []
        play.step(for: .seconds(60))
        #expect(play.actions.isEmpty && play.status.blocked.contains { $0.reason.contains("may be serving") })
        play.hiddenHosts = []
        play.expect { $0.isSettled }
    }

    @Test("Old data that returns under the first member's name does not pass for the restored data")
    func oldDataReturns() throws {
        var play = Play.onHosts()
        let id = play.status.clusterID
        let host = try #require(play.model[memberNamed: "orders-1"]?.place.host)
        play.requests.restores = [Self.rollback(play)]
        play.expect { $0.actionNames.contains("Stop") }
        play.model.cut(host)
        play.expect { $0.status.operation?.type == .restore && $0.status.clusterID == nil }
        play.model.cut(host, isCut: false)
        play.expect { $0.isSettled }
        #expect(play.actionNames.contains("Restore") && play.status.clusterID != id)
    }

    @Test("An old majority that returns before the restored member starts is stopped, and is not taken for the new cluster")
    func oldMajorityReturns() throws {
        var play = Play.onHosts()
        let (id, hosts) = (play.status.clusterID, play.followerHosts)
        for host in hosts { play.model.cut(host) }
        play.step(for: .seconds(5))
        play.requests.restores = [Self.rollback(play, isFenced: true)]
        play.expect { $0.actionNames.contains("Restore") }
        for host in hosts { play.model.cut(host, isCut: false) }
        play.actions = []
        play.expect { $0.actionNames.contains("Start") }
        #expect(play.actionNames.first == "Stop", "\(play.actionNames)")
        play.expect { $0.isSettled }
        #expect(play.status.clusterID != id)
    }

    @Test("A restored member that the controller cannot reach soon ends the planned disruption", arguments: [true, false])
    func restoredMemberHidden(isPortOnly: Bool) throws {
        var play = Play.onHosts()
        play.requests.restores = [Self.rollback(play)]
        play.expect { $0.actionNames.contains("Restore") && $0.actionNames.last == "Start" }
        let place = try #require(play.model.nodes.first?.place)
        if isPortOnly { play.hiddenClientPorts = [place.name] } else { play.hiddenHosts = [place.host ?? ""] }
        play.step(for: .seconds(10))
        #expect(play.status.isDisruptionPlanned)
        play.step(for: .seconds(35))
        #expect(!play.status.isDisruptionPlanned, "\(play.status.blocked)")
        play.hiddenClientPorts = []
        play.hiddenHosts = []
        play.expect { $0.isSettled }
    }

    @Test("A fence is refused where every member can be stopped, because the request is meant for another site")
    func needlessFence() throws {
        var play = Play.onHosts()
        play.requests.restores = [Self.rollback(play, isFenced: true)]
        #expect(try #require(Self.refusal(&play)).reason == "NotAStandby" && play.actions.isEmpty)
    }
}
