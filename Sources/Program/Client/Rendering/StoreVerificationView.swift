internal import Backups
package import Platform
package import Recovery

/// What `verify` prints of a whole backup store.
package enum StoreVerificationView {
    package static func lines(_ result: StoreVerification, of path: String, style: Style) -> [String] {
        let good = result.unopened.isEmpty ? style.paint("intact", .green) : style.paint("stored bytes intact", .yellow)
        var lines = ["\(path): \(result.problems.isEmpty ? good : style.paint("damaged", .red))"]
        if let first = result.unopened.first {
            lines.append("Only the stored bytes of \(Human.count(result.unopened.count, "encrypted file")) were checked.")
            lines.append("  \(first)")
        }
        let timelines = result.catalog.timelines
        for timeline in timelines {
            let name = timeline.snapshots.map(\.labels.cluster).last { !$0.isEmpty }.map { " (\($0))" } ?? ""
            let end = result.ends[timeline.clusterID].map { end in
                result.unreplayed.contains(timeline.clusterID)
                    ? "revision \(end.revision) or later: without the identity, the WAL archive was not replayed"
                    : RestoreView.recoveryPoint(end.revision, end.writtenBy)
            }
            let damaged = timeline.damagedSnapshots.isEmpty ? "" : ", \(timeline.damagedSnapshots.count) damaged"
            let fields = [
                ("Snapshots", ["\(timeline.snapshots.count) intact\(damaged)"]),
                ("Window", timeline.windows.map { "\($0.lowerBound) to \($0.upperBound)" }),
                ("Gaps", timeline.gaps.map(\.message)), ("Latest", [end ?? "nothing: it has no usable snapshot"]),
            ]
            lines +=
                ["", "Cluster \(timeline.clusterID)\(name)"] + fields.flatMap { RestoreView.field($0.0, $0.1, indent: 2) }
        }
        if !result.problems.isEmpty { lines += [""] + result.problems.map { "  \(style.paint("damage", .red))  \($0)" } }
        return lines
    }

    package static func node(_ result: StoreVerification) -> Node {
        let timelines = result.catalog.timelines.map { timeline -> Node in
            let end = result.ends[timeline.clusterID]
            let windows = timeline.windows.map { window in
                Node.mapping(["earliest": .string(window.lowerBound.rfc3339), "latest": .string(window.upperBound.rfc3339)])
            }
            return .mapping([
                "clusterID": .string(timeline.clusterID), "snapshots": .sequence(timeline.snapshots.map { .string($0.uri) }),
                "windows": .sequence(windows), "gaps": .sequence(timeline.gaps.map { .string($0.message) }),
                "revision": end.map { .int($0.revision) } ?? .null,
                "replayed": .bool(!result.unreplayed.contains(timeline.clusterID)),
                "writtenBy": end?.writtenBy.map { .string($0.description) } ?? .null,
            ])
        }
        return .mapping([
            "sound": .bool(result.problems.isEmpty), "timelines": .sequence(timelines),
            "problems": .sequence(result.problems.map { .string($0) }),
            "notDecrypted": .sequence(result.unopened.map { .string($0) }),
        ])
    }
}
