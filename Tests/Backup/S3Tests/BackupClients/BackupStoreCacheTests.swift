import Backups
import Synchronization
import Testing

@testable import S3

@Suite("The backup stores that the program has open")
struct BackupStoreCacheTests {
    private static func stores(_ opened: Opened) -> BackupStoreCache {
        BackupStoreCache { place throws(BackupError) in
            opened.places.withLock { $0.append(place) }
            return NamedFiles(uri: place.path)
        }
    }

    @Test("Each has one client, however often it is asked for")
    func clients() throws {
        let opened = Opened()
        let stores = Self.stores(opened)
        let place = BackupLocation.s3(S3Location(bucket: "etcd", prefix: "a"))
        for _ in 0..<3 { #expect(try stores.files(of: place).uri == "s3://etcd/a") }
        _ = try stores.files(at: "s3://etcd/a/x.snapshot")
        #expect(opened.places.withLock { $0 } == [place])
    }

    @Test("A URI leads to the store that a spec has there, else to its bucket, reached as specs or the environment say")
    func addresses() throws {
        let opened = Opened()
        let stores = Self.stores(opened)
        let place = S3Location(endpoint: "http://127.0.0.1:9000", bucket: "etcd", prefix: "a/b")
        _ = try stores.files(of: .s3(place))
        for (uri, store, name) in [
            ("s3://etcd/a/b/archive/x", "s3://etcd/a/b", "archive/x"), ("s3://etcd/a/b", "s3://etcd/a/b", ""),
            ("s3://etcd/a/bc", "s3://etcd", "a/bc"), ("s3://other/x", "s3://other", "x"), ("s3://other", "s3://other", ""),
        ] {
            let found = try stores.files(at: uri)
            #expect(found.files.uri == store && found.name == name, "\(uri)")
        }
        var whole = place
        whole.prefix = ""
        #expect(opened.places.withLock { $0 } == [.s3(place), .s3(whole), .s3(S3Location(bucket: "other"))])
        for uri in ["s3://", "s3:///x", "/srv/x", "http://a/b"] {
            #expect(throws: BackupError.self, "\(uri)") { try stores.files(at: uri) }
        }
    }
}

private final class Opened: Sendable {
    let places = Mutex<[BackupLocation]>([])
}

/// Files of which nothing but the place is asked.
private struct NamedFiles: BackupFiles {
    private static let refusal = BackupError(.refused, "the test has no files")

    var uri: String

    func list(_ prefix: String) throws(BackupError) -> [BackupFile] { throw Self.refusal }
    func stat(_ name: String) throws(BackupError) -> BackupFile? { throw Self.refusal }
    func read(_ name: String, at offset: Int64, count: Int) throws(BackupError) -> [UInt8] { throw Self.refusal }
    func put(_ name: String, _ bytes: [UInt8], if condition: PutCondition) throws(BackupError) -> BackupFile {
        throw Self.refusal
    }
    func upload(_ name: String) throws(BackupError) -> any BackupUpload { throw Self.refusal }
    func remove(_ names: [String]) throws(BackupError) { throw Self.refusal }
    func freeBytes() -> Int64? { nil }
    func sweep() throws(BackupError) { throw Self.refusal }
}
