/// Which moment a restore brings back.
package enum RestoreTarget: Sendable, Hashable {
    /// Everything in the sources, with entries that may not have been committed: a client may have got a response to them.
    /// While a cluster has its quorum, the only source is a snapshot.
    case latest
    /// Everything before the first transaction after this revision.
    case revision(Int64)
    /// The last transaction that is proven to have been at this time or before; never one after.
    case time(Timestamp)
    /// Everything before the transaction that deleted this key last. ``KeyText/bytes(_:)`` makes the key of the text.
    case beforeDelete(String)
}

extension RestoreTarget: CustomStringConvertible {
    package var description: String {
        switch self {
        case .latest: "latest"
        case .revision(let revision): "revision \(revision)"
        case .time(let time): "time \(time.rfc3339)"
        case .beforeDelete(let key): "before the last deletion of \(key)"
        }
    }
}
