/// How a member runs. The names, defaults and meanings are those of etcd's settings.
package struct MemberConfiguration: Sendable, Hashable {
    // Member
    /// The release of etcd that the member is one of.
    package var level = MemberLevel.v35
    package var name = "default"
    /// Empty: `NAME.etcd`, where the member is started.
    package var dataDirectory = ""
    /// Empty: `member/wal` in the data directory.
    package var walDirectory = ""
    /// Entries applied between two snapshots of the raft state.
    package var snapshotCount: UInt64 = 100_000
    /// And their bytes, whichever is reached first; etcd has no setting for it, nor a limit.
    package var snapshotBytes = 32 << 20
    /// Entries that stay in memory behind a snapshot, so that a member a little behind need not be sent the database.
    package var snapshotCatchUpEntries: UInt64 = 5000
    /// And their bytes, at most.
    package var snapshotCatchUpBytes = 64 << 20
    /// Bytes of entries that may wait for the WAL, or to be applied, before the member takes no more.
    package var maximumQueuedLogBytes = 32 << 20
    /// Bytes of rows that may wait for a sync of the database before the member takes no more entries.
    package var maximumUnsyncedBytes = 256 << 20
    /// Bytes of entries that one turn applies. Their responses are sent while the next turn applies more.
    package var appliedBytesPerTurn = 64 << 10
    /// Bytes in use in the database from which on its key index is saved for the next start, and the least time between saves.
    package var indexCacheBytes: Int64 = 32 << 20
    package var indexCacheInterval = Duration.seconds(60)
    /// Bytes after which a segment of the log is cut; etcd has no setting for it.
    package var segmentBytes: Int64 = 64_000_000
    package var heartbeatInterval: Duration = .milliseconds(100)
    package var electionTimeout: Duration = .seconds(1)
    package var listenPeerURLs = ["http://localhost:2380"]
    package var listenClientURLs = ["http://localhost:2379"]
    /// Where HTTP is served to clients. Where there are any, the URLs above are for gRPC alone.
    package var listenClientHTTPURLs: [String] = []
    /// Whether the API is served in JSON too.
    package var hasGateway = true
    /// The origins whose web pages may call the HTTP API, or `*` for all. Unlike in etcd, none may by default.
    package var allowedOrigins: [String] = []
    /// The names that plaintext HTTP requests may have in their `Host` header. Empty or `*` for all.
    package var allowedHosts: [String] = []
    /// Where `/metrics` and `/health` are served besides the client URLs.
    package var listenMetricsURLs: [String] = []
    /// Whether metrics tell how long the calls of clients took.
    package var timesCalls = false
    package var maximumSnapshots = 5
    package var maximumLogs = 5
    /// Bytes of the database over which the member refuses to grow; 0 is etcd's default of 2 GiB.
    package var quotaBytes: Int64 = 0
    package var maximumTxnOps = 128
    package var maximumRequestBytes = 1_572_864
    /// Calls under way on a client's connection.
    package var maximumConcurrentStreams = 100_000
    package var keepalive = Keepalive()

    // Clustering
    package var initialAdvertisePeerURLs = ["http://localhost:2380"]
    /// Peer URLs by name, in the order given: `a=http://…,b=http://…`.
    package var initialCluster: [InitialMember] = [InitialMember(name: "default", peerURLs: ["http://localhost:2380"])]
    package var initialClusterState = InitialClusterState.new
    package var initialClusterToken = "etcd-cluster"
    package var advertiseClientURLs = ["http://localhost:2379"]
    /// Whether changes of members that would lose the quorum are refused.
    package var strictReconfigCheck = true
    /// Learners that the cluster may have at a time; the same for all its members.
    package var maximumLearners = 1
    package var preVote = true
    package var autoCompaction = AutoCompaction.off

    // Security
    /// Of the client URLs that begin with `https:`, and of the metrics URLs.
    package var clientSecurity = Security()
    /// Of the peer URLs that do; and how this member makes itself known to its peers.
    package var peerSecurity = Security()
    /// Go's names. Empty for the defaults.
    package var cipherSuites: [String] = []
    package var minimumTLSVersion = TLSVersion.tls12
    package var maximumTLSVersion: TLSVersion?
    /// For how many years the certificates are good that members make for themselves.
    package var selfSignedYears = 1

    // Users
    /// `simple`, or `jwt` and its options, which name files. Empty: no tokens, so that only certificates say who calls.
    package var authToken = "simple"
    /// How long a simple token is good after its last use.
    package var authTokenLifetime: Duration = .seconds(300)
    /// How long the hash of a password takes: twice as long with each more.
    package var passwordCost = 10

    // Watch and leases
    package var watchProgressInterval: Duration = .seconds(600)
    /// Whether the time that long leases have left is kept over a change of leader.
    package var leaseCheckpoint = false

    // Checks
    /// Whether a member that starts again compares its keys with those of the others before it serves.
    package var initialCorruptCheck = false
    /// How often a leader compares the keys of all members; zero for never.
    package var corruptCheckTime: Duration = .zero

    package var logLevel = "info"

    package init() {}

    /// What a client's connection may do to keep itself alive.
    package struct Keepalive: Sendable, Hashable {
        /// Pings closer together than this are too many.
        package var minimumInterval: Duration = .seconds(5)
        /// Zero: the member sends none.
        package var interval: Duration = .seconds(7200)
        package var timeout: Duration = .seconds(20)
    }

    /// The files and rules of TLS on one kind of URL. Paths are of PEM files.
    package struct Security: Sendable, Hashable {
        package var certificateFile: String?
        package var keyFile: String?
        /// What the member shows where it is the client; by default the same.
        package var clientCertificateFile: String?
        package var clientKeyFile: String?
        /// The authorities that certificates of clients may be by. Where there are any, clients must show one.
        package var trustedAuthoritiesFile: String?
        package var revokedFile: String?
        package var requiresCertificate = false
        /// Whether the member makes its own certificate where it is given none. Nobody can know it by that.
        package var isAutomatic = false
        /// The common names that clients may have, and the hosts that their certificates may be for. Empty for any.
        package var allowedNames: [String] = []
        package var allowedHosts: [String] = []
        /// Whether a peer is taken whose certificate is for other hosts than the one that it comes from.
        package var skipsHostCheck = false

        package init() {}

        package var isEmpty: Bool { self.certificateFile == nil && self.keyFile == nil }
    }

    package enum TLSVersion: String, Sendable, Hashable, Comparable {
        case tls12 = "TLS1.2"
        case tls13 = "TLS1.3"

        package static func < (one: Self, other: Self) -> Bool { one.rawValue < other.rawValue }
    }

    package struct InitialMember: Sendable, Hashable {
        package var name: String
        package var peerURLs: [String]

        package init(name: String, peerURLs: [String]) {
            self.name = name
            self.peerURLs = peerURLs
        }
    }

    package enum InitialClusterState: String, Sendable, Hashable {
        /// All members of `initialCluster` start for the first time.
        case new
        /// The member joins a cluster that runs.
        case existing
    }

    /// How the member compacts by itself.
    package enum AutoCompaction: Sendable, Hashable {
        case off
        case periodic(Duration)
        /// Keeps so many revisions.
        case revision(Int64)
    }
}
