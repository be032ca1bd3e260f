/// One of etcd's settings: `--heartbeat-interval 100`, `ETCD_HEARTBEAT_INTERVAL=100`, and `heartbeat-interval: 100` in the
/// configuration file.
struct MemberSetting: Sendable {
    /// What the member makes of a value: throws what was expected instead.
    typealias Apply = @Sendable (inout MemberConfiguration, String) throws(Expected) -> Void

    /// What a value should have been.
    struct Expected: Error, Hashable {
        var what: String
    }

    enum Support: Sendable {
        case used(Apply)
        /// Makes no difference to this member; said so when given, with the reason where there is one to tell.
        case ignored(why: String)
        /// Something the member cannot do. Only the value that turns it off is taken.
        case refused(off: String, why: String)
    }

    let name: String
    /// Whether a flag may stand without a value.
    var isBool = false
    /// Whether a bare number in the file is nanoseconds, as Go's durations are there.
    var isDuration = false
    /// Whether it has no flag and no variable.
    var isOnlyInFile = false
    let support: Support

    var variable: String { "ETCD_" + self.name.uppercased().replacing("-", with: "_") }

    /// Every setting of etcd 3.4 to 3.6, and one of ours, in the order of etcd's help.
    static let all: [MemberSetting] = member + clustering + security + users + limits + logging + later + meaningless + rare

    /// Where the others are: with it, they alone count.
    static let configurationFile = MemberSetting(name: "config-file", support: .ignored(why: ""))

    private static let member: [MemberSetting] = [
        // Ours alone.
        .used("etcd-version") { (it, text) throws(Expected) in
            guard let level = MemberLevel(rawValue: text) else {
                throw Expected(what: "one of " + MemberLevel.allCases.map(\.rawValue).joined(separator: ", "))
            }
            it.level = level
        },
        .used("name") { (it, text) throws(Expected) in
            guard !text.isEmpty else { throw Expected(what: "a name that no other member has") }
            it.name = text
        },
        .used("data-dir") { (it, text) throws(Expected) in it.dataDirectory = text },
        .used("wal-dir") { (it, text) throws(Expected) in it.walDirectory = text },
        .used("snapshot-count") { (it, text) throws(Expected) in
            // 0 is the default, which depends on the release.
            it.snapshotCount = UInt64(try number(text, 0...Int64.max))
        },
        .used("heartbeat-interval") { (it, text) throws(Expected) in
            it.heartbeatInterval = .milliseconds(try number(text, 1...50_000))
        },
        .used("election-timeout") { (it, text) throws(Expected) in
            it.electionTimeout = .milliseconds(try number(text, 1...50_000))
        },
        MemberSetting(name: "initial-election-tick-advance", isBool: true, support: .ignored(why: "")),
        .urls("listen-peer-urls") { $0.listenPeerURLs = $1 },
        .urls("listen-client-urls") { $0.listenClientURLs = $1 },
        .urls("listen-client-http-urls") { $0.listenClientHTTPURLs = $1 },
        .urls("listen-metrics-urls") { $0.listenMetricsURLs = $1 },
        // Any other word is as good as `basic`, as in etcd.
        .used("metrics") { (it, text) throws(Expected) in it.timesCalls = text == "extensive" },
        .bool("enable-grpc-gateway") { $0.hasGateway = $1 },
        .used("cors") { (it, text) throws(Expected) in it.allowedOrigins = items(text) },
        .used("host-whitelist") { (it, text) throws(Expected) in it.allowedHosts = items(text) },
        .used("max-snapshots") { (it, text) throws(Expected) in it.maximumSnapshots = try count(text, most: 1_000_000) },
        .used("max-wals") { (it, text) throws(Expected) in it.maximumLogs = try count(text, most: 1_000_000) },
        .used("quota-backend-bytes") { (it, text) throws(Expected) in it.quotaBytes = try number(text, Int64.min...Int64.max) },
        .used("max-txn-ops") { (it, text) throws(Expected) in it.maximumTxnOps = try count(text, most: 1_000_000) },
        .used("max-request-bytes") { (it, text) throws(Expected) in
            // No value in the database can be much larger.
            it.maximumRequestBytes = Int(try number(text, 1...50 << 20))
        },
        .used("max-concurrent-streams") { (it, text) throws(Expected) in
            // For Go's server 0 is as many as there can be.
            let count = try number(text, 0...Int64(UInt32.max))
            it.maximumConcurrentStreams = count == 0 ? 100_000 : Int(min(count, 100_000))
        },
        .duration("grpc-keepalive-min-time") { $0.keepalive.minimumInterval = $1 },
        .duration("grpc-keepalive-interval") { $0.keepalive.interval = $1 },
        .duration("grpc-keepalive-timeout") { $0.keepalive.timeout = $1 },
    ]

