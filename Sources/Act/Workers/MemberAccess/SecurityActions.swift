internal import ClusterState
internal import EtcdWire
package import Platform
package import Resources
package import Runtimes

/// Issues members' certificates, and manages etcd's user root.
package struct SecurityActions: Sendable {
    let members: MemberClient
    let authorities: any CertificateAuthorities
    let clock: any WallClock

    /// etcd's name for the user, and for the role, that may do everything.
    static let root = "root"

    package init(members: MemberClient, authorities: any CertificateAuthorities, clock: any WallClock) {
        self.members = members
        self.authorities = authorities
        self.clock = clock
    }

    package func issueCertificates(
        to members: [String], of cluster: EtcdCluster, ends: Timestamp, in runtime: any Runtime
    ) async throws {
        let place = ClusterPaths(cluster).cluster
        let processes = try await runtime.members(of: place)
        for member in members {
            let own = processes.first { $0.place.name == member }?.place.address ?? place.host
            let hosts = [own, "localhost"] + runtime.clientNames(of: member, of: place)
            let certificates = try await self.authorities.issue(to: member, hosts: hosts, of: cluster, ends: ends)
            try await runtime.secure(member, of: place, with: certificates)
        }
    }

    package func changeRootPassword(of cluster: EtcdCluster, _ via: [String]) async throws {
        // Kept first: whatever happens next, root has a password that is known.
        let password = try await self.authorities.keepRootPassword(of: cluster)
        try await self.members.connect(via).changeUsers(.changePassword(of: Self.root, to: password))
        try await self.logIn(as: UserLogin(root: password, of: cluster), at: via)
    }

    /// Comes as somebody from now on, once each member lets them in: one that has refused the password just before is asked
    /// again a second later.
    private func logIn(as user: UserLogin, at endpoints: [String]) async throws {
        self.members.credentials.logIn(as: user, at: endpoints)
        for endpoint in endpoints {
            let end = self.clock.uptime() + .seconds(3)
            while true {
                do throws(EtcdError) {
                    _ = try await self.members.connect([endpoint]).range(RangeRequest(key: [0], serializable: true))
                    break
                } catch {
                    // Whoever does not answer has refused nothing.
                    guard error.needsUser else { break }
                    guard self.clock.uptime() < end else { throw error }
                }
                try await self.clock.sleep(for: .milliseconds(200))
            }
        }
    }

    /// Each step may be the last one before a crash: until the one that enables authentication nobody is asked for a user, and
    /// then root has the password that is kept.
    package func enableAuthentication(of cluster: EtcdCluster, _ via: [String]) async throws {
        let password = try await self.authorities.keepRootPassword(of: cluster)
        let connection = self.members.connect(via)
        // etcd tells nobody whether a password is right while authentication is not enabled. So root is made anew: one that was
        // there may have been made to have none.
        try await ignoring(.userNotFound) { try await connection.changeUsers(.deleteUser(Self.root)) }
        try await connection.changeUsers(.addUser(Self.root, password: password))
        try await ignoring(.roleAlreadyExists) { try await connection.changeUsers(.addRole(Self.root)) }
        try await connection.changeUsers(.grantRole(Self.root, to: Self.root))
        try await connection.changeUsers(.enableAuthentication)
        // Logs in, and says so if that does not work.
        _ = try await connection.range(RangeRequest(key: [0]))
    }
}
