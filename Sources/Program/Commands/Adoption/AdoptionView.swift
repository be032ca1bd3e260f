internal import Client
internal import EtcdWire
internal import Platform
internal import Resources

/// What a look at a running cluster found, for people.
enum AdoptionView {
    static func report(_ old: OldCluster, _ findings: [AdoptionFinding], style: Style = .plain) -> [String] {
        let tolerance = old.tolerance < 0 ? "no quorum" : "\(Human.count(old.tolerance, "member")) can fail"
        let size = [Human.bytes(old.size), old.quota.map { "quota \(Human.bytes($0))" }].compactMap(\.self)
        let fields = [
            ("Cluster ID", old.id), ("Versions", old.versions.map { "etcd \($0)" }.joined(separator: ", ")),
            ("Members", "\(old.members.count); \(tolerance)"), ("Size", size.joined(separator: ", ")),
            ("Revision", String(old.revision)), ("TLS", Self.security(old)), ("Users", old.hasUsers ? "enabled" : "none"),
            ("Alarms", old.alarms.isEmpty ? "none" : old.alarms.map { Self.text($0, old) }.joined(separator: ", ")),
        ]
        var table = TextTable(header: ["MEMBER", "ROLE", "VERSION", "SIZE", "CLIENT URL", "PEER URL"])
        table.rows = old.members.map { member in
            [
                .init(member.name), .init(member.role, member.answers ? nil : .red), .init(member.status?.version ?? "-"),
                .init(member.status.map { Human.bytes($0.dbSize) } ?? "-"),
                .init(member.endpoint ?? member.entry.clientURLs.joined(separator: ",")),
                .init(member.entry.peerURLs.joined(separator: ",")),
            ]
        }
        var lines = fields.map { DescribeView.field($0.0, $0.1) } + [""] + table.lines(style: style, indent: 2)
        for (title, isObstacle) in [("Blockers", true), ("Notes", false)] {
            let some = findings.filter { $0.isObstacle == isObstacle }
            guard !some.isEmpty else { continue }
            lines += ["", style.paint(title, .bold)]
            for finding in some {
                lines.append("  \(style.paint(finding.text, isObstacle ? .red : .yellow))")
                if !finding.remedy.isEmpty { lines.append("    \(finding.remedy)") }
            }
        }
        return lines
    }

    private static func security(_ old: OldCluster) -> String {
        func schemes(_ urls: [String]) -> String {
            let secure = urls.count { $0.hasPrefix("https://") }
            return secure == 0 ? "no" : secure == urls.count ? "yes" : "mixed"
        }
        let (clients, peers) = (old.members.flatMap(\.entry.clientURLs), old.members.flatMap(\.entry.peerURLs))
        return "for clients \(schemes(clients)), between members \(schemes(peers))"
    }

    private static func text(_ alarm: AlarmMember, _ old: OldCluster) -> String {
        let name = alarm.alarm == .noSpace ? "NOSPACE" : alarm.alarm == .corrupt ? "CORRUPT" : "unknown"
        return "\(name) of \(old.members.first { $0.entry.id == alarm.memberID }?.name ?? String(alarm.memberID, radix: 16))"
    }

    // MARK: The spec

    /// The spec as a person would write it: without a status, and without what is so by default.
    static func spec(_ cluster: EtcdCluster) -> String {
        let bare = EtcdCluster(metadata: ObjectMeta(name: ""), spec: EtcdClusterSpec())
        // With all parts that a spec may leave out, each as it is by default.
        var full = bare
        full.spec.tls = TLSSpec()
        full.spec.runtime.hosts = HostsSpec()
        full.spec.bootstrap = BootstrapSpec()
        full.spec.bootstrap?.adopt = AdoptSpec()
        var document = Mapping(["apiVersion", "kind"].compactMap { key in cluster.document[key].map { (key, $0) } })
        var metadata = Mapping([("name", .string(cluster.metadata.name))])
        if cluster.metadata.namespace != "default" { metadata["namespace"] = .string(cluster.metadata.namespace) }
        document["metadata"] = .mapping(metadata)
        var spec = Mapping([("replicas", .int(cluster.spec.replicas))])
        let own = cluster.document["spec"].flatMap { Self.own($0, full.document["spec"], bare.document["spec"]) }
        for entry in own?.mapping?.entries ?? [] { spec[entry.key] = entry.value }
        document["spec"] = .mapping(spec)
        return Node.mapping(document).yaml()
    }

    /// What of a part is not as by default; nil where that is nothing.
    /// - Parameter bare: The same part of a spec that leaves out all it can. Where that has none, being there says something:
    ///   `tls: {}`
    private static func own(_ node: Node, _ full: Node?, _ bare: Node?) -> Node? {
        if node.isNull || node == full && node.mapping == nil { return nil }
        guard let mapping = node.mapping, let others = full?.mapping else { return node }
        let rest = mapping.entries.compactMap { entry in
            Self.own(entry.value, others[entry.key], bare?[entry.key]).map { (entry.key, $0) }
        }
        return rest.isEmpty && bare != nil ? nil : .mapping(Mapping(rest))
    }
}
