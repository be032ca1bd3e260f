internal import Agents
internal import Backups
internal import ClusterState
internal import EtcdWire
internal import Network
internal import Platform
internal import Resources
internal import Runtimes
internal import StateStore
internal import Workers

/// `quorate run --recover`: finds clusters whose controller lost its memory, and goes on with them.
struct Takeover: Sendable {
    /// Where clusters' directories may be.
    var directories: [String]
    /// Backup stores that may have records.
    var stores: [BackupLocation]
    var keyFile: String
    /// Whether clusters get another authority where the key of theirs is lost.
    var replacesAuthorities = false
    var runtime: any Runtime
    var buckets: any BackupStores
    /// With the members' files on machines that have joined.
    var disk: any Disk
    var clock: any WallClock
    /// The clusters that the user named; empty for all.
    var names: [String] = []
    /// Clusters as their specs have them. If `stores` is empty, their own stores are searched for lost clusters of their names.
    var specs: [EtcdCluster] = []
    /// The S3 endpoint that the environment or the AWS profile gives a bucket without one; empty for AWS.
    var defaultEndpoint: @Sendable (S3Location) -> String
    /// Is told what a takeover waits for, and what it does without.
    var onNotice: @Sendable (String) -> Void = { _ in }
    /// How long a store has to respond. It is longer than for a restore, because only the store can show a former controller
    /// on another host.
    var storeTimeout = Duration.seconds(10)
    let probes = StoreProbes()

    init(
        directories: [String], stores: [BackupLocation], keyFile: String, replacesAuthorities: Bool = false,
        runtime: any Runtime,
        buckets: any BackupStores, disk: any Disk, clock: any WallClock, names: [String] = [], specs: [EtcdCluster] = [],
        defaultEndpoint: @escaping @Sendable (S3Location) -> String = { _ in "" }
    ) {
        self.directories = directories
        self.stores = stores
        self.keyFile = keyFile
        self.replacesAuthorities = replacesAuthorities
        self.runtime = runtime
        self.buckets = buckets
        self.disk = disk
        self.clock = clock
        self.names = names
        self.specs = specs
        self.defaultEndpoint = defaultEndpoint
    }

    static let thread = WorkerThread(named: "recovery")

    // MARK: Looking

    /// Looks for clusters, and changes nothing.
    /// - Throws: If none is found.
    func find() async throws(CommandError) -> [LostCluster] {
        var found = try await self.besideMembers(below: self.directories)
        let running = Set(found.filter { $0.members?.isEmpty == false }.map(\.name))
        let (stored, searched) = try await self.searchStores(except: running)
        // A cluster that was found only in a store may have members, and a running controller, on this machine all the same.
        let unseen = stored.filter { lost in !found.contains { $0.record.uid == lost.record.uid } }
        if !unseen.isEmpty {
            let local = try await self.besideMembers(below: unseen.map { ClusterPaths($0.cluster).cluster.dataDirectory })
            found += local.filter { lost in unseen.contains { $0.record.uid == lost.record.uid } }
        }
        guard !found.isEmpty || !stored.isEmpty else {
            let places = Set(self.directories + searched).sorted().joined(separator: ", ")
            throw CommandError(
                .failed, "no cluster was found in \(places), or on joined hosts: give other locations with --store")
        }
        let chosen = try LostCluster.choose(found + stored, named: self.names)
        for lost in chosen where lost.cluster.spec.runtime.hosts != nil {
            // Files on other machines are read for clusters that were asked about.
            _ = try? await self.runtime.members(of: ClusterPaths(lost.cluster).cluster)
        }
        return await self.notingOutages(await Self.thread.run { self.obstacles(chosen.map(self.relocated)) })
    }

    /// A store in which a cluster was found has just responded, and may be the only place to show that the cluster still runs.
    private func notingOutages(_ clusters: [LostCluster]) async -> [LostCluster] {
        var clusters = clusters
        let asked = clusters.indices.filter {
            clusters[$0].obstacle == nil && clusters[$0].store == nil && clusters[$0].cluster.spec.backup != nil
        }
        let stores = asked.map { ClusterPaths(clusters[$0].cluster).backups }
        let outages = await self.outages(of: stores)
        for (index, store) in zip(asked, stores) { clusters[index].storeOutage = outages[store] }
        return clusters
    }

