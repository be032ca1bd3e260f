import Backups
import EtcdWire
import Mutations
import Platform
import Recovery
import Synchronization
import Testing

/// What is in a bucket is read as the same files on a disk are, and fetched once.
@Suite struct BucketTests {
    @Test(arguments: [1, 2] as [UInt64]) func aStoreIsRestored(seed: UInt64) throws {
        let (made, _) = try ChainTests.make(seed: seed)
        let bucket = DirectoryBucket("/backups", made.disk)
        let disk = BackupDisk(made.disk, stores: bucket, scratch: "/scratch", keeps: nil)
        let revision = try #require(made.hashes[40]).header.revision
        for (name, target) in [("latest", .latest), ("early", .revision(revision))] as [(String, RestoreTarget)] {
            func restore(_ source: String, _ out: String) throws -> RestoreReport {
                try Restore.run(RestoreRequest(from: [source], to: out, target: target, bump: .by(0)), disk: disk)
            }
            let local = try restore("/backups/", "/\(name)-local")
            let remote = try restore("s3://bucket", "/\(name)-remote")
            #expect(remote.hashKV == local.hashKV && remote.hashKV != nil, "seed \(seed)")
            #expect(remote.index == local.index && remote.revision == local.revision, "seed \(seed)")
            #expect(remote.parts.map(\.file) == local.parts.map { DirectoryBucket.uri(of: $0.file) }, "seed \(seed)")
            let database = "member/snap/db"
            #expect(
                try Verify.run("/\(name)-remote/\(database)", disk: made.disk).hashKV
                    == Verify.run("/\(name)-local/\(database)", disk: made.disk).hashKV, "seed \(seed)")
        }
        #expect(bucket.most == 1, "seed \(seed)")
    }

    @Test func aSnapshotAndALogAreLookedAt() throws {
        let (made, _) = try ChainTests.make(seed: 3)
        let bucket = DirectoryBucket("/backups", made.disk)
        let disk = BackupDisk(made.disk, stores: bucket, scratch: "/scratch", keeps: nil)
        let archive = try #require(try made.disk.list("/backups/archive").first)
        for name in ["a.snapshot", "archive/\(archive)"] {
            let (local, remote) = ("/backups/\(name)", "s3://bucket/\(name)")
            let verdict = try Verify.run(remote, disk: disk)
            #expect(verdict == (try Verify.run(local, disk: disk)) && verdict.findings == [], "\(verdict.findings)")
            let (there, here) = (try Inspect.run(remote, disk: disk).facts, try Inspect.run(local, disk: disk).facts)
            #expect(there.source.kind == here.source.kind)
            #expect(there.database?.keys == here.database?.keys && there.database?.hashKV == here.database?.hashKV)
            #expect(there.log?.stretches == here.log?.stretches)
        }
        let diff = try Diff.run(
            from: DiffPoint("s3://bucket/a.snapshot"), to: DiffPoint("/backups/a.snapshot"), keys: KeyRange(prefix: []),
            scratch: "/diff", disk: disk)
        #expect(diff.changes.isEmpty)
        #expect(bucket.most == 1)
    }

    @Test func whatTheStoreSaysIsTold() throws {
        let (made, _) = try ChainTests.make(seed: 4)
        let bucket = DirectoryBucket("/backups", made.disk)
        let disk = BackupDisk(made.disk, stores: bucket, scratch: "/scratch", keeps: nil)
        bucket.refuseReads()
        for path in ["s3://bucket/a.snapshot", "s3://bucket"] {
            let error = #expect(throws: RecoveryError.self) {
                try Restore.run(RestoreRequest(from: [path], to: "/out"), disk: disk)
            }
            #expect(error?.code == .disk && error?.what == "read: the key may not read this" && error?.isStoreAway == false)
        }
    }

    @Test func aStoreThatGoesAwayIsNoBrokenDisk() throws {
        let (made, _) = try ChainTests.make(seed: 4)
        let bucket = DirectoryBucket("/backups", made.disk)
        let archive = try #require(try made.disk.list("/backups/archive").first)
        bucket.refuseReads(.unavailable)
        for path in ["a.snapshot", "archive/\(archive)", ""] {
            let disk = BackupDisk(made.disk, stores: bucket, scratch: "/scratch", keeps: nil)
            let error = #expect(throws: RecoveryError.self) {
                try Restore.run(RestoreRequest(from: ["s3://bucket/\(path)"], to: "/out"), disk: disk)
            }
            #expect(error?.code == .disk && error?.isStoreAway == true, "\(path): \(error?.description ?? "")")
        }
    }
}

