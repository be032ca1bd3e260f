internal import Backups
internal import ClusterState
internal import EtcdWire
internal import Platform
internal import Resources
internal import Synchronization
internal import Workers

/// When the users of an external cluster are read. Every request for them becomes a Raft entry, so an idle cluster gets none.
struct UserPoll {
    static let interval = Duration.seconds(10)
    /// A failure is reported once there have been this many in a row.
    static let maxFailures = 3

    /// The last result.
    private(set) var users: UserFingerprint?
    private var failures: (count: Int, message: String)?
    /// The Raft index before the last read, and how many entries that read added.
    private var last: (clusterID: UInt64, index: UInt64, requests: UInt64, uptime: Duration)?

    var failure: String? { self.failures.flatMap { $0.count >= Self.maxFailures ? $0.message : nil } }

    func isDue(clusterID: UInt64, index: UInt64, at uptime: Duration) -> Bool {
        // A restored cluster has other users at once.
        guard let last, last.clusterID == clusterID, last.index <= index else { return true }
        return uptime - last.uptime >= Self.interval && (self.failures != nil || index - last.index != last.requests)
    }

    /// - Parameter result: Nil users if the server has none at all, like kine.
    mutating func record(
        _ result: Result<(users: UserFingerprint?, requests: UInt64), EtcdError>, clusterID: UInt64, index: UInt64,
        at uptime: Duration
    ) {
        switch result {
        case .success(let read):
            self.users = read.users
            self.failures = nil
            self.last = (clusterID, index, read.requests, uptime)
        case .failure(let error):
            self.failures = ((self.failures?.count ?? 0) + 1, error.description)
            self.last = (clusterID, index, 0, uptime)
        }
    }
}

extension UserPoll {
    /// Each user and role costs the cluster a Raft entry in every poll, so with more than this only the names are compared.
    static let maxReadGrants = 50

    /// For etcd 3.4, which has no revision of its users.
    /// - Returns: Also the number of requests, with the two that listed the names.
    static func readGrants(
        users: [String], roles: [String], from reader: any UserListReader
    ) async throws(EtcdError) -> (users: UserFingerprint?, requests: UInt64) {
        guard users.count + roles.count <= Self.maxReadGrants else { return (UserFingerprint(users: users, roles: roles), 2) }
        var grants: [String] = []
        for user in users {
            for role in try await reader.roles(ofUser: user) { grants.append("user \(user.utf8.count):\(user) \(role)") }
        }
        for role in roles {
            for permission in try await reader.permissions(ofRole: role) {
                grants.append("role \(Base64.encode(permission.encoded())) \(role)")
            }
        }
        return (UserFingerprint(users: users, roles: roles, grants: grants), UInt64(2 + users.count + roles.count))
    }
}

extension ObservedCluster {
    /// The minor versions of the members that respond.
    fileprivate var memberLevels: [EtcdLevel] { self.members.compactMap { $0.status.flatMap { EtcdLevel($0.version) } } }
}

/// The ``UserPoll`` of one cluster's supervisor.
final class UserPollState: Sendable {
    let poll = Mutex(UserPoll())
}

extension LiveObserver {
    /// Adds the users of an external cluster whose WAL archive this controller writes.
    func addUsers(of cluster: EtcdCluster, to observed: inout ObservedCluster) async {
        guard let state = self.userPoll, cluster.effective.spec.backup?.archive != nil, !cluster.status.isPassive else {
            return
        }
        let voters = observed.members.filter { $0.status?.isLearner == false }
        if observed.external?.revision != nil,
            let member = voters.max(by: { $0.status?.raftIndex ?? 0 < $1.status?.raftIndex ?? 0 }), let status = member.status
        {
            let (clusterID, index, uptime) = (status.header.clusterID, status.raftIndex, self.clock.uptime())
            if state.poll.withLock({ $0.isDue(clusterID: clusterID, index: index, at: uptime) }) {
                let result = await self.readUsers(at: member.endpoint, observed)
                state.poll.withLock { $0.record(result, clusterID: clusterID, index: index, at: uptime) }
            }
        }
        let poll = state.poll.withLock { $0 }
        observed.external?.users = poll.users
        observed.external?.usersFailure = poll.failure
    }

    private func readUsers(
        at endpoint: String, _ observed: ObservedCluster
    ) async -> Result<(users: UserFingerprint?, requests: UInt64), EtcdError> {
        let connection = self.connector.connect(to: [endpoint], timeout: .seconds(3), as: self.credentials[endpoint])
        guard let reader = connection as? any UserListReader else { return .success((nil, 0)) }
        do throws(EtcdError) {
            let users = try await reader.userNames()
            guard !users.isEmpty else { return .success((UserFingerprint(users: []), 1)) }
            let roles = try await reader.roleNames()
            // Only a version that was seen decides this, so that a failed request for one does not look like a change.
            if observed.memberLevels.contains(where: { $0 < EtcdLevel(3, 5) }) {
                return .success(try await UserPoll.readGrants(users: users, roles: roles, from: reader))
            }
            guard await self.isBeyond34(observed, at: endpoint) else {
                return .success((UserFingerprint(users: users, roles: roles), 2))
            }
            let response = try await reader.authStatus()
            let status = UserFingerprint.Status(revision: response.authRevision, isEnabled: response.enabled)
            return .success((UserFingerprint(users: users, roles: roles, status: status), 3))
        } catch {
            return error.code == .unimplemented ? .success((nil, 0)) : .failure(error)
        }
    }

    /// Whether it is certain that no member runs etcd 3.4, given that none of those that respond does.
    private func isBeyond34(_ observed: ObservedCluster, at endpoint: String) async -> Bool {
        let levels = observed.memberLevels
        // Members are at most one minor version apart.
        if levels.contains(where: { $0 > EtcdLevel(3, 5) }) { return true }
        if levels.count == observed.membership?.members.count, observed.external?.isProxied == false { return true }
        // The cluster version is that of the oldest member, also of one that is down or behind a load balancer.
        guard case .response(200, let body)? = await self.http?.get("\(endpoint)/version", as: self.credentials[endpoint])
        else { return false }
        return String(decoding: body, as: UTF8.self).contains(#""etcdcluster":"3.5."#)
    }
}
