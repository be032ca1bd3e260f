package import Platform

/// Something that happened to a cluster, for people. Kept for an hour.
package struct Event: Sendable, Hashable {
    package enum Kind: String, Sendable, Hashable, CaseIterable {
        case normal = "Normal"
        case warning = "Warning"
    }

    /// The reason of the event that says what a finished restore lost, which commands show.
    package static let recoverySucceeded = "RecoverySucceeded"

    /// The object it is about: `EtcdCluster/orders`.
    package var regarding: String
    /// That object's uid; empty where it was not known.
    package var uid = ""
    package var type: Kind
    /// CamelCase, from the list in the manual.
    package var reason: String
    package var message: String
    package var firstSeen: Timestamp
    package var lastSeen: Timestamp
    package var count: Int

    package init(regarding: String, type: Kind, reason: String, message: String, time: Timestamp) {
        self.regarding = regarding
        self.type = type
        self.reason = reason
        self.message = message
        self.firstSeen = time
        self.lastSeen = time
        self.count = 1
    }
}
