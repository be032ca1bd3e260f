internal import Backups
internal import ClusterState
internal import Controller
internal import Platform
internal import Resources
internal import Runtimes
internal import StateStore

/// The backup store in which a cluster's record was found.
struct FoundStore: Sendable, Hashable {
    /// The directory or prefix that has the record, with the settings by which it was reached.
    var place: BackupLocation
    /// Whether a later cluster of the same name has taken the store over.
    var isSuperseded: Bool
}

extension Takeover {
    // MARK: Searching

    /// The clusters in the stores that `--store` names, or else in those of the specs.
    /// - Parameter known: Names of clusters that were found with members.
    /// - Returns: With the stores that were searched, for messages.
    /// - Throws: If a store that was named does not respond. Without it, a cluster would get another store than the user meant.
    func searchStores(except known: Set<String>) async throws(CommandError) -> (found: [LostCluster], searched: [String]) {
        guard !self.stores.isEmpty else { return await self.storedForSpecs(except: known) }
        let stores = await Self.thread.run { self.stores.map(self.withSpecAccess) }
        let outages = await self.outages(of: stores)
        for store in stores {
            guard let cause = outages[store] else { continue }
            throw CommandError(
                .failed,
                "the backup store \(store.label) is unavailable (\(cause)). To recover without it, remove it from --store: the "
                    + "cluster.json beside the members' data is enough, and so is a copy of the store")
        }
        return (try await Self.thread.run { () throws(CommandError) in try self.stored() }, self.stores.map(\.path))
    }

    /// The clusters in the stores that `--store` names. Blocks.
    func stored() throws(CommandError) -> [LostCluster] {
        var found: [LostCluster] = []
        for store in self.stores {
            do throws(BackupError) { found += try self.clusters(in: self.withSpecAccess(store)) } catch {
                throw CommandError(.failed, error.message)
            }
        }
        return found
    }

    /// The lost clusters in the stores of the specs, each in the store of the spec with its name. A store that cannot be read
    /// does not keep other clusters from being taken over.
    private func storedForSpecs(except known: Set<String>) async -> (found: [LostCluster], searched: [String]) {
        let all = self.specs.filter { $0.spec.backup != nil }.map { ClusterPaths($0, base: absolutePath(".")) }
        let wanted = all.filter { !known.contains($0.cluster.key) }
        let outages = await self.outages(of: wanted.map(\.backups))
        var (found, searched) = ([LostCluster](), [String]())
        for places in wanted {
            let (store, name) = (places.backups, places.cluster.key)
            do throws(BackupError) {
                if let cause = outages[store] {
                    self.onNotice("\(name): the backup store \(store.label) is not searched: \(cause)")
                    throw BackupError(.unavailable, cause)
                }
                let stored = try await Self.thread.run { () throws(BackupError) in try self.clusters(in: store, depth: 0) }
                found += stored.filter { $0.name == name }
                searched.append(places.backups.path)
            } catch {
                searched.append("\(places.backups.path) (which cannot be read: \(error.message))")
            }
        }
        return (found, searched)
    }

    /// `--store s3://BUCKET/PREFIX` names no endpoint and no credentials. A spec with the same bucket supplies them, unless the
    /// environment or the AWS profile names another endpoint.
    private func withSpecAccess(_ store: BackupLocation) -> BackupLocation {
        guard case .s3(let given) = store else { return store }
        for spec in self.specs {
            guard case .s3(var place) = ClusterPaths(spec, base: absolutePath(".")).backups, place.bucket == given.bucket,
                self.defaultEndpoint(given).isEmpty || self.haveSameEndpoint(place, given)
            else { continue }
            place.prefix = given.prefix
            return .s3(self.withoutMissingFiles(place))
        }
        return store
    }

