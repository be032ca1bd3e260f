import Backups
import Platform
import Testing

@Suite struct LocationTests {
    @Test(arguments: [
        ("/a/b.snapshot", "/a/b.snapshot"), ("file:///a/b.snapshot", "/a/b.snapshot"), ("FILE://localhost/a", "/a"),
        ("file:///a%20b%C3%A9/%25", "/a bé/%"), ("/a%20b", "/a%20b"),
        ("s3://bucket/a b%20/c.snapshot", "s3://bucket/a b%20/c.snapshot"), ("S3://My_bucket.1/a/", "s3://My_bucket.1/a"),
    ]) func pathsAndURIs(text: String, path: String) throws {
        let location = try SnapshotLocation.parse(text)
        #expect(location.path == path)
        #expect(try SnapshotLocation.parse(location.uri) == location)
    }

    @Test func aRelativePathCountsFromHere() throws {
        let here = try SnapshotLocation.parse("./x.db").path
        #expect(here.hasPrefix("/") && here.hasSuffix("/x.db") && !here.contains("/./"))
        #expect(try SnapshotLocation.parse("x.db").path == here)
    }

    @Test(arguments: [
        "", "http://a/b", "s3://", "s3://bucket", "s3://bucket/", "s3:///x", "s3://key@host:9000/x", "s3://bucket//x",
        "s3://bucket/../x", "s3://bucket/./x", "s3://../x", "s3://bucket/a\0b",
        "file://host/a", "file://", "file:///a%2", "file:///%zz", "file:///%FF", "/a\0b",
    ])
    func othersAreRefused(text: String) {
        let error = #expect(throws: BackupError.self) { try SnapshotLocation.parse(text) }
        #expect(error?.code == .refused)
    }
}
