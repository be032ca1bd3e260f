import Backups
import Platform
import Synchronization
import TestSupport
import Testing

@testable import S3

/// The files of a bucket, against a store that takes nothing which S3 might refuse.
@Suite struct FilesTests {
    private let store = StrictStore()

    @Test func wholeLife() throws {
        let files = try self.store.files()
        #expect(files.uri == "s3://bucket/backups/etcd")
        #expect(try files.list("") == [] && files.stat("a") == nil && files.freeBytes() == nil)

        let first = try files.put("a", [1, 2, 3], if: .absent)
        #expect(first.name == "a" && first.size == 3)
        #expect(try files.stat("a")?.tag == first.tag)
        let second = try files.put("a", [4], if: .unchanged(first.tag))
        #expect(try second.tag != first.tag && files.list("a").map(\.tag) == [second.tag])
        #expect(trouble { () throws(BackupError) in try files.put("a", [5], if: .absent) }?.code == .conflict)
        #expect(trouble { () throws(BackupError) in try files.put("a", [5], if: .unchanged(first.tag)) }?.code == .conflict)
        #expect(trouble { () throws(BackupError) in try files.put("b", [5], if: .unchanged(first.tag)) }?.code == .conflict)
        try files.put("a", [6], if: .always)
        try files.put("empty", [], if: .absent)
        #expect(try files.stat("empty")?.size == 0 && files.read("empty", at: 0, count: 10) == [])
        #expect(self.store.contents == ["backups/etcd/a": [6], "backups/etcd/empty": []])

        try files.remove(["a", "never", "empty"])
        #expect(self.store.contents.isEmpty)
        #expect(trouble { () throws(BackupError) in _ = try files.read("a", at: 0, count: 1) }?.code == .notFound)
        for name in ["", "/a", "a/", "a//b", "../a", "a/./b"] {
            #expect(trouble { () throws(BackupError) in try files.put(name, [], if: .always) }?.code == .refused)
        }
    }

    @Test func lists() throws {
        let files = try self.store.files()
        let names = (0..<10).map { "archive/\($0)" } + ["archive-1", "b&c d+ü"]
        for name in names { try files.put(name, Array(name.utf8), if: .always) }
        self.store.change { state in
            state.page = 3
            // A folder's mark, a look at the conditions, and somebody else's file.
            for key in ["backups/etcd/", "backups/etcd/archive/", "backups/etcd/.quorate-check-1", "backups/etcd-2/a", "c"] {
                state.objects[key] = .init(bytes: [], modified: Timestamp(seconds: 0))
            }
            // The reader of XML must undo this.
            let odd = state.objects.removeValue(forKey: "backups/etcd/b&c d+ü")
            state.objects["backups/etcd/b&amp;c d+ü"] = odd
        }
        #expect(try files.list("").map(\.name) == ["archive-1"] + (0..<10).map { "archive/\($0)" } + ["b&c d+ü"])
        #expect(try files.list("archive/").map(\.size) == Array(repeating: 9, count: 10))
        #expect(try files.list("archive/7").map(\.name) == ["archive/7"])
    }

    @Test("A folder counts as one name, however much is in it")
    func folders() throws {
        let files = try self.store.files()
        let others = ["archive/b-0/x", "archive/b-0/y/z", "archive/.b-0.removed", "archive-1"]
        let names = (0..<20).map { "archive/a-0/\($0)" } + others
        for name in names { try files.put(name, [1], if: .always) }
        self.store.change { state in
            state.page = 3
            for key in ["backups/etcd/", "backups/etcd/archive/", "backups/etcd/.quorate-check-1", "backups/etcd-2/a"] {
                state.objects[key] = .init(bytes: [], modified: Timestamp(seconds: 0))
            }
        }
        let count = self.store.state.withLock { $0.count }
        #expect(try files.entries("").map(\.name) == ["archive-1", "archive/"])
        let entries = try files.entries("archive/")
        #expect(entries.map(\.name) == ["archive/.b-0.removed", "archive/a-0/", "archive/b-0/"])
        #expect(entries.map(\.size) == [1, 0, 0] && entries.map(\.tag.isEmpty) == [false, true, true])
        #expect(self.store.state.withLock { $0.count } - count <= 4)
        #expect(try files.entries("archive/b-0/").map(\.name) == ["archive/b-0/x", "archive/b-0/y/"])
        #expect(try files.entries("never/") == [])
    }

