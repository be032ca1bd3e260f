import EtcdFiles
import EtcdWire
import Platform
import Recovery
import TestSupport
import Testing

/// Data directories that are made of tables in real files.
@Suite("A data directory from kine's table") struct TableRestoreTests {
    private let directory: TemporaryDirectory
    private let disk = RealDisk()

    init() throws {
        self.directory = try TemporaryDirectory()
    }

    /// Restores without skipping a revision.
    private func restore(_ source: String, _ target: RestoreTarget = .latest, to name: String = "new") throws -> RestoreReport {
        let request = RestoreRequest(
            from: [source], to: "\(self.directory.path)/\(name)", target: target, bump: .by(0), marksCompacted: false)
        return try Restore.run(request, disk: self.disk)
    }

    /// The keys that live in a data directory, without their versions.
    private func keys(in name: String = "new") throws -> [String: KeyValue] {
        let file = try self.disk.open("\(self.directory.path)/\(name)/member/snap/db", .read)
        defer { try? file.close() }
        var keys: [String: KeyValue] = [:]
        var cursor = try #require(try BoltFile(file).root.bucket("key")).cursor()
        while let row = try cursor.next() {
            var fields = try KeyValue(decoding: Array(row.value))
            fields.version = 0
            keys[String(decoding: fields.key, as: UTF8.self)] = row.key.count == 18 || row.value.isEmpty ? nil : fields
        }
        return keys
    }

    private func bytes(_ path: String) throws -> [UInt8] {
        let file = try self.disk.open(path, .read)
        defer { try? file.close() }
        return try file.read(at: 0, count: Int(file.size()))
    }

    /// Puts, deletes and compacts at random.
    private func work(_ kine: FakeKine, _ count: Int, _ random: inout SeededRandom) throws {
        try kine.run("BEGIN")
        for step in 0..<count {
            let name = "/registry/pods/\(Int.random(in: 0..<200, using: &random))"
            switch Int.random(in: 0..<100, using: &random) {
            case 0..<25: try kine.delete(name)
            case 25: try kine.insert("gap-\(kine.revision + 1)", isDeletion: true)
            case 26 where step > count / 2 && kine.compactRevision == 0: try kine.compact(to: kine.revision - 100)
            default: try kine.put(name, "value \(step)", lease: random.chance(0.1) ? 3660 : 0)
            }
        }
        try kine.put("/registry/last", "value")
        try kine.run("COMMIT")
    }

    @Test("The history of a table is read without a restore")
    func history() throws {
        let path = "\(self.directory.path)/state.db"
        let kine = try FakeKine(path)
        try kine.put("/app/kept", "one")
        for value in ["one", "two"] { try kine.put("/app/lost", value) }
        try kine.delete("/app/lost")
        kine.close()
        let history = try HistoryReader(HistoryInput([path]), scratch: "\(self.directory.path)/scratch", disk: self.disk)
        let key = Array("/app/lost".utf8)
        var values: [[UInt8]?] = []
        try history.forEachChange(in: KeyRange(key: key), during: HistoryPeriod()) { values.append($0.event.value) }
        #expect(values == [Array("one".utf8), Array("two".utf8), nil])
        let deletion = try #require(try history.lastDeletion(of: key, since: nil))
        #expect(try history.state(beforeEarliestOf: [deletion], of: .keys([key])).rows { _ in true }.count == 2)
    }

    @Test("All keys are there, with their revisions and leases", arguments: [1, 2, 3] as [UInt64])
    func allKeys(seed: UInt64) throws {
        var random = SeededRandom(seed: seed)
        let kine = try FakeKine("\(self.directory.path)/state.db")
        try self.work(kine, 3000, &random)
        let (middle, then) = (kine.revision, kine.keys)
        try self.work(kine, 300, &random)
        kine.close()

        let report = try self.restore(kine.path)
        #expect(report.revision == kine.revision && report.compactRevision == kine.compactRevision)
        #expect(report.parts.map(\.file) == [kine.path])
        #expect(try self.keys() == kine.keys)
        let verdict = try Verify.run("\(self.directory.path)/new", disk: self.disk)
        #expect(verdict.isSound, "\(verdict.findings)")

        let earlier = try self.restore(kine.path, .revision(middle), to: "earlier")
        #expect(earlier.revision == middle)
        #expect(try self.keys(in: "earlier") == then)
        #expect(try self.disk.list(self.directory.path).filter { $0.contains(".kine") || $0.contains(".part") }.isEmpty)
    }

    @Test("What only the log has counts, and neither file changes")
    func log() throws {
        let kine = try FakeKine("\(self.directory.path)/state.db")
        try kine.put("/a", "1")
        try kine.put("/b", "2")
        let files = [kine.path, "\(kine.path)-wal"]
        let before = try files.map(self.bytes)
        let report = try self.restore(kine.path)
        #expect(report.revision == 3 && !report.notes.contains { $0.contains("-wal") })
        #expect(try self.keys() == kine.keys)
        #expect(try files.map(self.bytes) == before)
    }

    @Test("A log that is missing is named")
    func missingLog() throws {
        let kine = try FakeKine("\(self.directory.path)/state.db")
        try kine.put("/a", "1")
        try kine.run("PRAGMA wal_checkpoint(TRUNCATE)")
        let copy = "\(self.directory.path)/copy.db"
        let file = try self.disk.open(copy, .createNew)
        try file.write(try self.bytes(kine.path), at: 0)
        try file.close()
        let report = try self.restore(copy)
        #expect(report.notes.contains { $0.hasPrefix("there is no \(copy)-wal") }, "\(report.notes)")

        try self.disk.open("\(copy)-shm", .createNew).close()
        let error = #expect(throws: RecoveryError.self) { try self.restore(copy, to: "other") }
        #expect(error?.code == .damaged, "\(String(describing: error))")
        #expect(error?.what.hasPrefix("\(copy)-wal is missing") == true, "\(String(describing: error))")
    }

