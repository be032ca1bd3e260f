/// One line of `/metrics`, as Prometheus reads it.
struct MetricSample: Hashable {
    var name: String
    var labels: [String: String] = [:]
    /// May be infinite, or no number.
    var value: Double

    /// Whoever serves a port may answer anything. Longer lines, and lines with more labels, are passed over.
    static let longestLine = 4096
    static let maxLabels = 16

    /// Gives every line whose metric is wanted. What is no sample is passed over.
    static func read(_ text: [UInt8], of names: Set<String>, _ body: (MetricSample) -> Void) {
        var start = text.startIndex
        while start < text.endIndex {
            let end = text[start...].firstIndex(of: UInt8(ascii: "\n")) ?? text.endIndex
            if end - start <= Self.longestLine, let sample = Self(text[start..<end], of: names) { body(sample) }
            start = end + 1
        }
    }

    /// Nil where the line is another metric's, a comment, or damaged.
    private init?(_ line: ArraySlice<UInt8>, of names: Set<String>) {
        var rest = line
        rest.skipBlanks()
        let name = rest.prefix { $0 != UInt8(ascii: "{") && !$0.isBlank }
        guard let first = name.first, first != UInt8(ascii: "#") else { return nil }
        self.name = String(decoding: name, as: UTF8.self)
        guard names.contains(self.name) else { return nil }
        rest = rest[name.endIndex...]
        rest.skipBlanks()
        if rest.skip(UInt8(ascii: "{")) {
            guard let labels = Self.labels(&rest) else { return nil }
            self.labels = labels
            rest.skipBlanks()
        }
        // A time may follow.
        guard let value = Double(String(decoding: rest.prefix { !$0.isBlank }, as: UTF8.self)) else { return nil }
        self.value = value
    }

    /// Reads up to the closing brace, and that.
    private static func labels(_ rest: inout ArraySlice<UInt8>) -> [String: String]? {
        var labels: [String: String] = [:]
        while true {
            rest.skipBlanks()
            if rest.skip(UInt8(ascii: "}")) { return labels }
            let name = rest.prefix { $0 != UInt8(ascii: "=") && !$0.isBlank }
            rest = rest[name.endIndex...]
            rest.skipBlanks()
            guard !name.isEmpty, labels.count < Self.maxLabels, rest.skip(UInt8(ascii: "=")) else { return nil }
            rest.skipBlanks()
            guard rest.skip(UInt8(ascii: "\"")), let value = Self.quoted(&rest) else { return nil }
            guard labels.updateValue(value, forKey: String(decoding: name, as: UTF8.self)) == nil else { return nil }
            rest.skipBlanks()
            guard rest.skip(UInt8(ascii: ",")) || rest.first == UInt8(ascii: "}") else { return nil }
        }
    }

    /// Reads up to the closing quotation mark, and that.
    private static func quoted(_ rest: inout ArraySlice<UInt8>) -> String? {
        var value: [UInt8] = []
        while let byte = rest.popFirst() {
            switch byte {
            case UInt8(ascii: "\""): return String(decoding: value, as: UTF8.self)
            case UInt8(ascii: "\\"):
                guard let escaped = rest.popFirst() else { return nil }
                value.append(escaped == UInt8(ascii: "n") ? UInt8(ascii: "\n") : escaped)
            default: value.append(byte)
            }
        }
        return nil
    }
}

extension UInt8 {
    fileprivate var isBlank: Bool { self == UInt8(ascii: " ") || self == UInt8(ascii: "\t") || self == UInt8(ascii: "\r") }
}

extension ArraySlice<UInt8> {
    fileprivate mutating func skipBlanks() { self = self.drop { $0.isBlank } }

    fileprivate mutating func skip(_ byte: UInt8) -> Bool {
        guard self.first == byte else { return false }
        self.removeFirst()
        return true
    }
}
