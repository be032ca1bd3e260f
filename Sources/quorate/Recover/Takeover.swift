internal import Backups
internal import Certificates
internal import ClusterAPI
internal import EtcdAPI
internal import Operator
internal import Platform
internal import Reconcile
internal import Runtimes

/// `quorate run --recover`: finds clusters whose controller lost its memory, and goes on with them.
struct Takeover: Sendable {
    /// Where clusters' directories may be.
    var directories: [String]
    /// Backup stores that may have records.
    var stores: [BackupPlace]
    var keyFile: String
    /// Whether clusters get another authority where the key of theirs is lost.
    var replacesAuthorities = false
    var runtime: any Runtime
    var buckets: any BackupStores
    /// With the members' files on machines that have joined.
    var disk: any Disk
    var clock: any WallClock

    private static let thread = WorkerThread(named: "recovery")

    // MARK: Looking

    /// Looks for clusters, and changes nothing.
    func find() async throws(CommandError) -> [LostCluster] {
        var found: [LostCluster] = []
        do throws(RuntimeError) {
            found += try await self.runtime.records(below: self.directories).compactMap {
                LostCluster($0, isBesideMembers: true)
            }
        } catch {
            throw CommandError(.failed, error.message)
        }
        let chosen = LostCluster.choose(found + (try self.stored()))
        for lost in chosen where lost.cluster.spec.runtime.hosts != nil {
            // Files on other machines are read for clusters that were asked about.
            _ = try? await self.runtime.members(of: Places(lost.cluster).cluster)
        }
        return await Self.thread.run { self.obstacles(chosen) }
    }

    /// What is in the backup stores. Blocks.
    func stored() throws(CommandError) -> [LostCluster] {
        var found: [LostCluster] = []
        for store in self.stores {
            do throws(BackupError) {
                found += try self.records(in: store).compactMap { LostCluster($0, isBesideMembers: false) }
            } catch {
                throw CommandError(.failed, error.message)
            }
        }
        return found
    }

    /// The clusters, with what the key file has to do with them.
    func obstacles(_ clusters: [LostCluster]) -> [LostCluster] {
        clusters.map { cluster in
            guard cluster.obstacle == nil, let why = self.lostKey(of: cluster) else { return cluster }
            var cluster = cluster
            guard self.replacesAuthorities else {
                cluster.obstacle =
                    "the key of its certificate authority cannot be read: \(why). Give a copy of that file with --key-file. "
                    + "Without one, its members and clients go on until their certificates expire, and --new-authority gives "
                    + "it another authority"
                return cluster
            }
            do throws(CertificateError) { cluster.identity = try self.identity(of: cluster) } catch {
                cluster.obstacle = error.message
            }
            return cluster
        }
    }

    /// A store has one cluster's snapshots, or a folder for each cluster, or one for each namespace.
    private func records(in store: BackupPlace) throws(BackupError) -> [KeptRecord] {
        if case .directory(let path) = store, (try? self.disk.stat(path))?.isDirectory == false {
            guard let bytes = try? self.disk.contents(of: path, limit: 16 << 20) else {
                throw BackupError(.denied, "\(path) cannot be read: is it yours?")
            }
            guard let record = try? ClusterRecord(file: bytes) else {
                throw BackupError(.damaged, "\(path) is not a whole cluster.json: copy it again, or from another machine")
            }
            return [KeptRecord(record: record, path: path)]
        }
        let files = try self.buckets.files(of: store)
        var records: [KeptRecord] = []
        var level = [""]
        for depth in 0...2 {
            var inner: [String] = []
            for folder in level {
                do throws(BackupError) {
                    let file = RecordFile(files, in: folder)
                    if let record = try file.read().flatMap({ try? ClusterRecord(file: $0) }) {
                        records.append(KeptRecord(record: record, path: file.uri))
                    }
                    // A cluster may have the name; beside snapshots it is their archive, which has many folders.
                    if depth == 2 || folder == "archive/" || folder.hasSuffix("/archive/") { continue }
                    inner += try files.entries(folder).map(\.name).filter { $0.hasSuffix("/") }
                } catch {
                    // A disk has folders that only root reads, such as lost+found. A bucket that fails may have more.
                    guard case .directory = store, !folder.isEmpty else { throw error }
                }
            }
            level = inner
        }
        return records
    }

    /// A certificate that the cluster's members accept, with its key: one of their own.
    private func identity(of lost: LostCluster) throws(CertificateError) -> String {
        // On machines with agents it is another one.
        let directory = lost.members == nil ? Places(lost.cluster).cluster.dataDirectory : lost.directory
        var reason = "none of them was found with its files"
        for member in (lost.members ?? [:]).keys.sorted() {
            let path = "\(directory)/\(member)/tls/server.pem"
            do {
                guard let bytes = try self.disk.contents(of: path) else { continue }
                let text = String(decoding: bytes, as: UTF8.self)
                if let ends = try CertificateFacts.read(text, from: path).first?.ends, ends > self.clock.now() { return text }
                reason = "\(path) has ended"
            } catch {
                reason = "\(error)"
            }
        }
        throw CertificateError("its authority cannot be replaced, as that takes a certificate of one of its members: \(reason)")
    }

    /// Why the cluster's certificates could not be renewed; nil where they can.
    private func lostKey(of cluster: LostCluster) -> String? {
        guard let stored = cluster.record.authorities else { return nil }
        do {
            let record = try AuthorityRecord(stored: Array(stored.utf8), modRevision: 0)
            if record.authorities.isEmpty { return nil }
            let box = try SecretBox(file: self.keyFile, disk: self.disk, isMade: false)
            for entry in record.authorities where !entry.key.isEmpty { _ = try box.open(entry.key, for: record.cluster) }
            if let identity = record.identity { _ = try box.open(identity, for: record.cluster) }
            return nil
        } catch {
            return "\(error)"
        }
    }

