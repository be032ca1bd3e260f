import Backups
import Platform
import Synchronization
import TestSupport
import Testing

@testable import S3

/// A versioned bucket that lists two entries on each page, with times in whole seconds as AWS has them.
private final class VersionedBucket: S3Transport {
    private struct Version {
        var key: String
        var second: Int64
        /// Nil for a delete marker.
        var text: String?
    }

    private let versions = Mutex<[Version]>([])
    let listedPrefixes = Mutex<Set<String>>([])
    let deniesVersions = Atomic(false)

    func write(_ name: String, _ text: String?, at second: Int64) {
        self.versions.withLock { $0.append(Version(key: "c/\(name)", second: second, text: text)) }
    }

    func files() throws -> S3Files {
        try S3Files(
            S3Location(endpoint: "https://store.example", bucket: "bucket", prefix: "c"),
            environment: ["AWS_ACCESS_KEY_ID": "test", "AWS_SECRET_ACCESS_KEY": "secret"], over: self,
            disk: SimulatedDisk(seed: 1), clock: TestClock(), limits: S3Limits()
        ) { _ in }
    }

    func send(_ call: S3HTTPRequest) -> S3HTTPResponse {
        var query: [String: String] = [:]
        for pair in call.url.drop(while: { $0 != "?" }).dropFirst().split(separator: "&") {
            let parts = pair.split(separator: "=", omittingEmptySubsequences: false)
            query[String(parts[0])] = String(decoding: PercentEncoding.decode(parts[1].utf8).bytes, as: UTF8.self)
        }
        let all = self.versions.withLock(\.self)
        if let id = query["versionId"].flatMap({ Int($0) }) {
            return S3HTTPResponse(status: 200, headers: [:], body: Array((all[id].text ?? "").utf8))
        }
        if query["versions"] == nil {
            let last = all.lastIndex { call.url.hasSuffix("/\($0.key)") }
            if let text = last.flatMap({ all[$0].text }) {
                return S3HTTPResponse(status: 200, headers: [:], body: Array(text.utf8))
            }
            let marker = last.map { ["x-amz-delete-marker": "true", "x-amz-version-id": "v\($0)"] }
            return S3HTTPResponse(status: 404, headers: marker ?? [:], body: [])
        }
        guard !self.deniesVersions.load(ordering: .relaxed) else { return S3HTTPResponse(status: 403, headers: [:], body: []) }
        return S3HTTPResponse(status: 200, headers: [:], body: Array(self.page(all, query).utf8))
    }

    private func page(_ all: [Version], _ query: [String: String]) -> String {
        let prefix = query["prefix"] ?? ""
        self.listedPrefixes.withLock { _ = $0.insert(prefix) }
        var entries: [(key: String, id: String, xml: String)] = []
        for (id, version) in all.enumerated().sorted(by: { ($0.1.key, $1.0) < ($1.1.key, $0.0) })
        where version.key.hasPrefix(prefix) {
            if let slash = version.key.dropFirst(prefix.count).firstIndex(of: "/") {
                let folder = String(version.key[...slash])
                if entries.last?.key != folder {
                    entries.append((folder, "", "<CommonPrefixes><Prefix>\(folder)</Prefix></CommonPrefixes>"))
                }
                continue
            }
            let fields =
                "<Key>\(version.key)</Key><VersionId>\(id)</VersionId>"
                + "<LastModified>\(Timestamp(seconds: version.second))</LastModified>"
            let xml = version.text.map { "<Version>\(fields)<ETag>\($0)</ETag><Size>\($0.count)</Size></Version>" }
            entries.append((version.key, "\(id)", xml ?? "<DeleteMarker>\(fields)</DeleteMarker>"))
        }
        let last = entries.firstIndex { $0.key == query["key-marker"] && $0.id == query["version-id-marker"] ?? "" }
        let page = entries.dropFirst(last.map { $0 + 1 } ?? 0).prefix(2)
        let next = page.last.map {
            "<NextKeyMarker>\($0.key)</NextKeyMarker><NextVersionIdMarker>\($0.id)</NextVersionIdMarker>"
        }
        return "<ListVersionsResult><IsTruncated>\(page.endIndex < entries.count)</IsTruncated>\(next ?? "")"
            + "\(page.map(\.xml).joined())</ListVersionsResult>"
    }
}

