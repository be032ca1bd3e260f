internal import ExternalBackups
internal import Platform
internal import Recovery

extension SecretDecryption {
    /// Checks the current value of every key, in bounded memory. Blocks.
    /// - Parameter path: A restored data directory, a database file or a snapshot.
    init(
        database path: String, disk: any Disk, configuration: EncryptionConfiguration, cancellation: Cancellation? = nil
    ) throws(RecoveryError) {
        var result = Self(configuration: configuration)
        try LiveKeys.forEach(in: path, disk: disk, cancellation: cancellation) { result.add(key: $0, value: $1) }
        self = result
    }
}
