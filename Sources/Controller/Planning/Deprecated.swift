@_exported public import ClusterModel
internal import ClusterState
@_exported public import Detectors
@_exported public import PlanningCore

// Former names, for packages that use the library products.

@available(*, deprecated, renamed: "PendingEvent") public typealias EventDraft = PendingEvent
@available(*, deprecated, renamed: "MetricsHistory") public typealias FigureHistory = MetricsHistory

extension ModelCluster {
    @available(*, deprecated, renamed: "verificationBlocker")
    public var proofObstacle: String? {
        get { self.verificationBlocker }
        set { self.verificationBlocker = newValue }
    }
}

extension ClusterMemory {
    @available(*, deprecated, renamed: "reportedUnreachable")
    public var toldUnseen: [String: Bool] {
        get { self.reportedUnreachable }
        set { self.reportedUnreachable = newValue }
    }

    @available(*, deprecated, renamed: "metrics")
    public var figures: [String: MetricsHistory] {
        get { self.metrics }
        set { self.metrics = newValue }
    }
}

// MARK: Removed without an equivalent

extension ModelCluster {
    @available(*, unavailable, message: "performing Action.proveSnapshot returns the result as Outcome.verified")
    public var proof: Never { fatalError("unavailable") }
}

extension ClusterMemory {
    @available(*, unavailable, message: "use verification, which holds only the last snapshot that was verified")
    public var verified: Never { fatalError("unavailable") }
}

extension ClusterMemory {
    @available(
        *, deprecated, message: "A restore's status records whether it was requested without quorum. This is always empty."
    )
    public var restoresAfterQuorumLoss: Set<String> {
        get { [] }
        set {}
    }
}
