/// One entry of `spec.options.extraArgs`: `--name` or `--name=value`.
package struct ExtraArgument: Sendable, Hashable {
    package let name: String

    /// Nil if the text is not one flag.
    package init?(_ text: String) {
        let name = text.dropFirst(2).prefix { $0 != "=" }
        guard text.hasPrefix("--"), name.first?.isLetter == true, text.utf8.allSatisfy({ $0 >= 0x20 }),
            name.allSatisfy({ $0.isASCII && ($0.isLowercase || $0.isNumber || $0 == "-") })
        else { return nil }
        self.name = String(name)
    }

    /// Why no spec may have this flag; nil if one may.
    package var refusal: String? {
        if let field = Self.fields[self.plainName] { return "--\(self.name) is set by \(field)" }
        let isOwned =
            Self.owned.contains(self.name)
            || ["initial-advertise", "initial-cluster", "discovery", "proxy"].contains(where: self.name.hasPrefix)
        return isOwned ? "--\(self.name) is managed by the controller" : nil
    }

    /// Whether the flag is known to name no file, program or address, so that clients of the API may set it too.
    package var isAllowedFromAPI: Bool { Self.harmless.contains(self.plainName) }

    /// The name since etcd 3.6, which dropped the prefix of experimental flags.
    private var plainName: String { String(self.name.trimmingPrefix("experimental-")) }

    private static let fields: [String: String] = {
        var fields = [
            "quota-backend-bytes": "spec.storage.quota", "heartbeat-interval": "spec.options.heartbeatInterval",
            "election-timeout": "spec.options.electionTimeout", "snapshot-count": "spec.options.snapshotCount",
            "max-request-bytes": "spec.options.maxRequestBytes", "max-txn-ops": "spec.options.maxTxnOps",
            "watch-progress-notify-interval": "spec.options.watchProgressNotifyInterval", "etcd-version": "spec.engine.version",
            "auto-compaction-mode": "spec.maintenance.compaction", "auto-compaction-retention": "spec.maintenance.compaction",
        ]
        for flag in ["cert-file", "key-file", "trusted-ca-file", "client-cert-auth", "auto-tls"] {
            fields[flag] = "spec.tls"
            fields["peer-\(flag)"] = "spec.tls"
        }
        return fields
    }()

    private static let owned: Set = [
        "name", "data-dir", "wal-dir", "config-file", "listen-client-urls", "listen-client-http-urls", "advertise-client-urls",
        "listen-peer-urls", "strict-reconfig-check", "force-new-cluster", "logger", "log-outputs", "log-format",
        "enable-log-rotation", "log-rotation-config-json", "version", "help",
    ]

    private static let harmless: Set = [
        "auth-token-ttl", "backend-batch-interval", "backend-batch-limit", "backend-bbolt-freelist-type", "bcrypt-cost",
        "bootstrap-defrag-threshold-megabytes", "cipher-suites", "compact-hash-check-enabled", "compact-hash-check-time",
        "compaction-batch-limit", "compaction-sleep-interval", "corrupt-check-time", "cors", "enable-grpc-gateway",
        "enable-lease-checkpoint", "enable-lease-checkpoint-persist", "enable-v2", "feature-gates", "grpc-keepalive-interval",
        "grpc-keepalive-min-time", "grpc-keepalive-timeout", "host-whitelist", "initial-corrupt-check",
        "initial-election-tick-advance", "log-level", "max-concurrent-streams", "max-learners", "max-snapshots", "max-wals",
        "metrics", "pre-vote", "snapshot-catchup-entries", "tls-max-version", "tls-min-version", "warning-apply-duration",
        "warning-unary-request-duration",
    ]
}
