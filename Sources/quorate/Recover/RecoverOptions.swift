internal import Agents
internal import ArgumentParser
internal import Backups
internal import Domain
internal import EtcdAPI
internal import Logging
internal import Platform
internal import Runtimes

/// What `quorate run` has for clusters whose controller lost its memory.
struct RecoverOptions: ParsableArguments {
    @Flag(
        name: .long,
        help: ArgumentHelp(
            "Look for clusters whose controller's --data-dir is lost, to take them over.",
            discussion: """
                Without --approve they are shown, and nothing is changed. They are looked for where this machine has members, \
                beside --data-dir, in ./data, on machines that have joined, and in backup stores: for those --store takes a \
                directory or s3://BUCKET/PREFIX too. It also takes a cluster.json, and a copy of a machine's /var/lib/quorate.
                """))
    var recover = false

    @Flag(name: .long, help: "With --recover: take them over, and run on.")
    var approve = false

    @Option(
        name: .customLong("clusters"),
        help: ArgumentHelp(
            "With --recover: these alone, with commas between them: orders,shop/carts. By default all that are found.",
            valueName: "names"))
    var clusterNames: String?

    @Flag(
        name: .long,
        help: ArgumentHelp(
            "With --recover: give a new certificate authority to clusters whose key file is lost.",
            discussion: """
                Members learn to trust it one at a time, and the cluster takes writes all the while. Then clients need new \
                files, by `quorate certificates client NAME`, before `quorate certificates rotate NAME` changes members over.
                """))
    var newAuthority = false

    /// Those of `--store` that are backup stores.
    /// - Parameter stores: What `--store` was given.
    func backupStores(among stores: [String]) -> [String] {
        self.recover ? stores.filter { !$0.hasPrefix("http://") && !$0.hasPrefix("https://") } : []
    }

    func check(isKubernetes: Bool) throws(ValidationError) {
        guard self.recover || !self.approve && !self.newAuthority && self.clusterNames == nil else {
            throw ValidationError("--approve, --clusters and --new-authority are for --recover: add it.")
        }
        guard !self.recover || !isKubernetes else {
            throw ValidationError("With --kubernetes nothing is lost with --data-dir: leave out --recover.")
        }
    }

    /// - Parameter stores: Those among `--store` that are backup stores.
    func run(dataDirectory: String, stores: [String]) throws -> RecoveryRun? {
        guard self.recover else { return nil }
        let beside = Files.absolute("\(dataDirectory)/..")
        let directories = stores.filter { BucketKind(uri: $0) == nil }.map(Files.absolute)
        // Where agents have the clusters' members.
        let clusters = ([beside] + directories).map { "\($0)/clusters" }
        var places: [BackupPlace] = directories.map { .directory($0) }
        for uri in stores {
            guard let kind = BucketKind(uri: uri) else { continue }
            let parts = uri.dropFirst(kind.uriPrefix.count).split(separator: "/", maxSplits: 1)
            guard let bucket = parts.first else {
                throw ValidationError("--store takes \(kind.uriPrefix)BUCKET/PREFIX, not \"\(uri)\"")
            }
            let prefix = parts.dropFirst().joined().split(separator: "/").joined(separator: "/")
            places.append(BackupPlace(kind, bucket: String(bucket), prefix: prefix))
        }
        return RecoveryRun(
            isApproved: self.approve, replacesAuthorities: self.newAuthority,
            names: (self.clusterNames ?? "").split { $0 == "," || $0 == " " }.map(String.init),
            directories: [beside, Files.absolute("data")] + clusters + directories, stores: places)
    }
}

/// A start of the controller that begins with clusters that were found.
struct RecoveryRun: Sendable, Hashable {
    var isApproved: Bool
    var replacesAuthorities: Bool
    /// The clusters that are meant; empty for all.
    var names: [String]
    var directories: [String]
    var stores: [BackupPlace]

    /// Shows what is found, and changes nothing.
    /// - Parameter client: The memory of this controller; nil where it has none yet.
    func show(_ output: Output, client: (any StoreClient)?, keyFile: String, _ log: Logger) async throws(CommandError) {
        let found = try await self.with(client, keyFile, log) { (takeover) throws(CommandError) in
            let found = try await self.find(with: takeover)
            guard let client else { return found }
            return try await takeover.known(found, to: client)
        }
        output.print(LostCluster.report(found, approval: "the same command with --approve"))
    }

    /// - Returns: What was done: a sentence each.
    func takeOver(into client: any StoreClient, keyFile: String, _ log: Logger) async throws(CommandError) -> [String] {
        try await self.with(client, keyFile, log) { (takeover) throws(CommandError) in
            try await takeover.take(try await self.find(with: takeover), into: client)
        }
    }

    /// - Parameter client: Knows which machines have joined.
    private func with<Value>(
        _ client: (any StoreClient)?, _ keyFile: String, _ log: Logger,
        _ body: (Takeover) async throws(CommandError) -> Value
    ) async throws(CommandError) -> Value {
        let (disk, clock) = (RealDisk(), SystemClock())
        let processes = Controller.processes(disk, clock)
        let hosts = client.map { client in
            // No data is sent from here.
            Hosts(
                store: client, issuer: HostAuthority(store: client, keyFile: keyFile, disk: disk, clock: clock),
                scratch: "\(keyFile).outgoing", disk: disk, clock: clock, log: log)
        }
        let runtime: any Runtime = hosts.map { ChosenRuntime(processes: processes, hosts: $0, pods: nil) } ?? processes
        let takeover = Takeover(
            directories: self.directories, stores: self.stores, keyFile: keyFile, replacesAuthorities: self.replacesAuthorities,
            runtime: runtime, buckets: OpenStores.shared, disk: HostsDisk(own: disk, remote: hosts.map { [$0] } ?? []),
            clock: clock)
        let result: Result<Value, CommandError>
        do throws(CommandError) { result = .success(try await body(takeover)) } catch { result = .failure(error) }
        await hosts?.shutdown()
        return try result.get()
    }

    private func find(with takeover: Takeover) async throws(CommandError) -> [LostCluster] {
        let found = try await takeover.find()
        guard found.isEmpty else { return try LostCluster.named(self.names, among: found) }
        let places = Set(self.directories + self.stores.map(\.path)).sorted().joined(separator: ", ")
        throw CommandError(
            .failed, "no cluster was found in \(places), nor on machines that have joined: name other places with --store")
    }
}
