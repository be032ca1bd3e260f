package import ClusterState
internal import Network
package import Resources
package import StateStore

/// A copy of a cluster's CAs and former root passwords that outlives the controller's store, with its secrets in plaintext.
package protocol KeysBackup: Sendable {
    /// Nil if there is no copy.
    func read(of cluster: EtcdCluster) async throws(ActionError) -> AuthorityRecord?
    func write(_ record: AuthorityRecord, of cluster: EtcdCluster) async throws(ActionError)
    func delete(of cluster: EtcdCluster) async throws(ActionError)
}

extension AuthorityRecord {
    /// The record with each of its secrets encrypted or decrypted.
    func mappingSecrets(_ change: ([UInt8]) throws(CertificateError) -> [UInt8]) throws(CertificateError) -> AuthorityRecord {
        var record = self
        for index in record.authorities.indices where !record.authorities[index].key.isEmpty {
            record.authorities[index].key = try change(record.authorities[index].key)
        }
        record.passwords = try self.passwords.map(change)
        record.identity = try self.identity.map(change)
        return record
    }
}