    /// A store has one cluster's snapshots, or a folder for each cluster, or one for each namespace.
    /// - Parameter depth: How many levels of folders to search.
    private func clusters(in store: BackupLocation, depth: Int = 2) throws(BackupError) -> [LostCluster] {
        if case .directory(let path) = store, (try? self.disk.stat(path))?.isDirectory == false {
            return try self.cluster(inFile: path).map { [$0] } ?? []
        }
        let files = try self.buckets.files(of: store)
        var clusters: [LostCluster] = []
        var folders = [""]
        for level in 0...depth {
            var inner: [String] = []
            for folder in folders {
                do throws(BackupError) {
                    clusters += try self.clusters(in: folder, of: files, at: store)
                    // A cluster may have the name; beside snapshots it is their archive, which has many folders.
                    if level == depth || folder == "archive/" || folder.hasSuffix("/archive/") { continue }
                    inner += try files.entries(folder).map(\.name).filter { $0.hasSuffix("/") }
                } catch {
                    // A disk has folders that only root reads, such as lost+found. A bucket that fails may have more.
                    guard case .directory = store, !folder.isEmpty else { throw error }
                }
            }
            folders = inner
        }
        return clusters
    }

    private func clusters(
        in folder: String, of files: any BackupFiles, at store: BackupLocation
    ) throws(BackupError) -> [LostCluster] {
        try RecordFile.all(in: files, folder: folder).compactMap { file in
            guard let record = try? ClusterRecord(file: file.bytes) else { return nil }
            var lost = LostCluster(KeptRecord(record: record, path: file.uri), isBesideMembers: false)
            let entry = (try? StoreOwners(reading: files, in: folder))?[record.uid]
            // The new term must be above every term that the store has seen. Larger numbers are no times.
            if let term = entry?.term, term > record.term, term < 1 << 60 { lost?.record.term = term }
            lost?.store = FoundStore(place: store.appending(folder), isSuperseded: entry?.supersededBy != nil)
            return lost
        }
    }

    /// The cluster of a single record file. One that lies beside snapshots was found in that store.
    private func cluster(inFile path: String) throws(BackupError) -> LostCluster? {
        guard let bytes = try? self.disk.contents(of: path, limit: 16 << 20) else {
            throw BackupError(.denied, "\(path) cannot be read: check its owner and permissions")
        }
        guard let record = try? ClusterRecord(file: bytes) else {
            throw BackupError(.damaged, "\(path) is not a complete cluster.json: copy it again, or from another host")
        }
        guard let lost = LostCluster(KeptRecord(record: record, path: path), isBesideMembers: false) else { return nil }
        guard RecordFile.isRecord(path.dropFirst(lost.directory.count + 1)),
            (try? self.disk.list(lost.directory))?.contains(where: { $0.hasSuffix(".snapshot") }) == true
        else { return lost }
        return try self.clusters(in: .directory(lost.directory), depth: 0).first { $0.record.uid == record.uid }
    }

    /// The term of a cluster in its store, if this controller has lost the store to another; else nil.
    func lostTerm(of cluster: EtcdCluster) async -> Int64? {
        let places = ClusterPaths(cluster)
        let store = places.backups
        guard await self.outages(of: [store]).isEmpty,
            let owners = try? await blocking({ try StoreOwners(reading: self.buckets.files(of: store)) }),
            let entry = owners[places.cluster.uid], entry.term < 1 << 60
        else { return nil }
        switch entry.conflict(with: places.snapshotOwner.writer) {
        case .laterTerm?, .superseded?: return entry.term
        default: return nil
        }
    }

    // MARK: Using the store that was found

    /// The cluster with the store in which it was found as its backup store. Blocks.
    func relocated(_ lost: LostCluster) -> LostCluster {
        var lost = lost
        // On a replacement machine the lost controller's working directory may not exist, nor be ours to create.
        if lost.members == nil, lost.store != nil, let base = lost.cluster.metadata.annotations[baseDirectoryAnnotation],
            (try? self.disk.stat(base)) == nil
        {
            lost.cluster.metadata.annotations[baseDirectoryAnnotation] = absolutePath(".")
        }
        RecoveredStore.forgetUnused(of: &lost.cluster)
        guard let found = lost.store?.place, lost.cluster.spec.backup != nil else { return lost }
        let recorded = ClusterPaths(lost.cluster).backups
        switch (recorded, found) {
        case (.directory(let old), .directory(let new)) where ClusterPaths.canonical(old) == ClusterPaths.canonical(new):
            return lost
        case (.s3(let old), .s3(let new)) where old.uri == new.uri && self.haveSameEndpoint(old, new):
            // The same store. Files that were lost with the machine give way to what reached the store just now.
            let left = self.withoutMissingFiles(old)
            if left.credentialsFile == nil { lost.cluster.spec.backup?.store.s3?.credentialsFile = new.credentialsFile }
            if left.caFile == nil { lost.cluster.spec.backup?.store.s3?.caFile = new.caFile }
            return lost
        default: break
        }
        lost.originalStore = recorded
        let used = ClusterPaths(lost.cluster).copies.first { $0.store.path == found.path }?.name
        lost.cluster.spec.backup?.copies.removeAll { $0.name == used }
        lost.cluster.spec.backup?.store = self.spec(of: found)
        let metadata = lost.cluster.metadata
        let spool = "./backups/.spool/\(metadata.namespace).\(metadata.name).after-\(lost.record.term)"
        RecoveredStore.mark(&lost.cluster, spool: spool)
        if (try? EtcdCluster(stored: lost.cluster.storedBytes(), modRevision: 0)) == nil, lost.obstacle == nil {
            lost.obstacle = "spec.backup.store cannot name \(found.label): copy the store to a location with a simpler name"
        }
        return lost
    }