    private func besideMembers(below directories: [String]) async throws(CommandError) -> [LostCluster] {
        do throws(RuntimeError) {
            return try await self.runtime.records(below: directories).compactMap { LostCluster($0, isBesideMembers: true) }
        } catch {
            throw CommandError(.failed, error.message)
        }
    }

    /// The clusters, with what the key file has to do with them.
    func obstacles(_ clusters: [LostCluster]) -> [LostCluster] {
        clusters.map { cluster in
            guard cluster.obstacle == nil, let why = self.lostKey(of: cluster) else { return cluster }
            var cluster = cluster
            guard self.replacesAuthorities else {
                cluster.obstacle =
                    "the key of its CA cannot be read: \(why). Give a copy of that file with --key-file. If there "
                    + "is none, --new-authority creates a new CA, and its clients need new certificates"
                return cluster
            }
            do throws(CertificateError) { cluster.newAuthority = try self.newAuthority(for: cluster) } catch {
                cluster.obstacle = error.message
            }
            return cluster
        }
    }

    /// Rotating a CA takes a quorum. Without one the cluster must be restored, and its new members need certificates at once.
    private func newAuthority(for lost: LostCluster) throws(CertificateError) -> LostCluster.NewAuthority {
        let members = lost.members ?? [:]
        if lost.cluster.spec.runtime.hosts != nil {
            // A host lists only its own members, which says nothing about the quorum.
            return members.isEmpty ? .replaced : .rotated(identity: try self.identity(of: lost))
        }
        let size = lost.cluster.status.members.count
        let running = members.count { $0.value }
        let surviving = members.count { name, isRunning in
            isRunning || (try? self.disk.stat("\(lost.directory)/\(name)/data/member")) != nil
        }
        guard surviving * 2 > size || running > 0 && running * 2 >= size else { return .replaced }
        do throws(CertificateError) { return .rotated(identity: try self.identity(of: lost)) } catch {
            // Running members would have to be restarted all at once, which interrupts their clients.
            guard running == 0 else { throw CertificateError("\(error.message). Stop them, and run this command again") }
            return .replaced
        }
    }

    /// A certificate that the cluster's members accept, with its key: one of their own.
    private func identity(of lost: LostCluster) throws(CertificateError) -> String {
        var reason = "none of them was found with its files"
        for member in (lost.members ?? [:]).keys.sorted() {
            let path = "\(lost.directory)/\(member)/tls/server.pem"
            do {
                guard let bytes = try self.disk.contents(of: path) else { continue }
                let text = String(decoding: bytes, as: UTF8.self)
                if let ends = try CertificateFacts.read(text, from: path).first?.ends, ends > self.clock.now() { return text }
                reason = "\(path) has expired"
            } catch {
                reason = "\(error)"
            }
        }
        throw CertificateError(
            "its CA cannot be replaced, because that requires a certificate of one of its members: \(reason)")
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
                clusters[index].obstacle = try await self.namesakeObstacle(to: clusters[index], in: ObjectStore(client))
            } catch {
                throw CommandError(.failed, "the search for \(clusters[index].name) failed: \(error)")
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
        for lost in try await self.askingFormerControllers(try await self.known(clusters, to: client)) {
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
            let store = lost.originalStore.map {
                "; its backup store is \(ClusterPaths(lost.cluster).backups.label), not \($0.label)"
            }
            remarks.append("\(lost.name) was taken over\(store ?? "")")
        }
        return remarks
    }

    /// The clusters, with an obstacle for each whose controller answers in its backup store, wherever that controller runs.
    private func askingFormerControllers(_ clusters: [LostCluster]) async throws(CommandError) -> [LostCluster] {
        do {
            return try await withThrowingTaskGroup(of: (Int, String?).self) { group in
                for (index, lost) in clusters.enumerated() where lost.obstacle == nil {
                    group.addTask { (index, try await self.liveControllerObstacle(to: lost)) }
                }
                var clusters = clusters
                for try await (index, obstacle) in group { clusters[index].obstacle = obstacle }
                return clusters
            }
        } catch {
            throw CommandError(.failed, "nothing was taken over: \(error)")
        }
    }

