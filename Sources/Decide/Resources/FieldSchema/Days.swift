internal import Platform

extension Format where Value == Duration {
    /// A duration whose whole days are written as `7d`.
    package static func days(_ range: ClosedRange<Duration>) -> Format {
        let plain = Self.duration(range)
        return Format(schema: plain.schema(false)) { node, reading in
            plain.read(node, &reading)
        } write: {
            .string($0.textInDays)
        }
    }
}

extension Duration {
    /// `7d` for whole days; else as ``text`` has it.
    package var textInDays: String {
        let (days, rest) = self.nanoseconds.quotientAndRemainder(dividingBy: 86_400_000_000_000)
        return days > 0 && rest == 0 ? "\(days)d" : self.text
    }
}