    /// The clusters, with what this controller's memory has against them. Changes nothing.
    func known(_ clusters: [LostCluster], to client: any StoreClient) async throws(CommandError) -> [LostCluster] {
        var clusters = clusters
        for index in clusters.indices where clusters[index].obstacle == nil {
            do throws(ObjectStoreError) {
                let namesake = try await self.namesake(of: clusters[index], in: ObjectStore(client))
                clusters[index].obstacle = namesake?.obstacle(to: clusters[index])
            } catch {
                throw CommandError(.failed, "\(clusters[index].name) could not be looked for: \(error)")
            }
        }
        return clusters
    }

    // MARK: Taking over

    /// Writes the clusters into the store of this controller, which then goes on with them. Whoever had them before finds the
    /// new term beside their members, and changes nothing more.
    /// - Returns: What was done: a sentence each.
    func take(_ clusters: [LostCluster], into client: any StoreClient) async throws(CommandError) -> [String] {
        let objects = ObjectStore(client)
        var remarks: [String] = []
        for lost in clusters {
            if let obstacle = lost.obstacle {
                remarks.append("\(lost.name) was not taken over: \(obstacle)")
                continue
            }
            do {
                if let obstacle = try await self.obstacle(to: lost, in: objects) {
                    remarks.append("\(lost.name) was not taken over: \(obstacle)")
                    continue
                }
                try await self.take(lost, into: objects)
            } catch {
                throw CommandError(.failed, "\(lost.name) could not be taken over: \(error)")
            }
            remarks.append("\(lost.name) was taken over")
        }
        return remarks
    }

    private func obstacle(to lost: LostCluster, in objects: ObjectStore) async throws -> String? {
        if let obstacle = try await self.namesake(of: lost, in: objects)?.obstacle(to: lost) { return obstacle }
        return lost.cluster.spec.runtime.hosts == nil ? nil : try await self.enterMachines(of: lost, into: objects)
    }

    private func namesake(of lost: LostCluster, in objects: ObjectStore) async throws(ObjectStoreError) -> EtcdCluster? {
        try await objects.get(EtcdCluster.self, key: lost.cluster.storeKey)
    }

    private func take(_ lost: LostCluster, into objects: ObjectStore) async throws {
        let (taken, record) = lost.taken(at: self.clock.now())
        var cluster = taken
        // First, so that from here on no other controller acts.
        try await self.runtime.keep(record, of: Places(cluster).cluster)
        if let stored = lost.record.authorities {
            var authorities = try AuthorityRecord(stored: Array(stored.utf8), modRevision: 0)
            if let identity = lost.identity { authorities = try self.replaceKeys(of: authorities, identity, &cluster) }
            // An attempt that was cut short may have left them.
            authorities.modRevision = try await objects.get(AuthorityRecord.self, key: authorities.storeKey)?.modRevision ?? 0
            if authorities.modRevision == 0 {
                _ = try await objects.create(authorities)
            } else {
                _ = try await objects.update(authorities)
            }
        }
        if lost.identity != nil {
            let store = ClusterAuthorities(store: objects.client, keyFile: self.keyFile, disk: self.disk, clock: self.clock)
            let lifetime = (cluster.spec.tls ?? TLSSpec()).authorityLifetime
            try await store.make(for: cluster, ends: self.clock.now() + lifetime, signs: false)
        }
        if let former = try await self.namesake(of: lost, in: objects), former.obstacle(to: lost) == nil {
            cluster.modRevision = former.modRevision
            _ = try await objects.update(cluster)
        } else {
            _ = try await objects.create(cluster)
        }
    }

    /// Has the controller call members by a certificate of theirs, until they trust a new authority.
    private func replaceKeys(
        of record: AuthorityRecord, _ identity: String, _ cluster: inout EtcdCluster
    ) throws(CertificateError) -> AuthorityRecord {
        let box = try SecretBox(file: self.keyFile, disk: self.disk)
        let replaced = record.withoutKeys(identity: box.seal(Array(identity.utf8), for: record.cluster))
        let now = self.clock.now()
        guard let signer = replaced.authorities.last,
            let id = try CertificateFacts.read(signer.certificate, from: "the authority's certificate").first?.id,
            let ends = try CertificateFacts.read(identity, from: "the member's certificate").first?.ends
        else { throw CertificateError("the cluster has no certificate authority that signs") }
        LostAuthority(id: id, changesAt: now + (ends - now) * 3 / 4).mark(&cluster)
        return replaced
    }
}

extension EtcdCluster {
    /// Why a lost cluster of this one's name cannot take its place; nil where this one has nothing. A controller that was
    /// started without its memory makes such an empty one of the spec file, whose members find their directories taken.
    fileprivate func obstacle(to lost: LostCluster) -> String? {
        if self.metadata.uid == lost.record.uid {
            // Another controller has had it since, and may be gone: this one can take it back.
            let term = self.metadata.annotations[termAnnotation].flatMap { Int64($0) } ?? 0
            return term < lost.record.term ? nil : "this controller has it already"
        }
        let isEmpty = self.status.clusterID == nil && self.status.members.allSatisfy { $0.id.isEmpty && $0.pid == nil }
        if isEmpty { return nil }
        return "this controller has another cluster of that name, with members: give the command another --data-dir, or delete "
            + "that cluster first"
    }
}
