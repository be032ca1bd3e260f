import Backups
import FoundationEssentials
import Glibc
import Platform
import TestSupport
import Testing

@testable import S3

/// The files of a bucket in a real store, SeaweedFS: what S3 means is not for us to say alone.
@Suite(.enabled(if: SeaweedFS.isEnabled, "no SeaweedFS in .tools; scripts/setup fetches it"))
struct RealStoreTests {
    /// One server for all of it: it takes seconds to start.
    @Test func wholeLife() async throws {
        let server = try SeaweedFS()
        let files = try await server.start()
        // In the order of a store's life, as every call blocks: not on the threads that tests share.
        try await WorkerThread(named: "bucket").run {
            try Self.small(files)
            try Self.large(files)
            try Self.refusals(server, files)
            try files.sweep()
            #expect(try files.list("").map(\.name) == ["a&b +ü", "empty", "orders.snapshot"])
            try files.remove(["a&b +ü", "empty", "orders.snapshot", "never"])
            #expect(try files.list("") == [])
        }
    }

    fileprivate static func small(_ files: S3Files) throws {
        let name = "a&b +ü"
        #expect(try files.stat(name) == nil)
        let first = try files.put(name, [1, 2, 3], if: .absent)
        #expect(try files.stat(name)?.tag == first.tag)
        #expect(trouble { () throws(BackupError) in try files.put(name, [4], if: .absent) }?.code == .conflict)
        let second = try files.put(name, [4, 5], if: .unchanged(first.tag))
        #expect(trouble { () throws(BackupError) in try files.put(name, [6], if: .unchanged(first.tag)) }?.code == .conflict)
        #expect(trouble { () throws(BackupError) in try files.put("b", [6], if: .unchanged(first.tag)) }?.code == .conflict)
        #expect(try files.list("a").map(\.tag) == [second.tag])
        #expect(try files.read(name, at: 1, count: 10) == [5])
        #expect(try files.read(name, at: 2, count: 10) == [])
        try files.put("empty", [], if: .always)
        #expect(try files.stat("empty")?.size == 0)
        #expect(trouble { () throws(BackupError) in _ = try files.read("never", at: 0, count: 1) }?.code == .notFound)
    }

    fileprivate static func large(_ files: S3Files) throws {
        var random = SeededRandom(seed: 1)
        let bytes = (0..<12 << 20).map { _ in UInt8(truncatingIfNeeded: random.next()) }
        let upload = try files.upload("orders.snapshot")
        for start in stride(from: 0, to: bytes.count, by: 1 << 20) { try upload.write(Array(bytes[start..<start + 1 << 20])) }
        #expect(try files.list("orders") == [])
        let file = try upload.commit()
        #expect(try files.stat("orders.snapshot")?.size == Int64(bytes.count))
        #expect(try files.stat("orders.snapshot")?.tag == file.tag)
        #expect(try files.read("orders.snapshot", at: 0, count: bytes.count) == bytes)

        let late = try files.upload("orders.snapshot")
        try late.write(bytes)
        #expect(trouble { () throws(BackupError) in _ = try late.commit() }?.code == .conflict)
        late.abandon()
    }

    private static func refusals(_ server: SeaweedFS, _ files: S3Files) throws {
        let stranger = try server.files(secret: "guessed")
        let error = trouble { () throws(BackupError) in _ = try stranger.list("") }
        #expect(error?.code == .denied && error?.message.contains("guessed") == false)
        let nowhere = try server.files(bucket: "missing")
        let missing = trouble { () throws(BackupError) in _ = try nowhere.stat("a") }
        #expect(missing?.message.contains("there is no bucket missing") == true)
    }
}

/// The same checks in a bucket that `scripts/trials/try-bucket` names.
@Suite(.enabled(if: ProcessInfo.processInfo.environment["QUORATE_BUCKET"] != nil, "scripts/trials/try-bucket runs it"))
struct NamedBucketTests {
    @Test func conformance() async throws {
        let environment = ProcessInfo.processInfo.environment
        let place = S3Location(
            endpoint: environment["QUORATE_BUCKET_ENDPOINT"] ?? "", bucket: try #require(environment["QUORATE_BUCKET"]),
            prefix: try #require(environment["QUORATE_BUCKET_PREFIX"]))
        let files = try S3Files(
            place, environment: environment, over: HTTPS3Transport(environment: environment), disk: RealDisk(),
            clock: SystemClock(), limits: S3Limits(part: 5 << 20)
        ) { wait in usleep(UInt32(clamping: wait.nanoseconds / 1000)) }
        try await WorkerThread(named: "bucket").run {
            try #require(try files.list("").isEmpty, "the prefix is in use")
            try RealStoreTests.small(files)
            try RealStoreTests.large(files)
            try files.sweep()
            try files.remove(["a&b +ü", "empty", "orders.snapshot"])
            #expect(try files.list("") == [])
        }
    }
}

/// What a call throws; nil where it throws nothing.
extension SeaweedFS {
    fileprivate func files(bucket: String = "backups", secret: String = "testsecret") throws -> S3Files {
        let place = S3Location(endpoint: self.url, bucket: bucket, prefix: "etcd/orders")
        return try S3Files(
            place, environment: ["AWS_ACCESS_KEY_ID": "test", "AWS_SECRET_ACCESS_KEY": secret], over: HTTPS3Transport(),
            disk: RealDisk(), clock: SystemClock(), limits: S3Limits(part: 5 << 20)
        ) { wait in usleep(UInt32(clamping: wait.nanoseconds / 1000)) }
    }

    fileprivate func start() async throws -> S3Files {
        let files = try self.files()
        try await self.awaitsFiles { try files.put("first", [1], if: .always) }
        // On a thread of its own, as it blocks.
        try await WorkerThread(named: "bucket").run { try files.remove(["first"]) }
        return files
    }
}
