internal import ClusterState
internal import Resources

extension ClusterAuthorities {
    /// How many passwords are kept: data that is restored may have an old one.
    private static let maxPasswords = 16

    func rootPasswords(of cluster: EtcdCluster) async throws(ActionError) -> RootPasswords {
        let kept = try await self.keptPasswords(of: cluster)
        do throws(ActionError) {
            return RootPasswords(wanted: .success(try await self.wantedPassword(of: cluster)), kept: kept)
        } catch {
            return RootPasswords(wanted: .failure(error), kept: kept)
        }
    }

    func keepRootPassword(of cluster: EtcdCluster) async throws(ActionError) -> String {
        let wanted = try await self.wantedPassword(of: cluster)
        let kept = try await self.keptPasswords(of: cluster)
        if kept.first != wanted {
            let all = [wanted] + kept.filter { $0 != wanted }
            try await self.keep(Array(all.prefix(Self.maxPasswords)), of: cluster)
        }
        return wanted
    }

    private func wantedPassword(of cluster: EtcdCluster) async throws(ActionError) -> String {
        guard let auth = cluster.spec.auth else {
            throw ActionError(action: "Password", reason: .noPassword, message: "the cluster has no spec.auth")
        }
        if let place = auth.rootPasswordSecret {
            let secret = try await self.secret(place.name, of: cluster, insteadOf: "spec.auth.rootPasswordFile")
            return try RootPasswords.read(secret.bytes(place.key), from: "\(auth.place) in \(cluster.metadata.namespace)")
        }
        let path = ClusterPaths(cluster).rootPasswordFile(auth) ?? ""
        return try RootPasswords.read(self.bytes(of: path), from: path)
    }
}
