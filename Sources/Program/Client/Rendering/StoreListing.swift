package import Backups
package import Platform

/// What `quorate backups` prints of a backup store. It reads manifests and timestamps, and verifies no data.
package struct StoreListing {
    private let path: String
    private let timelines: [(timeline: Timeline, windows: [ClosedRange<Timestamp>])]
    private let problems: [String]

    /// - Parameter planners: One for each cluster in the store.
    package init(_ path: String, planners: [RestorePlanner], problems: [String]) {
        self.path = path
        self.timelines = planners.flatMap { planner in planner.catalog.timelines.map { ($0, planner.windows(of: $0)) } }
        self.problems = problems + planners.compactMap(\.catalog.coldStorageNotice).map { "Some \($0)." }
    }

    /// - Parameter isWide: Whether each snapshot has its whole URI, instead of its file name below their directory.
    package func lines(isWide: Bool) -> [String] {
        var lines: [String] = []
        for (timeline, windows) in self.timelines {
            let directories = Set(timeline.snapshots.map { BackupsView.directory(of: $0.uri) })
            let directory = !isWide && directories.count == 1 ? directories.first : nil
            var table = TextTable(header: ["TAKEN", "REVISION", "SIZE", "SNAPSHOT"])
            table.rows = timeline.snapshots.map { snapshot in
                let cells = ["\(snapshot.labels.takenAt)", "\(snapshot.contents.reached)", Human.bytes(snapshot.sizeBytes)]
                return (cells + [String(snapshot.uri.dropFirst(directory.map { $0.count + 1 } ?? 0))]).map {
                    TextTable.Cell($0)
                }
            }
            let name = timeline.snapshots.map(\.labels.cluster).last { !$0.isEmpty }.map { " (\($0))" } ?? ""
            lines.append("Cluster \(timeline.clusterID)\(name)")
            lines += RestoreView.field("Window", windows.map { "\($0.lowerBound) to \($0.upperBound)" }, indent: 2)
            lines += RestoreView.field("Gaps", timeline.gaps.map(\.message), indent: 2)
            lines += RestoreView.field("Directory", directory.map { [$0] } ?? [], indent: 2) + table.lines(indent: 2) + [""]
        }
        return self.problems + (self.problems.isEmpty ? [] : [""]) + lines + [
            "The data was not read. To verify it:", "  quorate verify \(shellQuoted(self.path))",
        ]
    }

    package var document: Node {
        let timelines = self.timelines.map { timeline, periods -> Node in
            let snapshots = timeline.snapshots.map { snapshot in
                Node.mapping([
                    "uri": .string(snapshot.uri), "cluster": .string(snapshot.labels.cluster),
                    "takenAt": .string(snapshot.labels.takenAt.rfc3339), "revision": .int(snapshot.contents.reached),
                    "sizeBytes": .int(snapshot.sizeBytes),
                ])
            }
            let windows = periods.map { window in
                Node.mapping(["earliest": .string(window.lowerBound.rfc3339), "latest": .string(window.upperBound.rfc3339)])
            }
            return .mapping([
                "clusterID": .string(timeline.clusterID), "snapshots": .sequence(snapshots), "windows": .sequence(windows),
                "gaps": .sequence(timeline.gaps.map { .string($0.message) }),
            ])
        }
        return .mapping(["timelines": .sequence(timelines), "problems": .sequence(self.problems.map { .string($0) })])
    }
}
