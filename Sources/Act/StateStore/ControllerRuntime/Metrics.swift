package import Platform
internal import Synchronization

/// The program's metrics, in Prometheus' text format 0.0.4. Each metric is one family of series, which differ in the values of
/// their labels. Some are counted here; what is known elsewhere, such as in objects, is read there when somebody asks.
package final class MetricsRegistry: Sendable {
    package typealias Source = @Sendable () -> [MetricReading]

    private struct State {
        var families: [String: MetricFamily] = [:]
        var sources: [Source] = []
    }

    private let state = Mutex(State())

    package init() {}

    /// A number that only rises. By convention its name ends in `_total`.
    func counter(_ name: String, _ help: String, labels: [String] = []) -> Counter {
        Counter(family: self.family(Metric(name, .counter, labels: labels, help)))
    }

    package func gauge(_ name: String, _ help: String, labels: [String] = []) -> Gauge {
        self.gauge(Metric(name, .gauge, labels: labels, help))
    }

    package func gauge(_ metric: Metric) -> Gauge { Gauge(family: self.family(metric)) }

    /// - Parameter buckets: Upper bounds, ascending, without infinity.
    package func histogram(
        _ name: String, _ help: String, labels: [String] = [], buckets: [Double] = Histogram.seconds
    ) -> Histogram { self.histogram(Metric(name, .histogram, labels: labels, help), buckets: buckets) }

    package func histogram(_ metric: Metric, buckets: [Double] = Histogram.seconds) -> Histogram {
        Histogram(family: self.family(metric, buckets))
    }

    /// Adds metrics that are read each time somebody asks.
    package func add(_ source: @escaping Source) { self.state.withLock { $0.sources.append(source) } }

    /// All series, sorted by name, then by label values.
    package func render() -> String {
        let (families, sources) = self.state.withLock { ($0.families, $0.sources) }
        var readings = families.mapValues(\.reading)
        for reading in sources.flatMap({ $0() }) {
            let none = MetricReading(metric: reading.metric, samples: [])
            readings[reading.metric.name, default: none].samples += reading.samples
        }
        var text = ""
        for reading in readings.values.sorted(by: { $0.metric.name < $1.metric.name }) { reading.render(into: &text) }
        return text
    }

    private func family(_ metric: Metric, _ bounds: [Double] = []) -> MetricFamily {
        self.state.withLock { state in
            if let family = state.families[metric.name] {
                precondition(
                    family.metric.kind == metric.kind && family.metric.labels == metric.labels && family.bounds == bounds,
                    "\(metric.name) is declared twice, and differently")
                return family
            }
            let family = MetricFamily(metric, bounds)
            state.families[metric.name] = family
            return family
        }
    }
}

/// A number that only rises.
package struct Counter: Sendable {
    let family: MetricFamily

    /// - Parameter labels: The values of the metric's labels, in their order.
    func increment(_ labels: String..., by amount: Double = 1) {
        self.family.update(labels) { $0.value += max(0, amount) }
    }
}

/// A number that rises and falls.
package struct Gauge: Sendable {
    let family: MetricFamily

    package func set(_ value: Double, _ labels: String...) { self.family.update(labels) { $0.value = value } }

    package func add(_ amount: Double, _ labels: String...) { self.family.update(labels) { $0.value += amount } }
}

/// How many observations fell below each of some bounds.
package struct Histogram: Sendable {
    /// Bounds for durations in seconds.
    package static let seconds: [Double] = [0.001, 0.005, 0.01, 0.05, 0.1, 0.5, 1, 5, 10, 30, 60]

    let family: MetricFamily

    package func observe(_ value: Double, _ labels: String...) {
        let bounds = self.family.bounds
        self.family.update(labels) { series in
            if series.counts.isEmpty { series.counts = Array(repeating: 0, count: bounds.count) }
            for (index, bound) in bounds.enumerated() where value <= bound { series.counts[index] += 1 }
            series.count += 1
            series.value += value
        }
    }
}

/// All series of one name.
final class MetricFamily: Sendable {
    struct Series: Sendable {
        /// The sum of all observations, of a histogram.
        var value = 0.0
        var count: UInt64 = 0
        /// Observations at or below each bound.
        var counts: [UInt64] = []
    }

    let metric: Metric
    /// Of a histogram's buckets.
    let bounds: [Double]
    private let series: Mutex<[[String]: Series]>

    init(_ metric: Metric, _ bounds: [Double]) {
        self.metric = metric
        self.bounds = bounds
        // What has no labels is there from the start, so that a counter's first step shows as one.
        self.series = Mutex(metric.labels.isEmpty ? [[]: Series()] : [:])
    }

    func update(_ values: [String], _ change: (inout Series) -> Void) {
        precondition(values.count == self.metric.labels.count, "\(self.metric.name) has the labels \(self.metric.labels)")
        self.series.withLock { change(&$0[values, default: Series()]) }
    }

    var reading: MetricReading {
        let all = self.series.withLock { $0 }
        return MetricReading(metric: self.metric, samples: all.map { Metric.Sample($0, self.value(of: $1)) })
    }

    private func value(of series: Series) -> Metric.Value {
        guard self.metric.kind == .histogram else { return .number(series.value) }
        let buckets = self.bounds.enumerated().map { index, bound in
            Metric.Bucket(upperBound: bound, count: series.counts.isEmpty ? 0 : Double(series.counts[index]))
        }
        return .distribution(buckets: buckets, sum: series.value, count: Double(series.count))
    }
}

extension MetricReading {
    fileprivate func render(into text: inout String) {
        let name = self.metric.name
        text += PrometheusText.head(name, self.metric.kind.rawValue, self.metric.help)
        var last: [String]?
        for sample in self.samples.sorted(by: { $0.labels.lexicographicallyPrecedes($1.labels) }) {
            // Prometheus refuses all that an answer has when a series is in it twice.
            if sample.labels == last { continue }
            last = sample.labels
            let labels = zip(self.metric.labels, sample.labels).map { (name: $0, value: $1) }
            switch sample.value {
            case .number(let value): text += PrometheusText.sample(name, labels, number(value))
            case .distribution(let buckets, let sum, let count):
                for bucket in buckets {
                    text += PrometheusText.sample(
                        "\(name)_bucket", labels + [("le", number(bucket.upperBound))], number(bucket.count))
                }
                text += PrometheusText.sample("\(name)_bucket", labels + [("le", "+Inf")], number(count))
                text += PrometheusText.sample("\(name)_sum", labels, number(sum))
                text += PrometheusText.sample("\(name)_count", labels, number(count))
            }
        }
    }
}

private func number(_ value: Double) -> String {
    if value.isNaN { return "NaN" }
    if value.isInfinite { return value < 0 ? "-Inf" : "+Inf" }
    if value == value.rounded(), abs(value) < 1e15 { return String(Int64(value)) }
    return value.description
}
