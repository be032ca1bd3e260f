internal import Backups
internal import Platform

/// Decides from the results of the ``ArchiveSender`` whether the spool may be written, and what to do with it. Pure.
struct UploadState {
    enum Phase {
        /// The archiver waits until the spool continues what the store has. This is the first phase, and follows a conflict.
        case preparing
        /// The archiver runs and the spool is uploaded. A host that has a spool gets here even if the store does not respond.
        case uploading
    }

    /// What to do with the spool after an upload.
    enum Action: Equatable {
        /// The store has these entries.
        case prune(ArchiveLocation, through: UInt64)
        /// The store has something that the spool lacks.
        case closeArchiver
    }

    private(set) var phase = Phase.preparing
    /// How far the archive has come in the store; nil while that is not known.
    private(set) var stored: ArchiveEnd?
    /// The lag and the failures that the status shows.
    var status: SentArchiveState
    private(set) var lostSegment: UInt64?

    init(store: String, spool: String) {
        self.status = SentArchiveState(bucket: store, spool: spool)
    }

    mutating func restart() {
        self.phase = .preparing
        self.stored = nil
    }

    /// - Parameter result: What was done to the spool; nil if nothing was.
    /// - Returns: Whether the spool was changed.
    mutating func prepared(_ result: Result<String?, ArchiveError>, hasSpool: Bool, at now: Timestamp) -> Bool {
        switch result {
        case .success(let change):
            self.phase = .uploading
            if change != nil { self.status.noteStoreChange() }
            return change != nil
        case .failure(let error):
            self.status.receive(error, at: now)
            if hasSpool { self.phase = .uploading }
            return false
        }
    }

    /// - Parameter isDamaged: Whether verification found a segment damaged in the store. Uploading it whole repairs it.
    mutating func uploaded(
        _ result: Result<ArchiveSender.Delivery, ArchiveError>, at now: Timestamp, isDamaged: (String, ArchiveLocation) -> Bool
    ) -> Action? {
        switch result {
        case .success(let delivery):
            self.status.receive(delivery, at: now)
            if let end = delivery.end, let closed = end.closed, closed != self.stored?.closed,
                isDamaged(closed.name, end.location)
            {
                self.status.noteStoreChange()
            }
            self.stored = delivery.end
            return delivery.safe.map { .prune($0.0, through: $0.through) }
        case .failure(let error):
            self.status.receive(error, at: now)
            if error.isRefused { self.stored = nil }
            guard error.isConflict else { return nil }
            self.restart()
            return .closeArchiver
        }
    }

    mutating func readBack(_ result: Result<ArchiveReadBack.Findings, ArchiveError>, at now: Timestamp) {
        self.status.receive(readBack: result, at: now)
        guard case .success(let findings) = result else { return }
        self.lostSegment = findings.lostSegment ?? self.lostSegment
        if findings.isTailInDoubt { self.stored = nil }
    }

    /// Returns ``ArchiveReadBack/Findings/lostSegment`` once.
    mutating func takeLostSegment() -> UInt64? { self.lostSegment.take() }

    /// Whether the store is known to have every entry up to this end of the spool.
    func hasUploaded(_ end: Spooled) -> Bool {
        self.stored?.location == end.location && self.stored?.index ?? 0 >= end.position.index
    }
}
