import Backups
import Platform
import Resources
import Runtimes
import Testing
import WALArchive

@testable import ClusterState
@testable import Planning
@testable import PlanningTestSupport

@Suite struct HibernationTests {
    func play(isStandby: Bool = false) -> Play {
        var play = Play {
            $0.backup = BackupSpec.onRequest
            $0.backup?.archive = ArchiveSpec()
            $0.backup?.schedule = "* * * * *"
            $0.recovery.quorumLossMode = .automatic
        }
        // A standby that has only just been created takes no approved promotion from a manifest.
        play.cluster.metadata.creationTimestamp = play.now - OneTimeRequests.timeout
        play.sites = ModelSites()
        play.model.trustsSources = true
        if isStandby { play.nameOtherSite() }
        play.step(for: .seconds(20))
        return play
    }

    private func hibernated() -> Play {
        var play = self.play()
        play.cluster.spec.hibernated = true
        play.expect { $0.status.phase == .hibernated }
        play.actions = []
        play.events = []
        return play
    }

    @Test func aHibernatedClusterIsLeftAloneAndWakesOnItsData() {
        var play = self.hibernated()
        let id = play.status.clusterID
        play.memory = ClusterMemory()
        play.step(for: .seconds(420))
        #expect(play.actions.isEmpty && play.events.isEmpty && play.requests.restores.isEmpty)
        #expect(play.cluster.troubles(at: play.now) == [])
        #expect(play.holds("Hibernated") && play.holds("Ready") && play.status.hibernation?.raftIndex == 42)
        #expect(RetentionPause(play.cluster, play.status, play.input.observed) == .dormant)
        play.cluster.spec.hibernated = false
        play.expect { waking in
            let reasons = waking.status.conditions.map(\.reason)
            #expect(!reasons.contains("QuorumLost"))
            return waking.isSettled
        }
        #expect(play.status.clusterID == id && play.status.hibernation == nil && !play.actionNames.contains("Retire"))
        #expect(play.status.conditions[.hibernated]?.reason == "NotHibernated")
    }

    @Test func aHibernatedClusterIsNotKnownToBeReadyWhileAHostIsUnreachable() {
        var play = self.hibernated()
        play.model.hosts = ["a", "b", "c"].map { Host(name: $0) }
        for index in play.model.nodes.indices { play.model.nodes[index].place.host = play.model.hosts[index].name }
        play.model.cut("a")
        play.step(for: .seconds(5))
        let ready = play.status.conditions[.ready]
        #expect(ready?.status == .unknown && ready?.reason == "DataUnreachable")
        play.model.cut("a", isCut: false)
        play.expect { $0.holds("Ready") }
    }

    @Test func aStoreThatLosesTheLastWriteIsReported() {
        var play = self.hibernated()
        play.sites?.obstacle = "it no longer has entry 42"
        play.expect { $0.status.blocked.contains { $0.action == "Hibernate" } }
        #expect(!play.holds("Hibernated") && play.status.hibernation?.step == .archiving)
        play.sites?.obstacle = nil
        play.expect { $0.holds("Hibernated") }
    }

    @Test func anIncompleteArchiveIsReportedAndDoesNotPreventWaking() {
        var play = self.play()
        play.sites?.obstacle = "the store is down"
        play.cluster.spec.hibernated = true
        play.expect { $0.status.hibernation?.step == .archiving }
        play.now = play.now + .seconds(180)
        play.step()
        #expect(!play.holds("Hibernated") && play.holds("Stalled"))
        #expect(play.status.phase == .hibernating)
        play.cluster.spec.hibernated = false
        play.expect { $0.isSettled }
    }

    @Test(arguments: [false, true]) func noMemberStartsUntilBothStoresRespond(isOtherSite: Bool) {
        var play = self.hibernated()
        play.nameOtherSite()
        if isOtherSite { play.sites?.source.failure = "timeout" } else { play.sites?.obstacle = "timeout" }
        play.cluster.spec.hibernated = false
        play.step(for: .seconds(90))
        #expect(play.actions.isEmpty && play.holds("Stalled"))
        play.sites = ModelSites()
        play.expect { $0.isSettled }
    }

    @Test(arguments: [false, true]) func aLostSiteDoesNotReturnAfterAPromotion(keepsData: Bool) throws {
        var play = self.play()
        try play.runOtherSite(from: play.status.clusterID ?? "")
        play.loseSite(keepsData: keepsData)
        play.expect { $0.status.blocked.contains { $0.action == (keepsData ? "Start" : "Restore") } }
        play.step(for: .seconds(20))
        #expect(play.actions.isEmpty && play.requests.restores.isEmpty && play.reportsSplitBrain)
        play.cluster.spec.hibernated = true
        play.expect { $0.status.standby != nil }
    }

