import Backups
import Testing

@testable import S3

/// Addresses and credentials, made of text alone: nothing here can send anything.
@Suite struct PlaceTests {
    private func address(
        _ endpoint: String, bucket: String = "bucket", prefix: String = "", region: String = "eu-west-1",
        _ addressing: S3Location.Addressing? = nil, environment: [String: String] = [:]
    ) throws(BackupError) -> String {
        let place = S3Location(endpoint: endpoint, bucket: bucket, prefix: prefix, addressing: addressing)
        let address = try S3Address(of: place, region: region, environment: environment)
        return "\(address.scheme)://\(address.host)\(address.path("a b"))"
    }

    @Test func addresses() throws {
        #expect(try self.address("") == "https://bucket.s3.eu-west-1.amazonaws.com/a%20b")
        #expect(try self.address("", region: "cn-north-1") == "https://bucket.s3.cn-north-1.amazonaws.com.cn/a%20b")
        #expect(try self.address("", region: "eusc-de-east-1") == "https://bucket.s3.eusc-de-east-1.amazonaws.eu/a%20b")
        #expect(try self.address("", region: "us-isob-east-1") == "https://bucket.s3.us-isob-east-1.sc2s.sgov.gov/a%20b")
        #expect(isRegion("GRA"))
        #expect(try self.address("", bucket: "b.c") == "https://s3.eu-west-1.amazonaws.com/b.c/a%20b")
        #expect(try self.address("", .path) == "https://s3.eu-west-1.amazonaws.com/bucket/a%20b")
        #expect(try self.address("https://Store.example:443/") == "https://store.example/bucket/a%20b")
        #expect(try self.address("http://store.example:80") == "http://store.example/bucket/a%20b")
        #expect(try self.address("https://store.example:9000/v1/s3", .host) == "https://bucket.store.example:9000/v1/s3/a%20b")
        #expect(try self.address("http://[::1]:9000") == "http://[::1]:9000/bucket/a%20b")
        let both = ["AWS_ENDPOINT_URL": "https://one.example", "AWS_ENDPOINT_URL_S3": "https://two.example"]
        #expect(try self.address("", environment: both) == "https://two.example/bucket/a%20b")
        #expect(try self.address("https://three.example", environment: both) == "https://three.example/bucket/a%20b")
        let near = ["AWS_ENDPOINT_URL": "http://127.0.0.1:9000"]
        #expect(try self.address("", environment: near) == "http://127.0.0.1:9000/bucket/a%20b")
    }

    @Test(arguments: [
        "store.example", "ftp://store.example", "https://", "https://a:0", "https://a:b", "https://a:70000", "https://a?b",
        "https://a#b",
        "https://a//b", "https://a/../b", "https://[a", "https://a b", "https://bucket.s3.example.com", "https://me:password@a",
    ])
    func noEndpoints(text: String) {
        let error = trouble { () throws(BackupError) in _ = try self.address(text) }
        #expect(error?.code == .refused)
        #expect(error?.message.hasPrefix("s3://bucket: ") == true)
        #expect(error?.message.contains("password") == false)
    }

    @Test("What is not encrypted is used where the spec names it, or on this machine")
    func plainText() {
        let error = trouble { () throws(BackupError) in
            _ = try self.address("", environment: ["AWS_ENDPOINT_URL": "http://store.example"])
        }
        #expect(error?.message.contains("AWS_ENDPOINT_URL") == true)
        for (bucket, prefix) in [
            ("a", ""), ("a/b", ""), ("a..b", ""), ("-ab", ""), ("bucket", "/a"), ("bucket", "a//b"), ("bucket", ".."),
        ] {
            let error = trouble { () throws(BackupError) in
                _ = try self.address("https://store.example", bucket: bucket, prefix: prefix)
            }
            #expect(error?.code == .refused, "\(bucket) \(prefix)")
        }
    }
}
