package import Backups
package import Domain

/// What to restore, from which sources, and into which cluster. The properties of its input can be set on it directly.
@dynamicMemberLookup
package struct RestoreRequest: Sendable, Hashable {
    package var input: HistoryInput
    /// The data directory to make: absent, or empty.
    package var dataDirectory: String
    package var target: RestoreTarget
    package var cluster: NewCluster
    /// The release of etcd that is to start on the directory. Nil leaves the versions of the sources, which older ones refuse.
    package var release: EtcdLevel?
    package var bump: RevisionBump.Request
    /// The highest revision that is known from elsewhere than the sources; 0 if none is.
    package var lastSeen: Int64 = 0
    /// Whether revisions up to the bump are marked as compacted, so that no watch resumes from an old one.
    package var marksCompacted: Bool

    package init(
        from sources: [String], to dataDirectory: String, target: RestoreTarget = .latest, cluster: NewCluster = NewCluster(),
        bump: RevisionBump.Request = .fromEvidence, marksCompacted: Bool? = nil, timeMarks: [TimeMark] = []
    ) {
        self.input = HistoryInput(sources)
        self.input.timeMarks = timeMarks
        self.dataDirectory = dataDirectory
        self.target = target
        self.cluster = cluster
        self.bump = bump
        self.marksCompacted = marksCompacted ?? (bump != .by(0))
    }

    package subscript<Value>(dynamicMember keyPath: WritableKeyPath<HistoryInput, Value>) -> Value {
        get { self.input[keyPath: keyPath] }
        set { self.input[keyPath: keyPath] = newValue }
    }
}

/// The cluster that the restored directory begins. Its members get new ids, and it gets a new cluster id, from their peer URLs
/// and the token. With several members, the cluster id also depends on the restored data.
public struct NewCluster: Sendable, Hashable {
    /// A member's name, and the URLs at which other members reach it.
    public struct Member: Sendable, Hashable {
        public var name: String
        public var peerURLs: [String]

        public init(name: String, peerURLs: [String]) {
            self.name = name
            self.peerURLs = peerURLs
        }
    }

    /// The member whose data directory is made.
    public var name: String
    public var members: [Member]
    public var token: String

    /// The defaults are etcd's.
    public init(name: String = "default", members: [Member]? = nil, token: String = "etcd-cluster") {
        self.name = name
        self.token = token
        self.members = members ?? [Member(name: name, peerURLs: ["http://localhost:2380"])]
    }

    /// Reads `name=url[,name=url...]`, as etcd's `--initial-cluster` is written; a name given twice has both URLs.
    /// - Parameter advertised: The URLs of `name`, which must be the same there; nil does not compare them.
    public init(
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
        let rest = url.dropFirst(scheme.count)
        guard let colon = rest.lastIndex(of: ":"), colon != rest.startIndex, !rest.contains("/"),
            let port = Int(rest[rest.index(after: colon)...]), (1...65535).contains(port)
        else { throw NewClusterError("\"\(url)\" is not \(scheme)HOST:PORT") }
        return url
    }
}

/// An error in the description of a new cluster.
public struct NewClusterError: Error, Hashable, CustomStringConvertible {
    public var description: String

    init(_ description: String) {
        self.description = description
    }
}
