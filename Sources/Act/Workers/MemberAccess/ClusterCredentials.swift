internal import ClusterState
package import EtcdWire
package import Resources
internal import StateStore
internal import Synchronization

/// The credentials that one cluster's members accept, by client URL. Clusters share none: an external cluster's spec can name
/// any URL, including that of another cluster's member.
package final class ClusterCredentials: Sendable {
    private let known = Mutex<[String: ClientCredentials]>([:])
    /// The cluster ID whose authentication was seen to be enabled, and until which uptime or commit index that counts.
    private let users = Mutex<(clusterID: String?, end: Duration, index: UInt64)?>(nil)
    /// Client URLs of members that are not ours yet: they may accept other certificates than ours do.
    private let adopted = Mutex<Set<String>>([])
    private let isWithoutFormerRoot = Mutex(false)

    package init() {}

    /// Whether the cluster has neither `spec.auth` nor a stored password, so that none is looked for again.
    package var lacksFormerRoot: Bool {
        get { self.isWithoutFormerRoot.withLock { $0 } }
        set { self.isWithoutFormerRoot.withLock { $0 = newValue } }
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

    package func hasUsers(_ clusterID: String?, at uptime: Duration, index: UInt64) -> Bool {
        self.users.withLock { $0 }.map { $0.clusterID == clusterID && (uptime < $0.end || index == $0.index) } ?? false
    }

    package func rememberUsers(of clusterID: String?, until end: Duration, index: UInt64) {
        self.users.withLock { $0 = (clusterID, end, index) }
    }
}

extension UserLogin {
    package init(root password: String, of cluster: EtcdCluster) {
        self.init(name: SecurityActions.root, password: password, cluster: "\(cluster.storeKey) \(cluster.metadata.uid)")
    }
}
