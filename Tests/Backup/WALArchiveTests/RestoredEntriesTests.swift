import Backups
import EtcdFiles
import EtcdWire
import Platform
import TestSupport
import Testing

@testable import WALArchive

@Suite("The archive of a replaced cluster ends with what a restore has kept")
struct RestoredEntriesTests {
    private let disk = SimulatedDisk(seed: 1)
    private let now = Timestamp(seconds: 1_800_000_000)
    private let archiver: LogArchiver

    /// The archive ends at entry 2 of term 2.
    init() throws {
        self.archiver = LogArchiver(root: "/spool", cluster: "orders", disk: self.disk)
        _ = try self.archiver.round(following: try self.log("followed", terms: [1, 2, 2], commit: 2), now: self.now)
    }

    private func log(_ name: String, terms: [UInt64], commit: UInt64 = 1, clusterID: UInt64 = 0xabc) throws -> String {
        try self.disk.makeDirectory("/\(name)")
        let log = try WriteAheadLog.create(
            "/\(name)/wal", metadata: WALMetadata(nodeID: 7, clusterID: clusterID).encoded(), disk: self.disk,
            configuration: WALConfiguration(preallocates: false))
        let entries = zip(UInt64(1)..., terms).map { RaftEntry(term: $1, index: $0, data: Array(name.utf8)) }
        try log.append(entries, HardState(term: terms.max() ?? 0, vote: 7, commit: commit))
        try log.close()
        return "/\(name)/wal"
    }

    private func append(through entry: UInt64, term: UInt64, from logs: [String]) throws -> LogArchiver.Progress? {
        let point = RestoredPoint(timelineID: "abc", entry: entry, term: term, revision: 1, digest: "")
        return try self.archiver.append(RestoredEntries(through: point, in: logs), now: self.now + .seconds(1))
    }

    @Test("The entries come from a log that has the point, and end there")
    func survivor() throws {
        let logs = [
            "/missing/wal", try self.log("short", terms: [1, 2, 3]), try self.log("stale", terms: [1, 2, 2, 2, 2]),
            try self.log("chosen", terms: [1, 2, 3, 3, 3]),
        ]
        let progress = try #require(try self.append(through: 4, term: 3, from: logs))
        #expect(progress.completeUntil == nil, "a majority that was cut off may have committed more")
        let archived = try LogReader.read(progress.directory, after: WALSnapshot(), disk: self.disk).entries
        #expect(archived.map(\.term) == [1, 2, 3, 3] && archived.last?.data == Array("chosen".utf8))
        let end = try #require(self.archiver.spooled)
        #expect(try ArchiveDirectory(progress.directory, disk: self.disk).times(of: end.segment).last?.isUnconfirmed == true)
        #expect(try self.append(through: 4, term: 3, from: logs) == nil)
    }

    @Test("Nothing is added from another history, or for a point without a term")
    func otherHistory() throws {
        let logs = [try self.log("fork", terms: [1, 1, 3, 3]), try self.log("other", terms: [1, 2, 3, 3], clusterID: 9)]
        #expect(try self.append(through: 4, term: 3, from: logs) == nil)
        #expect(try self.append(through: 3, term: 0, from: ["/followed/wal"]) == nil)
        #expect(self.archiver.spooled?.position.index == 2)
    }

    @Test("The WAL of an old member that returns is not archived, but that of the new cluster is")
    func resumed() throws {
        try #require(try self.append(through: 3, term: 2, from: ["/followed/wal"]) != nil)
        let majority = try self.log("majority", terms: [1, 2, 3, 3], commit: 4)
        let error = #expect(throws: ArchiveError.self) {
            try self.archiver.round(following: majority, now: self.now + .seconds(2))
        }
        #expect(error?.message.contains("a restore has replaced this cluster") == true)
        let restored = try self.log("restored", terms: [1, 2], commit: 2, clusterID: 9)
        #expect(try self.archiver.round(following: restored, now: self.now + .seconds(3)).clusterID == 9)
    }
}
