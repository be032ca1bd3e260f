import Backups
import Platform
import TestSupport
import Testing

@testable import S3

/// A store whose responses a test writes out.
private struct ScriptedStore: S3Transport {
    let respond: @Sendable (S3HTTPRequest) -> (status: Int, body: String)

    func send(_ call: S3HTTPRequest) -> S3HTTPResponse {
        let (status, body) = self.respond(call)
        return S3HTTPResponse(status: status, headers: [:], body: Array(body.utf8))
    }

    func files() throws -> S3Files {
        try S3Files(
            S3Location(endpoint: "https://store.example", bucket: "bucket", prefix: "c"),
            environment: ["AWS_ACCESS_KEY_ID": "test", "AWS_SECRET_ACCESS_KEY": "secret"], over: self,
            disk: SimulatedDisk(seed: 1), clock: TestClock(), limits: S3Limits()
        ) { _ in }
    }
}

@Suite("What different stores put in listings")
struct ListingFormTests {
    private static func fields(_ name: String, at second: Int64 = 1) -> String {
        "<Key>c/\(name)</Key><Size>1</Size><ETag>\(second)</ETag><LastModified>\(Timestamp(seconds: second))</LastModified>"
    }

    @Test(
        "An archived object is in cold storage unless it is restored, or the store reads it anyway", arguments: [false, true])
    func storageClasses(isReadable: Bool) throws {
        let store = ScriptedStore { call in
            guard call.url.contains("list-type") else {
                return isReadable ? (200, "x") : (403, "<Error><Code>InvalidObjectState</Code></Error>")
            }
            let isAsked = call.headers.contains { $0.0 == "x-amz-optional-object-attributes" }
            let objects = [
                ("a", "GLACIER", "<RestoreExpiryDate>2030-01-01T00:00:00Z</RestoreExpiryDate>"),
                ("b", "GLACIER", "<IsRestoreInProgress>true</IsRestoreInProgress>"), ("c", "DEEP_ARCHIVE", ""),
                ("d", "GLACIER_IR", ""),
            ].map { name, storageClass, restore in
                let status = isAsked && !restore.isEmpty ? "<RestoreStatus>\(restore)</RestoreStatus>" : ""
                return "<Contents>\(Self.fields(name))<StorageClass>\(storageClass)</StorageClass>\(status)</Contents>"
            }
            return (200, "<ListBucketResult>\(objects.joined())</ListBucketResult>")
        }
        let cold = try store.files().list("").filter { $0.coldStorageClass != nil }
        #expect(cold.map(\.name) == (isReadable ? [] : ["b", "c"]))
    }

    @Test("Generations of Google Cloud Storage are read as versions, also across pages")
    func generations() throws {
        @Sendable func version(_ name: String, from start: Int64, to end: Int64) -> String {
            "<Version>\(Self.fields(name, at: start))<Generation>\(start)</Generation>"
                + "<DeletedTime>\(Timestamp(seconds: end))</DeletedTime></Version>"
        }
        let store = ScriptedStore { call in
            if call.url.hasSuffix("chain.json?generation=8") { return (200, "x") }
            let first =
                version("chain.json", from: 5, to: 8) + "<IsTruncated>true</IsTruncated>"
                + "<NextMarker>c/chain.json</NextMarker><NextGenerationMarker>5</NextGenerationMarker>"
            let second = [
                version("chain.json", from: 8, to: 50), version("s.manifest.json", from: 10, to: 50),
                version("s.snapshot", from: 9, to: 50),
            ].joined()
            return (200, "<ListBucketResult>\(call.url.contains("generation-marker=5") ? second : first)</ListBucketResult>")
        }
        #expect(try store.files().earlierBackups(in: "")?.uri == "s3://bucket@1970-01-01T00:00:10Z/c")
        let view = S3FilesAsOf(try store.files(), asOf: Timestamp(seconds: 10))
        #expect(try view.list("").map(\.name) == ["chain.json", "s.manifest.json", "s.snapshot"])
        #expect(try view.read("chain.json", at: 0, count: 10) == Array("x".utf8))
        #expect(try S3FilesAsOf(try store.files(), asOf: Timestamp(seconds: 50)).list("").isEmpty)
    }

    @Test("A store that refuses or ignores the request for versions is found out while it still has backups")
    func versionProbe() throws {
        func failure(_ status: Int, _ body: String) throws -> String? {
            try ScriptedStore { _ in (status, body) }.files().versionListingFailure(of: "a")
        }
        #expect(try failure(501, "<Error><Code>NotImplemented</Code></Error>") != nil)
        #expect(try failure(200, "<ListBucketResult><Contents>\(Self.fields("a"))</Contents></ListBucketResult>") != nil)
        #expect(try failure(403, "")?.contains("s3:ListBucketVersions") == true)
        #expect(try failure(200, "<ListVersionsResult></ListVersionsResult>") == nil)
        #expect(try failure(503, "") == nil)
    }
}
