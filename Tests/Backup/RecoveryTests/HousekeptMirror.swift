import Backups
import Platform

@testable import WALArchive

/// The uploader and the housekeeper of one store, called in turn. A controller runs them on separate threads.
final class HousekeptMirror {
    let uploader: ArchiveMirror
    private let makeHousekeeper: () -> ArchiveHousekeeper
    private var housekeeper: ArchiveHousekeeper

    init(
        spool: String, files: PiecedFiles, cluster: String, disk: any Disk,
        settings: ArchiveMirror.Settings = ArchiveMirror.Settings()
    ) {
        let store = ArchiveHousekeeper.Mirror(spool: ArchiveRoot(spool, disk: disk), files: files, settings: settings)
        self.uploader = ArchiveMirror(spool: spool, files: files, cluster: cluster, disk: disk, settings: settings)
        self.makeHousekeeper = { ArchiveHousekeeper(store, cluster: cluster, disk: disk) }
        self.housekeeper = self.makeHousekeeper()
    }

    var loss: ArchiveHousekeeper.Loss? { self.housekeeper.findings?.loss }

    func takeNews() -> [String] { self.uploader.takeNews() + self.housekeeper.takeNews() }

    func prepare(_ clusterID: UInt64, now: Timestamp) throws(ArchiveError) -> String? {
        self.housekeeper = self.makeHousekeeper()
        return try self.uploader.prepare(clusterID, now: now)
    }

    /// Uploads what is due, and then does the periodic check of the store if that is due.
    func send(_ spooled: Spooled, isLast: Bool = false, now: Timestamp) throws(ArchiveError) -> ArchiveMirror.Sent? {
        defer { _ = self.uploader.takeUploaded() }
        guard var sent = try self.uploader.upload(spooled, isLast: isLast, now: now), let end = self.uploader.end else {
            return nil
        }
        // The entries have arrived, and the next call checks again.
        try? self.housekeeper.check(end, kept: self.housekeeper.retained, now: now)
        if let start = self.housekeeper.findings?.start, start.index > sent.base.index { sent.base = start }
        return sent
    }

    /// Removes from the store what no kept snapshot needs.
    func retain(_ kept: KeptSnapshots) throws(ArchiveError) {
        guard let end = self.uploader.end else { return }
        try self.housekeeper.retain(kept, end)
    }
}
