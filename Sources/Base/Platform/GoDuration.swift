/// A duration as Go writes it: numbers with units, in any order, perhaps with a sign; or `0`.
public func goDuration(_ text: String) -> Duration? {
    let units: [(name: String, nanoseconds: Int64)] = [
        ("ms", 1_000_000), ("us", 1_000), ("µs", 1_000), ("μs", 1_000), ("ns", 1), ("h", 3_600_000_000_000),
        ("m", 60_000_000_000), ("s", 1_000_000_000),
    ]
    let isNegative = text.hasPrefix("-")
    var rest = isNegative || text.hasPrefix("+") ? text.dropFirst() : text[...]
    if rest == "0" { return .zero }
    var total: Int64 = 0
    guard !rest.isEmpty else { return nil }
    while !rest.isEmpty {
        let digits = rest.prefix { $0.isASCII && ($0.isNumber || $0 == ".") }
        rest = rest.dropFirst(digits.count)
        guard digits.contains(where: \.isNumber), let unit = units.first(where: { rest.hasPrefix($0.name) }),
            // Go takes .5s and 5.s too.
            let value = Double("0" + digits + (digits.hasSuffix(".") ? "0" : ""))
        else { return nil }
        rest = rest.dropFirst(unit.name.count)
        let part = value * Double(unit.nanoseconds)
        guard part.isFinite, part < 9e18 else { return nil }
        let (sum, overflow) = total.addingReportingOverflow(Int64(part))
        guard !overflow else { return nil }
        total = sum
    }
    return .nanoseconds(isNegative ? -total : total)
}
