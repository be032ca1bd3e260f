internal import APIServer
internal import Agents
package import Backups
internal import EtcdWire
internal import Logging
internal import Platform
internal import Resources
internal import Runtimes
internal import S3
internal import StateStore

/// A start of the controller that begins with clusters that were found.
package struct RecoveryRun: Sendable, Hashable {
    package var isApproved: Bool
    var replacesAuthorities: Bool
    /// The clusters that are meant; empty for all.
    var names: [String]
    var directories: [String]
    var stores: [BackupLocation]
    /// Spec files and directories.
    var specs: [String]
    var dataDirectory: String

    package init(
        isApproved: Bool, replacesAuthorities: Bool, names: [String], directories: [String], stores: [BackupLocation],
        specs: [String], dataDirectory: String
    ) {
        self.isApproved = isApproved
        self.replacesAuthorities = replacesAuthorities
        self.names = names
        self.directories = directories
        self.stores = stores
        self.specs = specs
        self.dataDirectory = dataDirectory
    }

    /// Describes what is found, and changes nothing.
    /// - Parameter client: The memory of this controller; nil where it has none yet.
    func report(client: (any StoreClient)?, keyFile: String, _ log: Logger) async throws(CommandError) -> [String] {
        let found = try await self.with(client, keyFile, log) { (takeover) throws(CommandError) in
            let found = try await takeover.find()
            guard let client else { return found }
            return try await takeover.known(found, to: client)
        }
        let key = found.contains { $0.newAuthority != nil } ? ["\(absolutePath(keyFile)) (its key file)"] : []
        let own = ["\(self.dataDirectory) (its data directory)"] + key
        return LostCluster.report(found, own: own, approval: "the same command with --approve")
    }

    /// - Returns: What was done: a sentence each.
    func takeOver(into client: any StoreClient, keyFile: String, _ log: Logger) async throws(CommandError) -> [String] {
        try await self.with(client, keyFile, log) { (takeover) throws(CommandError) in
            try await takeover.take(try await takeover.find(), into: client)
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
        var takeover = Takeover(
            directories: self.directories, stores: self.stores, keyFile: keyFile, replacesAuthorities: self.replacesAuthorities,
            runtime: runtime, buckets: BackupStoreCache.shared, disk: HostsDisk(own: disk, remote: hosts.map { [$0] } ?? []),
            clock: clock, names: self.names, specs: await self.specifiedClusters(client, disk),
            defaultEndpoint: { BackupStoreCache.defaultEndpoint(of: $0) })
        takeover.onNotice = { log.notice("\($0)") }
        let result: Result<Value, CommandError>
        do throws(CommandError) { result = .success(try await body(takeover)) } catch { result = .failure(error) }
        await hosts?.shutdown()
        return try result.get()
    }

    /// The clusters in the spec files, and those that wait in this controller to be created.
    private func specifiedClusters(_ client: (any StoreClient)?, _ disk: RealDisk) async -> [EtcdCluster] {
        var clusters = SpecFiles.clusters(in: self.specs, disk: disk)
        if let client, let stored = try? await ObjectStore(client).list(EtcdCluster.self).items {
            clusters += stored.filter { cluster in
                cluster.hasNeverStarted && !clusters.contains { $0.storeKey == cluster.storeKey }
            }
        }
        return clusters
    }
}
