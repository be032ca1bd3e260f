internal import ClusterState
internal import EtcdAPI
internal import Resources
internal import Runtimes
internal import Synchronization

/// What the controller shows members, by client URL.
final class Credentials: Sendable {
    private let known = Mutex<[String: ClientCredentials]>([:])
    /// Clusters whose authentication was seen to be enabled, and until which uptime or commit index that counts.
    private let users = Mutex<[String: (end: Duration, index: UInt64)]>([:])
    /// Client URLs of members that are not ours yet: they may accept other certificates than ours do.
    private let adopted = Mutex<Set<String>>([])

    /// The uids of clusters without `spec.auth` for which no password is kept, so that none is looked for again.
    private let withoutFormerRoot = Mutex<Set<String>>([])

    /// The credentials of external clusters, by uid.
    private let external = Mutex<[String: Credentials]>([:])
    private let isScoped: Bool

    init(isScoped: Bool = false) {
        self.isScoped = isScoped
    }

    /// Keeps an external cluster's credentials apart. Its spec can name any URL, including that of another cluster's member.
    func scoped(to cluster: EtcdCluster) -> Credentials {
        guard !cluster.mode.runsMembers, !self.isScoped else { return self }
        return self.external.withLock { all in
            let own = all[cluster.metadata.uid] ?? Credentials(isScoped: true)
            all[cluster.metadata.uid] = own
            return own
        }
    }

    func forget(_ cluster: EtcdCluster) { self.external.withLock { $0[cluster.metadata.uid] = nil } }

    func lacksFormerRoot(_ uid: String) -> Bool { self.withoutFormerRoot.withLock { $0.contains(uid) } }

    func setLacksFormerRoot(_ isLacking: Bool, _ uid: String) {
        self.withoutFormerRoot.withLock { if isLacking { $0.insert(uid) } else { $0.remove(uid) } }
    }

    subscript(endpoint: String) -> ClientCredentials? {
        get { self.known.withLock { $0[endpoint] } }
        set { self.known.withLock { $0[endpoint] = newValue } }
    }

    /// - Parameter user: Nil for nobody.
    func logIn(as user: UserLogin?, at endpoints: [String]) {
        self.known.withLock { known in
            for endpoint in endpoints {
                let nothing = ClientCredentials(certificate: nil, key: nil, authorities: nil)
                if user != nil || known[endpoint] != nil { known[endpoint, default: nothing].user = user }
            }
        }
    }

    func show(_ credentials: ClientCredentials?, toAdopted endpoints: [String]) {
        self.known.withLock { known in for endpoint in endpoints { known[endpoint] = credentials } }
        self.adopted.withLock { $0.formUnion(endpoints) }
    }

    /// Of several members, those that accept what the first does. One connection shows all of them the same.
    func alike(_ endpoints: [String]) -> [String] {
        guard let first = endpoints.first, self.adopted.withLock({ !$0.isDisjoint(with: endpoints) }) else { return endpoints }
        return self.known.withLock { known in endpoints.filter { known[$0] == known[first] } }
    }

    func hasUsers(_ cluster: String, at uptime: Duration, index: UInt64) -> Bool {
        self.users.withLock { $0[cluster] }.map { uptime < $0.end || index == $0.index } ?? false
    }

    func rememberUsers(of cluster: String, until end: Duration, index: UInt64) {
        self.users.withLock { $0[cluster] = (end, index) }
    }
}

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
}

extension LiveExecutor {
    /// Carries out what concerns certificates alone.
    /// - Returns: Whether the action was such a one.
    func changeCertificates(_ action: Action, of cluster: EtcdCluster) async throws -> Bool {
        switch action {
        case .makeAuthority(let ends, let signs):
            try await self.authorities.make(for: cluster, ends: ends, signs: signs)
        case .changeAuthority(let id):
            try await self.authorities.change(to: id, for: cluster)
        case .removeAuthority(let id):
            try await self.authorities.remove(id, of: cluster)
        case .issueCertificates(let members, let ends):
            let place = ClusterPaths(cluster).cluster
            let processes = try await self.runtime.members(of: place)
            for member in members {
                let own = processes.first { $0.place.name == member }?.place.address ?? place.host
                let hosts = [own, "localhost"] + self.runtime.clientNames(of: member, of: place)
                let certificates = try await self.authorities.issue(to: member, hosts: hosts, of: cluster, ends: ends)
                try await self.runtime.secure(member, of: place, with: certificates)
            }
        case .deleteData:
            try await self.authorities.removeAll(of: cluster)
            return false
        default: return false
        }
        return true
    }
}
