import Platform
import Testing

@Suite("Text forms")
struct TextFormTests {
    @Test(
        "Base64 as RFC 4648 has it, there and back",
        arguments: [
            ("", ""), ("f", "Zg=="), ("fo", "Zm8="), ("foo", "Zm9v"), ("foob", "Zm9vYg=="), ("fooba", "Zm9vYmE="),
            ("foobar", "Zm9vYmFy"),
        ])
    func base64(text: String, encoded: String) {
        #expect(Base64.encode(Array(text.utf8)) == encoded)
        #expect(Base64.decode(encoded.utf8) == Array(text.utf8))
        // gRPC's clients leave the padding out.
        #expect(Base64.decode(encoded.utf8.prefix { $0 != UInt8(ascii: "=") }) == Array(text.utf8))
    }

    @Test("What is no base64", arguments: ["a", "ab!c", "ab=c", "a===", "====", "Zg==\n", "-_-_"])
    func noBase64(text: String) {
        #expect(Base64.decode(text.utf8) == nil)
    }

    @Test("Prometheus' text: labels and help are escaped")
    func prometheus() {
        #expect(PrometheusText.head("a", "gauge", "b\\c\n\"d\"") == "# HELP a b\\\\c\\n\"d\"\n# TYPE a gauge\n")
        #expect(PrometheusText.sample("a", [], "1") == "a 1\n")
        #expect(PrometheusText.sample("a", [("x", "\"\n"), ("le", "+Inf")], "2") == "a{x=\"\\\"\\n\",le=\"+Inf\"} 2\n")
    }
}
