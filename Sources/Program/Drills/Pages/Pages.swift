internal import CPages

/// The web pages. Each is one file that loads nothing from elsewhere.
package enum Pages {
    /// The report of a drill.
    /// - Parameter json: What `DrillReport` writes.
    package static func report(json: [UInt8]) -> [UInt8] {
        let page = unsafe assemble(String(cString: quorate_report_page()))
        // In a script element, `<` could end it.
        let data = json.flatMap { $0 == UInt8(ascii: "<") ? Array(#"\u003c"#.utf8) : [$0] }
        return page.replacing("@data@".utf8, with: data, maxReplacements: 1)
    }

    /// The page of `quorate dashboard`.
    /// - Parameter nonce: What its style and its script are marked with; a browser is told to run no others.
    package static func dashboard(nonce: String) -> [UInt8] {
        let page = unsafe assemble(
            String(cString: quorate_dashboard_page()), script: String(cString: quorate_dashboard_script()))
        return page.replacing("@nonce@".utf8, with: nonce.utf8)
    }

    /// Inserts the common style sheet, and the common script followed by the page's own.
    private static func assemble(_ page: String, script: String = "") -> [UInt8] {
        let (style, common) = unsafe (String(cString: quorate_common_style()), String(cString: quorate_common_script()))
        return Array(page.utf8).replacing("@style@".utf8, with: style.utf8).replacing(
            "@script@".utf8, with: (common + script).utf8)
    }
}
