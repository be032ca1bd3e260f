@testable internal import Backups
internal import FakeBackupStore
internal import Platform
internal import TestSupport
internal import Testing

@Suite("What each host of an external cluster knows of the others")
struct HostsViewTests {
    private let files = MemoryFiles()
    private var all = ["a", "b", "c"].map { Controller($0) }
    private var now = Duration.zero

    /// `host-a` writes, and the others stand by.
    init() throws {
        try Controller.claim(self.all[0].candidate.lease.owner, in: self.files)
        for index in 0..<3 { self.all[index].candidate.lease.members = Self.members("a", "b", "c") }
        self.run([0, 1, 2], seconds: 20)
    }

    private static func members(_ names: String...) -> String {
        names.map { "host-\($0)=https://\($0):2380" }.joined(separator: ",")
    }

    private var record: StoreRecord { get throws { try StoreRecord.read(of: "cp", in: self.files) } }
    private var views: [HostsView] { self.all.map(\.election.hosts) }

    /// Steps the writer every ten seconds, and the other running hosts every five.
    private mutating func run(_ running: [Int], seconds: Int) {
        for _ in 0..<seconds / 5 {
            self.now += .seconds(5)
            for index in running where self.all[index].term == nil || self.now.components.seconds.isMultiple(of: 10) {
                try? self.all[index].step(in: self.files, at: self.now)
            }
        }
    }

    private func begin(members: String, replacesRunningCluster: Bool, target: String = "revision 8") throws {
        var restore = RecordedRestore(clusterID: "c2", replacedClusterID: nil, host: "host-a")
        restore.time = Timestamp(seconds: 1_800_000_000) + self.now
        (restore.members, restore.replacesRunningCluster, restore.target) = (members, replacesRunningCluster, target)
        try StoreRecord.record(restore, of: "cp", after: try self.record, in: self.files)
    }

    private mutating func move(_ index: Int, to clusterID: String, members: String) {
        self.all[index].candidate.cluster?.clusterID = clusterID
        self.all[index].candidate.lease.clusterID = clusterID
        self.all[index].candidate.lease.members = members
    }

    /// Restores `host-a` alone, while the others are off.
    private mutating func restoreSurvivor() throws {
        try self.begin(members: Self.members("a"), replacesRunningCluster: false)
        self.move(0, to: "c2", members: Self.members("a"))
        self.run([0], seconds: 20)
        for index in [1, 2] { self.all[index].election = WriterElection() }
    }

    @Test("The host's report that commit 9b4db5a stored is read whole")
    func storedReport() throws {
        let text = TemporaryDirectory.readText(Repository.path("Tests/Project/EndToEndTests/Stored/9b4db5a.owners.json"))
        try self.files.put(".owners.json", Array(text.utf8), if: .always)
        let record = try StoreRecord.read(of: "control-plane", in: self.files)
        #expect(record.otherHosts == [OtherHost(name: "cp2", state: .failing(.secondCluster))])
        #expect(record.reports.map(\.clusterID) == ["73841b4a9097c907"] && record.reports.first?.members.isEmpty == false)
    }

    @Test("Every host says which one cannot take over, and why")
    mutating func problems() throws {
        func states(_ views: [HostsView]) -> Set<[OtherHost.State]> { Set(views.map { $0.otherHosts.map(\.state) }) }
        #expect(states(self.views) == [[.ready, .ready]])
        let causes: [(WriterLease.Access, OtherHost.State)] = [
            (.unreachable, .failing(.unreachable)), (.withoutQuorum, .failing(.withoutQuorum)), (.quorum, .ready),
        ]
        for (access, state) in causes {
            self.all[2].candidate.lease.access = access
            self.run([2, 0, 1], seconds: 10)
            #expect(states(self.views) == [[.ready, state]])
        }
        self.run([0, 1], seconds: 320)
        #expect(states(Array(self.views[..<2])) == [[.ready, .silent]])
        try self.all[1].election.release(in: self.files)
        self.run([0, 2], seconds: 10)
        #expect(states([self.views[0], self.views[2]]) == [[.stopped, .ready]])
    }

