package import Platform
package import Resources

/// The controller's own finalizer. It holds a deleted cluster or machine until its members are stopped.
package let membersFinalizer = "quorate.dev/members"

/// Where relative paths of a spec start.
package let baseDirectoryAnnotation = "quorate.dev/base-directory"

/// The id of the certificate authority that a person wants replaced. Unlike the annotations of the controller's own, it is for
/// people to write.
package let rotateAuthorityAnnotation = RequestAnnotation.rotateAuthority

/// What a cluster's directories are named where the spec names none: its own name, unless this says otherwise.
package let directoryNameAnnotation = "quorate.dev/directory-name"

/// When this controller took the cluster over from one that was lost: see ``ClusterRecord/term``.
package let termAnnotation = "quorate.dev/term"

/// After a cluster's name, the name of the Secret with its CAs and former root passwords.
package let keysSecretSuffix = "-quorate-keys"

/// An authority whose key is lost, from the annotation `quorate.dev/lost-authority` of its cluster. Clients that know it alone
/// must get to know the next one before members change over to that.
package struct LostAuthority: Sendable, Hashable {
    static let annotation = "quorate.dev/lost-authority"

    package var id: String
    /// When members change over in any case, since their certificates end soon after.
    package var changesAt: Timestamp

    package init(id: String, changesAt: Timestamp) {
        self.id = id
        self.changesAt = changesAt
    }

    /// Nil where none is lost.
    package init?(_ cluster: EtcdCluster) {
        let parts = cluster.metadata.annotations[Self.annotation]?.split(separator: " ") ?? []
        guard parts.count == 2, let time = Timestamp(rfc3339: String(parts[1])) else { return nil }
        self.init(id: String(parts[0]), changesAt: time)
    }

    package func mark(_ cluster: inout EtcdCluster) {
        cluster.metadata.annotations[Self.annotation] = "\(self.id) \(self.changesAt)"
    }
}
