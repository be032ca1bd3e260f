internal import ClusterState
internal import EtcdWire
internal import Platform
internal import Resources
internal import Runtimes
internal import StateStore
internal import Workers

extension LiveObserver {
    /// Looks at the cluster's authorities and certificate files, and finds what each member accepts.
    func observeCertificates(of cluster: EtcdCluster, _ places: ClusterPaths, _ observed: inout ObservedCluster) async {
        let usesTLS = cluster.spec.tls != nil || observed.processes.contains { $0.security != nil }
        guard usesTLS else { return }
        do {
            observed.authorities = try await self.authorities.list(of: cluster)
        } catch {
            observed.authorities = nil
            observed.authorityFailure = error.message
        }
        if let registry = self.authorities as? any ClientCertificateRegistry {
            observed.clientCertificates = try? await registry.clientCertificates(of: cluster)
        }
        for files in [cluster.spec.tls?.client, cluster.spec.tls?.peer].compactMap(\.self) {
            let path = places.absolute(files).certFile
            // An unreadable file shows when a member is started with it.
            observed.certificateFiles[path] = try? await self.authorities.expiry(of: path)
        }
        for process in observed.processes {
            guard let security = process.security, security.clients != .clearText else { continue }
            let url = process.place.clientURL
            var shown = try? await self.credentials(for: security.clientFiles, cluster)
            shown?.user = self.credentials[url]?.user
            self.credentials[url] = shown
        }
    }

    private func credentials(
        for files: MemberSecurity.Files, _ cluster: EtcdCluster
    ) async throws(ActionError) -> ClientCredentials {
        switch files {
        case .issued: try await self.authorities.credentials(for: cluster, by: nil, isOnly: false)
        case .given(let certificate, let key, let authorities):
            try await self.authorities.credentials(
                from: CertificateFiles(certFile: certificate, keyFile: key, caFile: authorities))
        }
    }

    /// While an authority follows another: whether a member works with the newest. See ``MemberProbe/provenAuthority``.
    func provenAuthority(
        of process: MemberProcess, _ cluster: EtcdCluster, _ authorities: [AuthorityStatus]?
    ) async -> String? {
        guard let authorities, authorities.count > 1, let newest = authorities.last,
            case .issued = process.security?.clientFiles, process.security?.clients != .clearText
        else { return nil }
        let isOnly = process.certificates?.authority == newest.id
        let credentials = try? await self.authorities.credentials(for: cluster, by: newest.id, isOnly: isOnly)
        guard let credentials else { return nil }
        let connection = self.connect([process.place.clientURL], timeout: Self.probeTimeout, as: credentials)
        do {
            _ = try await connection.status()
        } catch {
            // Who is refused as a user was let in with the certificate.
            guard error.needsUser else { return nil }
        }
        return newest.id
    }

    /// Finds the password with which members let the controller in as root, and uses it from now on.
    /// - Parameter adopted: Root of the cluster that they join, if it has one: they have its users from then on.
    func observeRoot(of cluster: EtcdCluster, _ adopted: UserLogin?, _ observed: inout ObservedCluster) async {
        let urls = observed.members.map(\.endpoint)
        guard cluster.spec.auth != nil else {
            let login = if let adopted { adopted } else { await self.formerRoot(of: cluster, observed) }
            return self.credentials.logIn(as: login, at: urls)
        }
        self.credentials.lacksFormerRoot = false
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
        guard cluster.spec.tls == nil, !self.credentials.lacksFormerRoot,
            let kept = try? await self.authorities.rootPasswords(of: cluster).kept
        else { return nil }
        // Only `spec.auth` adds a password. A kept one that is refused is tried again, since the refusal may not last.
        self.credentials.lacksFormerRoot = kept.isEmpty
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
        guard cluster.spec.auth != nil, let member = observed.memberToAskAboutAuth(leader: leader, cluster.status) else {
            return nil
        }
        let now = self.clock.uptime()
        let id = cluster.status.clusterID
        let index = observed.probes.first { $0.name == leader }?.status?.raftIndex ?? 0
        if self.credentials.hasUsers(id, at: now, index: index) { return true }
        let isEnabled = try? await self.connect([member.endpoint], timeout: Self.probeTimeout).isAuthEnabled()
        if isEnabled == true { self.credentials.rememberUsers(of: id, until: now + .seconds(60), index: index + 1) }
        return isEnabled
    }
}

extension ObservedCluster {
    /// The leader, unless a member runs etcd 3.4. That crashes on the entry that a later version writes when it is asked whether
    /// authentication is enabled, so it is asked itself, or nobody is.
    func memberToAskAboutAuth(leader: String?, _ status: EtcdClusterStatus) -> ObservedMember? {
        guard let leading = self.member(named: leader) else { return nil }
        let old = self.members.filter { member in
            (member.status?.version ?? status.members.first { $0.name == member.name }?.version)?.hasPrefix("3.4.") == true
        }
        return old.isEmpty || old.contains(leading) ? leading : old.first { $0.status?.isLearner == false }
    }
}
