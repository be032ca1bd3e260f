internal import Backups
internal import KubernetesStorage
internal import Platform
internal import Recovery

/// The Kubernetes objects in a restored database: how many there are, and whether they decrypt.
struct RestoredObjects: Sendable {
    /// The API server's `--etcd-prefix`.
    let prefix: String
    let decryption: SecretDecryption
    let counts: [APIResource: Int]

    /// More than an API server can serve. It bounds the memory for data that is not from one.
    private static let maxResources = 20_000

    /// Blocks.
    init(
        in dataDirectory: String, prefix: String, configuration: EncryptionConfiguration, cancellation: Cancellation
    ) throws(RecoveryError) {
        var decryption = SecretDecryption(configuration: configuration)
        var counts: [APIResource: Int] = [:]
        let roots = [absolutePath(prefix, from: "/") + "/"]
        try LiveKeys.forEach(in: dataDirectory, disk: RealDisk(), cancellation: cancellation) { key, value in
            decryption.add(key: key, value: value)
            guard let resource = StorageKey(key, roots: roots)?.resource else { return }
            if counts.count < Self.maxResources || counts[resource] != nil { counts[resource, default: 0] += 1 }
        }
        self.prefix = prefix
        self.decryption = decryption
        self.counts = counts
    }
}