    private static let clustering: [MemberSetting] = [
        .urls("initial-advertise-peer-urls") { $0.initialAdvertisePeerURLs = $1 },
        .used("initial-cluster") { (it, text) throws(Expected) in it.initialCluster = try initialMembers(text) },
        .used("initial-cluster-state") { (it, text) throws(Expected) in
            guard let state = MemberConfiguration.InitialClusterState(rawValue: text) else {
                throw Expected(what: "new or existing")
            }
            it.initialClusterState = state
        },
        .used("initial-cluster-token") { (it, text) throws(Expected) in it.initialClusterToken = text },
        .urls("advertise-client-urls") { $0.advertiseClientURLs = $1 },
        .bool("strict-reconfig-check") { $0.strictReconfigCheck = $1 },
        .bool("pre-vote") { $0.preVote = $1 },
        .used("auto-compaction-mode") { (it, text) throws(Expected) in
            guard ["periodic", "revision"].contains(text) else { throw Expected(what: "periodic or revision") }
        },
        .used("auto-compaction-retention") { (it, text) throws(Expected) in
            guard text.isEmpty || Int64(text) != nil || goDuration(text) != nil else {
                throw Expected(what: "hours or a duration such as 30m, or with mode revision a number of revisions")
            }
        },
    ]

    private static let users: [MemberSetting] = [
        .used("auth-token") { (it, text) throws(Expected) in
            let parts = text.split(separator: ",", omittingEmptySubsequences: false)
            // What options jwt needs is known where its files are read.
            let areOptions = parts.dropFirst().allSatisfy {
                $0.split(separator: "=", omittingEmptySubsequences: false).count == 2
            }
            guard ["simple", "jwt", nil].contains(parts.first.flatMap { $0.isEmpty ? nil : $0 }), areOptions else {
                throw Expected(what: "simple, or jwt with its options: jwt,priv-key=FILE,sign-method=RS256,ttl=10m")
            }
            it.authToken = text
        },
        .used("auth-token-ttl") { (it, text) throws(Expected) in
            let seconds = try number(text, 0...Int64(UInt32.max))
            it.authTokenLifetime = seconds == 0 ? MemberConfiguration().authTokenLifetime : .seconds(seconds)
        },
        // etcd takes any number, and the default for one that is no cost.
        .used("bcrypt-cost") { (it, text) throws(Expected) in
            let cost = try number(text, 0...Int64.max)
            it.passwordCost = PasswordHash.costs.contains(Int(cost)) ? Int(cost) : PasswordHash.defaultCost
        },
    ]

    private static let limits: [MemberSetting] =
        limits(prefix: "") + limits(prefix: "experimental-") + [
            // What 3.6 has instead of flags for some experiments.
            .used("feature-gates") { (it, text) throws(Expected) in
                let gates = try gates(text)
                if let isOn = gates["InitialCorruptCheck"] ?? gates["AllAlpha"] { it.initialCorruptCheck = isOn }
                if let isOn = gates["LeaseCheckpoint"] ?? gates["AllAlpha"] { it.leaseCheckpoint = isOn }
            }
        ]

    /// `InitialCorruptCheck=true,LeaseCheckpoint=false`.
    static func gates(_ text: String) throws(Expected) -> [String: Bool] {
        var gates: [String: Bool] = [:]
        for gate in items(text) {
            let parts = gate.split(separator: "=", omittingEmptySubsequences: false).map(trimmed)
            guard parts.count == 2, let isOn = boolean(parts[1]) else {
                throw Expected(what: "features such as InitialCorruptCheck=true,LeaseCheckpoint=false")
            }
            guard self.features.contains(parts[0]) else {
                throw Expected(what: "of the features \(self.features.joined(separator: ", "))")
            }
            gates[parts[0]] = isOn
        }
        return gates
    }

