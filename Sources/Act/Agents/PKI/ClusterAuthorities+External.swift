package import ClusterState
package import EtcdWire
internal import Network
package import Platform
package import Resources
internal import Workers

extension ClusterAuthorities: ExternalCredentialsReader {
    package func credentials(
        _ spec: ExternalSpec, of cluster: EtcdCluster
    ) async throws(ActionError) -> (credentials: ClientCredentials, expiry: [String: Timestamp]) {
        var credentials = ClientCredentials(
            certificate: try spec.certFile.map(self.text), key: try spec.keyFile.map(self.text),
            authorities: try spec.caFile.map(self.text))
        var places = (certificate: spec.certFile ?? "", authorities: spec.caFile ?? "")
        if let name = spec.clientSecret?.name {
            let secret = try await self.permittedSecret(name, of: cluster, insteadOf: "spec.external.certFile")
            credentials = try secret.credentials(namesAuthorities: true)
            places = ("tls.crt of \(secret.place)", "ca.crt of \(secret.place)")
        }
        var password: String?
        if let path = spec.passwordFile {
            password = try RootPasswords.read(self.bytes(of: path), from: path)
        } else if let source = spec.passwordSecret {
            let secret = try await self.permittedSecret(source.name, of: cluster, insteadOf: "spec.external.passwordFile")
            password = try RootPasswords.read(secret.bytes(source.key), from: "the key \(source.key) of \(secret.place)")
        }
        credentials.user = password.map { UserLogin(name: spec.user, password: $0, cluster: cluster.metadata.uid) }
        return (credentials, credentials.expiry(certificateAt: places.certificate, authoritiesAt: places.authorities))
    }
}

extension ClientCredentials {
    /// When the certificate and the CAs expire, by the names given. A bundle of CAs lasts as long as its newest.
    package func expiry(certificateAt certificate: String, authoritiesAt authorities: String) -> [String: Timestamp] {
        func ends(_ text: String?) -> [Timestamp] {
            text.flatMap { try? CertificateFacts.read($0, from: "") }?.map(\.ends) ?? []
        }
        let all = [(certificate, ends(self.certificate).min()), (authorities, ends(self.authorities).max())]
        return Dictionary(all.compactMap { name, end in end.map { (name, $0) } }, uniquingKeysWith: min)
    }
}
