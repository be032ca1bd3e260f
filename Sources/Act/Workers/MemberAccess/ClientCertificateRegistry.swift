package import ClusterState
package import Platform
package import Resources

/// Remembers the certificates that were given to a cluster's clients, so that their expiry is announced.
package protocol ClientCertificateRegistry: Sendable {
    /// The first to expire comes first.
    func clientCertificates(of cluster: EtcdCluster) async throws(ActionError) -> [IssuedClientCertificate]

    /// Records a certificate in place of an earlier one for the same key. To be called before it is given out.
    /// - Parameter publicKey: PEM.
    func register(_ name: String, publicKey: String, ends: Timestamp, for cluster: EtcdCluster) async throws(ActionError)

    /// Stops counting certificates. They stay valid.
    /// - Throws: If an ID is unknown. Then none is forgotten.
    func forget(_ ids: [String], of cluster: EtcdCluster) async throws(ActionError)
}