    @Test(arguments: [false, true]) func aLostSiteIsNotRestoredOnRequestAfterAPromotion(isApproved: Bool) throws {
        var play = self.play()
        try play.runOtherSite(from: play.status.clusterID ?? "")
        play.loseSite(keepsData: true)
        play.expect { $0.status.blocked.contains { $0.action == "Start" } }
        play.expect { $0.status.conditions[.quorate]?.reason == "QuorumLost" && $0.reportsSplitBrain }
        let remedies = play.cluster.troubles(at: play.now).map(\.remedy.text)
        #expect(remedies.contains { $0.hasPrefix("Do not start") } && !remedies.contains { $0.contains("quorate restore") })
        play.promote(isApproved: isApproved)
        play.requests.restores[0].spec.source = RestoreSource()
        #expect(play.step().restores.first?.status.message.contains("the other site was promoted") == true)
        play.step(for: .seconds(20))
        #expect(play.actions.isEmpty && play.requests.restores.isEmpty)
    }

    @Test(arguments: [false, true]) func anUnreadableSiteHoldsUpOnlyARestore(keepsData: Bool) {
        var play = self.play()
        play.nameOtherSite()
        play.sites?.source.failure = "timeout"
        play.loseSite(keepsData: keepsData)
        play.step(for: .seconds(30))
        #expect(play.isSettled == keepsData && play.requests.restores.isEmpty)
        play.sites?.source.failure = nil
        play.expect { $0.isSettled }
    }

    @Test(arguments: [false, true]) func aSiteWithoutARecordIsReportedWhileItsStoreIsWritten(isGivenUp: Bool) throws {
        var play = self.play()
        try play.runOtherSite(from: "a")
        play.step()
        #expect(play.reportsSplitBrain && play.holds("Available"))
        if isGivenUp {
            play.cluster.spec.hibernated = true
            play.expect { $0.status.phase == .hibernated }
            play.step(for: .seconds(2))
            try play.runOtherSite(from: "a")
        }
        play.step(for: .seconds(isGivenUp ? 10 : 320))
        #expect(!play.reportsSplitBrain && (play.status.standby != nil) == isGivenUp)
    }

    @Test func aSupersededClusterStartsOnlyByARestore() throws {
        var play = self.hibernated()
        var snapshot = try #require(play.model.snapshots.last)
        snapshot.labels.ancestorClusterIDs = [snapshot.labels.clusterID]
        snapshot.labels.clusterID = "b"
        play.sites?.source.snapshots = [snapshot]
        play.nameOtherSite()
        play.cluster.spec.hibernated = false
        play.step(for: .seconds(10))
        play.cluster.spec.standby = nil
        play.step(for: .seconds(90))
        #expect(play.actions.isEmpty && play.status.phase == .standby)

        play.nameOtherSite()
        play.hibernateSource(at: 7)
        play.slowJobs = [.restore]
        play.promote()
        play.step(for: .seconds(5))
        #expect(play.actionNames == ["ResolveTarget"])
        play.slowJobs = []
        play.finishJob(.restore)
        play.expect { $0.isSettled && $0.status.standby == nil }
    }

    @Test func aMemberThatMissedItsStopIsNotLeftToItsAgent() {
        var play = self.hibernated()
        let hibernation = play.status.hibernation
        play.model.nodes[0].ending = MemberEnding(how: nil, ranFor: nil)
        play.expect { $0.model.nodes[0].ending == nil }
        #expect(play.actionNames == ["Stop"] && play.status.hibernation == hibernation)
    }

    @Test(arguments: [1, 2]) func hibernationNeedsTheRecordedStopOfAMajority(podsWithoutContainer: Int) {
        var play = self.play()
        play.cluster.spec.hibernated = true
        play.expect { $0.model.nodes.allSatisfy { $0.pid == nil } }
        var input = play.input
        for index in 0..<podsWithoutContainer { input.observed.processes[index].lastOutput = "ImagePullBackOff" }
        #expect(decide(input).status.hibernation?.step == (podsWithoutContainer == 1 ? .archiving : .stopping))
    }

    /// A site that was switched over, and still has its members' data.
    private func superseded() throws -> Play {
        var play = self.hibernated()
        try play.runOtherSite(from: play.status.clusterID ?? "")
        play.cluster.spec.hibernated = false
        play.expect { $0.status.standby != nil && $0.status.hibernation == nil }
        return play
    }

    @Test func aStandbyStopsMembersThatReturn() throws {
        var play = try self.superseded()
        play.model.nodes[0].pid = 4242
        play.model.nodes[1].ending = MemberEnding(how: nil, ranFor: nil)
        play.expect { $0.model.nodes.allSatisfy { $0.pid == nil && $0.ending == nil } }
        #expect(play.actionNames == ["Stop"])
    }

