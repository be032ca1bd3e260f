/// A metric as Prometheus is told of it, without a value.
package struct Metric: Sendable, Hashable {
    package enum Kind: String, Sendable {
        case counter
        case gauge
        case histogram
    }

    package let name: String
    package let kind: Kind
    /// The names of its labels, in the order in which they are written.
    package let labels: [String]
    /// One sentence.
    package let help: String

    package init(_ name: String, _ kind: Kind, labels: [String] = [], _ help: String) {
        self.name = name
        self.kind = kind
        self.labels = labels
        self.help = help
    }

    package enum Value: Sendable, Hashable {
        /// Of a counter or a gauge.
        case number(Double)
        /// Of a histogram: how many were at or below each bound, without infinity, and how many there were in all.
        case distribution(buckets: [Bucket], sum: Double, count: Double)
    }

    package struct Bucket: Sendable, Hashable {
        package var upperBound: Double
        package var count: Double

        package init(upperBound: Double, count: Double) {
            self.upperBound = upperBound
            self.count = count
        }
    }

    /// What one series has at one moment.
    package struct Sample: Sendable, Hashable {
        /// The values of the metric's labels, in their order.
        package var labels: [String]
        package var value: Value

        package init(_ labels: [String], _ value: Value) {
            self.labels = labels
            self.value = value
        }
    }
}

/// A row of `/metrics`: a metric, and what an object has of it.
package struct MetricRow<Object>: Sendable {
    package let metric: Metric
    package let samples: @Sendable (Object) -> [Metric.Sample]

    package init(_ metric: Metric, _ samples: @escaping @Sendable (Object) -> [Metric.Sample]) {
        self.metric = metric
        self.samples = samples
    }

    /// The samples of several objects.
    package func reading(of objects: [Object]) -> MetricReading {
        MetricReading(metric: self.metric, samples: objects.flatMap(self.samples))
    }
}

/// All samples of a metric at one moment.
package struct MetricReading: Sendable, Hashable {
    package var metric: Metric
    package var samples: [Metric.Sample]

    package init(metric: Metric, samples: [Metric.Sample]) {
        self.metric = metric
        self.samples = samples
    }
}
