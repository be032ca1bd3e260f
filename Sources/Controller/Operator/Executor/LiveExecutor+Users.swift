internal import ClusterState
internal import EtcdAPI
internal import EtcdWire
internal import Platform
internal import Resources
internal import Runtimes

extension LiveObserver {
    /// Finds the password with which members let the controller in as root, and uses it from now on.
    /// - Parameter adopted: Root of the cluster that they join, if it has one: they have its users from then on.
    func observeRoot(of cluster: EtcdCluster, _ adopted: UserLogin?, _ observed: inout ObservedCluster) async {
        let urls = observed.members.map(\.endpoint)
        guard cluster.spec.auth != nil else {
            let login = if let adopted { adopted } else { await self.formerRoot(of: cluster, observed) }
            return self.credentials.logIn(as: login, at: urls)
        }
        self.credentials.setLacksFormerRoot(false, cluster.metadata.uid)
        var root = RootObservation()
        defer { observed.root = root }
        let passwords: RootPasswords
        do throws(ActionError) {
            passwords = try await self.authorities.rootPasswords(of: cluster)
        } catch {
            // What was used before is used on.
            root.failure = error.message
            return
        }
        if case .failure(let error) = passwords.wanted { root.failure = error.message }
        let wanted = (try? passwords.wanted.get()).map { UserLogin(root: $0, of: cluster) }
        root.isKept = wanted == nil || wanted?.password == passwords.kept.first
        let running = observed.members.filter { !$0.isStopped }.map(\.endpoint)
        guard !running.isEmpty else { return self.credentials.logIn(as: wanted, at: urls) }
        var known = passwords.all.map { UserLogin(root: $0, of: cluster) }
        if let adopted, !known.contains(adopted) { known.append(adopted) }
        // What worked last comes first: a password that root is still to get would only be refused.
        let last = running.lazy.compactMap { self.credentials[$0]?.user }.first { known.contains($0) }
        var logins: [UserLogin?] = known.filter { $0 != last }
        if last != nil { logins.insert(last, at: 0) }
        // By certificate alone last: with that the password can be put right.
        logins.append(nil)
        for login in logins {
            guard let isLetIn = await self.isLetIn(login, at: running) else {
                return self.credentials.logIn(as: last ?? wanted, at: urls)
            }
            guard isLetIn else { continue }
            root.login = login != nil && login == wanted ? .asSpecified : .otherwise
            return self.credentials.logIn(as: login, at: urls)
        }
        root.login = .refused
        self.credentials.logIn(as: wanted, at: urls)
    }

    /// Root with the password that `spec.auth` named last. Authentication stays enabled when that field is removed, and without
    /// TLS the controller has no other way in.
    private func formerRoot(of cluster: EtcdCluster, _ observed: ObservedCluster) async -> UserLogin? {
        guard cluster.spec.tls == nil, !self.credentials.lacksFormerRoot(cluster.metadata.uid),
            let kept = try? await self.authorities.rootPasswords(of: cluster).kept
        else { return nil }
        // Only `spec.auth` adds a password. A kept one that is refused is tried again, since the refusal may not last.
        self.credentials.setLacksFormerRoot(kept.isEmpty, cluster.metadata.uid)
        let running = observed.members.filter { !$0.isStopped }.map(\.endpoint)
        for login in kept.map({ UserLogin(root: $0, of: cluster) }) {
            if running.isEmpty { return login }
            if await self.isLetIn(login, at: running) != false { return login }
        }
        return nil
    }

    /// - Returns: Nil where nobody says.
    private func isLetIn(_ login: UserLogin?, at endpoints: [String]) async -> Bool? {
        var shown =
            endpoints.first.flatMap { self.credentials[$0] } ?? ClientCredentials(certificate: nil, key: nil, authorities: nil)
        shown.user = login
        do {
            _ = try await self.connect(endpoints, timeout: Self.probeTimeout, as: shown)
                .range(RangeRequest(key: [0], serializable: true))
            return true
        } catch {
            return error.needsUser ? false : nil
        }
    }

    /// See ``ObservedCluster/isAuthEnabled``. Each question may become an entry of etcd's log, so a yes counts for a minute,
    /// and for as long as the log has no other new entry.
    func isAuthEnabled(of cluster: EtcdCluster, _ observed: ObservedCluster, _ leader: String?) async -> Bool? {
        if observed.userRefusal != nil || observed.probes.contains(where: \.needsUser) { return true }
        guard cluster.spec.auth != nil, let member = observed.member(named: leader) else { return nil }
        let now = self.clock.uptime()
        let key = "\(cluster.storeKey) \(cluster.metadata.uid) \(cluster.status.clusterID ?? "")"
        let index = observed.probes.first { $0.name == leader }?.status?.raftIndex ?? 0
        if self.credentials.hasUsers(key, at: now, index: index) { return true }
        let isEnabled = try? await self.connect([member.endpoint], timeout: Self.probeTimeout).isAuthEnabled()
        if isEnabled == true { self.credentials.rememberUsers(of: key, until: now + .seconds(60), index: index + 1) }
        return isEnabled
    }
}

extension UserLogin {
    init(root password: String, of cluster: EtcdCluster) {
        self.init(name: LiveExecutor.root, password: password, cluster: "\(cluster.storeKey) \(cluster.metadata.uid)")
    }
}

extension LiveExecutor {
    /// etcd's name for the user, and for the role, that may do everything.
    static let root = "root"

    /// Carries out what concerns users.
    /// - Returns: Whether the action was such a one.
    func changeUsers(_ action: Action, of cluster: EtcdCluster) async throws -> Bool {
        switch action {
        case .enableAuthentication(let via): try await self.enableAuthentication(of: cluster, via)
        case .changeRootPassword(let via):
            // Kept first: whatever happens next, root has a password that is known.
            let password = try await self.authorities.keepRootPassword(of: cluster)
            try await self.connect(via).changeUsers(.changePassword(of: Self.root, to: password))
            try await self.logIn(as: UserLogin(root: password, of: cluster), at: via)
        default: return false
        }
        return true
    }

    /// Comes as somebody from now on, once each member lets them in: one that has refused the password just before is asked
    /// again a second later.
    private func logIn(as user: UserLogin, at endpoints: [String]) async throws {
        self.credentials.logIn(as: user, at: endpoints)
        for endpoint in endpoints {
            let end = self.clock.uptime() + .seconds(3)
            while true {
                do throws(EtcdError) {
                    _ = try await self.connect([endpoint]).range(RangeRequest(key: [0], serializable: true))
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
    private func enableAuthentication(of cluster: EtcdCluster, _ via: [String]) async throws {
        let password = try await self.authorities.keepRootPassword(of: cluster)
        let connection = self.connect(via)
        // etcd tells nobody whether a password is right while authentication is not enabled. So root is made anew: one that was
        // there may have been made to have none.
        try await connection.make(.deleteUser(Self.root), unless: .userNotFound)
        try await connection.changeUsers(.addUser(Self.root, password: password))
        try await connection.make(.addRole(Self.root), unless: .roleAlreadyExists)
        try await connection.changeUsers(.grantRole(Self.root, to: Self.root))
        try await connection.changeUsers(.enableAuthentication)
        // Logs in, and says so if that does not work.
        _ = try await connection.range(RangeRequest(key: [0]))
    }
}

extension AuthClient {
    /// Changes users, unless etcd says that this was done before.
    fileprivate func make(_ change: UserChange, unless kind: EtcdError.Kind) async throws(EtcdError) {
        do throws(EtcdError) {
            try await self.changeUsers(change)
        } catch {
            guard error.kind == kind else { throw error }
        }
    }
}
