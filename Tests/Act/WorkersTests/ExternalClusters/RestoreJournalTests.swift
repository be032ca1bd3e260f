internal import Backups
internal import FakeBackupStore
internal import Testing

@testable internal import Workers

@Suite("Telling a store of a restore that was made without it")
struct RestoreJournalTests {
    private static func cluster(_ id: String, uid: String = "u1") -> ClusterFingerprint {
        var cluster = ClusterFingerprint(clusterID: id)
        cluster.kubeSystemUID = uid
        return cluster
    }

    private static func restore(
        _ id: String, replacing old: String, _ state: RecordedRestore.State = .pending
    ) -> RecordedRestore {
        var restore = RecordedRestore(clusterID: id, replacedClusterID: old, host: "cp-1")
        restore.state = state
        restore.members = "cp-1=https://10.0.0.1:2380"
        return restore
    }

    @Test("The last of several restores replaces the store's cluster, on its own terms", arguments: [false, true])
    func recorded(replacesRunningCluster: Bool) {
        var noted = [Self.restore("b1", replacing: "a1", .abandoned), Self.restore("c1", replacing: "b1")]
        noted[1].replacesRunningCluster = replacesRunningCluster
        var expected = noted[1]
        expected.replacedClusterID = "a1"
        let record = StoreRecord(current: Self.cluster("a1"))
        let restore = RestoreJournal.unrecordedRestore(to: Self.cluster("c1"), among: noted, record)
        #expect(restore == expected)
    }

    @Test("A store is not told if it has gone on without this host, has abandoned the restore, or is another cluster's")
    func notRecorded() {
        let (noted, old) = ([Self.restore("b1", replacing: "a1")], Self.cluster("a1"))
        let records = [
            StoreRecord(current: Self.cluster("d1"), restores: [Self.restore("d1", replacing: "a1", .completed)]),
            StoreRecord(current: old, restores: [Self.restore("d1", replacing: "a1")]),
            StoreRecord(current: old, restores: [Self.restore("b1", replacing: "a1", .abandoned)]),
            StoreRecord(current: Self.cluster("a1", uid: "u2")),
            StoreRecord(),
        ]
        for record in records {
            #expect(RestoreJournal.unrecordedRestore(to: Self.cluster("b1"), among: noted, record) == nil)
        }
    }

    @Test("A host that was never restored makes no request")
    func noJournal() throws {
        let store = MemoryFiles()
        let isReported = try RestoreJournal.report(Self.cluster("b1"), from: MemoryFiles(), of: "cp", to: store)
        #expect(isReported && store.takeCalls().isEmpty)
    }

    @Test("The mount point of a missing volume is not written to, and does not count as told")
    func missingVolume() throws {
        let (journal, mountPoint) = (MemoryFiles(), MemoryFiles())
        try StoreRecord.record(Self.restore("b1", replacing: "a1"), of: RestoreJournal.name, after: StoreRecord(), in: journal)
        let isReported = try RestoreJournal.report(Self.cluster("b1"), from: journal, of: "cp", to: mountPoint)
        let written = try mountPoint.list("")
        #expect(!isReported && written.isEmpty)
    }

    @Test("A serving cluster is left only for one that this host's restores have made from it")
    func successor() {
        let noted = [Self.restore("b1", replacing: "a1"), Self.restore("c1", replacing: "b1")]
        #expect(RestoreJournal.successor(of: 0xa1, in: [0x11, 0xc1], among: noted) == 0xc1)
        #expect(RestoreJournal.successor(of: 0xc1, in: [0xa1, 0xb1], among: noted) == nil)
        #expect(RestoreJournal.successor(of: 0xd1, in: [0xc1], among: noted) == nil)
        #expect(RestoreJournal.successor(of: 0xa1, in: [0xc1], among: []) == nil)
    }

    private static func command(_ id: String, replacing old: String, target: String = "latest") -> RecordedRestore {
        var restore = Self.restore(id, replacing: old, .completed)
        restore.target = target
        return restore
    }

    /// The steps of the lineage, newest first, each as its target; one that a controller has found is empty.
    private func lineage(of id: String, stored: [RecordedRestore], noted: [RecordedRestore]) throws -> [String]? {
        let journal = MemoryFiles()
        for restore in noted {
            let record = try StoreRecord.read(of: RestoreJournal.name, in: journal)
            try StoreRecord.record(restore, of: RestoreJournal.name, after: record, in: journal)
        }
        return RestoreJournal.lineage(in: StoreRecord(current: Self.cluster(id), restores: stored), journal)?.restores
            .map(\.target)
    }

    @Test("The lineage has what only the store or only the journal knows")
    func lineage() throws {
        let (first, second) = (Self.command("b1", replacing: "a1", target: "10m"), Self.command("c1", replacing: "b1"))
        #expect(try self.lineage(of: "b1", stored: [first], noted: []) == ["10m"])
        #expect(try self.lineage(of: "b1", stored: [], noted: [first]) == ["10m"])
        let told = Self.command("c1", replacing: "a1")
        #expect(try self.lineage(of: "c1", stored: [told], noted: [first, second]) == ["latest", "10m"])
        let (undo, found) = (
            Self.command("a1", replacing: "b1", target: "undo"), Self.restore("a1", replacing: "b1", .completed)
        )
        #expect(try self.lineage(of: "a1", stored: [first, found], noted: [first, undo]) == ["undo", "10m"])
    }

    @Test("Without the store, only the result of this host's last restore or undo is followed")
    func withoutStore() {
        let (restore, undo) = (Self.command("b1", replacing: "a1"), Self.command("a1", replacing: "b1", target: "undo"))
        func follows(
            _ id: String, from pinned: String, _ entries: [RecordedRestore], record: StoreRecord = StoreRecord(),
            remembered: StoreRecord? = nil
        ) -> Bool {
            RestoreJournal.isInLineage(Self.cluster(id), of: pinned, record, remembered: remembered, entries: entries)
        }
        let (own, foreign) = (StoreRecord(current: Self.cluster("a1")), StoreRecord(current: Self.cluster("a1", uid: "u2")))
        #expect(follows("b1", from: "a1", [restore]) && follows("b1", from: "a1", [restore], remembered: own))
        #expect(follows("a1", from: "b1", [restore, undo]) && !follows("b1", from: "a1", [restore, undo]))
        #expect(!follows("f1", from: "a1", [restore]) && !follows("b1", from: "f1", [restore]))
        #expect(!follows("b1", from: "a1", []) && follows("b1", from: "a1", [], record: own))
        #expect(!follows("b1", from: "a1", [restore], record: foreign))
        #expect(!follows("b1", from: "a1", [restore], remembered: foreign))
    }

    @Test("The lineage has an undo whose restore the store has missed too")
    func missedUndo() throws {
        let noted = [Self.command("b1", replacing: "a1"), Self.command("a1", replacing: "b1", target: "undo")]
        #expect(try self.lineage(of: "a1", stored: [], noted: noted) == ["undo", "latest"])
    }

    @Test("A cluster that returns by itself is not taken for the restore that once made it")
    func returnedCluster() throws {
        let (first, second) = (Self.command("b1", replacing: "a1"), Self.command("c1", replacing: "b1"))
        let (back, again) = (Self.restore("b1", replacing: "c1", .completed), Self.restore("c1", replacing: "b1", .completed))
        #expect(try self.lineage(of: "b1", stored: [first, second, back], noted: [first])?.first == "")
        let undo = Self.command("b1", replacing: "c1", target: "undo")
        #expect(
            try self.lineage(of: "b1", stored: [first, second, undo, again, back], noted: [first, second, undo])?.first == "")
    }
}
