import Platform
import Testing

@testable import S3

/// The examples that AWS publishes for signatures in the header `Authorization`.
@Suite struct SignatureTests {
    private static let empty = "e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855"

    struct Example: Sendable {
        var method = "GET"
        var path = "/"
        var query: [(name: String, value: String)] = []
        var headers: [(name: String, value: String)] = []
        var body = ""
        var signature: String
    }

    @Test(arguments: [
        Example(
            path: "/test.txt", headers: [("range", "bytes=0-9")],
            signature: "f0e8bdb87c964420e857bd35b5d6ed310bd44f0170aba48dd91039c6036bdb41"),
        Example(
            method: "PUT", path: "/test$file.text",
            headers: [("date", "Fri, 24 May 2013 00:00:00 GMT"), ("x-amz-storage-class", "REDUCED_REDUNDANCY")],
            body: "Welcome to Amazon S3.", signature: "98ad721746da40c64f1a55b78f14c238d841ea1380cd77a1b5971af0ece108bd"),
        Example(
            query: [("lifecycle", "")], signature: "fea454ca298b7da1c68078a5d1bdbfbbe0d65c699e0f91ac7a200a0136783543"),
        Example(
            query: [("prefix", "J"), ("max-keys", "2")],
            signature: "34b48302e7b5fa45bde8084f4b7868a86f0a534bc59db6670ed5711ef69dc6f7"),
    ])
    func published(example: Example) {
        let credentials = Credentials(key: "AKIAIOSFODNN7EXAMPLE", secret: "wJalrXUtnFEMI/K7MDENG/bPxRfiCYEXAMPLEKEY")
        let (time, hash) = ("20130524T000000Z", sha256(example.body))
        let request = Signer.Request(
            method: example.method, path: PercentEncoding.path(example.path), query: PercentEncoding.query(example.query),
            headers: example.headers + [
                ("x-amz-date", time), ("host", "examplebucket.s3.amazonaws.com"), ("x-amz-content-sha256", hash),
            ], bodyHash: hash)
        let text = Signer(credentials: credentials, region: "us-east-1").authorization(request, time: time)
        #expect(text.hasPrefix("AWS4-HMAC-SHA256 Credential=AKIAIOSFODNN7EXAMPLE/20130524/us-east-1/s3/aws4_request, "))
        #expect(text.hasSuffix("Signature=\(example.signature)"))
        #expect(!text.contains(credentials.secret))
    }

    @Test func times() {
        let time = Timestamp(rfc3339: "2026-11-02T03:02:56.789Z")!
        #expect(Signer.stamp(time) == "20261102T030256Z")
        #expect(Timestamp(httpDate: "Mon, 02 Nov 2026 03:02:56 GMT") == time.wholeSeconds)
        #expect(httpDate(time) == "Mon, 02 Nov 2026 03:02:56 GMT")
        for text in [
            "", "Mon, 02 Nov 2026 03:02:56 CET", "Mon, 31 Feb 2026 03:02:56 GMT", "2026-11-02T03:02:56Z", "Mon, 2 N 2 3 GMT",
        ] {
            #expect(Timestamp(httpDate: text) == nil)
        }
    }

    @Test func percents() {
        #expect(PercentEncoding.path("/a b/ü+~_-.$") == "/a%20b/%C3%BC%2B~_-.%24")
        #expect(PercentEncoding.query([("b", "/ "), ("a", ""), ("b", "+")]) == "a=&b=%2B&b=%2F%20")
    }
}
