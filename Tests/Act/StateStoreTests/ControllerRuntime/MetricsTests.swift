import Platform
@testable import StateStore
import Synchronization
import Testing

@Suite struct MetricsTests {
    @Test func writesPrometheusText() {
        let metrics = MetricsRegistry()
        let errors = metrics.counter("b_errors_total", "Failures.", labels: ["cluster"])
        errors.increment("x\"\\\n")
        errors.increment("a", by: 2)
        metrics.gauge("a_depth", "How deep.").set(1.5)
        let time = metrics.histogram("c_seconds", "How long.", buckets: [0.1, 1])
        for value in [0.1, 0.5, 7] { time.observe(value) }
        #expect(
            metrics.render() == """
                # HELP a_depth How deep.
                # TYPE a_depth gauge
                a_depth 1.5
                # HELP b_errors_total Failures.
                # TYPE b_errors_total counter
                b_errors_total{cluster="a"} 2
                b_errors_total{cluster="x\\"\\\\\\n"} 1
                # HELP c_seconds How long.
                # TYPE c_seconds histogram
                c_seconds_bucket{le="0.1"} 1
                c_seconds_bucket{le="1"} 2
                c_seconds_bucket{le="+Inf"} 3
                c_seconds_sum 7.6
                c_seconds_count 3

                """)
    }

    @Test func readsWhatIsKnownElsewhereWhenSomebodyAsks() {
        let metrics = MetricsRegistry()
        let sizes = Mutex(["b": 2.0, "a": 1])
        let size = Metric("size_bytes", .gauge, labels: ["name"], "How large.")
        let time = Metric("time_seconds", .histogram, "How long.")
        metrics.add {
            [
                MetricReading(
                    metric: time,
                    samples: [
                        Metric.Sample(
                            [], .distribution(buckets: [Metric.Bucket(upperBound: 0.5, count: 3)], sum: 1.25, count: 4))
                    ]),
                MetricReading(
                    metric: size, samples: sizes.withLock { $0 }.map { Metric.Sample([$0.key], .number($0.value)) }),
            ]
        }
        metrics.gauge("zeal", "Counted here.").set(1)
        let histogram = """
            # HELP time_seconds How long.
            # TYPE time_seconds histogram
            time_seconds_bucket{le="0.5"} 3
            time_seconds_bucket{le="+Inf"} 4
            time_seconds_sum 1.25
            time_seconds_count 4
            # HELP zeal Counted here.
            # TYPE zeal gauge
            zeal 1

            """
        let head = "# HELP size_bytes How large.\n# TYPE size_bytes gauge\n"
        #expect(
            metrics.render() == head + "size_bytes{name=\"a\"} 1\nsize_bytes{name=\"b\"} 2\n" + histogram)
        sizes.withLock { $0 = [:] }
        #expect(metrics.render() == head + histogram)
    }

    @Test func writesEachSeriesOnce() {
        let (metrics, metric) = (MetricsRegistry(), Metric("a", .gauge, labels: ["name"], "A."))
        metrics.add { [MetricReading(metric: metric, samples: ["x", "y", "x"].map { Metric.Sample([$0], .number(1)) })] }
        let lines = metrics.render().split(separator: "\n").filter { !$0.hasPrefix("#") }
        #expect(lines == [#"a{name="x"} 1"#, #"a{name="y"} 1"#])
    }
}
