internal import Glibc

/// Chromium, to see what a page becomes. Tests that use it are skipped where it is not installed, except in CI.
package enum Browser {
    package static let path: String? = {
        let places: [String] = [
            "/usr/bin/chromium-headless-shell", "/usr/bin/chromium", "/usr/bin/chromium-browser", "/usr/bin/google-chrome",
        ]
        return places.first { unsafe access($0, X_OK) == 0 }
    }()
    package static var isEnabled: Bool { unsafe getenv("CI") != nil || self.path != nil }

    /// Text that would add an element or end a script if a page took it as markup.
    package static let markup = #"'"></script><marquee>@data@"#
    /// How ``elements(of:after:)`` shows ``markup`` as text.
    package static let escapedMarkup = #"'"&gt;&lt;/script&gt;&lt;marquee&gt;@data@"#

    /// A page's elements as HTML, up to its scripts, once these have run.
    /// - Parameter seconds: How much time passes for the page; it waits for answers of servers meanwhile.
    /// - Throws: Also when the page has written to the console: an error, or what it may not load.
    package static func elements(of url: String, after seconds: Int = 2) async throws -> String {
        guard let path = self.path else { throw TestSupportError("no chromium is installed") }
        let profile = try TemporaryDirectory()
        let output = try await Command.run(
            path,
            [
                "--headless=new", "--no-sandbox", "--disable-gpu", "--user-data-dir=\(profile.path)", "--enable-logging=stderr",
                "--disable-dev-shm-usage", "--disable-background-networking",
                "--virtual-time-budget=\(seconds * 1000)", "--dump-dom", url,
            ])
        if let complaint = output.text.split(separator: "\n").first(where: { $0.contains("CONSOLE") }) {
            throw TestSupportError("\(url): \(complaint)")
        }
        guard let start = output.text.firstRange(of: "<!DOCTYPE") else { throw TestSupportError("\(url): \(output.text)") }
        return String(output.text[start.lowerBound...].split(separator: "<script", maxSplits: 1)[0])
    }
}
