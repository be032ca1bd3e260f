internal import Platform

/// The command line that a member runs with. But for the last, all of these flags are in etcd 3.4 to 3.7 alike, and
/// `quorate member` takes them too. etcd 3.7 starts with no flag that begins with `--experimental-`.
///
/// - Parameter taken: What a member that was taken over keeps. Where a flag is there twice, etcd goes by the last.
func etcdArguments(
    _ place: MemberLocation, _ options: StartOptions, _ engine: EngineProgram, in directory: MemberDirectory,
    at listenAddresses: ListenAddresses? = nil, as taken: TakenMember? = nil
) -> [String] {
    // etcd takes both on one port.
    let isEither = options.security?.clients == .either
    let clientURLs = (isEither ? [place.clientURL.replacing("https://", with: "http://")] : []) + [place.clientURL]
    func listening(_ urls: [String]) -> String {
        urls.map { listenAddresses?.listening(for: $0) ?? $0 }.joined(separator: ",")
    }
    func name(_ member: String) -> String { member == place.name ? taken?.name ?? member : member }
    let kept = taken?.urls(options.security)
    let flags: [(name: String, value: String)] = [
        ("data-dir", place.dataDirectory),
        ("listen-client-urls", kept?.listenClients ?? listening(clientURLs)),
        ("advertise-client-urls", kept?.clients ?? clientURLs.joined(separator: ",")),
        ("listen-peer-urls", kept?.listenPeers ?? listening([place.peerURL])),
        ("initial-advertise-peer-urls", place.peerURL),
        (
            "initial-cluster",
            options.initialCluster.map { "\(name($0.name))=\($0.peerURL)" }.joined(separator: ",")
        ),
        ("initial-cluster-state", options.clusterState.rawValue),
        ("initial-cluster-token", options.token),
        ("quota-backend-bytes", String(options.tuning.quota)),
        ("heartbeat-interval", milliseconds(options.tuning.heartbeatInterval)),
        ("election-timeout", milliseconds(options.tuning.electionTimeout)),
        ("snapshot-count", String(options.tuning.snapshotCount)),
    ]
    // Without this, 3.4 would use its old log format, and the journal where there is one.
    let log = engine.type == .etcd ? [("logger", "zap"), ("log-outputs", "stderr")] : []
    // A member that lost entries would answer with old data. So it compares itself with the others, and ends where it differs.
    let check = engine.mayLoseEntries ? ["--experimental-initial-corrupt-check=true"] : []
    let health = listenAddresses.map { ["--listen-metrics-urls", $0.healthURL] } ?? []
    let security = options.security?.flags(in: directory) ?? []
    // Go takes the value of a switch only behind an equals sign.
    let others = taken?.flags(for: engine, options.security) ?? []
    let extra = options.tuning.flags.map { flag in
        let isExperimental = flag.hasPrefix(MemberTuning.watchProgressFlag) && !engine.isAtLeast(3, 6)
        return isExperimental ? "--experimental-" + flag.dropFirst(2) : flag
    }
    let level = extra.contains { $0.hasPrefix("--log-level=") } ? [] : [("log-level", "info")]
    // The spec's flags stand between these two, where they are read back.
    return others + ["--name", name(place.name)] + extra + (flags + level + log).flatMap { ["--" + $0.name, $0.value] }
        + health + security.map { "--\($0.name)=\($0.value)" }
        + ["--strict-reconfig-check=true"] + check
}

extension MemberTuning {
    /// Reads what ``etcdArguments(_:_:_:in:)`` wrote; nil when a flag is missing.
    init?(arguments: [String]) {
        func value(_ flag: String) -> Int64? {
            guard let index = arguments.firstIndex(of: "--" + flag), index + 1 < arguments.count else { return nil }
            return Int64(arguments[index + 1])
        }
        guard let quota = value("quota-backend-bytes"), let heartbeat = value("heartbeat-interval"),
            let election = value("election-timeout"), let count = value("snapshot-count"),
            let name = arguments.firstIndex(of: "--name")
        else { return nil }
        let extra = arguments.dropFirst(name + 2).prefix { $0 != "--data-dir" }
        let experimental = "--experimental-" + Self.watchProgressFlag.dropFirst(2)
        self.init(
            quota: quota, heartbeatInterval: .milliseconds(heartbeat), electionTimeout: .milliseconds(election),
            snapshotCount: Int(clamping: count), flags: extra.map { $0.replacing(experimental, with: Self.watchProgressFlag) })
    }
}

/// The environment of a member. It leaves out what is meant for the controller, what would set etcd's options apart from the
/// spec, and the controller's connection to the service manager.
func memberEnvironment(_ environment: [String: String], engine: EngineProgram) -> [String: String] {
    let manager: Set<String> = [
        "NOTIFY_SOCKET", "WATCHDOG_PID", "WATCHDOG_USEC", "LISTEN_FDS", "LISTEN_PID", "LISTEN_FDNAMES", "INVOCATION_ID",
        "JOURNAL_STREAM", "MAINPID", "MANAGERPID",
    ]
    let prefixes = ["ETCD_", "QUORATE_"]
    var clean = environment.filter { (name, _) in !prefixes.contains { name.hasPrefix($0) } && !manager.contains(name) }
    #if arch(arm64)
        // etcd refuses to start there before 3.5 without it.
        if engine.type == .etcd, !engine.isAtLeast(3, 5) { clean["ETCD_UNSUPPORTED_ARCH"] = "arm64" }
    #endif
    return clean
}

private func milliseconds(_ duration: Duration) -> String {
    let (seconds, attoseconds) = duration.components
    return String(max(1, seconds * 1000 + attoseconds / 1_000_000_000_000_000))
}