    @Test func reads() throws {
        let (files, bytes) = (try self.store.files(), content(200_000))
        self.store.change { $0.objects["backups/etcd/a"] = .init(bytes: bytes, modified: Timestamp(seconds: 0)) }
        for (start, count) in [(0, 1), (0, 200_000), (0, 300_000), (65_535, 65_538), (199_999, 5), (5, 0)] {
            let end = min(start + count, bytes.count)
            #expect(try files.read("a", at: Int64(start), count: count) == Array(bytes[start..<end]))
        }
        #expect(try files.read("a", at: 200_000, count: 5) == [] && files.read("a", at: Int64.max, count: 5) == [])
        #expect(trouble { () throws(BackupError) in _ = try files.read("a", at: -1, count: 5) }?.code == .refused)
    }

    @Test(
        "What was found is read, and nothing else that has its name now", arguments: StrictStore.Tags.allCases, [true, false])
    func readsFound(tags: StrictStore.Tags, obeysConditions: Bool) throws {
        let (files, bytes) = (try self.store.files(), content(100_000))
        func change(_ bytes: [UInt8]?) {
            self.store.change { $0.objects["backups/etcd/a"] = bytes.map { .init(bytes: $0, modified: Timestamp(seconds: 0)) } }
        }
        change(bytes)
        self.store.change { ($0.tags, $0.conditions) = (tags, obeysConditions ? .standard : .ignored) }
        let file = try #require(try files.stat("a"))
        let count = self.store.state.withLock { $0.count }
        #expect(try files.read(file, at: 10, count: 20) == Array(bytes[10..<30]))
        if tags == .strong { #expect(self.store.state.withLock { $0.count } == count + 1, "One request is enough") }
        #expect(try files.read(file, at: 0, count: 200_000) == bytes)
        #expect(try files.read(file, at: 100_000, count: 5) == [])

        for other in [content(100_000, seed: 2), [1], nil] {
            change(other)
            let error = trouble { () throws(BackupError) in _ = try files.read(file, at: 0, count: 1) }
            #expect(error == .changed("s3://bucket/backups/etcd/a"))
        }
    }

    @Test("Uploads of every size around that of a part", arguments: [0, 1, 65_535, 65_536, 65_537, 400_000])
    func uploads(size: Int) throws {
        let (files, bytes) = (try self.store.files(), content(size))
        let upload = try files.upload("orders.snapshot")
        for start in stride(from: 0, to: size, by: 30_000) { try upload.write(Array(bytes[start..<min(start + 30_000, size)])) }
        #expect(self.store.contents.isEmpty)
        let file = try upload.commit()
        upload.abandon()
        #expect(file.size == Int64(size))
        #expect(try files.stat("orders.snapshot")?.tag == file.tag)
        #expect(self.store.contents == ["backups/etcd/orders.snapshot": bytes])
        // A single request is enough for less than a part.
        #expect(self.store.state.withLock { $0.requests.contains { $0.contains("uploadId") } } == (size >= 65_536))

        let late = try files.upload("orders.snapshot")
        try late.write(content(size, seed: 2))
        #expect(trouble { () throws(BackupError) in _ = try late.commit() }?.code == .conflict)
        late.abandon()
        #expect(trouble { () throws(BackupError) in try late.write([1]) }?.code == .refused)
        #expect(self.store.contents == ["backups/etcd/orders.snapshot": bytes])
        #expect(self.store.state.withLock { $0.uploads.isEmpty })
    }

    @Test("Only uploads that nobody goes on with are swept")
    func sweeps() throws {
        let (files, now) = (try self.store.files(), self.store.clock.now())
        let (old, new) = (now - .seconds(90_000), now - .seconds(80_000))
        self.store.change { state in
            for (id, key, begun) in [
                ("1&", "backups/etcd/a", old), ("2&", "backups/etcd/b", new), ("3&", "backups/etcd-2/a", old),
            ] {
                state.uploads[id] = .init(key: key, begun: begun)
            }
            state.objects["backups/etcd/.quorate-check-1"] = .init(bytes: [], modified: old)
            state.objects["backups/etcd/.quorate-check-2"] = .init(bytes: [], modified: new)
        }
        try files.sweep()
        #expect(self.store.state.withLock { $0.uploads.keys.sorted() } == ["2&", "3&"])
        #expect(self.store.contents.keys.sorted() == ["backups/etcd/.quorate-check-2"])
    }

    @Test(arguments: [false, true])
    func sweepsAllPages(byID: Bool) throws {
        let (files, old) = (try self.store.files(), self.store.clock.now() - .seconds(90_000))
        self.store.change { state in
            (state.page, state.listsUploadsByID) = (2, byID)
            for number in 10..<17 {
                state.uploads["\(number)&"] = .init(key: "backups/etcd/\(number / 3)", begun: old)
                state.objects["backups/etcd/.quorate-check-\(number)"] = .init(bytes: [], modified: old)
            }
        }
        try files.sweep()
        #expect(self.store.state.withLock { $0.uploads.isEmpty && $0.objects.isEmpty })
    }

    @Test(
        "Conditions hold on every kind of store, and a weaker guarantee is reported", arguments: StrictStore.Conditions.allCases
    )
    func conditionsOfOtherStores(kind: StrictStore.Conditions) throws {
        self.store.change { $0.conditions = kind }
        let files = try self.store.files()
        let first = try files.put("a", [1], if: .absent)
        #expect(trouble { () throws(BackupError) in try files.put("a", [9], if: .absent) }?.code == .conflict)
        try files.put("a", [2], if: .unchanged(first.tag))
        for name in ["a", "missing"] {
            #expect(
                trouble { () throws(BackupError) in try files.put(name, [9], if: .unchanged(first.tag)) }?.code == .conflict)
        }
        let (upload, large) = (try files.upload("b"), content(self.store.part + 1))
        try upload.write(large)
        _ = try upload.commit()
        #expect(self.store.contents == ["backups/etcd/a": [2], "backups/etcd/b": large])
        let isAtomic = kind == .standard || kind == .unquoted
        #expect(files.limitation?.contains("If-Match and If-None-Match") == (isAtomic ? nil : true))
    }

