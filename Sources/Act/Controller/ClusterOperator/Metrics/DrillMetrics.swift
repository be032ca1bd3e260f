internal import Platform
package import Resources
internal import Synchronization

/// The results of scheduled drills, as a metric. A series ends when its drill is suspended or deleted.
package final class DrillMetrics: Sendable {
    private let samples = Mutex<[Metric.Sample]>([])

    /// - Parameter drills: All drills; none while this controller is not the leader.
    package func update(_ drills: [EtcdDrill]) {
        let samples = drills.filter { $0.spec.schedule != nil && !$0.spec.suspend }.map { drill in
            let labels = [drill.spec.clusterRef, drill.metadata.namespace, drill.metadata.name]
            return Metric.Sample(labels, .number(drill.status.phase == .failed ? 1 : 0))
        }
        self.samples.withLock { $0 = samples }
    }

    func read() -> MetricReading { MetricReading(metric: .drillFailed, samples: self.samples.withLock { $0 }) }
}
