package import ClusterState
internal import Network
package import Platform
package import Resources
internal import StateStore
internal import Workers

extension ClusterAuthorities: ClientCertificateRegistry {
    /// Limits the record where a script makes a new key for each run. Those that expire first are kept.
    static let maxClients = 1000

    package func clientCertificates(of cluster: EtcdCluster) async throws(ActionError) -> [IssuedClientCertificate] {
        self.clients(in: try await self.record(of: cluster), of: cluster).map(\.certificate)
    }

    package func register(
        _ name: String, publicKey: String, ends: Timestamp, for cluster: EtcdCluster
    ) async throws(ActionError) {
        let client = AuthorityRecord.Client(
            id: publicKeyID(publicKey), name: String(name.prefix(64)), issuedAt: self.clock.now().seconds, ends: ends.seconds)
        try await self.update(cluster, isForced: true) { (record) throws(CertificateError) in
            let others = self.clients(in: record, of: cluster).filter { $0.id != client.id }
            record.clients = Array(others.prefix(Self.maxClients - 1)) + [client]
        }
    }

    package func forget(_ ids: [String], of cluster: EtcdCluster) async throws(ActionError) {
        try await self.update(cluster, isForced: true) { (record) throws(CertificateError) in
            let clients = self.clients(in: record, of: cluster)
            if let unknown = ids.first(where: { id in !clients.contains { $0.id == id } }) {
                let known = clients.prefix(20).map { "\n  \($0.id)  expires at \($0.certificate.ends)  \($0.name)" }
                throw CertificateError(
                    "\(record.cluster) has no client certificate with the ID \(unknown), and nothing was changed. "
                        + (known.isEmpty ? "It has none." : "The first to expire are:\(known.joined())"))
            }
            record.clients = clients.filter { !ids.contains($0.id) }
        }
    }

    /// The clients that still count, the first to expire first.
    private func clients(in record: AuthorityRecord, of cluster: EtcdCluster) -> [AuthorityRecord.Client] {
        var clients = record.clients ?? []
        // An older record has only the end of its last client certificate. For an adopted CA, that is the CA's own end.
        if record.clients == nil, let ends = record.authorities.filter({ $0.isAdopted != true }).compactMap(\.neededUntil).max()
        {
            let lifetime = (cluster.spec.tls ?? TLSSpec()).certificateLifetime.components.seconds
            clients = [AuthorityRecord.Client(id: "unrecorded", name: "", issuedAt: ends - lifetime, ends: ends)]
        }
        let now = self.clock.now()
        return clients.filter { !$0.certificate.isAbandoned(at: now) }.sorted { ($0.ends, $0.id) < ($1.ends, $1.id) }
    }
}

extension AuthorityRecord.Client {
    fileprivate var certificate: IssuedClientCertificate {
        IssuedClientCertificate(
            id: self.id, name: self.name, issuedAt: Timestamp(seconds: self.issuedAt), ends: Timestamp(seconds: self.ends))
    }
}
