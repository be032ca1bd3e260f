package import Platform

/// A file in cold storage, such as S3 Glacier, is intact, but cannot be read until the user restores it in the bucket. No
/// recovery window rests on it, and retention counts it like any other.
enum ColdStorage {
    /// A sentence without its full stop.
    static let remedy =
        "Restore the objects in the bucket (aws s3api restore-object), and keep lifecycle rules from archiving backups"
}

extension Disk {
    /// The storage classes of the files in a directory that are in cold storage, by name. Blocks.
    package func coldFiles(in directory: String) -> [String: String] {
        var classes: [String: String] = [:]
        for file in self.underlyingBackupDisk?.files(in: directory)?.files ?? [] where file.coldStorageClass != nil {
            classes[FileName(file.name).leaf] = file.coldStorageClass
        }
        return classes
    }
}

extension SnapshotManifest {
    /// The manifest as it is stored.
    package var ignoringColdStorage: SnapshotManifest {
        var manifest = self
        manifest.coldStorageClass = nil
        manifest.inheritedDivergences = []
        return manifest
    }
}

extension [SegmentSummary] {
    /// The same archives with each run of segments in cold storage as one summary that has no readable entries.
    var withoutColdEntries: [SegmentSummary] {
        var segments = self.filter { $0.coldStorageClass == nil }
        let cold = self.filter { $0.coldStorageClass != nil }.sorted { ($0.directory, $0.name) < ($1.directory, $1.name) }
        for var segment in cold {
            let isEndKnown = segment.end != nil || segment.last > segment.after
            let last = isEndKnown ? Swift.max(segment.last, segment.end ?? 0) : nil
            if let run = segments.last, run.coldStorageClass != nil, run.directory == segment.directory,
                run.damage?.lostThrough == segment.after
            {
                segments[segments.count - 1].damage?.lostThrough = last
                continue
            }
            segment.damage = .init("it is in cold storage", lostThrough: last)
            segment.last = segment.after
            segment.runs = []
            segment.seenAt = [:]
            segments.append(segment)
        }
        return segments
    }
}

extension Timeline.Gap.Cause {
    /// Whether nothing is lost, and restoring objects in the bucket closes the gap.
    package var isColdStorage: Bool { self == .coldSnapshot || self == .coldArchive }
    /// Whether the gap is a newer snapshot that cannot be used, and not a part of the WAL archive.
    var isOfSnapshot: Bool { self == .damagedSnapshot || self == .coldSnapshot }
}

extension BackupCatalog {
    /// What is in cold storage, and the remedy, without a final full stop; nil if nothing is.
    package var coldStorageNotice: String? {
        let snapshots = self.timelines.flatMap(\.coldSnapshots)
        let segments = self.timelines.flatMap { $0.segments.filter { $0.coldStorageClass != nil } }
        let classes = Set(snapshots.compactMap(\.coldStorageClass) + segments.compactMap(\.coldStorageClass))
        guard !classes.isEmpty else { return nil }
        let parts = [
            snapshots.last.map { $0.uri + (snapshots.count > 1 ? " and \(snapshots.count - 1) older" : "") },
            segments.first.map { "WAL, beginning with \($0.path)" },
        ]
        return "backups in cold storage (\(classes.sorted().joined(separator: ", "))) cannot be read: "
            + "\(parts.compactMap(\.self).joined(separator: "; ")). \(ColdStorage.remedy)"
    }
}
