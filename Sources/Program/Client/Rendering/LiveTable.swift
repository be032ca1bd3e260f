package import Platform
package import Resources

/// What `quorate run` shows on a terminal: every cluster, the members of each, what is being done, and what is not and why.
package enum LiveTable {
    /// - Parameters:
    ///   - width: Columns are dropped, and then lines are cut, to fit this many characters.
    ///   - height: With more lines than this the members are left out.
    package static func lines(
        _ clusters: [EtcdCluster], now: Timestamp, style: Style = .plain, width: Int? = nil, height: Int? = nil
    ) -> [String] {
        let clusters = clusters.sorted { $0.metadata.name < $1.metadata.name }
        // A line that wraps cannot be redrawn in place.
        let limit = width ?? .max
        guard !clusters.isEmpty else {
            let parts = ["quorate  \(now)", "no clusters: add a spec, or  quorate apply -f FILE"]
            let line = parts.joined(separator: "  ")
            return line.count < limit ? [line] : parts.map { TextTable.cut($0, to: limit) }
        }
        let running = clusters.count { $0.status.phase == .running }
        var head = [
            TextTable.cut("quorate  \(now)  \(Human.count(clusters.count, "cluster")), \(running) running", to: limit), "",
        ]
        head += Columns.table(EtcdCluster.rows, of: clusters, now: now, wide: false).fitted(to: width).lines(
            style: style, width: width)
        let doings = clusters.flatMap { self.doings($0, now: now, style: style, width: width) }
        if !doings.isEmpty { head += [""] + doings }
        let members = clusters.filter { !$0.status.members.isEmpty }.flatMap { cluster in
            let table = Columns.table(MemberStatus.rows, of: cluster.status.members, now: now, wide: false).fitted(to: width)
            return [""] + table.lines(style: style, width: width)
        }
        if let height, head.count + members.count > height { return head }
        return head + members
    }

    private static func doings(_ cluster: EtcdCluster, now: Timestamp, style: Style, width: Int?) -> [String] {
        let name = cluster.metadata.name
        var lines: [(String, Style.Colour)] = []
        // What is blocked and a lost quorum have lines of their own below.
        let told =
            cluster.status.blocked.map(\.reason)
            + (cluster.status.phase == .quorumLost ? [cluster.condition(.quorate)?.message ?? ""] : [])
        for trouble in cluster.troubles(at: now) where !told.contains(trouble.message) {
            lines.append(("\(name): \(trouble.what): \(trouble.message)", trouble.isGrave ? .red : .yellow))
        }
        if let operation = cluster.status.operation {
            let age = Human.age(now - operation.startedAt)
            let progress = operation.details["progress"].map { ", \($0)" } ?? ""
            lines.append(("\(name): \(operation.intent) (\(operation.step), \(age)\(progress))", .yellow))
        }
        for job in cluster.status.jobs where cluster.status.operation?.details["progress"] != job.message {
            lines.append(("\(name): \(job.summary(at: now))", .yellow))
        }
        for blocked in cluster.status.blocked {
            lines.append(("\(name): \(blocked.action) is blocked: \(blocked.reason); until \(blocked.unblockedWhen)", .yellow))
        }
        if cluster.status.phase == .quorumLost {
            let message = cluster.condition(.quorate)?.message ?? "quorum is lost"
            lines.append(("\(name): \(message); see  quorate restore \(name)", .red))
        }
        return lines.map { text, colour in
            let line = text.split(whereSeparator: \.isNewline).joined(separator: " ")
            guard let width, line.count > width else { return style.paint(line, colour) }
            return style.paint(line.prefix(max(0, width - 1)) + "…", colour)
        }
    }
}
