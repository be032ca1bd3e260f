public import Platform
public import Resources

/// The controller's own finalizer. It holds a deleted cluster or machine until its members are stopped.
public let membersFinalizer = "quorate.dev/members"

/// Where relative paths of a spec start.
public let baseDirectoryAnnotation = "quorate.dev/base-directory"

/// The id of the certificate authority that a person wants replaced. Unlike the annotations of the controller's own, it is for
/// people to write.
public let rotateAuthorityAnnotation = RequestAnnotation.rotateAuthority

/// What a cluster's directories are named where the spec names none: its own name, unless this says otherwise.
public let directoryNameAnnotation = "quorate.dev/directory-name"

/// When this controller took the cluster over from one that was lost: see ``ClusterRecord/term``.
public let termAnnotation = "quorate.dev/term"

/// After a cluster's name, the name of the Secret with its CAs and former root passwords.
public let keysSecretSuffix = "-quorate-keys"

/// An authority whose key is lost, from the annotation `quorate.dev/lost-authority` of its cluster. Clients that know it alone
/// must get to know the next one before members change over to that.
public struct LostAuthority: Sendable, Hashable {
    static let annotation = "quorate.dev/lost-authority"

    public var id: String
    /// When members change over in any case, since their certificates end soon after.
    public var changesAt: Timestamp

    public init(id: String, changesAt: Timestamp) {
        self.id = id
        self.changesAt = changesAt
    }

    /// Nil where none is lost.
    public init?(_ cluster: EtcdCluster) {
        let parts = cluster.metadata.annotations[Self.annotation]?.split(separator: " ") ?? []
        guard parts.count == 2, let time = Timestamp(rfc3339: String(parts[1])) else { return nil }
        self.init(id: String(parts[0]), changesAt: time)
    }

    public func mark(_ cluster: inout EtcdCluster) {
        cluster.metadata.annotations[Self.annotation] = "\(self.id) \(self.changesAt)"
    }
}
