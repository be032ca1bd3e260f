import Platform
import Resources
import Testing

@Suite("The list of metrics")
struct MetricTests {
    @Test("Each name is there once, and says what Prometheus expects of it")
    func names() {
        let names = Metric.all.map(\.name)
        #expect(Set(names).count == names.count)
        for metric in Metric.all {
            #expect(metric.name.hasPrefix("quorate_") && !metric.help.isEmpty, "\(metric.name)")
            #expect(metric.name.hasSuffix("_total") == (metric.kind == .counter), "\(metric.name)")
            #expect(Set(metric.labels).count == metric.labels.count, "\(metric.name)")
        }
    }

    @Test("Those of clusters and members say which")
    func labels() {
        for metric in Metric.ofClusters + Metric.ofMembers {
            #expect(metric.labels.starts(with: ["cluster", "namespace"]), "\(metric.name)")
        }
        for metric in Metric.ofMembers { #expect(metric.labels.dropFirst(2).first == "member", "\(metric.name)") }
    }
}
