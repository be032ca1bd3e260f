package import StateStore

// The key file may be lost together with the controller's memory. Then nothing can be issued by the old authority. Its members
// still run with certificates by it, and one of those is on this machine: with that one the controller calls them until they
// trust a new authority too.

extension AuthorityRecord {
    /// The authority that can issue: the one that signs, or the one that is to follow it if its key is lost.
    var issuerIndex: Int? {
        self.isKeyLost
            ? self.authorities.lastIndex { !$0.key.isEmpty } : self.authorities.lastIndex { $0.signsSince != nil }
    }

    /// The record without what the lost key file had encrypted.
    /// - Parameter identity: What the controller shows meanwhile, encrypted anew.
    package func withoutKeys(identity: [UInt8]) -> AuthorityRecord {
        var record = AuthorityRecord(cluster: self.cluster)
        record.authorities = self.authorities.filter { $0.signsSince != nil }
        for index in record.authorities.indices { record.authorities[index].key = [] }
        record.identity = identity
        record.clients = self.clients
        return record
    }
}
