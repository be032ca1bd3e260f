/// An amount as Kubernetes writes it: `500m`, `1.5Gi`, `2e3`. It has no sign, and no negative exponent.
package struct Quantity: Sendable {
    /// The powers of 1024, largest first.
    package static let binaryUnits: [(name: String, factor: Int128)] = [
        ("Ei", 1 << 60), ("Pi", 1 << 50), ("Ti", 1 << 40), ("Gi", 1 << 30), ("Mi", 1 << 20), ("Ki", 1 << 10),
    ]

    /// The units in which bytes are counted.
    package static let byteUnits: [(name: String, factor: Int128)] =
        Self.binaryUnits + zip(["E", "P", "T", "G", "M", "k", ""], [18, 15, 12, 9, 6, 3, 0]).map { ($0, Self.ten(to: $1)) }

    /// The number of ``billionths`` in one.
    package static let one: Int128 = 1_000_000_000

    private static let fractionalUnits: [String: Int128] = ["n": 1, "u": 1000, "m": 1_000_000]

    /// The digits before the point.
    package let whole: String
    /// The digits after it.
    package let fraction: String
    /// Whatever follows the digits, so that an error can quote it.
    package let unit: String

    /// Nil unless the text starts with a number.
    package init?(_ text: String) {
        let number = text.utf8.prefix { (0x30...0x39).contains($0) || $0 == 0x2E }
        let parts = number.split(separator: 0x2E, omittingEmptySubsequences: false).map { String(decoding: $0, as: UTF8.self) }
        guard (1...2).contains(parts.count), !parts.contains("") else { return nil }
        self.whole = parts[0]
        self.fraction = parts.count == 2 ? parts[1] : ""
        self.unit = String(decoding: text.utf8.dropFirst(number.count), as: UTF8.self)
    }

    /// Rounded up, as Kubernetes does. Nil if the unit is unknown, or the amount is too large for any machine.
    package var billionths: Int128? {
        guard let factor = self.billionthsPerUnit, self.fraction.count <= 18, let digits = Int128(self.whole + self.fraction)
        else { return nil }
        let (scaled, isTooLarge) = digits.multipliedReportingOverflow(by: factor)
        guard !isTooLarge else { return nil }
        let (quotient, remainder) = scaled.quotientAndRemainder(dividingBy: Self.ten(to: self.fraction.count))
        return remainder == 0 ? quotient : quotient + 1
    }

    private var billionthsPerUnit: Int128? {
        if let known = Self.byteUnits.first(where: { $0.name == self.unit }) { return known.factor * Self.one }
        if let factor = Self.fractionalUnits[self.unit] { return factor }
        let exponent = self.unit.dropFirst()
        guard self.unit.first == "e" || self.unit.first == "E", isDigits(exponent), let power = Int(exponent), power <= 18
        else { return nil }
        return Self.ten(to: power) * Self.one
    }

    private static func ten(to power: Int) -> Int128 { (0..<power).reduce(1) { product, _ in product * 10 } }
}
