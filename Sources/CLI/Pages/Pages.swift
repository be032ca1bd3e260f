internal import CPages

/// The web pages. Each is one file that loads nothing from elsewhere.
public enum Pages {
    /// The report of a drill.
    /// - Parameter json: What `DrillReport` writes.
    public static func report(json: [UInt8]) -> [UInt8] {
        let page = unsafe text(quorate_report_page_bytes(), quorate_report_page_size)
        // In a script element, `<` could end it.
        let data = json.flatMap { $0 == UInt8(ascii: "<") ? Array(#"\u003c"#.utf8) : [$0] }
        return page.replacing("@data@".utf8, with: data, maxReplacements: 1)
    }

    /// The page of `quorate dashboard`.
    /// - Parameter nonce: What its style and its script are marked with; a browser is told to run no others.
    public static func dashboard(nonce: String) -> [UInt8] {
        let page = unsafe text(quorate_dashboard_page_bytes(), quorate_dashboard_page_size)
        return page.replacing("@nonce@".utf8, with: nonce.utf8)
    }

    private static func text(_ bytes: UnsafePointer<UInt8>, _ count: UInt) -> [UInt8] {
        unsafe Array(UnsafeBufferPointer(start: bytes, count: Int(count)))
    }
}
