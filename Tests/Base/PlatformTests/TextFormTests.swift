import Platform
import Testing

@Suite("Text forms")
struct TextFormTests {
    @Test("A saved file loses only its byte order mark, and is refused if it is UTF-16")
    func savedText() {
        let text = " e\u{301}\u{FEFF}\r\n"
        for mark in ["", "\u{FEFF}"] {
            let read = String(saved: Array((mark + text).utf8))
            #expect(read?.utf8.elementsEqual(text.utf8) == true)
        }
        let others: [[UInt8]] = [[0xFF, 0xFE, 0x61, 0], [0xFE, 0xFF, 0, 0x61], [0x61, 0]]
        #expect(String(saved: [0x4D, 0xFC, 0x0A]) == "M\u{FFFD}\n")
        for bytes in others { #expect(String(saved: bytes) == nil) }
    }

    @Test("Specs have days, and Go has signs and fractions")
    func durations() {
        let cases: [(text: String, spec: Duration?, go: Duration?)] = [
            ("1h30m", .seconds(5400), .seconds(5400)), ("1d", .seconds(86_400), nil), ("0", nil, .zero),
            ("1.001s", nil, .milliseconds(1001)), ("-.5s", nil, .milliseconds(-500)), ("2µs", nil, .microseconds(2)),
            ("", nil, nil), ("5", nil, nil), ("+-1s", nil, nil), ("2562048h", nil, nil),
        ]
        for (text, spec, go) in cases {
            let read = try? DurationSyntax.spec.parse(text)
            #expect(read == spec && goDuration(text) == go, "\(text)")
        }
    }

    @Test("A selector of objects to recover is stricter than the API's terms")
    func selectors() {
        #expect(LabelSelector("a == b, c notin (d, e), !f")?.matches(["a": "b", "c": "x"]) == true)
        for term in ["a>1", "a=b c", "a!==b"] {
            #expect(SelectorRequirement(label: term) != nil && LabelSelector(term) == nil, "\(term)")
        }
        #expect(LabelSelector("") == nil && LabelSelector("a,") == nil)
    }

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
