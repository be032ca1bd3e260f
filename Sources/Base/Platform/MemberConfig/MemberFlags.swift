/// Why a member's settings cannot be used: each line names the flag, variable or line of the file, and what it should be.
package struct MemberConfigurationError: Error, Hashable, CustomStringConvertible {
    package var problems: [String]

    package var description: String { self.problems.joined(separator: "\n") }
}

/// A member's settings and what is to be said of them.
package struct MemberSettings: Sendable, Hashable {
    package var configuration = MemberConfiguration()
    /// Settings that were given and make no difference.
    package var remarks: [String] = []

    /// The environment variables that count: `ETCD_NAME` and the like.
    package static var variables: [String] {
        (MemberSetting.all + [.configurationFile]).filter { !$0.isOnlyInFile }.map(\.variable)
    }

    /// Reads settings as etcd does: flags win over `ETCD_` variables; where a configuration file is given it alone counts.
    ///
    /// - Parameters:
    ///   - arguments: `--name=a`, `--name a`, and the same with one dash.
    ///   - environment: The process's variables. An empty one is as if it were not there.
    ///   - read: Gives the bytes of the configuration file, or why it cannot.
    /// - Throws: All that is wrong at once.
    package init(
        arguments: [String], environment: [String: String], read: (String) throws(DiskError) -> [UInt8]
    ) throws(MemberConfigurationError) {
        var reading = MemberReading()
        if let file = reading.add(arguments: arguments, environment: environment) {
            do throws(DiskError) { reading.add(file: file, try read(file)) } catch {
                reading.problems.append("\(file): \(error.reason)")
            }
        }
        reading.apply(to: &self.configuration)
        if reading.problems.isEmpty { self.checkTogether(&reading) }
        guard reading.problems.isEmpty else { throw MemberConfigurationError(problems: reading.problems) }
        self.remarks = reading.allRemarks
    }

    /// What values have to do with one another. What only matters to a member without data is checked when it begins: see
    /// ``MemberConfiguration/checkInitialCluster()``.
    private mutating func checkTogether(_ reading: inout MemberReading) {
        let it = self.configuration
        if it.electionTimeout < it.heartbeatInterval * 5 {
            reading.problems.append("--election-timeout: should be at least 5 times --heartbeat-interval")
        }
        if it.electionTimeout > .seconds(50) {
            reading.problems.append("--election-timeout: should be at most 50000 (ms)")
        }
        self.follow(it.level, &reading)
        self.advertise(&reading)
        if !reading.has("initial-cluster") {
            let own = MemberConfiguration.InitialMember(
                name: it.name, peerURLs: self.configuration.initialAdvertisePeerURLs)
            self.configuration.initialCluster = [own]
        }
        if it.dataDirectory.isEmpty { self.configuration.dataDirectory = it.name + ".etcd" }
        // Without either there is nothing to wait for, and no ping is sent.
        if it.keepalive.timeout == .zero { self.configuration.keepalive.interval = .zero }
        for url in it.listenClientHTTPURLs where it.listenClientURLs.contains(where: { place(of: $0) == place(of: url) }) {
            reading.problems.append(
                "--listen-client-http-urls: \(url) is in --listen-client-urls too; give HTTP its own port")
        }
        for prefix in ["", "experimental-"] where reading.isOn(prefix + "enable-lease-checkpoint-persist") {
            guard !it.leaseCheckpoint else { continue }
            reading.problems.append("--\(prefix)enable-lease-checkpoint-persist: needs --\(prefix)enable-lease-checkpoint")
        }
        reading.problems += it.securityProblems
        do throws(MemberSetting.Expected) {
            self.configuration.autoCompaction = try reading.autoCompaction()
        } catch {
            reading.problems.append("--auto-compaction-retention: should be \(error.what)")
        }
    }

    /// The URLs that others are sent to, where they are not given. The defaults are right only for a member that listens on
    /// the defaults.
    private mutating func advertise(_ reading: inout MemberReading) {
        if reading.has("listen-peer-urls"), !reading.has("initial-advertise-peer-urls") {
            self.configuration.initialAdvertisePeerURLs = self.configuration.listenPeerURLs.map(reachable)
        }
        guard reading.has("listen-client-urls"), !reading.has("advertise-client-urls") else { return }
        let urls = self.configuration.listenClientURLs.map(reachable)
        // As in etcd, only flags and variables are held to it.
        guard reading.isFile else {
            let example = urls.joined(separator: ",")
            reading.problems.append(
                "--advertise-client-urls: is needed with --listen-client-urls: where clients are sent, such as \(example)")
            return
        }
        self.configuration.advertiseClientURLs = urls
        if urls != self.configuration.listenClientURLs {
            let told = urls.joined(separator: ",")
            reading.remarks.append(
                "advertise-client-urls is not given: clients are sent to \(told), which other hosts do not reach")
        }
    }
}

/// A URL where the member listens as one to connect to: nobody connects to all addresses of a machine.
private func reachable(_ url: String) -> String {
    for all in ["://0.0.0.0:", "://[::]:"] { if url.contains(all) { return url.replacing(all, with: "://localhost:") } }
    return url
}

/// What two URLs share that listen on one socket.
private func place(of url: String) -> Substring {
    guard let colon = url.firstIndex(of: ":") else { return url[...] }
    return url[colon...]
}
