extension SecretDecryption {
    /// Adds keys from the stored host files to a configuration, for as long as they make more values readable.
    /// - Parameters:
    ///   - first: The result of reading the data with the configuration as it is.
    ///   - read: Reads the data again with another configuration.
    ///   - search: Passes each version of the host files to its argument, nearest to the recovery point first, until that
    ///     returns true.
    package static func addingStoredKeys<Contents>(
        to first: Contents, decryption: (Contents) -> SecretDecryption, read: (EncryptionConfiguration) throws -> Contents,
        search: ((HostFiles) -> Bool) -> Void
    ) throws -> Contents {
        // The empty configuration supplies the identity provider, for data from before encryption was enabled.
        var candidates = [EncryptionConfiguration()]
        search { files in
            candidates += files.encryptionConfigurations.sorted { $0.key < $1.key }.compactMap {
                try? EncryptionConfiguration($0.value, path: $0.key)
            }
            return false
        }
        func unreadable(_ result: SecretDecryption) -> Int { result.missing.values.reduce(0) { $0 + $1.count } }
        var best = first
        var tried: Set = [decryption(first).configuration]
        for candidate in candidates {
            let current = decryption(best)
            let merged = current.configuration.adding(current.missing.keys, from: candidate)
            guard tried.insert(merged).inserted else { continue }
            let next = try read(merged)
            if unreadable(decryption(next)) < unreadable(current) { best = next }
        }
        return best
    }
}
