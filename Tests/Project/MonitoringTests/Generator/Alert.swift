internal import Platform
package import Resources

/// A rule by which Prometheus tells people of a trouble.
package struct Alert: Sendable, Hashable {
    package var name: String
    /// PromQL. Each series that it has is a cluster with the trouble, or a member where it has the label `instance`.
    package var expression: String
    /// How long that must hold, in minutes. What the controller tells of as a trouble has held for a while already.
    package var minutes: Int
    package var severity: Severity
    /// One sentence that says what is wrong.
    package var summary: String
    /// What to do.
    package var advice: String
    /// The heading of its section in `docs/guides/troubleshooting.md`, usually a condition's type. Rules that users have loaded
    /// link to these sections, so a heading stays even if the alert has a runbook now.
    package var part: String
    /// Whether members themselves tell of it, not the controller.
    package var isOfMembers = false

    init(
        _ name: String, _ expression: String, minutes: Int, _ severity: Severity, _ summary: String, advice: String,
        part: some CustomStringConvertible
    ) {
        self.name = name
        self.expression = expression
        self.minutes = minutes
        self.severity = severity
        self.summary = summary
        self.advice = advice
        self.part = part.description
    }

    /// The labels that identify a cluster. A collector that sets `namespace` or `cluster` itself keeps the controller's values in
    /// the last two, which are otherwise empty.
    static let key = "namespace, cluster, exported_namespace, exported_cluster"
    static let sameCluster = "on (\(Self.key))"
    /// Sites and control-plane hosts share a cluster's name, so a cause must come from the same controller as its consequence.
    static let sameController = "on (\(Self.key), instance)"
    /// Templates for the cluster's own namespace and name.
    static let namespace = "{{ or $labels.exported_namespace $labels.namespace }}"
    static let cluster = "{{ or $labels.exported_cluster $labels.cluster }}"

    /// The `runbook_url`, relative to the top of the repository: the alert's emergency runbook if it has one, or else its
    /// section of the troubleshooting guide.
    package var link: String { Self.runbooks[self.name] ?? "docs/guides/troubleshooting.md#\(self.part.lowercased())" }

    /// The emergency runbooks, by the name of the alert.
    private static let runbooks = [
        "EtcdQuorumLost": "docs/emergency/lost-quorum.md",
        "EtcdRestoreIncomplete": "docs/emergency/kubeadm.md#finish-an-incomplete-restore",
        "EtcdTwoClusters": "docs/emergency/kubeadm.md#stop-a-second-cluster",
        "QuorateClusterAbsent": "docs/emergency/lost-controller.md",
        "QuorateNotActing": "docs/emergency/lost-controller.md",
    ]

    /// As a file of rules has it.
    var node: Node {
        let isOfCluster = self.expression.contains("cluster")
        let host =
            self.expression.hasPrefix("max by (\(Self.key), backup_host")
            ? "{{ with $labels.backup_host }} on {{ . }}{{ end }}" : ""
        let place = isOfCluster ? "\(Self.namespace)/\(Self.cluster)\(host): " : ""
        // The controller has to be there to answer.
        let isDescribed = isOfCluster && !self.isOfMembers
        let next = isDescribed ? " More: quorate describe \(Self.cluster) -n \(Self.namespace)" : ""
        var rule: Mapping = ["alert": .string(self.name), "expr": .string(self.expression)]
        if self.minutes > 0 { rule["for"] = .string("\(self.minutes)m") }
        var labels: Mapping = ["severity": .string(self.severity.alertLabel)]
        // Tells two rules of one name apart.
        if self.isOfMembers { labels["source"] = "members" }
        rule["labels"] = .mapping(labels)
        rule["annotations"] = .mapping([
            "summary": .string(place + self.summary),
            "description": .string(self.advice + next),
            "runbook_url": .string(self.link),
        ])
        return .mapping(rule)
    }
}

extension Severity {
    /// The value of an alert's label `severity`.
    var alertLabel: String { self.isFailure ? "critical" : "warning" }

    /// A matcher of the label `severity` of `quorate_backup_findings`, for all severities that have the same ``alertLabel``.
    var findingsMatcher: String {
        let names = Self.allCases.filter { $0 != .info && $0.isFailure == self.isFailure }.map { $0.rawValue.lowercased() }
        return "severity=~'\(names.joined(separator: "|"))'"
    }
}
