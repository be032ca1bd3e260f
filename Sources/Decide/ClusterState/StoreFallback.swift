/// What a restore does if the cluster's first backup store does not respond: it is built from the members' data, the spool and
/// the warm replica, or refused at once.
package struct StoreFallback: Sendable, Hashable {
    /// Why the restore cannot do without the store, as the end of a sentence; nil if it can.
    package var obstacle: String?
    /// The last entry and the highest revision of the replaced cluster that the store is taken to have.
    package var lastEntry: UInt64 = 0
    package var revision: Int64 = 0
    /// The remedy for data that ends before those; nil if a plan shows that loss, so that it is no reason to refuse.
    package var lossRemedy: String?
    /// False if the controller has no listing of the store, so that the query's `snapshots` say nothing.
    package var isListed = true
    /// Why the store cannot be listed although it responds. It is then left out without another request.
    package var listingFailure: String?

    package init() {}
}

/// The backup store that a restore was built without.
package struct SkippedStore: Sendable, Hashable {
    package var cause: String
    /// The last entry of the restored data that is known to have been committed. The store is compared with it later.
    package var lastEntry: UInt64

    package init(cause: String, lastEntry: UInt64) {
        self.cause = cause
        self.lastEntry = lastEntry
    }
}
