extension MemberSettings {
    /// The flags that have an effect, for `quorate member --help`. Lines have at most 70 characters, so they are not wrapped.
    package static let help = """
        Lists are separated by commas. Flags that are experimental in
        etcd 3.5 are also accepted with the prefix --experimental-.

        Member:
        --config-file FILE
            YAML settings, used instead of flags and variables.
        --etcd-version VERSION (default: 3.5)
            The etcd version to be compatible with: 3.5, 3.6 or 3.7.
        --name NAME (default: default)
            The member's name, unique in its cluster.
        --data-dir DIR (default: NAME.etcd)
            The data directory.
        --wal-dir DIR (default: member/wal in the data directory)
            The directory of the write-ahead log (WAL).
        --snapshot-count N (default: 100000; 10000 from version 3.6)
            Entries applied between two Raft snapshots.
        --snapshot-catchup-entries N (default: 5000)
            Entries kept after a snapshot for slow followers.
        --max-snapshots N (default: 5)
            Raft snapshot files to keep.
        --max-wals N (default: 5)
            WAL files to keep.
        --quota-backend-bytes BYTES (default: 2 GiB)
            The database size at which writes are refused.
        --auto-compaction-mode MODE (default: periodic)
            How history is compacted: periodic or revision.
        --auto-compaction-retention VALUE (default: 0, off)
            History to keep: hours, a duration, or a number of revisions.

        Clustering:
        --listen-peer-urls URLS (default: http://localhost:2380)
            Where to listen for other members.
        --initial-advertise-peer-urls URLS (default: http://localhost:2380)
            Where other members reach this one.
        --initial-cluster NAME=URL,...
            The members at the first start, with their peer URLs.
        --initial-cluster-state STATE (default: new)
            new to create a cluster, or existing to join one.
        --initial-cluster-token TOKEN (default: etcd-cluster)
            Distinguishes clusters that are created with the same members.
        --heartbeat-interval MILLISECONDS (default: 100)
            The time between the leader's heartbeats.
        --election-timeout MILLISECONDS (default: 1000)
            The time without a heartbeat before an election starts.
        --pre-vote (default: true)
            Start an election only if it can be won.
        --strict-reconfig-check (default: true)
            Refuse membership changes that would lose quorum.
        --max-learners N (default: 1)
            The maximum number of learners.

        Clients:
        --listen-client-urls URLS (default: http://localhost:2379)
            Where to listen for clients.
        --advertise-client-urls URLS (default: http://localhost:2379)
            Where clients reach this member.
        --listen-client-http-urls URLS
            Serve HTTP here, and only gRPC on the client URLs.
        --enable-grpc-gateway (default: true)
            Also serve the API as JSON.
        --cors ORIGINS
            Web origins that may call the HTTP API, or * for all.
        --host-whitelist HOSTS (default: *)
            Host headers accepted in plaintext HTTP requests.
        --max-txn-ops N (default: 128)
            The maximum number of operations in a transaction.
        --max-request-bytes BYTES (default: 1572864)
            The maximum size of a request.
        --max-concurrent-streams N (default: 100000)
            The maximum number of streams on one connection.
        --grpc-keepalive-min-time DURATION (default: 5s)
            The minimum time between a client's pings.
        --grpc-keepalive-interval DURATION (default: 2h)
            The time between pings to a client. 0 sends none.
        --grpc-keepalive-timeout DURATION (default: 20s)
            How long to wait for the response to a ping.
        --watch-progress-notify-interval DURATION (default: 10m)
            The time between progress notifications of a watch.

        TLS (--peer- flags apply to connections between members):
        --cert-file, --peer-cert-file FILE
            The member's certificate.
        --key-file, --peer-key-file FILE
            The key of that certificate.
        --client-cert-file, --peer-client-cert-file FILE
            A separate certificate for outgoing connections.
        --client-key-file, --peer-client-key-file FILE
            The key of that certificate.
        --trusted-ca-file, --peer-trusted-ca-file FILE
            The trusted certificate authorities (CAs).
        --client-cert-auth, --peer-client-cert-auth
            Require a certificate signed by a trusted CA.
        --client-crl-file, --peer-crl-file FILE
            The certificate revocation list.
        --client-cert-allowed-hostname, --peer-cert-allowed-hostname HOSTS
            Accept only certificates for these hosts.
        --peer-cert-allowed-cn NAMES
            Accept only certificates with these common names.
        --peer-skip-client-san-verification
            Do not check a peer's address against its certificate.
        --auto-tls, --peer-auto-tls
            Generate a self-signed certificate.
        --self-signed-cert-validity YEARS (default: 1)
            The lifetime of a self-signed certificate.
        --cipher-suites NAMES
            The allowed TLS 1.2 cipher suites, by their names in Go.
        --tls-min-version, --tls-max-version VERSION
            The range of allowed versions: TLS1.2 or TLS1.3.

        Authentication:
        --auth-token TYPE (default: simple)
            simple, or jwt,priv-key=FILE,sign-method=RS256,ttl=10m.
        --auth-token-ttl SECONDS (default: 300)
            The lifetime of an unused simple token.
        --bcrypt-cost N (default: 10)
            The cost of hashing a password.

        Monitoring and features:
        --log-level LEVEL (default: info)
            debug, info, warn, error, panic or fatal.
        --listen-metrics-urls URLS
            Additional URLs for /metrics and /health.
        --metrics LEVEL (default: basic)
            basic, or extensive to add request latencies.
        --initial-corrupt-check
            Compare data with the other members before serving.
        --corrupt-check-time DURATION (default: 0s, off)
            How often the leader compares the members' data.
        --enable-lease-checkpoint
            Keep the remaining time of leases across leader changes.
        --feature-gates NAME=BOOL,...
            etcd's feature gates, such as InitialCorruptCheck=true.
        """
}
