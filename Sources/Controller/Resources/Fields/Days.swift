internal import Platform
internal import YAML

extension Format where Value == Duration {
    /// A duration that may begin with days: `7d`, `1d12h`, `36h`.
    static func days(_ range: ClosedRange<Duration>) -> Format {
        let schema: Mapping = ["type": "string", "pattern": "^([0-9]+(d|h|m|s|ms|us|ns))+$"]
        let form = "must be a duration such as 7d, 12h or 1d12h"
        return Format(schema: schema) { node, reading in
            guard let text = node.string else { return reading.refuse(node, form) }
            let parts = text.split(separator: "d", maxSplits: 1, omittingEmptySubsequences: false)
            let days = parts.count == 2 ? parts[0].utf8.allSatisfy { (0x30...0x39).contains($0) } ? Int64(parts[0]) : nil : 0
            // More days than any range has would not fit.
            guard let days, days <= 100_000 else { return reading.refuse(node, form) }
            do throws(AmountError) {
                let rest = parts.count == 2 && parts[1].isEmpty ? .zero : try parseDuration(String(parts[parts.count - 1]))
                let value = Duration.seconds(days * 86_400) + rest
                guard range.contains(value) else {
                    return reading.refuse(node, "must be \(range.lowerBound.text) to \(range.upperBound.text)")
                }
                return value
            } catch {
                return reading.refuse(node, error.message)
            }
        } write: {
            .string($0.textInDays)
        }
    }
}

extension Duration {
    /// `7d` for whole days; else as ``text`` has it.
    public var textInDays: String {
        let (days, rest) = self.nanoseconds.quotientAndRemainder(dividingBy: 86_400_000_000_000)
        return days > 0 && rest == 0 ? "\(days)d" : self.text
    }
}
