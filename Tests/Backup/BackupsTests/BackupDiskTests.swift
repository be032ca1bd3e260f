import Dispatch
import Platform
import Synchronization
import Testing

@testable import Backups

@Suite struct BackupDiskTests {
    private let bucket = BucketFiles()
    private let real = SimulatedDisk(seed: 1)

    private var disk: BackupDisk { BackupDisk(self.real, stores: self.bucket, scratch: "/scratch", keeps: nil) }

    /// No two blocks are the same.
    private static func bytes(_ count: Int, seed: UInt64 = 1) -> [UInt8] {
        var random = SeededRandom(seed: seed)
        let piece = (0..<4099).map { _ in UInt8.random(in: 0...255, using: &random) }
        var bytes: [UInt8] = []
        while bytes.count < count { bytes += piece }
        return Array(bytes[..<count])
    }

    @Test(arguments: [0, 1, 4097, 1 << 20, 3 << 20 + 5]) func anyPartIsReadAndFetchedOnce(size: Int) throws {
        let bytes = Self.bytes(size)
        self.bucket.fill("a/b.snapshot", bytes)
        let disk = self.disk
        var random = SeededRandom(seed: UInt64(size))
        for _ in 0..<3 {
            let file = try disk.open("s3://bucket/a/b.snapshot", .read)
            #expect(try file.size() == Int64(size) && file.path == "s3://bucket/a/b.snapshot")
            for _ in 0..<20 {
                let offset = Int.random(in: 0...size + 10, using: &random)
                let count = Int.random(in: 0...2 << 20, using: &random)
                let expected = bytes[min(size, offset)..<min(size, offset + count)]
                #expect(try file.read(at: Int64(offset), count: count) == Array(expected), "\(count) from \(offset) on")
            }
            try file.close()
            #expect(throws: DiskError.self) { try file.read(at: 0, count: 1) }
        }
        #expect(self.bucket.most <= 1)
        // What was fetched has no name, and is in memory where it is small.
        #expect(try self.real.stat("/scratch") == nil ? size <= 4096 : self.real.list("/scratch") == [])
    }

    @Test func readersAtTheSameTimeShareWhatIsFetched() throws {
        let bytes = Self.bytes(6 << 20 + 7)
        self.bucket.fill("x", bytes)
        let disk = self.disk
        let wrong = Mutex(0)
        DispatchQueue.concurrentPerform(iterations: 6) { reader in
            let file = try? disk.open("s3://bucket/x", .read)
            for step in 0..<7 {
                // From the front, and from the back.
                let start = (reader % 2 == 0 ? step : 6 - step) << 20
                let part = try? file?.read(at: Int64(start), count: 1 << 20)
                if part != Array(bytes[start..<min(bytes.count, start + 1 << 20)]) { wrong.withLock { $0 += 1 } }
            }
        }
        #expect(wrong.withLock { $0 } == 0)
        #expect(self.bucket.most == 1)
        #expect(self.bucket.reads.reduce(0) { $0 + $1.count } == bytes.count)
    }

    @Test("A sequential reader is served by larger requests that are made ahead of it, and no byte is fetched twice")
    func sequentialReads() throws {
        let bytes = Self.bytes(10 << 20)
        self.bucket.fill("x", bytes)
        let file = try self.disk.open("s3://bucket/x", .read)
        #expect(try file.read(at: 0, count: 1 << 20) == Array(bytes[..<(1 << 20)]))
        #expect(self.bucket.reads.count == 1, "a reader may need only the header")
        #expect(try file.read(at: 1 << 20, count: 9 << 20) == Array(bytes[(1 << 20)...]))
        #expect(self.bucket.reads.map { $0.count >> 20 }.sorted() == [1, 2, 3, 4])
    }

    @Test func directoriesAreWhatHasFilesBelow() throws {
        for (second, name) in ["a/x.snapshot", "a-b", "a/archive/c-0/1.wal", "a/archive/c-0/2.wal", "ab/y"].enumerated() {
            self.bucket.fill(name, [1, 2], at: Int64(second))
        }
        let disk = self.disk
        #expect(try disk.list("s3://bucket") == ["a", "a-b", "ab"])
        #expect(try disk.list("s3://bucket/a/") == ["archive", "x.snapshot"])
        #expect(try disk.list("s3://bucket/a/archive/c-0") == ["1.wal", "2.wal"])
        let directory = try #require(try disk.stat("s3://bucket/a"))
        #expect(directory.isDirectory && directory.modified == Timestamp(seconds: 3))
        #expect(try disk.stat("s3://bucket")?.isDirectory == true)
        let file = try #require(try disk.stat("s3://bucket/a-b"))
        #expect(!file.isDirectory && file.size == 2 && file.modified == Timestamp(seconds: 1))
        #expect(try disk.stat("s3://bucket/b") == nil)
        #expect(throws: DiskError.self) { try disk.list("s3://bucket/b") }
        let missing = #expect(throws: DiskError.self) { try disk.open("s3://bucket/b", .read) }
        #expect(missing?.description == "s3://bucket/b: open: No such file or directory")
    }

