public import Backups
public import Domain

/// What to restore, from which sources, and into which cluster.
public struct RestoreRequest: Sendable, Hashable {
    /// Paths of snapshots, databases, data directories, logs and backup stores, in no particular order.
    public var sources: [String]
    /// Backups that the caller has listed already, to be used with the sources.
    public var backups: BackupSource?
    /// The cluster whose backups are meant, if a store among the sources is shared by several.
    public var sourceClusterName: String?
    /// The ID of the only timeline of the backups to restore from; nil to let the target decide.
    package var timeline: String?
    /// The data directory to make: absent, or empty.
    public var dataDirectory: String
    public var target: RestoreTarget
    public var cluster: NewCluster
    /// The release of etcd that is to start on the directory. Nil leaves the versions of the sources, which older ones refuse.
    public var release: EtcdLevel?
    /// The releases, such as `3.5.30`, that the members ran which wrote the WAL. Empty if they are not known. They decide on
    /// transactions that releases disagree about.
    public var sourceReleases: [String] = []
    /// Whether ``sourceReleases`` counts alone. Otherwise the release in the snapshot's manifest is added.
    public var overridesRecordedRelease = false
    public var bump: RevisionBump.Request
    /// The highest revision that is known from elsewhere than the sources; 0 if none is.
    public var lastSeen: Int64 = 0
    /// Whether revisions up to the bump are marked as compacted, so that no watch resumes from an old one.
    public var marksCompacted: Bool
    /// Times at which entries were seen, from an archive.
    public var timeMarks: [TimeMark]
    /// Restores a snapshot whose hash is missing or wrong.
    public var skipsHashCheck = false
    /// Uses sources of different clusters as if they were of one.
    public var allowsForeignSources = false
    /// Uses a damaged log, or an archive with a gap, up to the damage.
    public var allowsDamagedLog = false
    package var cancellation: Cancellation?
    /// Whether damage that may hide a later deletion is only reported. That suits work which overwrites nothing.
    package var toleratesHiddenDeletions = false
    /// What the catalog chose of the backups.
    var chosen: ChosenBackups?
    /// For a target before a deletion: its revision, if that is known already.
    var deletedAt: Int64?

    public init(
        from sources: [String], to dataDirectory: String, target: RestoreTarget = .latest, cluster: NewCluster = NewCluster(),
        bump: RevisionBump.Request = .fromEvidence, marksCompacted: Bool? = nil, timeMarks: [TimeMark] = []
    ) {
        self.sources = sources
        self.dataDirectory = dataDirectory
        self.target = target
        self.cluster = cluster
        self.bump = bump
        self.timeMarks = timeMarks
        self.marksCompacted = marksCompacted ?? (bump != .by(0))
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
