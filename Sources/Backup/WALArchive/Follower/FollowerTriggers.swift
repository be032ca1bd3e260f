internal import Backups

/// A change of any of these gives a ``LogArchiveFollower``'s uploader work.
struct UploadTrigger: Equatable {
    var location: ArchiveLocation?
    var segment: String?
    var isSent: Bool
    var mayWait: Bool
}

/// A change of any of these gives its housekeeping work.
struct HousekeepingTrigger: Equatable {
    var location: ArchiveLocation
    var closed: ArchivedSegment?
    var kept: KeptSnapshots?
    var lostSegment: UInt64?
    var newestKeyList: String?
}
