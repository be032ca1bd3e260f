// A member's configuration is part of this module's API.
package import Platform

extension MemberConfiguration {
    /// Whether a member without data can begin or join a cluster by these settings. One that has data knows its cluster from
    /// there, and may have another name by now.
    ///
    /// - Throws: ``MemberError`` of code `configuration`.
    package func checkInitialCluster() throws(MemberError) {
        guard self.initialCluster.contains(where: { $0.name == self.name }) else {
            let names = self.initialCluster.map(\.name)
            let near = nearestName(self.name, in: names).map { "did you mean --name \($0)?" } ?? "see --name"
            throw MemberError(.configuration, "--initial-cluster: has no member named \(self.name); \(near)")
        }
        var owners: [String: String] = [:]
        for member in self.initialCluster {
            for url in member.peerURLs {
                guard let other = owners.updateValue(member.name, forKey: url) else { continue }
                let who = other == member.name ? "\(other) twice" : "both \(other) and \(member.name)"
                throw MemberError(
                    .configuration, "--initial-cluster: has \(url) for \(who); each member has peer URLs of its own")
            }
        }
    }
}