    /// Those of 3.6 and 3.7.
    private static let features = [
        "AllAlpha", "AllBeta", "CompactHashCheck", "FastLeaseKeepAlive", "InitialCorruptCheck", "LeaseCheckpoint",
        "LeaseCheckpointPersist", "PriorityRequest", "SetMemberLocalAddr", "StopGRPCServiceOnDefrag",
        "TxnModeWriteWithSharedBuffer",
    ]

    /// What was an experiment in 3.5.
    private static func limits(prefix: String) -> [MemberSetting] {
        [
            .duration(prefix + "watch-progress-notify-interval") { $0.watchProgressInterval = $1 },
            .bool(prefix + "enable-lease-checkpoint") { $0.leaseCheckpoint = $1 },
            .bool(prefix + "initial-corrupt-check") { $0.initialCorruptCheck = $1 },
            .duration(prefix + "corrupt-check-time") { $0.corruptCheckTime = $1 },
            .used(prefix + "max-learners") { (it, text) throws(Expected) in
                it.maximumLearners = Int(try number(text, 0...1000))
            },
            .used(prefix + "snapshot-catchup-entries") { (it, text) throws(Expected) in
                it.snapshotCatchUpEntries = UInt64(try number(text, 1...Int64.max))
            },
            MemberSetting(
                name: prefix + "compact-hash-check-enabled", isBool: true,
                support: .ignored(why: "is not supported: --corrupt-check-time compares all that the members hold")),
            MemberSetting(
                name: prefix + "enable-lease-checkpoint-persist", isBool: true,
                support: .ignored(why: "is so with clusters of version 3.6, and not before")),
        ]
    }

    private static let logging: [MemberSetting] = [
        .used("log-level") { (it, text) throws(Expected) in
            let level = text.isEmpty ? "info" : text.lowercased()
            guard ["debug", "info", "warn", "error", "dpanic", "panic", "fatal"].contains(level) else {
                throw Expected(what: "debug, info, warn, error, panic or fatal")
            }
            it.logLevel = level
        }
    ]

    /// What is left for later, and must not be taken for granted.
    private static let later: [MemberSetting] = [
        refused(
            "discovery", "discovery-proxy", "discovery-srv", "discovery-srv-name", "discovery-endpoints", "discovery-token",
            off: "", why: "name the members with --initial-cluster"),
        refused("enable-v2", off: "false", why: "the v2 API is not served"),
        refused("experimental-enable-v2v3", off: "", why: "the v2 API is not served"),
        refused("proxy", off: "off", why: "the v2 proxy is not supported"),
        refused(
            "force-new-cluster", off: "false", why: "use quorate restore, which keeps all that it can and says what is lost"),
    ].flatMap { $0 }

    private static let meaningless: [MemberSetting] = [
        ignored(
            "backend-bbolt-freelist-type", "backend-batch-interval", "backend-batch-limit", "discovery-fallback",
            "v2-deprecation",
            "logger", "log-outputs", "log-output", "log-package-levels", "log-rotation-config-json", "log-format",
            "proxy-failure-wait", "proxy-refresh-interval", "proxy-dial-timeout", "proxy-write-timeout", "proxy-read-timeout",
            "raft-read-timeout", "raft-write-timeout",
            "experimental-backend-bbolt-freelist-type"),
        ignored(
            "socket-reuse-port", "socket-reuse-address", "enable-pprof", "enable-log-rotation",
            "experimental-txn-mode-write-with-shared-buffer", isBool: true),
        experiments(prefix: ""), experiments(prefix: "experimental-"),
    ].flatMap { $0 }