    private func spec(of place: BackupLocation) -> BackupStoreSpec {
        var store = BackupStoreSpec()
        switch place {
        case .directory(let path): store.directory = DirectoryStoreSpec(path: path)
        case .s3(let bucket):
            var spec = S3StoreSpec(bucket: bucket.bucket)
            // Written into the spec, so that a later start with another environment does not reach another store. A spec
            // cannot name an endpoint with a path: that one stays in the environment.
            let endpoint = self.effectiveEndpoint(of: bucket)
            spec.endpoint = endpoint.count { $0 == "/" } == 2 ? endpoint : nil
            spec.prefix = bucket.prefix
            spec.region = bucket.region.isEmpty ? nil : bucket.region
            spec.credentialsFile = bucket.credentialsFile
            spec.addressing = bucket.addressing.map { $0 == .path ? .path : .host }
            spec.caFile = bucket.caFile
            spec.serverSideEncryption = bucket.serverSideEncryption.flatMap(S3ServerSideEncryption.init)
            spec.kmsKeyID = bucket.kmsKeyID
            store.s3 = spec
        }
        return store
    }

    /// Where requests for a bucket go; empty for AWS.
    private func effectiveEndpoint(of place: S3Location) -> String {
        let endpoint = place.endpoint.isEmpty ? self.defaultEndpoint(self.withoutMissingFiles(place)) : place.endpoint
        return endpoint.hasSuffix("/") ? String(endpoint.dropLast()) : endpoint
    }

    /// All of AWS counts as one endpoint, since a bucket's name is unique there.
    private func haveSameEndpoint(_ first: S3Location, _ second: S3Location) -> Bool {
        Set([first, second].map(self.effectiveEndpoint).map { $0.hasSuffix(".amazonaws.com") ? "" : $0 }).count == 1
    }

    /// The place without the credentials file and the CA file if this machine does not have them.
    private func withoutMissingFiles(_ place: S3Location) -> S3Location {
        func existing(_ file: String?) -> String? {
            file.flatMap { file in
                let path = file.hasPrefix("~/") ? "\(ProcessEnvironment.variable("HOME") ?? "")\(file.dropFirst())" : file
                return (try? self.disk.stat(path)) == nil ? nil : file
            }
        }
        var place = place
        place.credentialsFile = existing(place.credentialsFile)
        place.caFile = existing(place.caFile)
        return place
    }
}

extension BackupLocation {
    /// The store for messages: its path or URI, and its endpoint if it names one.
    var label: String {
        guard case .s3(let bucket) = self, !bucket.endpoint.isEmpty else { return self.path }
        return "\(self.path) at \(bucket.endpoint)"
    }

    /// The store in a folder of this one.
    /// - Parameter folder: Empty, or a name that ends with `/`.
    fileprivate func appending(_ folder: String) -> BackupLocation {
        guard !folder.isEmpty else { return self }
        switch self {
        case .directory(let path): return .directory("\(path)/\(folder.dropLast())")
        case .s3(var bucket):
            bucket.prefix = (bucket.prefix.isEmpty ? "" : "\(bucket.prefix)/") + folder.dropLast()
            return .s3(bucket)
        }
    }
}
