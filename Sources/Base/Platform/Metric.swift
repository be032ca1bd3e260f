/// A metric as Prometheus is told of it, without a value.
public struct Metric: Sendable, Hashable {
    public enum Kind: String, Sendable {
        case counter
        case gauge
        case histogram
    }

    public let name: String
    public let kind: Kind
    /// The names of its labels, in the order in which they are written.
    public let labels: [String]
    /// One sentence.
    public let help: String

    public init(_ name: String, _ kind: Kind, labels: [String] = [], _ help: String) {
        self.name = name
        self.kind = kind
        self.labels = labels
        self.help = help
    }

    public enum Value: Sendable, Hashable {
        /// Of a counter or a gauge.
        case number(Double)
        /// Of a histogram: how many were at or below each bound, without infinity, and how many there were in all.
        case distribution(buckets: [Bucket], sum: Double, count: Double)
    }

    public struct Bucket: Sendable, Hashable {
        public var upperBound: Double
        public var count: Double

        public init(upperBound: Double, count: Double) {
            self.upperBound = upperBound
            self.count = count
        }
    }

    /// What one series has at one moment.
    public struct Sample: Sendable, Hashable {
        /// The values of the metric's labels, in their order.
        public var labels: [String]
        public var value: Value

        public init(_ labels: [String], _ value: Value) {
            self.labels = labels
            self.value = value
        }
    }
}

/// A row of `/metrics`: a metric, and what an object has of it.
public struct MetricRow<Object>: Sendable {
    public let metric: Metric
    public let samples: @Sendable (Object) -> [Metric.Sample]

    public init(_ metric: Metric, _ samples: @escaping @Sendable (Object) -> [Metric.Sample]) {
        self.metric = metric
        self.samples = samples
    }

    /// The samples of several objects.
    public func reading(of objects: [Object]) -> MetricReading {
        MetricReading(metric: self.metric, samples: objects.flatMap(self.samples))
    }
}

/// All samples of a metric at one moment.
public struct MetricReading: Sendable, Hashable {
    public var metric: Metric
    public var samples: [Metric.Sample]

    public init(metric: Metric, samples: [Metric.Sample]) {
        self.metric = metric
        self.samples = samples
    }
}
