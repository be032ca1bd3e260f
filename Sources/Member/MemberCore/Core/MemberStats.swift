package import EtcdWire
package import Platform
package import Store

/// The values that the member's thread contributes to `/metrics`.
package struct MemberStats: Sendable {
    package var level = MemberLevel.v35
    package var memberID: UInt64 = 0
    package var leader: UInt64 = 0
    package var isLearner = false
    /// The cluster's members, and those that were removed.
    package var members: [UInt64] = []
    package var removedMembers: [UInt64] = []
    /// By etcd's names, whether they are on.
    package var features: [(name: String, isOn: Bool)] = []
    package var clusterVersion: String?
    package var quotaBytes: Int64 = 0
    /// Entries committed and applied.
    package var committed: UInt64 = 0
    package var applied: UInt64 = 0
    /// Proposals that wait for their answer.
    package var pending = 0
    package var counts = MemberCounts()

    package var store = StoreCounts()
    package var revision: Int64 = 0
    package var compactRevision: Int64 = 0
    package var databaseBytes: Int64 = 0
    package var databaseBytesInUse: Int64 = 0
    package var watchStreams = 0
    package var watches = 0
    package var slowWatches = 0
    package var waitingWatches = 0
    /// Alarms that are raised, by type.
    package var alarms: [AlarmMember] = []

    package var health = HealthProbes()
}

/// What a member has counted since it was started.
package struct MemberCounts: Sendable, Hashable {
    /// How often someone came to lead, as this member saw it.
    package var leaderChanges: UInt64 = 0
    /// Proposals that were refused, or whose time was over.
    package var failedProposals: UInt64 = 0
    /// Reads whose time was over before the cluster had said how far it is.
    package var failedReads: UInt64 = 0
    /// Entries that took more than 100 ms to apply, as long as etcd allows; counted where the core has a clock.
    package var slowApplies: UInt64 = 0
    package var ranges: UInt64 = 0
    /// Leases whose time was over.
    package var expiredLeases: UInt64 = 0
}
