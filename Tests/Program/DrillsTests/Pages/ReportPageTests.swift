internal import Drills
internal import Glibc
internal import Platform
internal import TestSupport
internal import Testing

@Suite("The report of a drill")
struct ReportPageTests {
    @Test("The page has its data, and no text in it ends the script")
    func hasItsData() {
        let page = String(decoding: Pages.report(json: Array(#"{"a":"</script>"}"#.utf8)), as: UTF8.self)
        #expect(page.contains(#"{"a":"\u003c/script>"}"#))
    }

    /// To look at them: `QUORATE_PAGES=/tmp/pages scripts/test core Drills`
    @Test("A browser draws the verdict, its reasons, the charts, and what was lost", .enabled(if: Browser.isEnabled))
    func draws() async throws {
        let temporary = try TemporaryDirectory()
        let directory = unsafe getenv("QUORATE_PAGES").map { unsafe String(cString: $0) } ?? temporary.path
        for (name, report) in SampleReports.all {
            try write(Pages.report(json: report.document.json()), to: "\(directory)/\(name).html")
        }
        let drawn = try await Browser.elements(of: "file://\(directory)/member-loss.html")
        for text in ["✕ Failed", "were unavailable for 3.4 s; 2 s is allowed", "37 lost writes", "StartMember", ">down<"] {
            #expect(drawn.contains(text), "\(text)")
        }
        let scaled = try await Browser.elements(of: "file://\(directory)/scale-up.html")
        #expect(scaled.contains("not sampled</span>") && !drawn.contains("not sampled</span>"))
    }

    @Test("Every text of a report stays text", .enabled(if: Browser.isEnabled))
    func markup() async throws {
        func marked(_ node: Node, key: String = "") -> Node {
            if let items = node.sequence { return .sequence(items.map { marked($0) }) }
            guard var mapping = node.mapping else {
                return node.string == nil || key == "startedAt" ? node : .string(Browser.markup)
            }
            for entry in mapping.entries { mapping[entry.key] = marked(entry.value, key: entry.key) }
            return .mapping(mapping)
        }
        let directory = try TemporaryDirectory()
        defer { withExtendedLifetime(directory) {} }
        try write(Pages.report(json: marked(SampleReports.memberLoss.document).json()), to: "\(directory.path)/page.html")
        let page = try await Browser.elements(of: "file://\(directory.path)/page.html")
        #expect(page.contains("Drill of \(Browser.escapedMarkup)") && page.contains("<li>\(Browser.escapedMarkup)</li>"))
        #expect(!page.contains("</marquee>"))
    }
}

private func write(_ bytes: [UInt8], to path: String) throws {
    let file = unsafe open(path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0o644)
    guard file >= 0 else { throw TestSupportError("\(path): error \(errno)") }
    defer { close(file) }
    let count = unsafe bytes.withUnsafeBytes { unsafe Glibc.write(file, $0.baseAddress, $0.count) }
    guard count == bytes.count else { throw TestSupportError("\(path): error \(errno)") }
}
