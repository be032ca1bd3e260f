internal import Backups
internal import Platform

/// Tracks a pause of archiving for lack of spool space, from the first round that is skipped until the archive has caught up.
struct SpoolPause: Sendable {
    /// How long a pause lasts before it is reported. While uploads succeed, it ends with the next one.
    private static let reportingThreshold: Duration = .seconds(5)
    /// Pauses with less time between them count as one, so that a spool that hovers at its limit causes only one snapshot.
    private static let separation: Duration = .seconds(600)

    private var current: (cause: String, since: Timestamp)?
    /// When the last pause that was reported began, and when it was last seen.
    private var reported: (since: Timestamp, until: Timestamp)?

    /// The last time mark of a spool that was already full when this controller started.
    var archivedUntil: Timestamp?

    var isActive: Bool { self.current != nil }
    var cause: String? { self.current?.cause }

    /// Begins a pause, or continues it.
    mutating func extend(because cause: String, at now: Timestamp) {
        let since = self.current?.since ?? now
        self.current = (cause, since)
        guard now - since >= Self.reportingThreshold else { return }
        let earlier = self.reported.flatMap { since - $0.until < Self.separation ? $0.since : nil }
        self.reported = (earlier ?? since, now)
    }

    mutating func end() { (self.current, self.archivedUntil) = (nil, nil) }

    /// - Parameter uploadFailure: Why the last upload failed; nil if it succeeded.
    func add(to observation: inout ArchiveObservation, uploadFailure: String?) {
        observation.pausedAt = self.reported?.since
        guard let current, let reported, reported.until >= current.since else { return }
        let remedy =
            uploadFailure.map { "It resumes when an upload completes. The last failure was: \($0)" }
            ?? "It resumes when the spool has been uploaded, or its volume has more free space"
        let since = min(current.since, self.archivedUntil ?? current.since)
        observation.isSpoolFull = true
        observation.failure =
            "The WAL archive has a gap since \(since), when archiving was paused: \(current.cause). \(remedy)"
    }
}
