extension Timestamp {
    /// Reads a time as it appears in etcd's log, on the dashboard, in the output of `date` or in a snapshot's name:
    /// `2026-11-22T15:03:22.000123+0100`, `2026-11-22 14:03:22 UTC`, `2026-11-22 14:03 +0000 UTC`, `20261122t140322z`.
    ///
    /// Nil without a zone, and with a zone's abbreviation alone: the wrong guess would restore the wrong hour.
    package init?(pasted text: some StringProtocol) {
        var rest = Array(text.uppercased().utf8)[...]
        func digits(_ count: Int) -> String? {
            let part = rest.prefix(count)
            guard part.count == count, part.allSatisfy(Self.isDigit) else { return nil }
            rest = rest.dropFirst(count)
            return String(decoding: part, as: UTF8.self)
        }
        func skip(_ words: String...) -> String? {
            guard let word = words.first(where: { rest.starts(with: $0.utf8) }) else { return nil }
            rest = rest.dropFirst(word.utf8.count)
            return word
        }
        func pair(after separator: String) -> String? {
            let start = rest
            _ = skip(separator)
            if let pair = digits(2) { return pair }
            rest = start
            return nil
        }
        guard let year = digits(4), let month = pair(after: "-"), let day = pair(after: "-"), skip("T", " ") != nil,
            let hour = digits(2), let minute = pair(after: ":")
        else { return nil }
        var second = pair(after: ":") ?? "00"
        if skip(".", ",") != nil { second += "." + (digits(rest.prefix(while: Self.isDigit).count) ?? "") }
        _ = skip(" ")
        var zone = "Z"
        if let sign = skip("+", "-") {
            guard let hours = digits(2) else { return nil }
            zone = "\(sign)\(hours):\(pair(after: ":") ?? "00")"
            // Go prints the zone's name after the offset.
            if skip(" ") != nil { rest = rest.drop { (UInt8(ascii: "A")...UInt8(ascii: "Z")).contains($0) } }
        } else if skip("Z", "UTC", "GMT") == nil {
            return nil
        }
        guard rest.isEmpty else { return nil }
        self.init(rfc3339: "\(year)-\(month)-\(day)T\(hour):\(minute):\(second)\(zone)")
    }

    private static func isDigit(_ byte: UInt8) -> Bool { (UInt8(ascii: "0")...UInt8(ascii: "9")).contains(byte) }
}
