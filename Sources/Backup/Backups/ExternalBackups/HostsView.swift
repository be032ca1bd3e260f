/// What one host has found out about all hosts of its cluster, from the ``StoreRecord``. The texts are for people.
package struct HostsView: Sendable, Hashable {
    /// Empty for a host whose cluster is not the store's.
    package internal(set) var otherHosts: [OtherHost] = []
    /// The hosts that have not joined the restore of the current cluster, as far as this one can tell.
    package internal(set) var missedRestores: [MissedRestore] = []
    /// Says that a restore is half done, and how to continue it.
    package internal(set) var incompleteRestore: String?
    /// Says that two clusters serve, and which hosts to stop. Each of them was seen with a quorum.
    package internal(set) var secondCluster: String?
    /// Says that this host's cluster serves although a restore has replaced it, and which hosts to stop.
    package internal(set) var replacedCluster: String?
    /// For a host whose cluster is not the store's: whether the store's cluster may still serve.
    package internal(set) var mayCurrentClusterServe = false
}

/// What a host whose cluster is not the store's has seen of the writer. Times are uptimes.
struct WriterSighting: Sendable {
    private var renewals: UInt64
    private var changedAt: Duration
    private var hasChanged = false

    init(_ lease: WriterLease, after last: WriterSighting?, at uptime: Duration) {
        self.renewals = lease.renewals
        self.changedAt = uptime
        guard let last else { return }
        self.hasChanged = last.hasChanged || last.renewals != lease.renewals
        if last.renewals == lease.renewals { self.changedAt = last.changedAt }
    }

    /// Whether the writer is at work, and sees a quorum; nil until it has had the time to renew its lease.
    func serves(under lease: WriterLease, at uptime: Duration) -> Bool? {
        guard uptime - self.changedAt < WriterElection.leaseDuration else { return false }
        return self.hasChanged && !lease.isReleased ? lease.access == .quorum : nil
    }
}