/// A directory of a disk as a bucket, which notes what is read of it.
private final class DirectoryBucket: BackupFiles, BackupStores {
    private struct State {
        var reads: [(name: String, bytes: Range<Int64>)] = []
        var refusal: BackupError.Code?
    }

    let uri = "s3://bucket"
    private let path: String
    private let disk: SimulatedDisk
    private let state = Mutex(State())

    init(_ path: String, _ disk: SimulatedDisk) {
        (self.path, self.disk) = (path, disk)
    }

    /// What a path of the directory `/backups` is in the bucket.
    static func uri(of path: String) -> String {
        path.hasPrefix("/backups") ? "s3://bucket" + path.dropFirst("/backups".count) : path
    }

    func refuseReads(_ code: BackupError.Code = .denied) {
        self.state.withLock { $0.refusal = code }
    }

    /// How often the byte was fetched that was fetched most often.
    var most: Int {
        self.state.withLock { state in
            state.reads.map { read in
                state.reads.count { $0.name == read.name && $0.bytes.contains(read.bytes.lowerBound) }
            }.max() ?? 0
        }
    }

    private func onDisk<Value>(_ body: () throws(DiskError) -> Value) throws(BackupError) -> Value {
        do throws(DiskError) { return try body() } catch { throw BackupError(.disk, error.description) }
    }

    func list(_ prefix: String) throws(BackupError) -> [BackupFile] {
        var (found, directories) = ([BackupFile](), [""])
        while let directory = directories.popLast() {
            for name in try self.onDisk({ () throws(DiskError) in try self.disk.list("\(self.path)/\(directory)") }) {
                if let file = try self.stat(directory + name) {
                    found.append(file)
                } else {
                    directories.append("\(directory)\(name)/")
                }
            }
        }
        return found.filter { $0.name.hasPrefix(prefix) }.sorted { $0.name.utf8.lexicographicallyPrecedes($1.name.utf8) }
    }

    func stat(_ name: String) throws(BackupError) -> BackupFile? {
        let info = try self.onDisk { () throws(DiskError) in try self.disk.stat("\(self.path)/\(name)") }
        guard let info, !info.isDirectory else { return nil }
        return BackupFile(
            name: name, size: info.size, modified: info.modified, tag: "\(info.modified.nanoseconds)-\(info.size)")
    }

    func read(_ name: String, at offset: Int64, count: Int) throws(BackupError) -> [UInt8] {
        let refusal = self.state.withLock { state in
            state.reads.append((name, offset..<offset + Int64(count)))
            return state.refusal
        }
        if let refusal { throw BackupError(refusal, at: "\(self.uri)/\(name)", "the key may not read this") }
        return try self.onDisk { () throws(DiskError) in
            try self.disk.open("\(self.path)/\(name)", .read).read(at: offset, count: count)
        }
    }

    func put(_ name: String, _ bytes: [UInt8], if condition: PutCondition) throws(BackupError) -> BackupFile {
        throw BackupError(.refused, "not here")
    }
    func upload(_ name: String) throws(BackupError) -> any BackupUpload { throw BackupError(.refused, "not here") }
    func remove(_ names: [String]) throws(BackupError) { throw BackupError(.refused, "not here") }
    func freeBytes() -> Int64? { nil }
    func sweep() throws(BackupError) {}

    func files(of place: BackupLocation) throws(BackupError) -> any BackupFiles { self }
    func files(at uri: String) throws(BackupError) -> (files: any BackupFiles, name: String) {
        (self, String(uri.dropFirst(self.uri.count + 1)))
    }
}