    @Test("A store is probed once, and again after an hour only if it lacked something")
    func probes() throws {
        self.store.change { $0.conditions = .ignored }
        let files = try self.store.files()
        try files.put("a", [1], if: .absent)
        self.store.change { $0.conditions = .standard }
        try files.put("b", [1], if: .absent)
        #expect(files.limitation != nil)
        self.store.clock.advance(by: .seconds(3600))
        try files.put("c", [1], if: .absent)
        #expect(files.limitation == nil)
        self.store.clock.advance(by: .seconds(3600))
        let count = self.store.state.withLock { $0.count }
        try files.put("d", [1], if: .absent)
        #expect(self.store.state.withLock { $0.count } == count + 1)
    }

    @Test("A store that cannot list uploads is still swept")
    func withoutUploadList() throws {
        self.store.change { state in
            state.listsUploads = false
            state.objects["backups/etcd/.quorate-check-1"] = .init(bytes: [0], modified: Timestamp(seconds: 0))
        }
        try self.store.files().sweep()
        #expect(self.store.contents.isEmpty)
    }

    @Test("Encryption headers go with the requests that create an object, and with no others")
    func serverSideEncryption() throws {
        let header = "x-amz-server-side-encryption"
        self.store.change { $0.encryption = [header: "aws:kms", "\(header)-aws-kms-key-id": "alias/etcd"] }
        let files = try self.store.files { place in
            place.serverSideEncryption = "aws:kms"
            place.kmsKeyID = "alias/etcd"
        }
        let (upload, large) = (try files.upload("b"), content(self.store.part + 1))
        try upload.write(large)
        _ = try upload.commit()
        try files.put("a", [1], if: .absent)
        #expect(try files.read("b", at: 0, count: large.count) == large)
    }
}
