import Backups
import EtcdFiles
import EtcdWire
import Platform
import Recovery
import Testing

@Suite("A WAL that starts at entry 1") struct WholeHistoryTests {
    private let disk = SimulatedDisk(seed: 1)

    private static func put(_ key: String) -> InternalRaftRequest.Operation {
        .put(PutRequest(key: Array(key.utf8), value: [1]))
    }

    /// A leader's first entry after entry 1, and then the requests.
    private static func entries(_ operations: [InternalRaftRequest.Operation]) -> [RaftEntry] {
        [RaftEntry(term: 2, index: 2, data: [])]
            + zip(UInt64(3)..., operations).map { index, operation in
                let request = InternalRaftRequest(operation: operation, header: RequestHeader(id: index))
                return RaftEntry(term: 2, index: index, data: request.encoded())
            }
    }

    /// Writes the WAL of a new cluster with one member.
    private func writeLog(in directory: String, _ operations: [InternalRaftRequest.Operation]) throws {
        try self.disk.makeDirectory("\(directory)/member/snap")
        let log = try WriteAheadLog.create(
            "\(directory)/member/wal", metadata: WALMetadata(nodeID: 7, clusterID: 9).encoded(), disk: self.disk,
            configuration: .small)
        let member = #"{"id":7,"peerURLs":["http://127.0.0.1:2380"],"name":"m"}"#
        let change = ConfChange(kind: .addNode, nodeID: 7, context: Array(member.utf8))
        let entries = [RaftEntry(kind: .confChange, term: 1, index: 1, data: change.encoded())] + Self.entries(operations)
        try log.append(entries, HardState(term: 2, vote: 7, commit: UInt64(entries.count)))
        try log.close()
    }

    /// Makes the member `/m`, which was restored at revision 4, and has written revision 5 to its WAL since.
    private func writeRestoredMember() throws {
        try self.writeLog(in: "/first", ["a", "b", "c"].map(Self.put))
        _ = try Restore.run(RestoreRequest(from: ["/first/member/wal"], to: "/m", bump: .by(0)), disk: self.disk)
        let (log, _) = try WriteAheadLog.open(
            "/m/member/wal", after: WALSnapshot(index: 1, term: 1), disk: self.disk, configuration: .small)
        try log.append(Self.entries([Self.put("after")]), HardState(term: 2, vote: 7, commit: 3))
        try log.close()
    }

    private func setIndex(_ index: UInt8, of path: String) throws {
        let database = try BoltDatabase.open(path, disk: self.disk)
        let transaction = try database.begin()
        for (key, value) in [("consistent_index", index), ("term", 2)] {
            try transaction.put(Array(key.utf8), [0, 0, 0, 0, 0, 0, 0, value], in: Array("meta".utf8))
        }
        try transaction.commit()
        try database.close()
    }

    private func restore(_ sources: String..., to target: RestoreTarget = .latest) throws(RecoveryError) -> RestoreReport {
        try Restore.run(RestoreRequest(from: sources, to: "/new", target: target, bump: .by(0)), disk: self.disk)
    }

    @Test("That of a new cluster is restored alone")
    func newCluster() throws {
        try self.writeLog(in: "/m", [Self.put("a"), Self.put("b"), .compaction(CompactionRequest(revision: 3))])
        #expect(try self.restore("/m/member/wal").revision == 3)
    }

    @Test("One of unknown origin may follow a copied database, so alone it is restored only on request")
    func unknownOrigin() throws {
        try self.writeLog(in: "/m", [Self.put("a")])
        var request = RestoreRequest(from: ["/m/member/wal"], to: "/new", bump: .by(0))
        request.requiresDatabase = true
        let error = #expect(throws: RecoveryError.self) { try Restore.run(request, disk: self.disk) }
        #expect(error?.what.contains("may not be the whole history") == true)
        #expect(error?.what.contains("--allow-damaged-log") == true)
        request.allowsDamagedLog = true
        let report = try Restore.run(request, disk: self.disk)
        #expect(report.revision == 2 && report.losses.contains { $0.contains("before the WAL's first entry") })
    }

    @Test("That of a restored member is restored with its database")
    func restoredMember() throws {
        try self.writeRestoredMember()
        #expect(try self.restore("/m").revision == 5)
    }

    enum Loss: CaseIterable { case notGiven, removed, emptied, damaged }

