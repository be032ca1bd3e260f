internal import Backups
package import Platform
package import Recovery
package import YAML

/// What `quorate backups` prints of a backup store. It reads manifests and timestamps, and verifies no data.
package struct StoreListing {
    private let path: String
    private let verdict: StoreVerdict
    private let problems: [String]

    /// Nil if the path is not a backup store.
    package init?(_ path: String, disk: any Disk) throws(RecoveryError) {
        guard let source = try BackupSource(listing: path, disk: disk) else { return nil }
        let reader = CatalogReader(source, disk: disk, comparesManifests: true)
        self.path = path
        self.verdict = StoreVerdict(reader.contents, reader.results)
        let names: [String?] = source.clusterNames.count > 1 ? source.clusterNames : [nil]
        let failures = names.flatMap { name in
            StoreVerdict(reader.contents, reader.results, cluster: name).failures.map { "\(name ?? path): \($0)" }
        }
        self.problems =
            reader.unreadableRoots.map { "The WAL archive cannot be read: \($0)" } + failures
            + [reader.catalog.coldStorageNotice.map { "Some \($0)." }].compactMap(\.self)
    }

    package var lines: [String] {
        var lines: [String] = []
        for timeline in self.verdict.catalog.timelines {
            var table = TextTable(header: ["TAKEN", "REVISION", "SIZE", "SNAPSHOT"])
            table.rows = timeline.snapshots.map { snapshot in
                let cells = ["\(snapshot.labels.takenAt)", "\(snapshot.contents.reached)", Human.bytes(snapshot.sizeBytes)]
                return (cells + [snapshot.uri]).map { TextTable.Cell($0) }
            }
            let name = timeline.snapshots.map(\.labels.cluster).last { !$0.isEmpty }.map { " (\($0))" } ?? ""
            lines += ["Cluster \(timeline.clusterID)\(name)"] + table.lines(indent: 2)
            lines += RestoreView.field(
                "Window", self.verdict.windows(of: timeline).map { "\($0.lowerBound) to \($0.upperBound)" }, indent: 2)
            lines += RestoreView.field("Gaps", timeline.gaps.map(\.message), indent: 2) + [""]
        }
        return lines + self.problems + ["The data was not read. To verify it:  quorate verify \(self.path)"]
    }

    package var document: Node {
        let timelines = self.verdict.catalog.timelines.map { timeline -> Node in
            let snapshots = timeline.snapshots.map { snapshot in
                Node.mapping([
                    "uri": .string(snapshot.uri), "cluster": .string(snapshot.labels.cluster),
                    "takenAt": .string(snapshot.labels.takenAt.rfc3339), "revision": .int(snapshot.contents.reached),
                    "sizeBytes": .int(snapshot.sizeBytes),
                ])
            }
            let windows = self.verdict.windows(of: timeline).map { window in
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
