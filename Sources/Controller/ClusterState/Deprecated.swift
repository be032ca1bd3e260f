public import Domain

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

extension ResolvedTarget {
    @available(*, deprecated, renamed: "meaning")
    public var words: String {
        get { self.meaning }
        set { self.meaning = newValue }
    }
}

extension TargetQueryResult {
    /// The ``TargetQuery/key`` of the query, rebuilt from its identity.
    @available(*, deprecated, message: "compare question with Action.resolveTarget(query).id")
    public var key: String {
        let identity = Array(self.question.subjects.dropFirst())
        guard identity.count >= 3, let target = RestoreTarget(detail: identity[0]) else { return "" }
        var query = TargetQuery(asker: "", target: target, snapshots: [], clusterID: "")
        // The key says only whether there are survivors or directories that were moved aside, not which.
        query.survivors = identity[1] == "true" ? [] : [""]
        query.stagesData = identity[2] == "true"
        if identity.count >= 5 {
            query.from = identity[3].isEmpty ? nil : identity[3]
            query.clusterID = identity[4]
        } else {
            query.aside = [""]
        }
        return query.key
    }
}

// MARK: Removed without an equivalent

/// The progress of the last verification, which is now a background job.
@available(*, unavailable, message: "use DecisionInput.jobs[.verification] and ClusterMemory.verificationResult")
public enum ProofObservation {}

extension ObservedCluster {
    @available(*, unavailable, message: "use DecisionInput.jobs[.verification] and ClusterMemory.verificationResult")
    public var proof: ProofObservation { fatalError("unavailable") }
}

extension Action {
    @available(*, unavailable, message: "use proveSnapshot(_:_:order:), or resolveTarget(_:) before a restore")
    public static func verifySnapshot(uri: String) -> Action { fatalError("unavailable") }
}

extension ResolvedTarget {
    @available(*, unavailable, message: "use init(revision:snapshot:meaning:), which takes a manifest instead of a URI")
    public init(revision: Int64, snapshot: String?, words: String, timing: [String] = [], sources: [String] = []) {
        fatalError("unavailable")
    }
}

extension TargetQuery {
    @available(*, unavailable, message: "use init(asker:target:snapshots:clusterID:from:) with manifests instead of URIs")
    public init(
        asker: String, target: RestoreTarget, snapshots: [String], clusterID: String, logs: [String] = [], from: String? = nil
    ) {
        fatalError("unavailable")
    }

    @available(*, unavailable, message: "use survivors, which lists data directories, and includesLaterWrites")
    public var logs: [String] { fatalError("unavailable") }
}

extension TargetQueryResult {
    @available(*, unavailable, message: "switch over resolution, which can also be a refusal")
    public var resolved: ResolvedTarget { fatalError("unavailable") }
}
