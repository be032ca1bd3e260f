internal import Platform

/// `10Gi`, `500M`, `1024`: a number of bytes.
func bytes(of quantity: Node?) -> Int64? {
    if let number = quantity?.int { return Int64(exactly: number) }
    guard let text = quantity?.string else { return nil }
    let digits = text.prefix { $0.isNumber }
    let units = ["": 0, "Ki": 10, "Mi": 20, "Gi": 30, "Ti": 40, "Pi": 50]
    let decimals: [String: Int64] = ["k": 1000, "M": 1_000_000, "G": 1_000_000_000, "T": 1_000_000_000_000]
    guard let number = Int64(digits) else { return nil }
    let unit = String(text.dropFirst(digits.count))
    if let shift = units[unit] { return number.multipliedReportingOverflow(by: 1 << Int64(shift)).partialValue }
    return decimals[unit].map { number.multipliedReportingOverflow(by: $0).partialValue }
}