    /// A store that fails does not delay the takeover of the members. The controller asks there before it takes that store.
    private func liveControllerObstacle(to lost: LostCluster) async throws -> String? {
        if let notice = lost.outageNotice {
            self.onNotice("\(lost.name): \(notice.joined(separator: "; "))")
            return nil
        }
        let store = ClusterPaths(lost.cluster).backups
        guard lost.cluster.spec.backup != nil, let files = try? await blocking({ try self.buckets.files(of: store) }),
            let sign = try? await blocking({ try SignOfLife.read(of: lost.record.uid, in: files) }), sign.isFresh
        else { return nil }
        self.onNotice(
            "\(lost.name): waiting \(SignOfLife.timeout.components.seconds) s for its former controller to answer in "
                + store.label)
        guard try await sign.isAnswered(in: files, clock: self.clock) else { return nil }
        return "its controller is still running, and has answered in \(store.label). To move the cluster here, stop that "
            + "controller, and run this command again. For a duplicate, give it a store of its own, and set "
            + "spec.bootstrap.restore.from: \(store.path)"
    }

    private func obstacle(to lost: LostCluster, in objects: ObjectStore) async throws -> String? {
        if let obstacle = try await self.namesakeObstacle(to: lost, in: objects) { return obstacle }
        return lost.cluster.spec.runtime.hosts == nil ? nil : try await self.enterMachines(of: lost, into: objects)
    }

    /// Why a lost cluster cannot take the place of the cluster of its name that this controller has; nil where it can.
    private func namesakeObstacle(to lost: LostCluster, in objects: ObjectStore) async throws(ObjectStoreError) -> String? {
        guard let namesake = try await objects.get(EtcdCluster.self, key: lost.cluster.storeKey) else { return nil }
        if namesake.metadata.uid == lost.record.uid {
            // Another controller has had it or its store since, and may be gone: this one can take it back.
            if ClusterPaths(namesake).cluster.term ?? 0 < lost.record.term { return nil }
            return await self.lostTerm(of: namesake) == nil ? "this controller already manages it" : nil
        }
        if namesake.hasNeverStarted { return nil }
        return "this controller has another cluster of that name, with members: use another --data-dir, or delete "
            + "that cluster first"
    }

    private func take(_ lost: LostCluster, into objects: ObjectStore) async throws {
        let former = try await objects.get(EtcdCluster.self, key: lost.cluster.storeKey)
        var lost = lost
        if let former, former.metadata.uid == lost.record.uid {
            // The new term must be above the store's, even if the other controller's clock was ahead.
            lost.record.term = max(lost.record.term, await self.lostTerm(of: former) ?? 0)
        }
        let (taken, record) = lost.taken(at: self.clock.now())
        var cluster = taken
        // First, so that from here on no other controller acts.
        try await self.runtime.keep(record, of: ClusterPaths(cluster).cluster)
        if let stored = lost.record.authorities {
            var authorities = try AuthorityRecord(stored: Array(stored.utf8), modRevision: 0)
            switch lost.newAuthority {
            case .rotated(let identity)?: authorities = try self.replaceKeys(of: authorities, identity, &cluster)
            case .replaced?: authorities = AuthorityRecord(cluster: authorities.cluster)
            case nil: break
            }
            // An attempt that was cut short may have left them.
            authorities.modRevision = try await objects.get(AuthorityRecord.self, key: authorities.storeKey)?.modRevision ?? 0
            if authorities.modRevision == 0 {
                _ = try await objects.create(authorities)
            } else {
                _ = try await objects.update(authorities)
            }
        }
        if let newAuthority = lost.newAuthority {
            let store = ClusterAuthorities(store: objects.client, keyFile: self.keyFile, disk: self.disk, clock: self.clock)
            let lifetime = (cluster.spec.tls ?? TLSSpec()).authorityLifetime
            // Without spec and status, so that the CA is a new one, not that of an adopted cluster from files that are lost.
            let plain = EtcdCluster(metadata: cluster.metadata, spec: EtcdClusterSpec())
            try await store.make(for: plain, ends: self.clock.now() + lifetime, signs: newAuthority == .replaced)
        }
        if let former {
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
            let id = try CertificateFacts.read(signer.certificate, from: "the CA's certificate").first?.id,
            let ends = try CertificateFacts.read(identity, from: "the member's certificate").first?.ends
        else { throw CertificateError("the cluster has no signing CA") }
        LostAuthority(id: id, changesAt: now + (ends - now) * 3 / 4).mark(&cluster)
        return replaced
    }
}

extension EtcdCluster {
    /// Whether no member of it ever ran. A controller that was started without its state makes such a cluster of a spec file:
    /// it waits because of the lost cluster's backups, or finds its members' directories taken.
    var hasNeverStarted: Bool {
        self.status.clusterID == nil && self.status.members.allSatisfy { $0.id.isEmpty && $0.pid == nil }
    }
}
