/// A reason why a text is no amount.
package struct AmountError: Error, Hashable {
    package var message: String

    package init(message: String) { self.message = message }
}

/// How a duration is written: as numbers with units, in any order.
package enum DurationSyntax: Sendable {
    /// In specs and on our command lines: whole numbers, and also days.
    case spec
    /// In etcd's flags: also a sign, fractions, `µs` and a plain `0`, but no days.
    case go

    /// The units of both, largest first. Only these are written, because etcd and other Go programs have no days.
    package static let commonUnits: [(name: String, nanoseconds: Int64)] = [
        ("h", 3_600_000_000_000), ("m", 60_000_000_000), ("s", 1_000_000_000), ("ms", 1_000_000), ("us", 1_000), ("ns", 1),
    ]

    /// - Throws: A message for the author of a spec.
    package func parse(_ text: String) throws(AmountError) -> Duration {
        let form = "must be a duration such as 100ms, 1h30m or 7d"
        var rest = Array(text.utf8)[...]
        func take(while isWanted: (UInt8) -> Bool) -> String {
            let bytes = rest.prefix(while: isWanted)
            rest.removeFirst(bytes.count)
            return String(decoding: bytes, as: UTF8.self)
        }
        func takeDigits() -> String { take { (0x30...0x39).contains($0) } }
        func skipInGo(_ mark: Unicode.Scalar) -> Bool {
            guard self == .go, rest.first == UInt8(ascii: mark) else { return false }
            rest.removeFirst()
            return true
        }

        let isNegative = !skipInGo("+") && skipInGo("-")
        if self == .go, rest.elementsEqual("0".utf8) { return .zero }
        var total: Int128 = 0
        repeat {
            let whole = takeDigits()
            let fraction = skipInGo(".") ? takeDigits().prefix(18) : ""
            let name = take { (0x61...0x7A).contains($0 | 0x20) || self == .go && $0 >= 0x80 }
            if self == .spec, rest.first == UInt8(ascii: ".") { throw AmountError(message: "\(form), in whole numbers") }
            guard !whole.isEmpty || !fraction.isEmpty else { throw AmountError(message: form) }
            guard !name.isEmpty else { throw AmountError(message: "\(form): the unit is missing") }
            guard let unit = self.nanoseconds(in: name).map({ Int128($0) }) else {
                throw AmountError(message: "\(form): there is no unit \(quoted(name))")
            }
            guard let count = Int64("0" + whole) else { throw AmountError(message: "is too long") }
            let divisor: Int128 = fraction.reduce(1) { power, _ in power * 10 }
            total += Int128(count) * unit
            total += (Int128(fraction) ?? 0) * unit / divisor
            guard total <= Int64.max else { throw AmountError(message: "is too long") }
        } while !rest.isEmpty
        return .nanoseconds(Int64(isNegative ? -total : total))
    }

    private func nanoseconds(in unit: String) -> Int64? {
        switch (self, unit) {
        case (.spec, "d"): 86_400_000_000_000
        case (.go, "\u{B5}s"), (.go, "\u{3BC}s"): 1_000
        default: Self.commonUnits.first { $0.name == unit }?.nanoseconds
        }
    }
}

/// A duration as Go reads it.
package func goDuration(_ text: String) -> Duration? { try? DurationSyntax.go.parse(text) }
