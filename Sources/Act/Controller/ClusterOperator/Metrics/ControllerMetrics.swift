internal import Resources
package import StateStore

/// What the controller counts of its own work.
package struct ControllerMetrics: Sendable {
    /// By `kind`, in seconds.
    let reconcileDuration: Histogram
    let queueDepth: Gauge
    /// 1 while this controller leads.
    let isLeader: Gauge
    /// Has what is known of clusters, too.
    let registry: MetricsRegistry
    package let drills = DrillMetrics()

    package init(_ registry: MetricsRegistry) {
        self.registry = registry
        self.reconcileDuration = registry.histogram(.reconcileDuration)
        self.queueDepth = registry.gauge(.queueDepth)
        self.isLeader = registry.gauge(.isLeader)
        registry.add { [drills = self.drills] in [drills.read()] }
    }
}
