import Backups
import Platform
import Testing

@testable import S3

/// What stores say, and what is made of it.
@Suite struct AnswerTests {
    @Test func xml() {
        let text = """
            <?xml version="1.0" encoding="UTF-8"?>
            <!-- a list --><x:List xmlns:x='urn:x' note="a > b"><Key>a&amp;b&#x41;&#66;</Key><Key/>
            <Key><![CDATA[<&]]></Key></x:List>
            """
        let list = XMLReader.read(Array(text.utf8))
        #expect(list?.name == "List")
        #expect(list?.all("Key").map(\.text) == ["a&bAB", "", "<&"])
        #expect(list?["Key"] == "a&bAB")
        #expect(list?["Name"] == nil)
    }

    @Test(arguments: [
        "", "text", "<a>", "<a></b>", "<a/><b/>", "<a>&nbsp;</a>", "<a>&#0;</a>", "<a>&#xD800;</a>", "<a>&amp</a>", "<a b></a>",
        "<a b=c/>", "<!DOCTYPE a [<!ENTITY b \"c\">]><a>&b;</a>", "<a><![CDATA[</a>", "<a><!-- </a>", "</a>", "<>", "<a/",
        String(repeating: "<a>", count: 5000) + String(repeating: "</a>", count: 5000),
    ])
    func noXML(text: String) {
        #expect(XMLReader.read(Array(text.utf8)) == nil)
    }

    /// Whatever comes in, the reader ends with an element or with none.
    @Test func damagedXML() {
        let whole = Array("<?xml version=\"1.0\"?><L a='b'><K>x&amp;y</K><C><![CDATA[z]]></C><!-- c --><E/></L>".utf8)
        var random = SeededRandom(seed: 7)
        for _ in 0..<20_000 {
            var bytes = whole
            for _ in 0..<Int.random(in: 1...3, using: &random) {
                let place = Int.random(in: 0..<bytes.count, using: &random)
                switch Int.random(in: 0..<3, using: &random) {
                case 0: bytes[place] = UInt8.random(in: 0...255, using: &random)
                case 1: bytes.remove(at: place)
                default: bytes.insert(whole.randomElement(using: &random)!, at: place)
                }
            }
            _ = XMLReader.read(bytes)
        }
    }

    private func answer(_ status: Int, _ code: String = "", headers: [String: String] = [:]) -> S3Response {
        let body = code.isEmpty ? "" : "<Error><Code>\(code)</Code><Message>two\nlines</Message></Error>"
        return S3Response(status: status, headers: headers, body: Array(body.utf8))
    }

    @Test(arguments: [
        (403, "SignatureDoesNotMatch", RetryDecision.correct(.credentials)),
        (403, "InvalidAccessKeyId", .correct(.credentials)),
        (400, "ExpiredToken", .correct(.credentials)), (403, "RequestTimeTooSkewed", .correct(.clock)),
        (403, "InvalidObjectState", .report(.refused)),
        (403, "AccessDenied", .correct(.permissions)), (403, "", .correct(.permissions)),
        (400, "IllegalLocationConstraintException", .correct(.region)), (404, "NoSuchBucket", .report(.unavailable)),
        (404, "", .report(.notFound)), (400, "RequestTimeout", .again(isDoubtful: false)),
        (400, "BadDigest", .again(isDoubtful: false)), (500, "InternalError", .again(isDoubtful: true)),
        (502, "", .again(isDoubtful: true)), (503, "SlowDown", .again(isDoubtful: true)), (503, "", .again(isDoubtful: true)),
        (504, "", .again(isDoubtful: true)), (429, "TooManyRequests", .again(isDoubtful: false)),
        (507, "XMinioStorageFull", .report(.full)), (507, "", .report(.full)), (403, "QuotaExceeded", .report(.full)),
        (301, "PermanentRedirect", .correct(.region)), (307, "", .correct(.region)),
        (400, "AuthorizationHeaderMalformed", .correct(.region)), (501, "NotImplemented", .report(.refused)),
        (412, "", .report(.conflict)), (409, "ConditionalRequestConflict", .again(isDoubtful: false)),
        (400, "EntityTooSmall", .report(.refused)),
    ])
    func reactions(status: Int, code: String, reaction: RetryDecision) {
        #expect(RetryDecision(to: self.answer(status, code)) == reaction)
    }

    @Test("An opt-in region is read from the message")
    func optInRegion() {
        let message = "The ap-east-1 location constraint is incompatible for the region specific endpoint"
        let body = "<Error><Code>IllegalLocationConstraintException</Code><Message>\(message)</Message></Error>"
        #expect(S3Response(status: 400, headers: [:], body: Array(body.utf8)).region == "ap-east-1")
    }

    @Test("An error can come with a good status, and a good status with something else")
    func goodStatus() {
        let error = "<Error><Code>InternalError</Code></Error>"
        func code(_ body: String, _ root: String?) -> String {
            S3Response(status: 200, headers: [:], body: Array(body.utf8), root: root).code
        }
        #expect(code(error, "Result") == "InternalError")
        #expect(code("<Result/>", "Result") == "")
        #expect(code("<InitiateMultipartUpload/>", "InitiateMultipartUploadResult") == "")
        #expect(code("<html/>", "Result") == S3Response.broken)
        #expect(code("", "Result") == S3Response.broken)
        #expect(S3Response(status: 404, headers: [:], body: Array("<html>".utf8)).code == S3Response.broken)
        // A file may say what it likes.
        #expect(code(error, nil) == "")
        #expect(self.answer(400, "Other").message == "two lines")
    }

    @Test func headers() {
        func range(_ text: String) -> Int64? { self.answer(206, headers: ["content-range": text]).range?.size }
        #expect(range("bytes 0-9/20") == 20)
        for text in [
            "", "bytes 0-9/*", "bytes 9-0/20", "bytes 0-20/20", "bytes 0-9", "items 0-9/20", "bytes 0-9/99999999999999999999",
        ] {
            #expect(range(text) == nil)
        }
        #expect(self.answer(200, headers: ["etag": "W/\"a\""]).tag == "a")
        #expect(self.answer(301, headers: ["x-amz-bucket-region": "eu-west-1"]).region == "eu-west-1")
        #expect(self.answer(301, headers: ["x-amz-bucket-region": "evil.example/"]).region == nil)
    }

    @Test func waits() {
        var (random, attempts) = (SeededRandom(seed: 3), Attempts(most: 12))
        for sent in 1..<12 {
            let wait = attempts.wait(isDoubtful: sent == 2, asked: nil, random: &random)
            #expect((.zero...min(.seconds(20), .milliseconds(100 << sent))).contains(wait!))
            #expect(attempts.isDoubtful == (sent >= 2))
        }
        #expect(attempts.wait(isDoubtful: false, asked: "1", random: &random) == nil)
        attempts = Attempts(most: 4)
        #expect((.seconds(3) ... .milliseconds(3200)).contains(attempts.wait(isDoubtful: false, asked: "3", random: &random)!))
        #expect(attempts.wait(isDoubtful: false, asked: "\(Int.max)", random: &random) == .seconds(20))
        #expect(attempts.wait(isDoubtful: false, asked: "soon", random: &random)! <= .milliseconds(800))
        #expect(attempts.mayCorrect(.clock) && attempts.mayCorrect(.region) && !attempts.mayCorrect(.clock))
    }
}