    @Test("A half-done rollback is reported on every host, until the restored cluster serves")
    mutating func incompleteRestore() throws {
        try self.begin(members: Self.members("a", "b", "c"), replacesRunningCluster: true)
        self.all[0].candidate.cluster = nil
        self.all[0].candidate.lease.access = .unreachable
        self.run([0, 1, 2], seconds: 60)
        for (index, view) in self.views.enumerated() {
            let text = try #require(view.incompleteRestore)
            #expect(text.contains("run on host-b, host-c: sudo quorate restore-host --cluster-id c2 --approve"))
            #expect(text.contains("--undo --cluster-id c1 --approve") && text.contains("still accepts writes") == (index > 0))
        }
        self.all[0].candidate.cluster = self.all[1].candidate.cluster
        self.all[0].candidate.lease.access = .quorum
        for index in [0, 1] { self.move(index, to: "c2", members: Self.members("a", "b")) }
        self.all[2].candidate.lease.access = .withoutQuorum
        self.run([0, 1, 2], seconds: 60)
        #expect(self.views.allSatisfy { $0.incompleteRestore == nil && $0.secondCluster == nil })
    }

    @Test("The first host is named too if its command failed before it replaced the data")
    mutating func failedFirstHost() throws {
        try self.begin(members: Self.members("a", "b", "c"), replacesRunningCluster: true)
        self.all[1].candidate.respondingMembers = ["host-a", "host-b", "host-c"]
        self.run([1], seconds: 5)
        #expect(self.views[1].incompleteRestore?.contains("run on host-a, host-b, host-c:") == true)
        #expect(self.views[1].incompleteRestore?.contains("To cancel it") == true)
    }

    @Test("A rollback that was begun long ago is offered for cancellation first")
    mutating func overdueRestore() throws {
        try self.begin(members: Self.members("a", "b", "c"), replacesRunningCluster: true)
        self.run([1], seconds: 5)
        #expect(self.views[1].incompleteRestore?.contains("To continue it") == true)
        self.now += .seconds(3600)
        self.run([1], seconds: 10)
        let text = try #require(self.views[1].incompleteRestore)
        #expect(text.contains("given up") && text.contains("To cancel it") && !text.contains("To continue it"))
    }

    @Test("A replacement with the name of a returned host is not told to stop")
    mutating func reusedName() throws {
        try self.restoreSurvivor()
        self.all[1].candidate.lease.host = "host-a"
        self.all[1].candidate.lease.members = "host-a=https://old:2380"
        self.run([0, 1], seconds: 30)
        let good = try #require(self.views[0].secondCluster)
        let old = try #require(self.views[1].secondCluster)
        #expect(good.contains("Do NOT stop this host. Stop etcd on the host-a of cluster c1, at https://old:2380,"))
        #expect(old.contains("This host is one to stop."))
    }

    @Test("A returned host that cannot write to the store learns that it is excluded")
    mutating func readOnlyReturnedHost() throws {
        try self.restoreSurvivor()
        self.files.fail { operation, _ in operation == .put ? .refusal(.refused) : nil }
        self.run([1], seconds: 10)
        #expect(try self.record.reports.isEmpty)
        #expect(self.views[1].replacedCluster != nil && self.views[1].mayCurrentClusterServe)
    }

    @Test("Both sides still report two clusters after supersedes is set on a returned host")
    mutating func supersedingReturnedHost() throws {
        try self.restoreSurvivor()
        self.run([0, 1], seconds: 30)
        self.all[1].candidate.supersedes = try self.record.lease?.takeoverToken
        self.run([0, 1], seconds: 120)
        #expect(self.views[0].secondCluster != nil && self.views[1].secondCluster != nil)
    }

