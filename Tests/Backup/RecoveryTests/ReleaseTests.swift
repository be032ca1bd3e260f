import EtcdFiles
import EtcdWire
import Mutations
import Platform
@testable import Recovery
import Testing

/// Data of etcd 3.6 and 3.7, by the rows and entries that their sources write.
@Suite struct ReleaseTests {
    /// Puts rows into a database, by bucket and key.
    private static func put(_ rows: [(String, String, String)], _ made: Fabricated) throws {
        let database = try BoltDatabase.open("\(made.path)/member/snap/db", disk: made.disk)
        let transaction = try database.begin()
        for (bucket, key, value) in rows { try transaction.put(Array(key.utf8), Array(value.utf8), in: Array(bucket.utf8)) }
        try transaction.commit()
        try database.close()
    }

    /// A member's directory with the version rows of a release: `server/storage/schema/schema.go` and `membership.go`.
    private static func made(_ version: String, downgrade: String? = nil) throws -> Fabricated {
        let made = try Fabricated(seed: 36, steps: 30, applied: .max)
        var rows = [("cluster", "clusterVersion", version), ("meta", "storageVersion", version)]
        if let downgrade { rows.append(("cluster", "downgrade", #"{"target-version":"\#(downgrade)","enabled":true}"#)) }
        try Self.put(rows, made)
        return made
    }

    private static func restored(
        _ made: Fabricated, _ release: EtcdLevel?
    ) throws -> (report: RestoreReport, facts: DatabaseFacts) {
        var request = RestoreRequest(from: [made.path], to: "/new", bump: .by(0))
        request.release = release
        let report = try Restore.run(request, disk: made.disk)
        let inspection = try Inspect.run("/new", disk: made.disk)
        #expect(inspection.isSound)
        return (report, try #require(inspection.facts.database))
    }

    @Test("A restored directory is of the release that starts on it", arguments: ["3.6.0", "3.7.0", "3.8.0"])
    func restores(from version: String) throws {
        for (release, cluster, storage) in [
            (EtcdLevel(3, 4), "3.4.0", nil), (EtcdLevel(3, 5), "3.5.0", nil), (EtcdLevel(3, 6), "3.6.0", "3.6.0"),
        ] as [(EtcdLevel, String, String?)] {
            let (report, facts) = try Self.restored(try Self.made(version), release)
            #expect(facts.clusterVersion == cluster)
            #expect(facts.storageVersion == storage)
            let isChanged = version != "\(release).0"
            #expect(report.notes.contains { $0.contains(" to \(release)") } == isChanged)
        }
    }

    @Test("A newer release stores the data its way itself; where none is named, versions stay")
    func keepsVersions() throws {
        for release in [EtcdLevel(3, 7), nil] {
            let (report, facts) = try Self.restored(try Self.made("3.6.0"), release)
            #expect(facts.clusterVersion == (release == nil ? "3.6.0" : "3.7.0"))
            #expect(facts.storageVersion == "3.6.0")
            #expect(report.notes.contains { $0.contains("--etcd-version") } == (release == nil))
        }
    }

    /// etcd 3.8 records snapshots only in the WAL, and leaves the files of earlier versions.
    @Test("A missing .snap file is damage only before 3.7", arguments: ["3.6.0", "3.7.0", "3.8.0"])
    func outdatedSnapFile(version: String) throws {
        let made = try Self.made(version)
        #expect(try StoppedMember(made.path, disk: made.disk).takeSnapshot() == 32)
        let log = try Self.appendOlderRequest(made)
        try log.append(WALSnapshot(index: 33, term: 2, confState: ConfState(voters: [7])))
        try log.close()
        try Self.put([("meta", "consistent_index", "\0\0\0\0\0\0\0\u{21}")], made)
        let verdict = try Verify.run(made.path, disk: made.disk)
        #expect(verdict.isSound == (version != "3.6.0"), "\(verdict.findings)")
        #expect(try Self.restored(made, nil).report.revision == verdict.revision)
    }

    @Test("A new cluster is in no downgrade")
    func endsDowngrade() throws {
        let made = try Self.made("3.6.0", downgrade: "3.5.0")
        #expect(try Inspect.run(made.path, disk: made.disk).facts.database?.downgradeTarget == "3.5.0")
        let (report, facts) = try Self.restored(made, EtcdLevel(3, 6))
        #expect(report.notes.contains { $0.contains("downgrade to 3.5.0") })
        #expect(facts.downgradeTarget == nil)
    }

    /// etcd 3.7 decodes no request of the older store (`Apply` in `server/etcdserver/apply/apply.go`), and applies all entries
    /// after the log's last snapshot.
    @Test("Which releases start on a member's data")
    func fits() throws {
        let made = try Self.made("3.6.0")
        #expect(try ReleaseFit.read(made.path, disk: made.disk).refusal(of: EtcdLevel(3, 7)) == nil)
        let log = try Self.appendOlderRequest(made)
        var fit = try ReleaseFit.read(made.path, disk: made.disk)
        #expect(fit.oldest == EtcdLevel(3, 6))
        #expect(fit.olderRequest == 33)
        #expect(fit.refusal(of: EtcdLevel(3, 5))?.contains("downgrade enable 3.5") == true)
        #expect(fit.refusal(of: EtcdLevel(3, 6)) == nil)
        #expect(fit.refusal(of: EtcdLevel(3, 7))?.contains("entry 33") == true)
        #expect(try Inspect.run(made.path, disk: made.disk).facts.fit == fit)
        try log.append(WALSnapshot(index: 33, term: 2, confState: ConfState(voters: [7])))
        try log.close()
        fit = try ReleaseFit.read(made.path, disk: made.disk)
        #expect(fit.refusal(of: EtcdLevel(3, 7)) == nil)
    }

    @Test("Keys of the v2 API hold up an upgrade to 3.6; reads and deleted keys do not")
    func v2Keys() throws {
        let made = try Self.made("3.5.0")
        let log = try Self.appendOlderRequest(made)
        var index: UInt64 = 33
        func refusal(after request: V2Request) throws -> String? {
            index += 1
            try log.append(
                [RaftEntry(term: 2, index: index, data: request.encoded())], HardState(term: 2, vote: 7, commit: index))
            return StoppedMember.check(made.path, for: "3.6.14", disk: made.disk)
        }
        #expect(try refusal(after: V2Request(method: "QGET", path: "")) == nil)
        #expect(try ReleaseFit.read(made.path, disk: made.disk).newest == EtcdLevel(3, 5))
        #expect(try refusal(after: V2Request(method: "PUT", path: "/1/app/key", value: "1"))?.contains("/app/key") == true)
        #expect(StoppedMember.check(made.path, for: "3.5.30", disk: made.disk) == nil)
        var deletion = V2Request(method: "DELETE", path: "/1/app")
        deletion.recursive = true
        #expect(try refusal(after: deletion) == nil)
        try log.close()
    }

    /// As etcd 3.5 publishes the cluster's version: entry 33, after all that the fabricated log has.
    private static func appendOlderRequest(_ made: Fabricated) throws -> WriteAheadLog {
        let version = V2Request(id: 5, method: "PUT", path: "/0/version", value: "3.5.0")
        let log = try WriteAheadLog.open(
            "\(made.path)/member/wal", after: WALSnapshot(), disk: made.disk,
            configuration: WALConfiguration(preallocates: false)
        ).log
        try log.append([RaftEntry(term: 2, index: 33, data: version.encoded())], HardState(term: 2, vote: 7, commit: 33))
        return log
    }

    @Test("A snapshot lets etcd 3.7 start after what earlier releases wrote")
    func prepares() throws {
        let made = try Self.made("3.6.0")
        try Self.appendOlderRequest(made).close()
        #expect(StoppedMember.prepare(made.path, for: "3.6.14", disk: made.disk) == nil)
        #expect(try Inspect.run(made.path, disk: made.disk).facts.snaps.isEmpty)
        // The database has not come so far.
        #expect(StoppedMember.prepare(made.path, for: "3.7.1", disk: made.disk)?.contains("entry 33") == true)
        try Self.put([("meta", "consistent_index", "\0\0\0\0\0\0\0\u{21}")], made)
        #expect(StoppedMember.prepare(made.path, for: "3.7.1", disk: made.disk) == nil)
        let inspection = try Inspect.run(made.path, disk: made.disk)
        #expect(inspection.isSound, "\(inspection.findings)")
        #expect(inspection.facts.snaps.map(\.index) == [32, 33])
        #expect(inspection.facts.snaps.last?.members == [7])
        #expect(inspection.facts.fit?.newest == nil)
        let start = WALSnapshot(index: 33, term: 2)
        #expect(try LogReader.read("\(made.path)/member/wal", after: start, disk: made.disk).entries.isEmpty)
        #expect(try StoppedMember(made.path, disk: made.disk).takeSnapshot() == 33)
        #expect(try Inspect.run(made.path, disk: made.disk).facts.snaps.count == 2)
    }

    /// etcd 3.7 counts votes by the rows of members, which 3.5.1 to 3.5.19 never change.
    @Test("A promoted member votes after an upgrade", arguments: ["3.6.14", "3.7.1"])
    func correctsRows(version: String) throws {
        let made = try Self.made("3.5.0")
        func row() throws -> String? {
            let database = try BoltDatabase.open("\(made.path)/member/snap/db", disk: made.disk)
            let transaction = try database.begin()
            let row = try transaction.value(Array("7".utf8), in: Array("members".utf8))
            try transaction.commit()
            try database.close()
            return row.map { String(decoding: $0, as: UTF8.self) }
        }
        let right = try row()
        try Self.put([("members", "7", #"{"id":7,"peerURLs":["http://old:2380"],"isLearner":true,"name":"m"}"#)], made)
        #expect(StoppedMember.prepare(made.path, for: "3.5.21", disk: made.disk) == nil)
        #expect(try row() != right)
        #expect(StoppedMember.prepare(made.path, for: version, disk: made.disk) == nil)
        #expect(try row() == right)
        #expect(try StoppedMember(made.path, disk: made.disk).correctRows() == [])
    }

    @Test("A crash while data is made ready loses nothing, and it can be done again")
    func preparesThroughCrashes() throws {
        func made() throws -> Fabricated {
            let made = try Self.made("3.6.0")
            try Self.put([("members", "7", #"{"id":7,"peerURLs":["http://old:2380"],"isLearner":true,"name":"m"}"#)], made)
            let log = try Self.appendOlderRequest(made)
            try log.close()
            try Self.put([("meta", "consistent_index", "\0\0\0\0\0\0\0\u{21}")], made)
            return made
        }
        let dry = try made()
        let start = dry.disk.operationCount
        #expect(StoppedMember.prepare(dry.path, for: "3.7.1", disk: dry.disk) == nil)
        let wanted = try Verify.run(dry.path, disk: dry.disk).hashKV
        #expect(start < dry.disk.operationCount)
        for operation in start..<dry.disk.operationCount {
            let made = try made()
            made.disk.stop(after: operation)
            _ = StoppedMember.prepare(made.path, for: "3.7.1", disk: made.disk)
            for state in made.disk.crashStates() {
                let comment: Comment = "stopped after \(operation), \(state.kind)"
                #expect(StoppedMember.prepare(made.path, for: "3.7.1", disk: state.disk) == nil, comment)
                let inspection = try Inspect.run(made.path, disk: state.disk)
                #expect(inspection.isSound, comment)
                #expect(inspection.facts.fit?.newest == nil, comment)
                #expect(inspection.facts.log?.lastIndex == 33, comment)
                #expect(inspection.facts.database?.hashKV == wanted, comment)
            }
        }
    }

    @Test func versions() {
        #expect(EtcdLevel(validating: "3.6.14-rc.1") == EtcdLevel(3, 6))
        #expect(EtcdLevel(validating: "3.10")?.description == "3.10")
        #expect(EtcdLevel(3, 9) < EtcdLevel(3, 10))
        for wrong in ["", "3", "3.", "3.6.", "v3.6", "3.-6", "3.6.1.1", "3.99999999999999999999"] {
            #expect(EtcdLevel(validating: wrong) == nil, "\(wrong)")
        }
    }
}
