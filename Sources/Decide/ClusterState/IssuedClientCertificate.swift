package import Platform

/// The newest certificate that the controller has issued for one client's key. Only the client can have it renewed.
///
/// A client is known by its key, and not by its name: many clients share a name, and renewing one does not renew the others.
package struct IssuedClientCertificate: Sendable, Hashable {
    /// A digest of the client's public key, so it stays the same across renewals.
    package var id: String
    /// The common name; empty if there is none, or it is not known.
    package var name: String
    package var issuedAt: Timestamp
    package var ends: Timestamp

    package init(id: String, name: String, issuedAt: Timestamp, ends: Timestamp) {
        self.id = id
        self.name = name
        self.issuedAt = issuedAt
        self.ends = ends
    }

    private var lifetime: Duration { self.ends - self.issuedAt }

    /// Whether it has expired, or is in the last sixth of its lifetime.
    package func isDue(at now: Timestamp) -> Bool { self.ends - now < self.lifetime / 6 }

    /// Whether its client has been locked out for a further lifetime, and at least a day, and so is taken to be gone.
    package func isAbandoned(at now: Timestamp) -> Bool { now - self.ends > max(self.lifetime, .seconds(86_400)) }
}
