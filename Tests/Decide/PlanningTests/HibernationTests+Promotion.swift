import Backups
import Platform
import Resources
import Runtimes
import Testing
import WALArchive

@testable import ClusterState
@testable import Planning
@testable import PlanningTestSupport

extension HibernationTests {
    @Test func aPromotionIsLosslessOnlyIfItsOwnStoreWasRead() {
        var play = self.play(isStandby: true)
        play.hibernateSource(at: 7)
        play.promote()
        var resolved = ResolvedTarget(revision: 5, snapshot: nil, meaning: "")
        resolved.clusterID = "b"
        resolved.lastEntry = 7
        let choice = RestoreChoice(
            question: TargetQuery(asker: "", snapshots: [], clusterID: ""), resolved: resolved)
        var (unlisted, stale, damaged) = (play.input, play.input, play.input)
        unlisted.observed.snapshots = nil
        stale.observed.storeTrouble = BackupStoreProblem(BackupError(.unavailable, "timeout"))
        damaged.observed.snapshots?.damaged = ["a.manifest.json": "truncated"]
        let results = [play.input, unlisted, stale, damaged].map {
            DecisionBuilder($0).isLossless(choice, for: play.requests.restores.first)
        }
        #expect(results == [true, false, false, false])
    }

    @Test(arguments: [false, true]) func aReplicaOnKubernetesNeedsTheOperatorsVolume(hasVolume: Bool) {
        var input = self.play(isStandby: true).input
        input.cluster.spec.runtime.kubernetes = KubernetesRuntimeSpec()
        input.observed.volumes = VolumeObservation()
        input.observed.volumes?.controllerMounts = Mounts([
            "": false, absolutePath("./backups", from: ClusterPaths(input.cluster).base): hasVolume,
        ])
        let missing = decide(input).status.standby?.missing
        #expect(missing?.contains { $0.contains("backupVolume") } == !hasVolume)
    }

    @Test(arguments: [false, true]) func aFenceDoesNotPromoteOntoASecondMountOfTheSource(isAlias: Bool) {
        var play = self.play(isStandby: true)
        play.sites?.storeFailure = "it is the store in spec.standby"
        play.promote(isFenced: true)
        var input = play.input
        input.observed.site?.stored?.aliasOfSource = isAlias ? ClusterPaths(play.cluster).backups.path : nil
        let refused = decide(input).restores.first { $0.status.phase == .failed }
        #expect(refused?.status.reason == (isAlias ? "StoreNotOwned" : nil))
    }

    @Test func aStandbyWithAnUnknownMemberIsNotPromoted() {
        var play = self.play(isStandby: true)
        play.hibernateSource(at: 7)
        play.promote()
        var input = play.input
        input.observed.strangers = ["/data/orders-1 belongs to cluster default/orders"]
        let decision = decide(input)
        #expect(decision.action == nil && decision.status.backup.findings.map(\.reason) == ["UnknownMember"])
        #expect(decision.status.site?.role == .standby && decision.status.operation == nil)
    }

    @Test(arguments: [SiteRecord.Role.active, .promoting])
    func aSiteWithAnUnknownMemberKeepsItsRecordAndDoesNotHibernate(role: SiteRecord.Role) throws {
        var input = self.play(isStandby: true).input
        try #require(input.observed.site?.stored?.record != nil)
        input.observed.site?.stored?.record?.role = role
        input.observed.strangers = ["/data/orders-1 belongs to cluster default/orders"]
        input.cluster.status = EtcdClusterStatus()
        input.cluster.spec.hibernated = true
        let status = decide(input).status
        #expect(status.site == nil && status.standby == nil && status.hibernation == nil)
        #expect(status.blocked.contains { $0.action == "Hibernate" && $0.unblockedWhen.contains("--recover") })
    }

    @Test func anOutageOfTheOtherStoreDoesNotEndASplitBrain() {
        var play = self.play()
        play.nameOtherSite(.standby)
        play.step(for: .seconds(2))
        var record = SiteRecord()
        record.role = .active
        record.epoch = 2
        play.sites?.source.site = nil
        play.sites?.source.failure = "timeout"
        play.sites?.source.lastSite = record
        play.step()
        #expect(play.reportsSplitBrain)
        play.loseSite(keepsData: true)
        play.expect { $0.isSettled }
    }