    @Test("That of a restored member is refused without its database, and never advised", arguments: Loss.allCases)
    func withoutDatabase(loss: Loss) throws {
        try self.writeRestoredMember()
        let database = "/m/member/snap/db"
        if loss != .notGiven { try self.disk.remove(database) }
        if loss == .emptied { try self.disk.writeAndSync([], to: database) }
        if loss == .damaged { try self.disk.writeAndSync([UInt8](repeating: 1, count: 32_768), to: database) }
        for target in [RestoreTarget.latest, .revision(2)] {
            let error = #expect(throws: RecoveryError.self) {
                try self.restore(loss == .notGiven ? "/m/member/wal" : "/m", to: target)
            }
            #expect(error?.what.contains("began with a restore") == true && error?.what.contains("give only") == false)
        }
        #expect(try self.disk.stat("/new") == nil)
    }

    @Test(
        "The database that was restored is not continued by that WAL, though it has the same members",
        arguments: [3, 90] as [UInt8])
    func earlierSnapshot(index: UInt8) throws {
        try self.writeRestoredMember()
        #expect(try self.restore("/m/member/snap/db", "/m/member/wal").revision == 5)
        try self.disk.deleteTree("/new")
        try self.setIndex(index, of: "/m/member/snap/db")
        let error = #expect(throws: RecoveryError.self) { try self.restore("/m/member/snap/db", "/m/member/wal") }
        #expect(error?.code == .refused && error?.what.contains("begins with a restore") == true)
    }

    @Test("A snapshot of the earlier cluster is to be left out, and what it costs otherwise is reported")
    func forcedEarlierSnapshot() throws {
        try self.writeRestoredMember()
        let database = "/m/member/snap/db"
        try self.disk.writeAndSync(try self.disk.contents(of: database), to: "/old.db")
        try self.setIndex(90, of: "/old.db")
        // The member's database gets revision 5.
        #expect(try self.restore("/m").omitted == [])
        try self.disk.remove(database)
        try self.disk.writeAndSync(try self.disk.contents(of: "/new/member/snap/db"), to: database)
        var request = RestoreRequest(from: ["/m", "/old.db"], to: "/forced", bump: .by(0))
        let error = #expect(throws: RecoveryError.self) { try Restore.run(request, disk: self.disk) }
        #expect(error?.file == "/old.db" && error?.what.contains("repeat the command without this file") == true)
        request.allowsForeignSources = true
        let report = try Restore.run(request, disk: self.disk)
        #expect(report.revision == 4 && report.choices.first?.contains("is not replayed") == true)
        #expect(report.omitted.contains("revision 5 is not restored, although \(database) reaches revision 5"))
        #expect(report.omitted.contains { $0.hasPrefix("entries up to 3 of /m/member/wal are not replayed") })
    }

    @Test("A revision from before the restore comes from the database, not from the WAL")
    func earlierRevision() throws {
        try self.writeRestoredMember()
        let report = try self.restore("/m", to: .revision(2))
        #expect(report.revision == 2 && report.parts.map(\.file) == ["/m/member/snap/db"])
    }

    @Test(
        "One is refused if its requests name a revision that it cannot have made",
        arguments: [
            InternalRaftRequest.Operation.compaction(CompactionRequest(revision: 900)),
            .txn(TxnRequest(compare: [.modRevision(of: [97], .equal, 900)], success: [], failure: [])),
        ])
    func copiedDatabase(operation: InternalRaftRequest.Operation) throws {
        try self.writeLog(in: "/m", [Self.put("a"), operation])
        let error = #expect(throws: RecoveryError.self) { try self.restore("/m/member/wal") }
        #expect(error?.what.contains("entry 4 refers to revision 900") == true)
        var request = RestoreRequest(from: ["/m/member/wal"], to: "/new", bump: .by(0))
        request.allowsDamagedLog = true
        #expect(try Restore.run(request, disk: self.disk).losses.contains { $0.contains("before the WAL's first entry") })
    }

    @Test("An archive needs a snapshot if that has more revisions than entries", arguments: [50, 5000] as [Int64])
    func archive(revision: Int64) {
        let contents = SnapshotContents(
            revision: revision, compactRevision: 0, raftIndex: 60, raftTerm: 2, keys: 1, rows: 1, members: ["7"])
        let snapshot = SnapshotManifest(
            name: "s", uri: "file:///s.snapshot",
            labels: SnapshotLabels(cluster: "c", clusterID: "9", member: "m", takenAt: Timestamp(seconds: 1)), sizeBytes: 1,
            sha256: "s", contents: contents, previous: "")
        let segment = SegmentSummary(directory: "d", name: "0", clusterID: "9", after: 0, last: 100)
        let catalog = BackupCatalog(StoreContents(snapshots: [snapshot], segments: [segment]))
        #expect(catalog.paths(to: .revision(10)).contains { $0.snapshot == nil } == (revision == 50))
    }
}