    @Test("Other files are told apart")
    func otherFiles() throws {
        let kine = try FakeKine("\(self.directory.path)/state.db")
        try kine.run("ALTER TABLE kine RENAME COLUMN lease TO ttl")
        let column = #expect(throws: RecoveryError.self) { try self.restore(kine.path) }
        #expect(column?.what.hasSuffix("it has no lease") == true, "\(String(describing: column))")
        try kine.run("ALTER TABLE kine RENAME TO other")
        let table = #expect(throws: RecoveryError.self) { try self.restore(kine.path) }
        #expect(table?.code == .notFound && table?.what.contains("no table kine") == true, "\(String(describing: table))")
        let look = #expect(throws: RecoveryError.self) { try Verify.run(kine.path, disk: self.disk) }
        #expect(look?.what.contains("restore-files --from \(kine.path)") == true, "\(String(describing: look))")
        let log = #expect(throws: RecoveryError.self) { try Verify.run("\(kine.path)-wal", disk: self.disk) }
        #expect(log?.what.contains("WAL of an SQLite file") == true, "\(String(describing: log))")
        let directory = #expect(throws: RecoveryError.self) { try Verify.run(self.directory.path, disk: self.disk) }
        #expect(directory?.what.contains("give the state.db") == true, "\(String(describing: directory))")
        let both = #expect(throws: RecoveryError.self) {
            try Restore.run(RestoreRequest(from: [kine.path, "/nowhere"], to: "\(kine.path).new"), disk: self.disk)
        }
        #expect(both?.code == .refused, "\(String(describing: both))")
    }

    @Test("A truncated file is refused, even if only the end of a value is missing", arguments: [1, 1000, 4096])
    func truncation(missingBytes: Int) throws {
        let kine = try FakeKine("\(self.directory.path)/state.db")
        try kine.put("/large", String(repeating: "x", count: 100_000))
        kine.close()
        let copy = "\(self.directory.path)/copy.db"
        let file = try self.disk.open(copy, .createNew)
        try file.write(Array(try self.bytes(kine.path).dropLast(missingBytes)), at: 0)
        try file.close()
        let error = #expect(throws: RecoveryError.self) { try self.restore(copy) }
        #expect(error?.code == .damaged, "\(String(describing: error))")
    }

    @Test("A damaged file is refused")
    func damage() throws {
        var random = SeededRandom(seed: 4)
        let kine = try FakeKine("\(self.directory.path)/state.db")
        try self.work(kine, 2000, &random)
        kine.close()
        let file = try self.disk.open(kine.path, .readWrite)
        let pages = try file.size() / 4096
        for page in 2..<min(pages, 12) { try file.write([UInt8](repeating: 0xA5, count: 4096), at: page * 4096) }
        try file.close()
        let error = #expect(throws: RecoveryError.self) { try self.restore(kine.path) }
        #expect(error?.code == .damaged && error?.file == kine.path, "\(String(describing: error))")
        #expect(try self.disk.list(self.directory.path) == ["state.db"])
    }

    @Test(
        "etcd starts on it", .enabled(if: !EtcdVersion.enabled.isEmpty, "no etcd is installed"),
        arguments: EtcdVersion.enabled)
    func etcd(version: EtcdVersion) async throws {
        let kine = try FakeKine("\(self.directory.path)/state.db")
        for number in 1...20 { try kine.put("/registry/\(number)", "first", lease: number == 7 ? 3660 : 0) }
        try kine.compact(to: 10)
        try kine.insert("gap-22", isDeletion: true)
        try kine.put("/registry/3", "second")
        try kine.delete("/registry/4")
        kine.close()

        let member = try EtcdProcess(EtcdBinary.find(version), name: "reborn", ports: Loopback.freePorts(2))
        let cluster = NewCluster(name: "reborn", members: [.init(name: "reborn", peerURLs: [member.peerURL])])
        let request = RestoreRequest(
            from: [kine.path], to: member.dataDirectory, cluster: cluster, bump: .by(0), marksCompacted: false)
        let report = try Restore.run(request, disk: self.disk)
        try member.start()
        try await member.waitUntilHealthy()
        let changed = try await member.etcdctl("get", "/registry/3", "-w", "fields")
        for field in ["\"Revision\" : 24", "\"CreateRevision\" : 4", "\"ModRevision\" : 23", "\"Version\" : 2"] {
            #expect(changed.contains(field), "\(changed)")
        }
        let names = try await member.etcdctl("get", "/registry/", "--prefix", "--keys-only")
        #expect(names.split(separator: "\n").count { !$0.isEmpty } == 19, "\(names)")
        let earlier = try await member.etcdctl("get", "/registry/4", "--rev", "22", "--print-value-only")
        #expect(earlier.contains("first"), "\(earlier)")
        #expect(try await member.etcdctl("lease", "timetolive", "e4c", "--keys").contains("/registry/7"))
        let hash = try await member.etcdctl("endpoint", "hashkv", "-w", "json")
        #expect(hash.contains("\"hash\":\(try #require(report.hashKV))"), "\(hash)")
    }
}