    @Test func aStandbyIsNotReadyWhileItsOwnStoreFails() {
        var play = self.play(isStandby: true)
        play.expect { $0.holds("StandbyReady") }
        play.sites?.storeFailure = "500"
        play.step(for: .seconds(2))
        #expect(!play.holds("StandbyReady") && play.status.backup.findings.map(\.reason) == ["StoreUnavailable"])
    }

    @Test func noEditPromotesAStandby() {
        var play = self.play(isStandby: true)
        play.cluster.spec.standby = nil
        play.cluster.spec.bootstrap = BootstrapSpec()
        play.cluster.spec.bootstrap?.mode = .auto
        play.step(for: .seconds(90))
        #expect(play.actions.isEmpty && play.status.backup.findings.map(\.reason) == ["NoSource"])
    }

    @Test func aSilentSourceIsBehindAndMustBeFenced() {
        var play = self.play(isStandby: true)
        let time = play.now - .seconds(3600)
        play.sites?.source.time = time
        play.promote()
        play.expect { $0.requests.restores.isEmpty }
        #expect(play.actions.isEmpty && play.status.backup.findings.map(\.reason) == ["SourceBehind"])
        play.promote(named: "fenced", isFenced: true)
        play.expect { $0.isSettled }
    }

    @Test func aPromotionThatIsAppliedWithItsStandbyIsRefused() {
        var play = self.play(isStandby: true)
        play.promote(isFenced: true)
        play.cluster.metadata.creationTimestamp = play.now
        #expect(play.step().restores.map { $0.status.message.contains("left over") } == [true])
    }

    @Test(arguments: [false, true], [false, true]) func aPromotionIsRefusedAtTheActiveSite(isFenced: Bool, isApproved: Bool) {
        var play = self.play()
        play.actions = []
        play.promote(isApproved: isApproved, isFenced: isFenced)
        play.requests.restores[0].spec.source.isPromotion = !isFenced
        #expect(play.step().restores.map(\.status.reason) == ["NotAStandby"])
        play.step(for: .seconds(5))
        #expect(play.actions.isEmpty)
    }

    @Test func aFencedPromotionDoesNotWaitForALostStore() throws {
        var play = self.play(isStandby: true)
        let time = play.now
        play.sites?.source.failure = "timeout"
        play.sites?.stuckSince = time
        play.promote(isFenced: true)
        play.expect { $0.status.operation?.type == .restore }
        guard case .resolveTarget(let query)? = play.actions.first else {
            Issue.record("unexpected actions: \(play.actions)")
            return
        }
        #expect(query.mayUseReplicaAlone && query.sourceFailure == "timeout")
    }

    @Test func aPromotionWaitsForTheSourcesCurrentState() {
        var play = self.play(isStandby: true)
        let time = play.now - .seconds(3)
        play.hibernateSource(at: 7)
        play.sites?.stuckSince = time
        play.promote()
        play.step(for: .seconds(1))
        #expect(play.actions.isEmpty)
        play.sites?.stuckSince = nil
        play.expect { $0.isSettled }
    }

    @Test func aPlanDoesNotOutlastTheHibernationThatItSaw() throws {
        var play = self.play(isStandby: true)
        play.hibernateSource(at: 7)
        play.promote(isApproved: false)
        play.expect { $0.requests.restores.first?.status.phase == .awaitingApproval }
        try #require(play.requests.restores.count == 1)
        play.hibernateSource(at: 9)
        play.requests.restores[0].spec.approved = true
        #expect(play.step().restores.map(\.status.reason) == ["Outdated"])
    }

    @Test func theFirstMemberStartsOnlyOnceTheAcceptanceIsStored() {
        var play = self.play(isStandby: true)
        play.hibernateSource(at: 7)
        play.promote()
        play.sites?.storeFailure = "timeout"
        play.step(for: .seconds(10))
        #expect(play.model.nodes.allSatisfy { $0.pid == nil } && play.status.site?.role == .promoting)
        // It is too late for the source to take the handover back.
        play.sites?.source.site?.role = .reclaiming
        play.sites?.storeFailure = nil
        play.expect { $0.isSettled && $0.status.site?.role == .active }
        #expect(play.status.site?.released == [] && play.status.site?.accepted.count == 1)
    }