    @Test("A half-done undo is continued by an undo")
    mutating func incompleteUndo() throws {
        try self.begin(members: "", replacesRunningCluster: true, target: RecordedRestore.undoTarget)
        self.run([1], seconds: 5)
        #expect(self.views[1].incompleteRestore?.hasSuffix("restore-host --undo --cluster-id c2 --approve") == true)
    }

    @Test("Both sides name the old hosts that have formed their cluster again, until those stop", arguments: [false, true])
    mutating func returnedHosts(arePoweredOff: Bool) throws {
        try self.restoreSurvivor()
        #expect(self.views[0].otherHosts.isEmpty, "they are no members any more")
        self.run([1], seconds: 5)
        #expect(self.views[1].replacedCluster != nil && self.views[1].mayCurrentClusterServe)
        for _ in 0..<30 {
            self.run([0, 1], seconds: 20)
            let text = try #require(self.views[0].secondCluster)
            #expect(text == self.views[1].secondCluster && text.contains("Stop etcd on host-b, host-c,"))
        }
        self.all[1].candidate.lease.access = .unreachable
        self.run(arePoweredOff ? [0] : [1, 0], seconds: arePoweredOff ? 90 : 10)
        #expect(try self.views[0].secondCluster == nil && self.record.current?.clusterID == "c2")
    }

    @Test("Old hosts do not say that two clusters serve while the restored one has no writer")
    mutating func restoredClusterIsLost() throws {
        try self.restoreSurvivor()
        self.run([1], seconds: 40)
        let view = self.views[1]
        #expect(view.secondCluster == nil && view.replacedCluster != nil && !view.mayCurrentClusterServe)
    }

    @Test("A survivor whose restore the old hosts have overtaken is the second cluster")
    mutating func overtakenRestore() throws {
        self.run([1, 2], seconds: 60)
        try self.begin(members: Self.members("a"), replacesRunningCluster: false)
        self.run([1, 2], seconds: 10)
        self.all[0].election = WriterElection()
        self.move(0, to: "c2", members: Self.members("a"))
        self.run([0, 1, 2], seconds: 40)
        #expect(self.views.allSatisfy { $0.secondCluster?.contains("Stop etcd on the host-a of cluster c2,") == true })
    }

    @Test("A host with an unrelated cluster is no second cluster")
    mutating func foreignCluster() {
        self.all[2].candidate.cluster?.kubeSystemUID = "staging"
        self.run([0, 1, 2], seconds: 30)
        #expect(self.views.allSatisfy { $0.secondCluster == nil })
        #expect(self.views[0].otherHosts.last?.state == .failing(.otherCluster))
    }

    @Test("A retired host is not missed, and its lease passes on at once", arguments: [0, 2])
    mutating func retirement(index: Int) throws {
        #expect(try self.record.hasOtherHosts)
        try self.all[index].election.retire(self.all[index].candidate.lease.host, in: self.files)
        let others = [0, 1, 2].filter { $0 != index }
        self.run(others, seconds: 10)
        #expect(try others.count { self.all[$0].term != nil } == 1 && self.record.lease?.owner.uid == "a")
        self.run(others, seconds: 400)
        #expect(try self.record.otherHosts.map(\.state) == [.ready])
    }

    @Test("The last host has no other to keep the store for")
    mutating func lastHost() throws {
        for index in [1, 2] { try self.all[index].election.retire(self.all[index].candidate.lease.host, in: self.files) }
        #expect(try !self.record.hasOtherHosts)
    }

    @Test("A report outlasts a writer of version 0.1.0, which replaces the cluster's entry with what it knows")
    mutating func earlierWriter() throws {
        let entry = try StoreOwners(reading: self.files).externalClusters["cp"]
        self.all[2].candidate.lease.access = .unreachable
        self.run([2], seconds: 5)
        try StoreOwners.update(in: self.files) { owners in
            owners.externalClusters["cp"] = entry
            return true
        }
        #expect(try self.record.otherHosts.last?.state == .failing(.unreachable))
    }
}
