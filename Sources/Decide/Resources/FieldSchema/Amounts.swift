package import Platform

extension Format where Value == Duration {
    /// `100ms`, `1h30m`, `7d`.
    package static func duration(_ range: ClosedRange<Duration>, wholeMilliseconds: Bool = false) -> Format {
        let schema: Mapping = ["type": "string", "pattern": "^([0-9]+(d|h|m|s|ms|us|ns))+$"]
        return Format(schema: schema) { node, reading in
            let form = "must be a duration such as 100ms, 1h30m or 7d"
            guard let text = node.string else { return reading.refuse(node, form) }
            guard !text.contains(where: \.isWhitespace) else { return reading.refuse(node, "\(form), without spaces") }
            do throws(AmountError) {
                let value = try DurationSyntax.spec.parse(text)
                if wholeMilliseconds, value.nanoseconds % 1_000_000 != 0 {
                    return reading.refuse(node, "must be whole milliseconds")
                }
                guard range.contains(value) else {
                    return reading.refuse(node, "must be \(range.lowerBound.text) to \(range.upperBound.text)")
                }
                return value
            } catch {
                return reading.refuse(node, error.message)
            }
        } write: {
            .string($0.text)
        }
    }
}

extension Duration {
    /// Reads a duration as specs and command lines have it: `500ms`, `1h30m`, `7d`.
    package init?(text: String) {
        guard let duration = try? DurationSyntax.spec.parse(text) else { return nil }
        self = duration
    }

    /// `1h30m`, `100ms`, `0s`: the largest units first.
    package var text: String {
        var rest = self.nanoseconds
        guard rest > 0 else { return "0s" }
        var text = ""
        for unit in DurationSyntax.commonUnits {
            let (count, remainder) = rest.quotientAndRemainder(dividingBy: unit.nanoseconds)
            if count > 0 { text += "\(count)\(unit.name)" }
            rest = remainder
        }
        return text
    }
}

extension Format where Value == Int64 {
    /// Bytes: `2Gi`, `100Mi`, `1G`, `1.5Gi`, or a plain number.
    static func quantity(_ range: ClosedRange<Int64>) -> Format {
        let schema: Mapping = [
            "x-kubernetes-int-or-string": true,
            "pattern": "^[0-9]+([.][0-9]+)?(k|Ki|M|Mi|G|Gi|T|Ti|P|Pi|E|Ei)?$",
        ]
        return Format(schema: schema) { node, reading in
            do throws(AmountError) {
                let value: Int64
                if let number = node.wholeNumber, let exact = Int64(exactly: number) {
                    value = exact
                } else if let text = node.string {
                    value = try parseQuantity(text)
                } else {
                    throw AmountError(message: quantityForm)
                }
                guard range.contains(value) else {
                    let upper = range.upperBound == .max ? "or more" : "to \(quantityText(range.upperBound))"
                    throw AmountError(message: "must be \(quantityText(range.lowerBound)) \(upper)")
                }
                return value
            } catch {
                return reading.refuse(node, error.message)
            }
        } write: {
            quantityNode($0)
        }
    }
}

private let quantityForm = "must be a number of bytes such as 2Gi, 100Mi or 1G"

/// The number of bytes in a Kubernetes quantity, such as `2Gi`.
package func parseQuantity(_ text: String) throws(AmountError) -> Int64 {
    guard let quantity = Quantity(text) else { throw AmountError(message: quantityForm) }
    guard !text.contains(where: \.isWhitespace) else { throw AmountError(message: "\(quantityForm), without spaces") }
    if quantity.unit.lowercased().hasPrefix("e"), Int(quantity.unit.dropFirst()) != nil {
        throw AmountError(message: "\(quantityForm), without an exponent")
    }
    let units = Quantity.byteUnits.map(\.name)
    guard units.contains(quantity.unit) else {
        let hint = nearest(quantity.unit, in: units.filter { !$0.isEmpty }).map { "; did you mean \($0)?" } ?? ""
        throw AmountError(message: "\(quantityForm): there is no unit \(quoted(quantity.unit))\(hint)")
    }
    // With at most nine digits after the point, the billionths are exact.
    guard quantity.fraction.count <= 9, quantity.whole.count + quantity.fraction.count <= 28 else {
        throw AmountError(message: "has too many digits")
    }
    guard let billionths = quantity.billionths, let bytes = Int64(exactly: billionths / Quantity.one) else {
        throw AmountError(message: "is too large")
    }
    guard billionths % Quantity.one == 0 else { throw AmountError(message: "is not a whole number of bytes") }
    return bytes
}

/// In the largest power of 1024 that holds it exactly.
private func quantityNode(_ bytes: Int64) -> Node {
    guard bytes > 0, let unit = Quantity.binaryUnits.first(where: { Int128(bytes) % $0.factor == 0 }) else {
        return .int(bytes)
    }
    return .string("\(Int128(bytes) / unit.factor)\(unit.name)")
}

/// A number of bytes as a Kubernetes quantity.
package func quantityText(_ bytes: Int64) -> String { quantityNode(bytes).string ?? String(bytes) }

extension Format where Value == Int {
    /// `45%`
    package static var percent: Format {
        Format(schema: ["type": "string", "pattern": "^([0-9]|[1-9][0-9]|100)%$"]) { node, reading in
            if let number = node.int { return reading.refuse(node, "must be a percentage; write \(number)%") }
            guard let text = node.string, text.utf8.last == 0x25,
                text.utf8.dropLast().allSatisfy({ (0x30...0x39).contains($0) }), let value = Int(text.dropLast())
            else { return reading.refuse(node, "must be a percentage such as 45%") }
            guard value <= 100 else { return reading.refuse(node, "must be 0% to 100%") }
            return value
        } write: {
            .string("\($0)%")
        }
    }
}