    @Test(arguments: 0...2) func aHibernationRecordWithoutAHandoverToThisSiteNeedsAFence(variant: Int) {
        var play = self.play(isStandby: true)
        play.hibernateSource(at: 7)
        let handedOver = play.sites?.source.site
        switch variant {
        case 0: play.sites?.source.site = nil
        case 1: play.sites?.source.site?.handover?.site = "third"
        default:
            play.sites?.source.site?.role = .reclaiming
            play.step(for: .seconds(6))
            play.sites?.source.site = handedOver
        }
        play.promote()
        play.expect { $0.requests.restores.isEmpty }
        #expect(play.actions.isEmpty && play.status.phase == .standby)
    }

    @Test(arguments: [false, true]) func aSiteThatHasHandedOverWakesByAReleaseOrAFence(isFenced: Bool) throws {
        var play = self.play()
        play.nameOtherSite(.standby)
        play.cluster.spec.hibernated = true
        play.expect { $0.holds("Hibernated") }
        let own = try #require(play.status.site)
        #expect(own.openHandover == .init(site: "other", number: 1, end: "\(play.status.clusterID ?? "")/42"))
        play.actions = []
        play.cluster.spec.hibernated = false
        play.step(for: .seconds(70))
        #expect(play.actions.isEmpty && play.holds("Stalled") && play.status.site?.role == .reclaiming)
        if isFenced {
            play.cluster.spec.standby = nil
        } else {
            play.sites?.source.site?.released = [.init(site: own.id, number: 1)]
        }
        play.expect { $0.isSettled && $0.status.site?.role == .active }
    }

    @Test func aPromotionThatWasGivenUpDoesNotKeepThisSiteDown() throws {
        var play = self.play()
        play.nameOtherSite(.standby)
        play.step(for: .seconds(2))
        try play.runOtherSite(from: play.status.clusterID ?? "")
        play.nameOtherSite(.active, epoch: 2)
        play.step()
        #expect(play.reportsSplitBrain)
        play.nameOtherSite(.standby, epoch: 2)
        play.loseSite(keepsData: true)
        play.expect { $0.isSettled && !$0.reportsSplitBrain }
    }

    @Test(arguments: [SiteRecord.Role.active, .handedOver], [false, true])
    func aSiteThatHasLostEverythingResumesItsRole(role: SiteRecord.Role, isReplaced: Bool) {
        var play = self.play()
        play.nameOtherSite(.standby)
        play.step(for: .seconds(2))
        var record = play.status.site
        record?.role = role
        record?.handover = .init(site: "other", number: 1)
        play.loseSite(keepsData: false)
        play.cluster.status = EtcdClusterStatus()
        play.cluster.spec.bootstrap = BootstrapSpec()
        play.cluster.spec.bootstrap?.mode = .auto
        play.sites?.storedRecord = record
        if isReplaced { play.nameOtherSite(.active, epoch: 2) }
        play.step(for: .seconds(20))
        #expect(play.status.site?.role == (isReplaced ? .standby : role == .active ? .active : .reclaiming))
        #expect((play.status.phase == .standby) == isReplaced && play.actions.isEmpty == (isReplaced || role != .active))
    }

    @Test(arguments: [SiteRecord.Role.active, .handedOver, .standby])
    func aRunningMinorityDoesNotDecideTheRoleOfASiteWithoutStatus(role: SiteRecord.Role) {
        var play = self.play()
        play.nameOtherSite(.standby)
        play.step(for: .seconds(2))
        var record = play.status.site
        record?.role = role
        record?.handover = .init(site: "other", number: 1)
        play.loseSite(keepsData: true)
        play.model.nodes[0].pid = 4242
        play.cluster.status = EtcdClusterStatus()
        play.sites?.storedRecord = record
        play.sites?.storeFailure = "timeout"
        play.step(for: .seconds(20))
        #expect(play.actions.isEmpty)
        play.sites?.storeFailure = nil
        play.step(for: .seconds(20))
        #expect(play.status.site?.role == (role == .handedOver ? .reclaiming : role))
        #expect(play.actionNames.contains("Start") == (role == .active))
    }

