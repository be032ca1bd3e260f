package import Platform

/// The backups of a lost or deleted cluster that has the name or the namespace of a new one, and that no cluster accounts for.
///
/// For example, `shop/orders` is lost, and its manifest is applied without `-n shop`. `default/orders` has no backups of its own,
/// so `bootstrap.mode: Auto` would start it empty beside the data that the user expects.
package struct OrphanedBackups: Sendable, Hashable {
    /// The path or URI of their store.
    package var store: String
    /// `shop/orders`
    package var cluster: String
    /// The uid of the cluster that has the newest snapshot, and when that was taken.
    package var uid: String
    package var takenAt: Timestamp
    /// That snapshot's timeline, if the store has other clusters' backups too, so that a restore must choose.
    package var timeline: String?
    /// That snapshot's ``RestoreHistory``, which shows whether the new cluster's `spec.bootstrap.restore` is left over from that
    /// cluster. Empty for a deleted clone of a cluster that still exists, because the next clone is meant to start afresh.
    package var completedRestores: [String] = []

    package init(store: String, cluster: String, uid: String, takenAt: Timestamp, timeline: String? = nil) {
        self.store = store
        self.cluster = cluster
        self.uid = uid
        self.takenAt = takenAt
        self.timeline = timeline
    }
}

/// The state of a new cluster's search for ``OrphanedBackups``.
package enum OrphanSearch: Sendable, Hashable {
    case pending
    /// A store did not respond, with this error.
    case failed(String)
    /// Newest first.
    case finished([OrphanedBackups])
}