    @Test func aDirectoryIsListedOnceForACommand() throws {
        for number in 0..<50 { self.bucket.fill("a/\(number)", [UInt8](repeating: 0, count: number), at: Int64(number)) }
        self.bucket.fill("a0", [])
        let disk = self.disk
        #expect(try disk.stat("s3://bucket/a")?.isDirectory == true)
        let calls = self.bucket.calls
        for number in 0..<50 { #expect(try disk.stat("s3://bucket/a/\(number)")?.size == Int64(number)) }
        #expect(try disk.stat("s3://bucket/a/50") == nil && disk.stat("s3://bucket/a/member/wal") == nil)
        #expect(try disk.list("s3://bucket/a").count == 50)
        #expect(self.bucket.calls == calls)
        // Who lives longer asks each time, for no more than is in the directory itself.
        let lasting = BackupDisk(self.real, stores: self.bucket, scratch: "/scratch")
        #expect(try lasting.list("s3://bucket/a").count == 50)
        for name in ["a/50", "a/x/1", "a/x/2/3"] { self.bucket.fill(name, []) }
        #expect(try lasting.list("s3://bucket/a").suffix(1) == ["x"] && lasting.list("s3://bucket/a/x") == ["1", "2"])
        #expect(try lasting.list("s3://bucket/a").count == 52 && lasting.stat("s3://bucket/a/50")?.size == 0)
    }

    @Test func anErrorKeepsTheWordsOfTheStore() throws {
        self.bucket.fill("x", Self.bytes(10))
        let file = try self.disk.open("s3://bucket/x", .read)
        self.bucket.fail(BackupError(.denied, at: "s3://bucket/x", "the key may not read this: AccessDenied"))
        let error = #expect(throws: DiskError.self) { try file.read(at: 0, count: 1) }
        #expect(error?.description == "s3://bucket/x: read: the key may not read this: AccessDenied")
        #expect(throws: DiskError.self) { try self.disk.stat("s3://bucket/x") }
        // The next who reads asks anew.
        self.bucket.fail(nil)
        #expect(try file.read(at: 0, count: 20) == Self.bytes(10))
        let other = #expect(throws: DiskError.self) { try self.disk.stat("s3://other/x") }
        #expect(other?.reason == "no such bucket is described")
    }

    @Test func aFileThatChangesIsNotMixed() throws {
        let (old, new) = (Self.bytes(2 << 20, seed: 1), Self.bytes(2 << 20, seed: 2))
        self.bucket.fill("x", old)
        let disk = self.disk
        let file = try disk.open("s3://bucket/x", .read)
        #expect(try file.read(at: 0, count: 9) == Array(old[..<9]))
        self.bucket.fill("x", new)
        let error = #expect(throws: DiskError.self) { try file.read(at: 1 << 20, count: 9) }
        #expect(error?.reason.contains("was changed or removed while it was read") == true)
        // Who opens it now reads the new one alone.
        #expect(try disk.open("s3://bucket/x", .read).read(at: 0, count: 3 << 20) == new)
    }

    @Test func nothingInABucketIsWritten() throws {
        self.bucket.fill("x", [1])
        let disk = self.disk
        let file = try disk.open("s3://bucket/x", .read)
        let attempts: [() throws -> Void] = [
            { _ = try disk.open("s3://bucket/x", .readWrite) }, { _ = try disk.open("s3://bucket/y", .createNew) },
            { try disk.remove("s3://bucket/x") }, { try disk.rename("/x", to: "s3://bucket/x") },
            { try disk.makeDirectory("s3://bucket/d") }, { try disk.syncDirectory("s3://bucket") },
            { try file.write([2], at: 0) }, { try file.truncate(to: 0) },
        ]
        for attempt in attempts {
            let error = #expect(throws: DiskError.self) { try attempt() }
            #expect(error?.reason == "Read-only file system")
        }
        // The disk itself is as it was.
        try disk.makeDirectory("/d")
        try disk.open("/d/x", .createNew).write([3], at: 0)
        #expect(try self.real.contents(of: "/d/x") == [3])
        #expect(try disk.list("/d") == ["x"] && disk.stat("/d/x")?.size == 1)
    }

    @Test func aFullDiskIsNamed() throws {
        self.bucket.fill("x", Self.bytes(10_000))
        self.real.setCapacity(5_000)
        let file = try self.disk.open("s3://bucket/x", .read)
        let error = #expect(throws: DiskError.self) { try file.read(at: 0, count: 1) }
        #expect(error?.path == "s3://bucket/x" && error?.reason.contains("cannot be stored in /scratch") == true)
        self.real.setCapacity(.max)
        #expect(try file.read(at: 0, count: 10_000) == Self.bytes(10_000))
    }

    @Test(arguments: [100, 5000]) func whatNobodyHasOpenIsDropped(size: Int) throws {
        self.bucket.fill("x", Self.bytes(size))
        let found = try #require(try self.bucket.stat("x"))
        let files = FetchedFiles(ScratchBlocks("/scratch", self.real), keeps: nil)
        func read() throws {
            let file = files.open(found, of: self.bucket)
            defer { files.close(file) }
            #expect(files.forget(after: .zero), "one is open")
            #expect(try file.read(0, at: 0, count: size, ahead: 1, path: "x") == Self.bytes(size))
        }
        try read()
        try read()
        #expect(self.bucket.reads.count == 1)
        #expect(files.forget(after: .seconds(1000)))
        #expect(!files.forget(after: .zero))
        try read()
        #expect(self.bucket.reads.count == 2)
    }

    @Test("Of closed files, the last snapshot and the most recently used others are kept")
    func closedFilesAreEvicted() throws {
        let files = FetchedFiles(ScratchBlocks("/scratch", self.real), keeps: nil, maxBlocks: 2)
        for name in ["a.snapshot", "b.snapshot"] { self.bucket.fill(name, Self.bytes(2 << 20 + 1)) }
        for number in 0..<6 { self.bucket.fill("\(number).wal", Self.bytes(5000)) }
        /// Whether any of it had to be fetched.
        func read(_ name: String) throws -> Bool {
            let (file, before) = (
                files.open(try #require(try self.bucket.stat(name)), of: self.bucket), self.bucket.reads.count
            )
            defer { files.close(file) }
            for block in 0...file.size >> 20 { _ = try file.read(block, at: 0, count: 1, ahead: 1, path: name) }
            return self.bucket.reads.count > before
        }
        #expect(try read("a.snapshot"))
        let open = files.open(try #require(try self.bucket.stat("0.wal")), of: self.bucket)
        for number in 0..<6 { #expect(try read("\(number).wal")) }
        #expect(try !read("a.snapshot") && !read("4.wal") && !read("5.wal") && !read("0.wal"))
        #expect(try read("1.wal"))
        files.close(open)
        // The next snapshot takes the place of the one before it.
        let used = self.real.usedBytes
        #expect(try read("b.snapshot") && self.real.usedBytes <= used + 1 << 20)
        #expect(try read("a.snapshot"))
    }

    @Test("A discarded snapshot frees its scratch space, although other downloads are kept")
    func discardedDownload() throws {
        let files = FetchedFiles(ScratchBlocks("/scratch", self.real), keeps: nil, maxBlocks: 2)
        for (name, size) in [("0.wal", 5000), ("a.snapshot", 3 << 20)] {
            self.bucket.fill(name, Self.bytes(size))
            let file = files.open(try #require(try self.bucket.stat(name)), of: self.bucket)
            _ = try file.read(0, at: 0, count: 1, ahead: 3, path: name)
            files.close(file, keepsDownload: name == "0.wal")
        }
        #expect(self.real.usedBytes == 5000)
    }

    @Test func roomIsUsedAgain() throws {
        let blocks = ScratchBlocks("/scratch", self.real)
        let places = try [1, 2, 3].map { try blocks.keep([$0], for: "x") }
        #expect(places == [0, 1, 2])
        blocks.free([1])
        #expect(try blocks.keep([4], for: "x") == 1)
        #expect(try blocks.read(1, at: 0, count: 1, for: "x") == [4])
        #expect(try blocks.read(2, at: 0, count: 1, for: "x") == [3])
    }

    @Test func aSnapshotInABucketIsDescribed() async throws {
        let manifest = try await DirectorySnapshotStore.of(self.real).receive("a", Feed(revision: 1), at: 1)
        for name in try self.real.list("/backups") {
            self.bucket.fill("orders/\(name)", try self.real.contents(of: "/backups/\(name)"))
        }
        let location = try SnapshotLocation.parse("s3://bucket/orders/a.snapshot")
        var expected = manifest
        expected.uri = "s3://bucket/orders/a.snapshot"
        let disk = self.disk
        #expect(try SnapshotManifest.beside(location.path, disk: disk) == expected)
        #expect(try SavedSnapshot.verify(location.path, disk).sha256 == manifest.sha256)
        #expect(try Feed.inspect(location.path, disk) == manifest.contents)
        #expect(self.bucket.most == 1)
    }
}
