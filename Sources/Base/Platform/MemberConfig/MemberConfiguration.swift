/// How a member runs. The names, defaults and meanings are those of etcd's settings.
public struct MemberConfiguration: Sendable, Hashable {
    // Member
    /// The release of etcd that the member is one of.
    public var level = MemberLevel.v35
    public var name = "default"
    /// Empty: `NAME.etcd`, where the member is started.
    public var dataDirectory = ""
    /// Empty: `member/wal` in the data directory.
    public var walDirectory = ""
    /// Entries applied between two snapshots of the raft state.
    public var snapshotCount: UInt64 = 100_000
    /// And their bytes, whichever is reached first; etcd has no setting for it, nor a limit.
    public var snapshotBytes = 32 << 20
    /// Entries that stay in memory behind a snapshot, so that a member a little behind need not be sent the database.
    public var snapshotCatchUpEntries: UInt64 = 5000
    /// And their bytes, at most.
    public var snapshotCatchUpBytes = 64 << 20
    /// Bytes of entries that may wait for the WAL, or to be applied, before the member takes no more.
    public var maximumQueuedLogBytes = 32 << 20
    /// Bytes of rows that may wait for a sync of the database before the member takes no more entries.
    public var maximumUnsyncedBytes = 256 << 20
    /// Bytes of entries that one turn applies. Their responses are sent while the next turn applies more.
    public var appliedBytesPerTurn = 64 << 10
    /// Bytes after which a segment of the log is cut; etcd has no setting for it.
    public var segmentBytes: Int64 = 64_000_000
    public var heartbeatInterval: Duration = .milliseconds(100)
    public var electionTimeout: Duration = .seconds(1)
    public var listenPeerURLs = ["http://localhost:2380"]
    public var listenClientURLs = ["http://localhost:2379"]
    /// Where HTTP is served to clients. Where there are any, the URLs above are for gRPC alone.
    public var listenClientHTTPURLs: [String] = []
    /// Whether the API is served in JSON too.
    public var hasGateway = true
    /// The origins whose web pages may call the HTTP API, or `*` for all. Unlike in etcd, none may by default.
    public var allowedOrigins: [String] = []
    /// The names that plaintext HTTP requests may have in their `Host` header. Empty or `*` for all.
    public var allowedHosts: [String] = []
    /// Where `/metrics` and `/health` are served besides the client URLs.
    public var listenMetricsURLs: [String] = []
    /// Whether metrics tell how long the calls of clients took.
    public var timesCalls = false
    public var maximumSnapshots = 5
    public var maximumLogs = 5
    /// Bytes of the database over which the member refuses to grow; 0 is etcd's default of 2 GiB.
    public var quotaBytes: Int64 = 0
    public var maximumTxnOps = 128
    public var maximumRequestBytes = 1_572_864
    /// Calls under way on a client's connection.
    public var maximumConcurrentStreams = 100_000
    public var keepalive = Keepalive()

    // Clustering
    public var initialAdvertisePeerURLs = ["http://localhost:2380"]
    /// Peer URLs by name, in the order given: `a=http://…,b=http://…`.
    public var initialCluster: [InitialMember] = [InitialMember(name: "default", peerURLs: ["http://localhost:2380"])]
    public var initialClusterState = InitialClusterState.new
    public var initialClusterToken = "etcd-cluster"
    public var advertiseClientURLs = ["http://localhost:2379"]
    /// Whether changes of members that would lose the quorum are refused.
    public var strictReconfigCheck = true
    /// Learners that the cluster may have at a time; the same for all its members.
    public var maximumLearners = 1
    public var preVote = true
    public var autoCompaction = AutoCompaction.off

    // Security
    /// Of the client URLs that begin with `https:`, and of the metrics URLs.
    public var clientSecurity = Security()
    /// Of the peer URLs that do; and how this member makes itself known to its peers.
    public var peerSecurity = Security()
    /// Go's names. Empty for the defaults.
    public var cipherSuites: [String] = []
    public var minimumTLSVersion = TLSVersion.tls12
    public var maximumTLSVersion: TLSVersion?
    /// For how many years the certificates are good that members make for themselves.
    public var selfSignedYears = 1

    // Users
    /// `simple`, or `jwt` and its options, which name files. Empty: no tokens, so that only certificates say who calls.
    public var authToken = "simple"
    /// How long a simple token is good after its last use.
    public var authTokenLifetime: Duration = .seconds(300)
    /// How long the hash of a password takes: twice as long with each more.
    public var passwordCost = 10

    // Watch and leases
    public var watchProgressInterval: Duration = .seconds(600)
    /// Whether the time that long leases have left is kept over a change of leader.
    public var leaseCheckpoint = false

    // Checks
    /// Whether a member that starts again compares its keys with those of the others before it serves.
    public var initialCorruptCheck = false
    /// How often a leader compares the keys of all members; zero for never.
    public var corruptCheckTime: Duration = .zero

    public var logLevel = "info"

    public init() {}

    /// What a client's connection may do to keep itself alive.
    public struct Keepalive: Sendable, Hashable {
        /// Pings closer together than this are too many.
        public var minimumInterval: Duration = .seconds(5)
        /// Zero: the member sends none.
        public var interval: Duration = .seconds(7200)
        public var timeout: Duration = .seconds(20)
    }

    /// The files and rules of TLS on one kind of URL. Paths are of PEM files.
    public struct Security: Sendable, Hashable {
        public var certificateFile: String?
        public var keyFile: String?
        /// What the member shows where it is the client; by default the same.
        public var clientCertificateFile: String?
        public var clientKeyFile: String?
        /// The authorities that certificates of clients may be by. Where there are any, clients must show one.
        public var trustedAuthoritiesFile: String?
        public var revokedFile: String?
        public var requiresCertificate = false
        /// Whether the member makes its own certificate where it is given none. Nobody can know it by that.
        public var isAutomatic = false
        /// The common names that clients may have, and the hosts that their certificates may be for. Empty for any.
        public var allowedNames: [String] = []
        public var allowedHosts: [String] = []
        /// Whether a peer is taken whose certificate is for other hosts than the one that it comes from.
        public var skipsHostCheck = false

        public init() {}

        public var isEmpty: Bool { self.certificateFile == nil && self.keyFile == nil }
    }

    public enum TLSVersion: String, Sendable, Hashable, Comparable {
        case tls12 = "TLS1.2"
        case tls13 = "TLS1.3"

        public static func < (one: Self, other: Self) -> Bool { one.rawValue < other.rawValue }
    }

    public struct InitialMember: Sendable, Hashable {
        public var name: String
        public var peerURLs: [String]

        public init(name: String, peerURLs: [String]) {
            self.name = name
            self.peerURLs = peerURLs
        }
    }

    public enum InitialClusterState: String, Sendable, Hashable {
        /// All members of `initialCluster` start for the first time.
        case new
        /// The member joins a cluster that runs.
        case existing
    }

    /// How the member compacts by itself.
    public enum AutoCompaction: Sendable, Hashable {
        case off
        case periodic(Duration)
        /// Keeps so many revisions.
        case revision(Int64)
    }
}