    @Test func aStoreThatWasFilledFromTheSourceDoesNotMakeTheStandbyActive() {
        var play = self.play()
        play.nameOtherSite(.active)
        play.loseSite(keepsData: false)
        play.cluster.status = EtcdClusterStatus()
        play.cluster.spec.bootstrap = BootstrapSpec()
        play.cluster.spec.bootstrap?.mode = .auto
        let record = play.sites?.source.site
        play.sites?.storedRecord = record
        play.step(for: .seconds(20))
        #expect(play.status.phase == .standby && play.actions.isEmpty && play.status.site?.id != record?.id)
    }

    @Test(arguments: [10, 400]) func aMissingPieceIsLagUntilMaxLag(seconds: Int) {
        var play = self.play(isStandby: true)
        let time = play.now - .seconds(seconds)
        play.sites?.source.time = time
        play.sites?.source.refusal = "the WAL archive is damaged"
        play.sites?.source.isCutShort = true
        play.step()
        #expect(play.status.backup.findings.map(\.reason) == (seconds > 300 ? ["RestoreRefused"] : []))
    }

    /// A standby with the plan of a fenced promotion, whose source has a snapshot at revision 630.
    private func planned(_ change: (inout StoreHead) -> Void = { _ in }) throws -> Play {
        var snapshot = try #require(self.play().model.snapshots.last)
        snapshot.contents.revision = 630
        var sites = ModelSites()
        sites.source.snapshots = [snapshot]
        change(&sites.source)
        var play = self.play(isStandby: true)
        play.sites = sites
        play.promote(isApproved: false, isFenced: true)
        play.expect { $0.requests.restores.first?.status.phase == .awaitingApproval }
        try #require(play.requests.restores.count == 1)
        return play
    }

    @Test func aFencedPromotionIncludesWhatArrivedSinceItsPlan() throws {
        var play = try self.planned()
        var snapshot = try #require(play.sites?.source.snapshots.last)
        play.requests.restores[0].status.report?.artifact = snapshot.artifact
        play.requests.restores[0].status.report?.revision = 640
        play.requests.restores[0].spec.approved = true
        let action = try #require(decide(play.input).action)
        guard case .resolveTarget(let query) = action else {
            Issue.record("unexpected action: \(action)")
            return
        }
        #expect(query.target == .latest && query.plannedRevision == nil)
        snapshot.uri += ".later"
        for isSameTimeline in [true, false] {
            if !isSameTimeline { snapshot.labels.clusterID = "c" }
            let resolved = ResolvedTarget(revision: 656, snapshot: snapshot, meaning: "")
            var input = play.input
            input.memory.resolved["promote"] = TargetQueryResult(
                question: action.id, resolution: .restorable(resolved), time: play.now)
            let status = try #require(decide(input).restores.last).status
            #expect(isSameTimeline ? status.report?.revision == 656 : status.reason == "Outdated")
        }
    }

    @Test(arguments: [false, true]) func aPlanDoesNotOutlastTheSourcesTimeline(hasSnapshot: Bool) throws {
        var play = try self.planned()
        if hasSnapshot {
            play.sites?.source.snapshots[0].labels.clusterID = "c"
        } else {
            play.sites?.source.newTimelineID = "c"
        }
        play.requests.restores[0].spec.approved = true
        #expect(play.step().restores.map(\.status.reason) == ["Outdated"])
    }

    @Test(arguments: [nil, "c"]) func aPromotionSkipsTheRevisionsOfRestoresThatItHasNotSeen(timeline: String?) throws {
        var play = try self.planned { $0.newTimelineID = timeline }
        play.requests.restores[0].spec.approved = true
        play.expect { $0.status.operation?.type == .restore }
        #expect(play.status.operation?.details["highestRevision"] == "1000000000630")
    }

    @Test func aPlanNamesWhatTheStoreCannotShow() throws {
        let play = try self.planned { $0.newTimelineID = "c" }
        let summary = try #require(play.requests.restores[0].status.report).summary
        #expect(summary.contains("cluster c has no snapshot") && summary.contains("or a later restore"))
    }

    @Test func aPlanCountsTheSourcesRevisionsAndLacksNoIdentity() throws {
        let play = try self.planned { $0.missingIdentities = ["a"] }
        let report = try #require(play.requests.restores[0].status.report)
        #expect(report.possiblyLost?.upperBound == 630 && !report.summary.contains("An identity"))
    }
}
