internal import ClusterState
package import EtcdAPI
package import Resources
internal import StateStore
internal import Synchronization

/// What the controller shows members, by client URL.
package final class Credentials: Sendable {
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

    package init(isScoped: Bool = false) {
        self.isScoped = isScoped
    }

    /// Keeps an external cluster's credentials apart. Its spec can name any URL, including that of another cluster's member.
    package func scoped(to cluster: EtcdCluster) -> Credentials {
        guard !cluster.mode.runsMembers, !self.isScoped else { return self }
        return self.external.withLock { all in
            let own = all[cluster.metadata.uid] ?? Credentials(isScoped: true)
            all[cluster.metadata.uid] = own
            return own
        }
    }

    package func forget(_ cluster: EtcdCluster) { self.external.withLock { $0[cluster.metadata.uid] = nil } }

    package func lacksFormerRoot(_ uid: String) -> Bool { self.withoutFormerRoot.withLock { $0.contains(uid) } }

    package func setLacksFormerRoot(_ isLacking: Bool, _ uid: String) {
        self.withoutFormerRoot.withLock { if isLacking { $0.insert(uid) } else { $0.remove(uid) } }
    }

    package subscript(endpoint: String) -> ClientCredentials? {
        get { self.known.withLock { $0[endpoint] } }
        set { self.known.withLock { $0[endpoint] = newValue } }
    }

    /// - Parameter user: Nil for nobody.
    package func logIn(as user: UserLogin?, at endpoints: [String]) {
        self.known.withLock { known in
            for endpoint in endpoints {
                let nothing = ClientCredentials(certificate: nil, key: nil, authorities: nil)
                if user != nil || known[endpoint] != nil { known[endpoint, default: nothing].user = user }
            }
        }
    }

    package func show(_ credentials: ClientCredentials?, toAdopted endpoints: [String]) {
        self.known.withLock { known in for endpoint in endpoints { known[endpoint] = credentials } }
        self.adopted.withLock { $0.formUnion(endpoints) }
    }

    /// Of several members, those that accept what the first does. One connection shows all of them the same.
    func alike(_ endpoints: [String]) -> [String] {
        guard let first = endpoints.first, self.adopted.withLock({ !$0.isDisjoint(with: endpoints) }) else { return endpoints }
        return self.known.withLock { known in endpoints.filter { known[$0] == known[first] } }
    }

    package func hasUsers(_ cluster: String, at uptime: Duration, index: UInt64) -> Bool {
        self.users.withLock { $0[cluster] }.map { uptime < $0.end || index == $0.index } ?? false
    }

    package func rememberUsers(of cluster: String, until end: Duration, index: UInt64) {
        self.users.withLock { $0[cluster] = (end, index) }
    }
}

extension UserLogin {
    package init(root password: String, of cluster: EtcdCluster) {
        self.init(name: SecurityActions.root, password: password, cluster: "\(cluster.storeKey) \(cluster.metadata.uid)")
    }
}
