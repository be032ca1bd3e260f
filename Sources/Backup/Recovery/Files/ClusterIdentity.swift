internal import Codecs
internal import EtcdWire
internal import Platform
internal import Store

/// The ids that etcd computes for a new cluster, and its members as etcd writes them down.
///
/// Formats: etcd, `server/etcdserver/api/membership`.
struct ClusterIdentity: Sendable, Hashable {
    struct Member: Sendable, Hashable {
        var id: UInt64
        var name: String
        /// Sorted.
        var peerURLs: [String]
    }

    var clusterID: UInt64
    /// The member whose directory is made.
    var memberID: UInt64
    /// By id.
    var members: [Member]

    init(_ cluster: NewCluster) {
        self.members = cluster.members
            .map { member in
                let urls = member.peerURLs.sorted()
                return Member(id: Self.id(urls.joined() + cluster.token), name: member.name, peerURLs: urls)
            }
            .sorted { $0.id < $1.id }
        self.clusterID = Self.id(self.members.flatMap { Self.bigEndian($0.id) })
        self.memberID = self.members.first { $0.name == cluster.name }?.id ?? 0
    }

    /// The same members with a cluster ID that also depends on their data, so that they reject peers with other data. etcd
    /// reads the cluster ID from the WAL, and never computes it again.
    func bound(to digest: [UInt8]) -> ClusterIdentity {
        var identity = self
        identity.clusterID = Self.id(Self.bigEndian(self.clusterID) + digest)
        return identity
    }

    private static func id(_ text: String) -> UInt64 { self.id(Array(text.utf8)) }

    private static func id(_ bytes: [UInt8]) -> UInt64 {
        sha1(bytes).prefix(8).reduce(0) { $0 << 8 | UInt64($1) }
    }

    static func bigEndian(_ value: UInt64) -> [UInt8] {
        stride(from: 56, through: 0, by: -8).map { UInt8(truncatingIfNeeded: value >> UInt64($0)) }
    }

    var confState: ConfState { ConfState(voters: self.members.map(\.id)) }

    /// The entries that a new cluster's log begins with: each adds a member.
    var entries: [RaftEntry] {
        self.members.enumerated().map { index, member in
            let change = ConfChange(kind: .addNode, nodeID: member.id, context: member.json)
            return RaftEntry(kind: .confChange, term: 1, index: UInt64(index + 1), data: change.encoded())
        }
    }

    /// The state of the older store with these members alone, as it stands in a `.snap` file.
    var olderStore: [UInt8] {
        V2Membership(members: self.members.map { ClusterMember(id: $0.id, peerURLs: $0.peerURLs) }).json()
    }
}

extension ClusterIdentity.Member {
    /// As it stands in the log and in bucket `members`.
    var json: [UInt8] {
        ClusterMember(id: self.id, peerURLs: self.peerURLs, name: self.name).json()
    }
}

/// The cluster that the restored directory begins. Its members get new ids, and it gets a new cluster id, from their peer URLs
/// and the token. With several members, the cluster id also depends on the restored data.
package struct NewCluster: Sendable, Hashable {
    /// A member's name, and the URLs at which other members reach it.
    package struct Member: Sendable, Hashable {
        package var name: String
        package var peerURLs: [String]

        package init(name: String, peerURLs: [String]) {
            self.name = name
            self.peerURLs = peerURLs
        }
    }

    /// The member whose data directory is made.
    package var name: String
    package var members: [Member]
    package var token: String

    /// The defaults are etcd's.
    package init(name: String = "default", members: [Member]? = nil, token: String = "etcd-cluster") {
        self.name = name
        self.token = token
        self.members = members ?? [Member(name: name, peerURLs: ["http://localhost:2380"])]
    }

    /// Reads `name=url[,name=url...]`, as etcd's `--initial-cluster` is written; a name given twice has both URLs.
    /// - Parameter advertised: The URLs of `name`, which must be the same there; nil does not compare them.
    package init(
        name: String, initialCluster: String, token: String, advertised: [String]? = nil
    ) throws(NewClusterError) {
        var members: [Member] = []
        for part in initialCluster.split(separator: ",", omittingEmptySubsequences: false) {
            guard let equals = part.firstIndex(of: "="), equals != part.startIndex else {
                throw NewClusterError("\"\(part)\" in --initial-cluster is not NAME=URL")
            }
            let member = String(part[..<equals])
            let url = try Self.checked(String(part[part.index(after: equals)...]))
            if let index = members.firstIndex(where: { $0.name == member }) {
                members[index].peerURLs.append(url)
            } else {
                members.append(Member(name: member, peerURLs: [url]))
            }
        }
        guard let own = members.first(where: { $0.name == name }) else {
            throw NewClusterError("--initial-cluster has no member named \(name)")
        }
        if let advertised, try advertised.map(Self.checked).sorted() != own.peerURLs.sorted() {
            throw NewClusterError("--initial-advertise-peer-urls are not those of \(name) in --initial-cluster")
        }
        let urls = members.flatMap(\.peerURLs)
        guard Set(urls).count == urls.count else {
            throw NewClusterError("--initial-cluster gives two members one URL")
        }
        self.init(name: name, members: members, token: token)
    }

    private static func checked(_ url: String) throws(NewClusterError) -> String {
        guard let scheme = ["http://", "https://"].first(where: { url.hasPrefix($0) }) else {
            throw NewClusterError("\"\(url)\" is not http://HOST:PORT or https://HOST:PORT")
        }
        guard let parts = URLParts(url), !parts.isPortOnly, parts.port ?? 0 > 0, parts.path.isEmpty else {
            throw NewClusterError("\"\(url)\" is not \(scheme)HOST:PORT")
        }
        return url
    }
}

/// An error in the description of a new cluster.
package struct NewClusterError: Error, Hashable, CustomStringConvertible {
    package var description: String

    init(_ description: String) {
        self.description = description
    }
}
