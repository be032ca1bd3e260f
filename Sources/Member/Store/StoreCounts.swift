/// What a store has done since it was opened: for people to look at, and for nothing that it decides.
package struct StoreCounts: Sendable, Hashable {
    /// Keys put, and calls to delete: those within transactions and of leases that ended among them.
    package internal(set) var puts: UInt64 = 0
    package internal(set) var deletions: UInt64 = 0
    /// Transactions with more than one operation.
    package internal(set) var txns: UInt64 = 0
    /// Bytes of the keys and values put.
    package internal(set) var putBytes: UInt64 = 0
    /// Events that were handed out to watches.
    package internal(set) var events: UInt64 = 0
    package internal(set) var leasesGranted: UInt64 = 0
    package internal(set) var leasesRevoked: UInt64 = 0
    package internal(set) var leasesRenewed: UInt64 = 0
    /// Rows that compactions removed.
    package internal(set) var rowsCompacted: UInt64 = 0
    /// Rows that were read for watches that were behind.
    package internal(set) var historyRows: UInt64 = 0
    /// Rows that were read to build the index when it was opened.
    package internal(set) var loadedRows: UInt64 = 0
    /// Not since it was opened, but as it is: keys that are there.
    package internal(set) var keys: Int64 = 0

    package init() {}
}