    @Test(arguments: [false, true], [false, true])
    func anUndoFindsWhatAFailedFailbackMovedAside(wasRestored: Bool, isRetried: Bool) throws {
        var play = try self.superseded()
        if wasRestored { play.cluster.status.lastRestore = LastRestore(name: "earlier", startRevision: 1) }
        play.hibernateSource(at: 7)
        play.promote()
        play.expect { $0.status.operation?.type == .restore }
        play.sites?.source.site = nil
        play.expect { $0.status.operation == nil }
        let aside = play.model.removed.filter { $0.label == "promote" }.map(\.path)
        play.memory = ClusterMemory()
        play.hibernateSource(at: 9)
        if isRetried {
            play.promote(named: "again")
            play.expect { $0.isSettled && $0.requests.restores.isEmpty }
        }
        play.promote(named: "undo", isApproved: false)
        play.requests.restores[0].spec.source = .undo
        play.expect { $0.requests.restores.first?.status.phase == .awaitingApproval }
        #expect(aside.count == 3 && play.requests.restores.first?.status.report?.sources.sorted() == aside.sorted())
    }

    @Test func aClusterDoesNotWakeOnceTheOtherSiteArchives() {
        var play = self.hibernated()
        play.nameOtherSite()
        play.sites?.source.newTimelineID = "b"
        play.cluster.spec.hibernated = false
        play.step(for: .seconds(10))
        #expect(play.actions.isEmpty && play.holds("Stalled"))
    }

    @Test func theLastWriteIsWhatAMajorityHas() {
        func end(_ logs: [UInt64: UInt64]..., voters: Int = 3) -> UInt64? {
            let tails = logs.enumerated().map { ("m\($0.offset)", LogTail(ends: $0.element, commit: 5)) }
            return LogTail.lastCommitted(in: Dictionary(uniqueKeysWithValues: tails), voters: voters)?.index
        }
        #expect(end([2: 12], voters: 1) == 12)
        #expect(end([2: 12], [2: 11], [2: 9]) == 11)
        // Leadership moved while the members stopped.
        #expect(end([2: 12], [2: 10, 3: 11], [2: 10]) == 10)
        #expect(end([2: 12], [2: 10, 3: 11], [2: 10, 3: 11]) == 11)
        // A WAL that cannot be read matters only if it could complete a majority.
        #expect(end([2: 12], [2: 12]) == 12)
        #expect(end([2: 12], [2: 11]) == nil)
        #expect(end([2: 12]) == nil)
    }
}

extension Play {
    func holds(_ type: String) -> Bool { self.status.conditions.contains { $0.type == type && $0.status == .true } }

    mutating func expect(at location: SourceLocation = #_sourceLocation, _ isDone: (Play) -> Bool) {
        let isReached = self.run(until: isDone)
        #expect(isReached, "\(self.status.phase): \(self.status.blocked)", sourceLocation: location)
    }

    var reportsSplitBrain: Bool {
        self.status.backup.findings.contains { $0.reason == "SplitBrain" && $0.severity.isFailure }
    }

    mutating func runOtherSite(from ancestor: String) throws {
        var snapshot = try #require(self.model.snapshots.first)
        snapshot.labels.ancestorClusterIDs = [ancestor]
        snapshot.labels.clusterID = "b"
        let time = self.now
        self.sites?.source.snapshots = [snapshot]
        self.sites?.source.time = time
        self.sites?.source.advancedAt = time
        self.nameOtherSite()
    }

    mutating func loseSite(keepsData: Bool) {
        for index in self.model.nodes.indices { self.model.nodes[index].pid = nil }
        if !keepsData { self.model.nodes = [] }
        self.cluster.spec.recovery.quorumLossWaitFor = .seconds(5)
        self.memory = ClusterMemory()
        self.actions = []
    }

    /// - Parameter role: Nil leaves its record as it is.
    mutating func nameOtherSite(_ role: SiteRecord.Role? = nil, epoch: Int64 = 1) {
        if let role {
            var record = SiteRecord()
            (record.id, record.role, record.epoch) = ("other", role, epoch)
            self.sites?.source.site = record
        }
        self.cluster.spec.standby = StandbySpec()
        self.cluster.spec.standby?.store.directory = DirectoryStoreSpec(path: "/other")
    }

    mutating func hibernateSource(at index: UInt64) {
        let record = HibernationRecord(clusterID: "b", raftIndex: index, since: self.now)
        self.sites?.source.record = record
        self.nameOtherSite(.handedOver, epoch: 2)
        let handover = SiteRecord.Handover(site: self.cluster.metadata.uid, number: Int64(index), end: "b/\(index)")
        self.sites?.source.site?.handover = handover
    }

    mutating func promote(named name: String = "promote", isApproved: Bool = true, isFenced: Bool = false) {
        // The model has no replica, and a new standby without one refuses a request that may have been applied with it.
        self.cluster.metadata.creationTimestamp = self.now - OneTimeRequests.timeout
        var restore = EtcdRestore(metadata: ObjectMeta(name: name), spec: EtcdRestoreSpec(clusterRef: "orders"))
        restore.metadata.creationTimestamp = self.now
        restore.spec.approved = isApproved
        restore.spec.source.isFenced = isFenced
        self.requests.restores.append(restore)
    }
}
