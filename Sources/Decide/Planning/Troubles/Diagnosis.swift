package import ClusterState
internal import EtcdWire
package import Platform
package import Resources

/// What the controller's rules and detectors find in one short observation of an external cluster.
package struct Diagnosis: Sendable {
    /// Times are 99th percentiles, in seconds. A value is nil if the member does not report it.
    package struct Member: Sendable {
        package var status: MemberStatus
        package var quotaBytes: Int64?
        package var walFsync: Double?
        package var backendCommit: Double?
        /// To its slowest peer.
        package var peerRoundTrip: Double?
    }

    package struct Problem: Sendable {
        package var summary: String
        package var message: String
        /// Empty if the message has it.
        package var remedy = ""
    }

    package let status: EtcdClusterStatus
    package let members: [Member]
    /// The revision at which all of several voters have the same HashKV; nil if that was not shown.
    package let hashesAgreeAt: Int64?
    /// Whether the endpoints lead to several clusters with one ID. That is then the first problem.
    package let isSplit: Bool
    /// The most urgent first.
    package private(set) var problems: [Problem]
    /// What could not be checked, and why: a sentence each.
    package private(set) var notChecked: [String] = []

    /// - Parameter metrics: Each member's samples, oldest first.
    package init(
        _ cluster: EtcdCluster, _ observed: ObservedCluster, metrics: [String: [MemberMetrics]], data: DataCheck,
        endpoints: EndpointSurvey = EndpointSurvey(), now: Timestamp
    ) {
        var input = DecisionInput(
            cluster: cluster, requests: Requests(), observed: observed, memory: ClusterMemory(), now: now, zones: [:])
        // The detectors take the members' names from the status.
        input.cluster.status = decide(input).status
        var histories = metrics.mapValues { MetricsHistory(spotCheck: $0) }
        for member in observed.members {
            let samples = metrics[member.name] ?? []
            let last = MemberMetrics.merged(
                samples.last, status: member.status, declaredQuota: cluster.spec.external?.quota, at: samples.last?.time ?? now)
            if let last { histories[member.name] = MetricsHistory(spotCheck: Array(samples.dropLast()) + [last]) }
        }
        input.memory.metrics = histories
        input.memory.data = data
        var result = cluster
        result.status = decide(input).status
        result.status.blocked = []
        result.status.clusterID = observed.membership.map { String($0.clusterID, radix: 16) }
        self.status = result.status
        self.members = result.status.members.map { Member($0, histories[$0.name] ?? MetricsHistory()) }
        self.hashesAgreeAt = data.proven == .same && data.last?.hashes.count != 1 ? data.last?.revision : nil
        self.isSplit = endpoints.splitBrain != nil
        self.problems = result.troubles.map { Problem(summary: $0.what, message: $0.message, remedy: $0.remedy.text) }
        self.check(endpoints, observed)
        self.checkVersions()
        for learner in self.status.members where learner.state == .learner && learner.unhealthySince != nil {
            self.problems.append(
                Problem(
                    summary: "Learner down", message: "\(learner.name): \(learner.errors.first ?? "it has no leader")",
                    remedy: "Start it, or remove it: etcdctl member remove \(learner.id)"))
        }

        let unmeasured = self.members.filter { $0.status.state != .unknown }.map(\.status.name).filter { metrics[$0] == nil }
        if !unmeasured.isEmpty {
            let hasQuota = self.members.allSatisfy { $0.quotaBytes != nil }
            let checks = hasQuota ? "Latency and load" : "Latency, load, quota and fragmentation"
            let others = cluster.spec.external?.metricsURLs.isEmpty == false ? " or at a metrics URL" : ""
            self.notChecked.append(
                "\(checks) of \(MetricText.list(unmeasured)): /metrics could not be read at the client URL\(others). Give "
                    + "etcd's --listen-metrics-urls with --metrics-urls\(hasQuota ? "" : ", or its quota with --quota").")
        }
        let idle = histories.filter { $0.value.spotCheck(\.logSyncs).map { $0.count < MetricsHistory.leastSpotCount } ?? false }
        if !idle.isEmpty {
            self.notChecked.append(
                "The current fsync latency of \(MetricText.list(idle.keys.sorted())): too few writes completed during the "
                    + "measurement, so the table shows the latency since the start. Measure for longer with --seconds.")
        }
        if let notice = self.status.hiddenMembersNotice(observed) { self.notChecked.append("Some members. \(notice)") }
        if self.members.contains(where: { $0.status.endpoint.hasPrefix("https:") }) {
            let files = observed.certificateFiles.keys.sorted().joined(separator: ", ")
            self.notChecked.append("The expiry of certificates\(files.isEmpty ? "" : " other than \(files)").")
        }
        if data.proven == nil { self.notChecked.append("HashKV: \(data.last?.failure ?? "no comparison was completed").") }
    }

    private mutating func check(_ endpoints: EndpointSurvey, _ observed: ObservedCluster) {
        if let problem = endpoints.splitBrain {
            self.problems.insert(problem, at: 0)
            self.notChecked.append("The clusters other than that of the table. Run diagnose with the endpoints of each.")
        } else if let membership = observed.membership, observed.external?.revision != nil,
            observed.external?.isProxied == false
        {
            self.problems += endpoints.formerMembers(of: membership)
        }
    }

    private mutating func checkVersions() {
        if let advice = self.status.conditions[.updateAdvised] {
            self.problems.append(Problem(summary: "Risky version", message: advice.message))
        }
        let levels = Set(self.status.members.compactMap { EtcdLevel($0.version) }).sorted()
        guard levels.count > 1 else { return }
        self.problems.append(
            Problem(
                summary: "Mixed versions", message: "Members run etcd \(MetricText.list(levels.map { "\($0)" })).",
                remedy: "Finish the upgrade or downgrade."))
    }
}

extension Diagnosis.Member {
    fileprivate init(_ status: MemberStatus, _ history: MetricsHistory) {
        func value(_ reading: Reading) -> Double? { if case .held(_, let high) = reading, high > 0 { high } else { nil } }
        self.init(
            status: status, quotaBytes: history.latest?.quotaBytes.flatMap { Int64(exactly: $0) },
            walFsync: value(history.percentile { $0.logSyncs }), backendCommit: value(history.percentile { $0.backendCommits }),
            peerRoundTrip: history.latest?.roundTrips.keys.compactMap { value(history.roundTrip(to: $0)) }.max())
    }
}
