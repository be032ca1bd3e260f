internal import Platform

extension Timestamp {
    /// Reads the time of an HTTP header: `Sun, 22 Nov 2026 23:02:56 GMT`. Nil for anything else.
    init?(httpDate text: String) {
        let months = ["Jan", "Feb", "Mar", "Apr", "May", "Jun", "Jul", "Aug", "Sep", "Oct", "Nov", "Dec"]
        let words = text.split(separator: " ")
        guard words.count == 6, words[0].utf8.count == 4, words[5] == "GMT", words[1].utf8.count == 2,
            let month = months.firstIndex(of: String(words[2]))
        else { return nil }
        let number = month < 9 ? "0\(month + 1)" : "\(month + 1)"
        self.init(rfc3339: "\(words[3])-\(number)-\(words[1])T\(words[4])Z")
    }

    /// Whole seconds: stores tell fractions in lists, and none in headers.
    var wholeSeconds: Timestamp { Timestamp(seconds: self.seconds) }
}
