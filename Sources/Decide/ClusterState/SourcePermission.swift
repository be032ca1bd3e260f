/// What a cluster reads backups for that may be another namespace's.
package enum SourceUse: Sendable {
    case standby, restore
    /// To tell the cluster's namespace that the backups exist. See ``OrphanedBackups``.
    case search
}

/// Why a cluster may not read a source now.
package struct SourceRefusal: Sendable, Hashable {
    /// A sentence without its full stop.
    package var message: String
    /// The source's timelines, if its owner has removed the namespace from `sharedWith`. Only a replica of one of these is
    /// deleted. Any other may be the last copy of its data.
    package var revokedTimelines: [String]
    /// Whether the permission could not be checked, so that the cluster may have it.
    package var isCheckFailure: Bool

    package init(_ message: String, revokedTimelines: [String] = [], isCheckFailure: Bool = false) {
        self.isCheckFailure = isCheckFailure
        self.message = message
        self.revokedTimelines = revokedTimelines
    }
}