@Suite("A versioned bucket as it was")
struct VersionTests {
    private let bucket = VersionedBucket()
    private static let needed = [
        "archive/1/1.wal", "archive/1/1.wal.manifest.json", "archive/1/2.wal.open/0", "archive/1/2.wal.open/1", "chain.json",
        "new.manifest.json", "new.snapshot",
    ]

    /// A snapshot, the retention that follows it, and WAL until second 40.
    init() {
        let history: [(String, String?, Int64)] = [
            ("old.snapshot", "a", 1), ("old.manifest.json", "b", 1), ("archive/1/1.wal.open/0", "c", 2),
            ("new.snapshot", "d", 10), ("new.manifest.json", "e", 10), ("chain.json", "f", 11), ("chain.json", "g", 11),
            ("old.manifest.json", nil, 11), ("old.snapshot", nil, 11), ("archive/1/1.wal", "h", 20),
            ("archive/1/1.wal.manifest.json", "i", 20), ("archive/1/1.wal.open/0", nil, 25),
            ("archive/1/2.wal.open/0", "j", 30),
            ("archive/1/2.wal.open/1", "k", 40),
        ]
        for (name, text, second) in history { self.bucket.write(name, text, at: second) }
    }

    @Test("The view that is suggested has everything that was there before the loss", arguments: [nil, "garbage"])
    func afterLoss(replacement: String?) throws {
        #expect(try self.bucket.files().earlierBackups(in: "") == nil)
        for (place, name) in Self.needed.enumerated() { self.bucket.write(name, replacement, at: 100 + Int64(place)) }
        // The controller still runs.
        self.bucket.write("archive/1/2.wal.open/2", "late", at: 103)
        let earlier = try #require(try self.bucket.files().earlierBackups(in: ""))
        #expect(earlier == EarlierBackups(id: "new.snapshot", uri: "s3://bucket@1970-01-01T00:00:40Z/c"))

        let view = S3FilesAsOf(try self.bucket.files(), asOf: Timestamp(seconds: 40))
        #expect(try view.uri == earlier.uri && view.list("").map(\.name) == Self.needed)
        let contents = try Self.needed.map { String(decoding: try view.read($0, at: 0, count: 100), as: UTF8.self) }
        #expect(contents == ["h", "i", "j", "k", "g", "e", "d"])
        #expect(!self.bucket.listedPrefixes.withLock { $0.contains("c/archive/1/1.wal.open/") })
        #expect(throws: BackupError.self) { try view.put("a", [1], if: .always) }
    }

    @Test("Without the permission, a delete marker shows the loss, and a view names the permission")
    func denied() throws {
        self.bucket.write("new.manifest.json", nil, at: 100)
        self.bucket.deniesVersions.store(true, ordering: .relaxed)
        #expect(try self.bucket.files().earlierBackups(in: "") == nil)
        self.bucket.write(".owners.json", "{}", at: 1)
        #expect(try self.bucket.files().earlierBackups(in: "") == nil)
        self.bucket.write(".owners.json", nil, at: 100)
        #expect(try self.bucket.files().earlierBackups(in: "") == EarlierBackups(id: "v16", uri: nil))
        let view = S3FilesAsOf(try self.bucket.files(), asOf: Timestamp(seconds: 40))
        #expect(trouble { () throws(BackupError) in _ = try view.list("") }?.message.contains("s3:ListBucketVersions") == true)
    }

    @Test("A time in a URI has one form, and anything else after @ is refused")
    func uris() throws {
        #expect(try SnapshotLocation.inBucket("s3://b@2026-11-22T15:03:22.250+01:00/c/") == "s3://b@2026-11-22T14:03:22.25Z/c")
        #expect(throws: BackupError.self) { try SnapshotLocation.inBucket("s3://user@host/c") }
    }

    @Test("Configured endpoints can be ignored", arguments: ["true", "TRUE", "false", ""])
    func ignoredEndpoints(value: String) {
        let environment = ["AWS_ENDPOINT_URL": "https://store.example", "AWS_IGNORE_CONFIGURED_ENDPOINT_URLS": value]
        #expect((ProfileSettings().endpoint(of: "s3", environment: environment) == nil) == (value.lowercased() == "true"))
    }
}
