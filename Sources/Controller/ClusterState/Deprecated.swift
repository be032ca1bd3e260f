// Former names, for packages that use the library products.

@available(*, deprecated, renamed: "ClusterPaths") public typealias Places = ClusterPaths
@available(*, deprecated, renamed: "TargetQuery") public typealias TargetQuestion = TargetQuery
@available(*, deprecated, renamed: "TargetQueryResult") public typealias TargetAnswer = TargetQueryResult
@available(*, deprecated, renamed: "MemberMetrics") public typealias MemberFigures = MemberMetrics
@available(*, deprecated, renamed: "BackupStoreProblem") public typealias StoreTrouble = BackupStoreProblem

extension ObservedCluster {
    @available(*, deprecated, renamed: "metrics")
    public var figures: [String: MemberMetrics] {
        get { self.metrics }
        set { self.metrics = newValue }
    }
}