    private static func experiments(prefix: String) -> [MemberSetting] {
        [
            "compaction-batch-limit", "compaction-sleep-interval", "compact-hash-check-time", "warning-apply-duration",
            "warning-unary-request-duration", "bootstrap-defrag-threshold-megabytes", "downgrade-check-time",
            "distributed-tracing-address", "distributed-tracing-service-name", "distributed-tracing-instance-id",
            "distributed-tracing-sampling-rate",
        ].flatMap { ignored(prefix + $0) }
            + [
                "enable-distributed-tracing", "memory-mlock",
                "stop-grpc-service-on-defrag",
            ].flatMap { ignored(prefix + $0, isBool: true) }
    }

    /// - Parameter off: The value that asks for nothing.
    private static func refused(_ names: String..., off: String, why: String) -> [MemberSetting] {
        names.map { name in
            MemberSetting(name: name, isBool: off == "false", support: .refused(off: off, why: why))
        }
    }

    private static func ignored(_ names: String..., isBool: Bool = false) -> [MemberSetting] {
        names.map { name in
            let isDuration = !isBool && ["-interval", "-time", "-duration"].contains { name.hasSuffix($0) }
            return MemberSetting(name: name, isBool: isBool, isDuration: isDuration, support: .ignored(why: ""))
        }
    }

    /// What only some releases have, or only their files.
    private static let rare: [MemberSetting] = [
        // The first is of 3.3 and 3.4; the next of late releases of 3.4. The rest is what etcd itself takes and ignores.
        ignored(
            "debug", "next-cluster-version-compatible", "cluster-active-size", "cluster-remove-delay", "cluster-sync-interval",
            "config", "force", "max-result-buffer", "max-retry-attempts", "peer-heartbeat-interval", "peer-election-timeout",
            "retry-interval", "snapshot", "v", "vv", isBool: true),
        ignored("discovery-insecure-transport", "discovery-insecure-skip-tls-verify", isBool: true),
        ignored(
            "discovery-dial-timeout", "discovery-request-timeout", "discovery-keepalive-time", "discovery-keepalive-timeout",
            "discovery-cert", "discovery-key", "discovery-cacert", "discovery-user", "discovery-password"),
        [
            MemberSetting(
                name: "unsafe-no-fsync", isBool: true,
                support: .ignored(why: "a write is acknowledged only once it is on disk")),
            MemberSetting(name: "socket-options", isOnlyInFile: true, support: .ignored(why: "")),
            MemberSetting(name: "grpc-additional-server-options", isOnlyInFile: true, support: .ignored(why: "")),
            MemberSetting(
                name: "discovery-config", isOnlyInFile: true,
                support: .refused(off: "", why: "name the members with initial-cluster")),
            // In the file of 3.5 it is spelt otherwise than as a flag.
            MemberSetting(
                name: "experimental-snapshot-catch-up-entries", isOnlyInFile: true,
                support: .used { (it, text) throws(Expected) in
                    it.snapshotCatchUpEntries = UInt64(try number(text, 1...Int64.max))
                }),
        ],
    ].flatMap { $0 }

    static func used(_ name: String, _ apply: @escaping Apply) -> MemberSetting {
        MemberSetting(name: name, support: .used(apply))
    }

    static func bool(
        _ name: String, _ set: @escaping @Sendable (inout MemberConfiguration, Bool) -> Void
    ) -> MemberSetting {
        MemberSetting(
            name: name, isBool: true,
            support: .used { (it, text) throws(Expected) in
                guard let value = boolean(text) else { throw Expected(what: "true or false") }
                set(&it, value)
            })
    }

    static func duration(
        _ name: String, _ set: @escaping @Sendable (inout MemberConfiguration, Duration) -> Void
    ) -> MemberSetting {
        MemberSetting(
            name: name, isDuration: true,
            support: .used { (it, text) throws(Expected) in
                guard let value = goDuration(text) else { throw Expected(what: "a duration such as 500ms, 5s or 1h30m") }
                // Less than nothing is what nothing is: off.
                set(&it, max(value, .zero))
            })
    }

    /// - Parameter set: Not called where the value is empty: then the default stays, as in etcd.
    static func urls(
        _ name: String, _ set: @escaping @Sendable (inout MemberConfiguration, [String]) -> Void
    ) -> MemberSetting {
        .used(name) { (it, text) throws(Expected) in
            if !trimmed(text).isEmpty { set(&it, try urlList(text)) }
        }
    }
}
