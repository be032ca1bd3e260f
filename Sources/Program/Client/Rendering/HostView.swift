package import Platform
package import Resources

/// One machine in full: how it is, what runs there, and what happened.
package struct HostView {
    package var host: EtcdHost
    /// Those of all namespaces.
    package var clusters: [EtcdCluster]
    package var events: [Event]
    package var now: Timestamp
    package var style = Style.plain

    package init(host: EtcdHost, clusters: [EtcdCluster], events: [Event], now: Timestamp, style: Style = .plain) {
        self.host = host
        self.clusters = clusters
        self.events = events
        self.now = now
        self.style = style
    }

    package func lines() -> [String] {
        self.heading() + self.members() + self.conditions()
            + DescribeView.history(self.events, now: self.now, style: self.style)
    }

    private func heading() -> [String] {
        let (meta, status) = (self.host.metadata, self.host.status)
        let labels = meta.labels.sorted { $0.key < $1.key }.map { "\($0.key)=\($0.value)" }
        var fields = [
            ("Name", meta.name),
            ("State", self.style.paint(self.host.condition, status.ready ? .green : .red)),
            ("Cordoned", self.cordoned),
            ("Address", self.host.spec.address),
            ("Version", Columns.orDash(status.version)),
            ("Last seen", self.lastSeen),
            ("Free", status.free > 0 ? Human.bytes(status.free) : "-"),
            ("Labels", Columns.orDash(labels.joined(separator: ", "))),
            ("Created", Human.time(meta.creationTimestamp, at: self.now)),
        ]
        if let deleted = meta.deletionTimestamp {
            fields.append(
                ("Being deleted", "\(Human.time(deleted, at: self.now)); it is removed once it responds and has no members"))
        }
        return fields.map { DescribeView.field($0.0, $0.1) }
    }

    private var cordoned: String {
        let spec = self.host.spec
        guard spec.unschedulable || spec.drain else { return "no" }
        let what =
            spec.drain
            ? "its members move to other hosts, and no new ones are placed there" : "no new members are placed there"
        return "yes: \(what) until  quorate uncordon \(self.host.metadata.name)"
    }

    /// The status has when the machine last began, or ceased, to answer.
    private var lastSeen: String {
        guard let since = self.host.status.since else { return "-" }
        return self.host.status.ready
            ? "now; responding since \(Human.time(since, at: self.now))" : Human.time(since, at: self.now)
    }

    private func members() -> [String] {
        var table = TextTable(header: ["CLUSTER", "MEMBER", "ROLE", "STATE", "ENDPOINT"])
        for cluster in self.clusters {
            let meta = cluster.metadata
            let name = meta.namespace == "default" ? meta.name : "\(meta.namespace)/\(meta.name)"
            table.rows += cluster.status.members.filter { $0.host == self.host.metadata.name }.map { member in
                [
                    .init(name), .init(member.name), .init(Columns.orDash(member.role)), .init(member.state.rawValue),
                    .init(Columns.orDash(member.endpoint)),
                ]
            }
        }
        var lines = table.rows.isEmpty ? [] : table.lines(style: self.style, indent: 2)
        // A former member has a place there, and no cluster names it.
        let told = self.host.status.members
        if told != table.rows.count { lines.append("  the host itself last reported \(Human.count(told, "member"))") }
        return self.style.section("Members", lines.isEmpty ? ["  none"] : lines)
    }

    /// In the words that Kubernetes has for nodes.
    private func conditions() -> [String] {
        let (spec, status) = (self.host.spec, self.host.status)
        let obstacle: String? =
            if self.host.metadata.deletionTimestamp != nil {
                "it is being deleted"
            } else if spec.drain {
                "it is drained"
            } else {
                spec.unschedulable ? "it is cordoned" : nil
            }
        let table = TextTable(
            header: ["TYPE", "STATUS", "SINCE", "MESSAGE"],
            rows: [
                [
                    "Ready", .init(status.ready ? "True" : "False", status.ready ? nil : .red),
                    .init(Human.age(of: status.since, at: self.now)),
                    .init(status.ready ? "its agent responds" : Columns.orDash(status.message)),
                ],
                [
                    "Schedulable", .init(obstacle == nil ? "True" : "False", obstacle == nil ? nil : .yellow), "-",
                    .init(obstacle ?? "new members may be placed there"),
                ],
            ])
        return self.style.section("Conditions", table.lines(style: self.style, indent: 2))
    }
}
