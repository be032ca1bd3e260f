internal import Platform

/// Metrics in Prometheus' text format, sorted by name, with numbers as etcd writes them.
struct MetricsText {
    private var families: [(name: String, text: String)] = []

    enum Kind: String { case counter, gauge, histogram }

    /// A metric's samples, each with its labels.
    typealias Samples = [(labels: [(name: String, value: String)], value: Double)]

    mutating func counter(_ name: String, _ help: String, _ value: UInt64) {
        self.family(name, .counter, help, [([], Double(value))])
    }

    mutating func gauge(_ name: String, _ help: String, _ value: Double) {
        self.family(name, .gauge, help, [([], value)])
    }

    /// Nothing where there is no sample.
    mutating func family(_ name: String, _ kind: Kind, _ help: String, _ samples: Samples) {
        guard !samples.isEmpty else { return }
        var text = Self.head(name, kind, help)
        for sample in samples { text += Self.sample(name, sample.labels, sample.value) }
        self.families.append((name, text))
    }

    mutating func histogram(_ name: String, _ help: String, _ histogram: Histogram) {
        self.histograms(name, help, [([], histogram)])
    }

    /// Nothing where there is none.
    mutating func histograms(
        _ name: String, _ help: String, _ histograms: [(labels: [(name: String, value: String)], histogram: Histogram)]
    ) {
        self.histograms(name, help, written: histograms.map { (PrometheusText.labels($0.labels), $0.histogram) })
    }

    /// Those of labels that are written already: `a="1",b="2"`. Nothing where there is none.
    mutating func histograms(_ name: String, _ help: String, written histograms: [(labels: String, histogram: Histogram)]) {
        guard let bounds = histograms.first?.histogram.bounds else { return }
        var text = Self.head(name, .histogram, help)
        let ends = (bounds.map { Self.text($0) } + ["+Inf"]).map { "le=\"\($0)\"} " }
        for (labels, histogram) in histograms {
            let bucket = name + "_bucket{" + labels + (labels.isEmpty ? "" : ",")
            var count: UInt64 = 0
            for (end, more) in zip(ends, histogram.counts) {
                count += more
                text += bucket + end + Self.text(count) + "\n"
            }
            let all = labels.isEmpty ? " " : "{" + labels + "} "
            text += name + "_sum" + all + Self.text(histogram.sum) + "\n"
            text += name + "_count" + all + Self.text(count) + "\n"
        }
        self.families.append((name, text))
    }

    /// Samples whose labels are written already. Where there are a thousand, to write them each time takes milliseconds.
    typealias Written = [(labels: String, count: UInt64)]

    /// Nothing where there is no sample.
    mutating func counters(_ name: String, _ help: String, _ samples: Written) {
        guard !samples.isEmpty else { return }
        var text = Self.head(name, .counter, help)
        for sample in samples { text += name + "{" + sample.labels + "} " + Self.text(sample.count) + "\n" }
        self.families.append((name, text))
    }

    var text: String {
        self.families.sorted { $0.name < $1.name }.reduce(into: "") { $0 += $1.text }
    }

    private static func head(_ name: String, _ kind: Kind, _ help: String) -> String {
        PrometheusText.head(name, kind.rawValue, help)
    }

    private static func sample(_ name: String, _ labels: [(name: String, value: String)], _ value: Double) -> String {
        PrometheusText.sample(name, labels, Self.text(value))
    }

    private static func text(_ count: UInt64) -> String {
        // Most are small, and are written as they are.
        count < 100_000 ? String(count) : self.text(Double(count))
    }

    /// As Go's shortest `%g`: an exponent below 1e-04 and from 1e+06 on.
    static func text(_ value: Double) -> String {
        guard value.isFinite else { return value.isNaN ? "NaN" : value < 0 ? "-Inf" : "+Inf" }
        guard value != 0 else { return "0" }
        let sign = value < 0 ? "-" : ""
        var (digits, exponent) = Self.digits(abs(value))
        if exponent < -4 || exponent >= 6 {
            let fraction = digits.count > 1 ? "." + digits.dropFirst() : ""
            let power = abs(exponent) < 10 ? "0\(abs(exponent))" : "\(abs(exponent))"
            return "\(sign)\(digits.prefix(1))\(fraction)e\(exponent < 0 ? "-" : "+")\(power)"
        }
        if exponent < 0 { return sign + "0." + String(repeating: "0", count: -exponent - 1) + digits }
        if digits.count <= exponent + 1 {
            digits += String(repeating: "0", count: exponent + 1 - digits.count)
            return sign + digits
        }
        return sign + digits.prefix(exponent + 1) + "." + digits.dropFirst(exponent + 1)
    }

    /// The fewest digits that tell a number from all others, and the power of ten of the first.
    private static func digits(_ value: Double) -> (digits: String, exponent: Int) {
        let parts = value.description.split(separator: "e")
        let number = parts[0].split(separator: ".", omittingEmptySubsequences: false)
        let (whole, fraction) = (String(number[0]), number.count > 1 ? String(number[1]) : "")
        let all = whole + fraction
        let leading = all.prefix { $0 == "0" }.count
        var digits = String(all.dropFirst(leading))
        while digits.hasSuffix("0"), digits.count > 1 { digits.removeLast() }
        return (digits, whole.count - 1 - leading + (parts.count > 1 ? Int(parts[1]) ?? 0 : 0))
    }
}
