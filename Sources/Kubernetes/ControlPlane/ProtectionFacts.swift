package import Backups
package import Codecs
package import Platform
package import Resources

/// What the user has given to `quorate protect`, with the files already read: a pipe can be read only once.
package struct ProtectionRequest: Sendable {
    /// The name, the access to etcd and the store, for a host that has no spec yet.
    package var cluster: EtcdCluster
    package var recipients: [String] = []
    package var identities: [IdentityFile] = []
    /// The contents of the bucket's credentials file and CA file.
    package var credentials: [UInt8]?
    package var authority: [UInt8]?
    package var usesInstanceProfile = false
    /// Where the service is to serve its metrics; nil to leave that as it is.
    package var metricsAddress: HostAndPort?
    /// The value for `spec.backup.supersedes`.
    package var supersedes: String?
    /// The command line after the program's name, for a refusal that prints the command to run instead.
    package var arguments = ["protect"]

    package init(cluster: EtcdCluster) { self.cluster = cluster }
}

/// The age identities of one file.
package struct IdentityFile: Sendable {
    package let identities: [AgeIdentity]
    /// Nil for a pipe, which is how an identity is given that must not be stored on the host.
    let contents: [UInt8]?

    package init(_ identities: [AgeIdentity], contents: [UInt8]?) {
        self.identities = identities
        self.contents = contents
    }

    var recipients: [String] { self.identities.map(\.recipient.description) }
}

/// What `quorate protect` has found on this host and in its etcd cluster.
package struct ProtectionHost: Sendable {
    /// A spec file in ``ProtectionService/directory``, and the cluster in it.
    package struct Spec: Sendable {
        package var path: String
        package var text: String
        package var cluster: EtcdCluster

        package init(path: String, text: String, cluster: EtcdCluster) {
            self.path = path
            self.text = text
            self.cluster = cluster
        }
    }

    package var name: String
    package var time: Timestamp
    package var fingerprint: ClusterFingerprint
    package var distribution: String?
    /// The paths that the distribution's control plane cannot be rebuilt without.
    package var hostFiles: [String] = []
    package var spec: Spec?
    /// The service's other clusters.
    package var otherClusters: [EtcdCluster] = []
    package var encryption: EncryptionAtRest?

    package init(name: String, time: Timestamp, fingerprint: ClusterFingerprint) {
        self.name = name
        self.time = time
        self.fingerprint = fingerprint
    }
}

/// What `quorate protect` has found in the backup store.
package struct ProtectionStore: Sendable {
    /// The stored policy, as far as this host can trust it.
    package enum Policy: Sendable {
        case absent, notAuthenticated
        /// This host's spec with the policy's values.
        case inherited(EtcdClusterSpec)
    }

    package var record = StoreRecord()
    package var policy = Policy.absent
    package var hasHostFiles = false
    /// The newest ones; nil unless this host can decrypt them.
    package var hostFiles: HostFiles?

    package init() {}
}
