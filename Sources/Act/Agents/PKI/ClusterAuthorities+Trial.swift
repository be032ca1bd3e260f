package import ClusterState
package import EtcdWire
package import Resources
internal import Runtimes
internal import Workers

extension ClusterAuthorities: TrialCertificateIssuer {
    package func trialPeerCredentials(
        for cluster: EtcdCluster, hosts: [String]
    ) async throws(ActionError) -> ClientCredentials? {
        guard let adopted = ClusterPaths(cluster).adopted, let authority = try await self.authority(of: adopted, for: cluster)
        else { return nil }
        return try self.credentials(by: authority, name: MemberSecurity.peerName, hosts: hosts)
    }
}
