internal import FoundationEssentials
internal import Resources
internal import Runtimes

/// A cluster's certificate authorities as they lie in the controller's store, under `/quorate.dev/authorities/NAMESPACE/NAME`.
/// The API does not serve them.
package struct AuthorityRecord: StoredObject {
    package static let keyPrefix = ObjectKey.prefix(plural: "authorities")

    package struct Entry: Codable, Sendable {
        /// PEM.
        package var certificate: String
        /// Encrypted; empty where it is lost.
        package var key: [UInt8]
        /// Seconds since 1970; nil while members only learn to trust it.
        package var signsSince: Int64?
        /// When the last certificate ends that it issued to a client.
        package var neededUntil: Int64?
        /// Whether it came with a cluster that was adopted; nil for those that the controller made.
        package var isAdopted: Bool?

        package init(
            certificate: String, key: [UInt8], signsSince: Int64? = nil, neededUntil: Int64? = nil, isAdopted: Bool? = nil
        ) {
            self.certificate = certificate
            self.key = key
            self.signsSince = signsSince
            self.neededUntil = neededUntil
            self.isAdopted = isAdopted
        }
    }

    /// The newest certificate for one client's key. Times are seconds since 1970.
    package struct Client: Codable, Sendable {
        package var id: String
        package var name: String
        package var issuedAt: Int64
        package var ends: Int64

        package init(id: String, name: String, issuedAt: Int64, ends: Int64) {
            self.id = id
            self.name = name
            self.issuedAt = issuedAt
            self.ends = ends
        }
    }

    struct Contents: Codable {
        var cluster: String
        var authorities: [Entry]
        var passwords: [[UInt8]]?
        var identity: [UInt8]?
        var earlierTerm: Int64?
        var clients: [Client]?
    }

    /// `default/orders`
    package var cluster: String
    /// Oldest first.
    package var authorities: [Entry] = []
    /// Of etcd's user root, newest first; encrypted.
    package var passwords: [[UInt8]] = []
    /// What the controller shows members while the key of their authority is lost: a certificate and its key, encrypted.
    package var identity: [UInt8]?
    /// Of the machines' authority, where it was taken over: see ``AgentIssuer/earlierTerm()``.
    package var earlierTerm: Int64?
    /// Nil until a client certificate is issued by a version that records them.
    package var clients: [Client]?
    package var modRevision: Int64 = 0

    package var storeKey: String { Self.keyPrefix + self.cluster }

    /// Whether certificates are still by an authority whose key is lost.
    package var isKeyLost: Bool { self.authorities.last { $0.signsSince != nil }?.key.isEmpty == true }

    package init(cluster: String) {
        self.cluster = cluster
    }

    package init(stored value: [UInt8], modRevision: Int64) throws {
        let contents = try JSONDecoder().decode(Contents.self, from: Data(value))
        self.cluster = contents.cluster
        self.authorities = contents.authorities
        self.modRevision = modRevision
        self.passwords = contents.passwords ?? []
        self.identity = contents.identity
        self.earlierTerm = contents.earlierTerm
        self.clients = contents.clients
    }

    private var contents: Contents {
        Contents(
            cluster: self.cluster, authorities: self.authorities, passwords: self.passwords.isEmpty ? nil : self.passwords,
            identity: self.isKeyLost ? self.identity : nil, earlierTerm: self.earlierTerm, clients: self.clients)
    }

    package func storedBytes() -> [UInt8] { sortedJSON(self.contents) }
}
