internal import EtcdFiles
internal import EtcdWire
package import Platform
internal import Raft
package import Store

extension MemberParts {
    /// A new member of a new cluster: the log begins with an entry for each of the cluster's first members, the same at all of
    /// them.
    static func begin(
        _ place: MemberDirectory, _ configuration: MemberConfiguration, _ circumstances: Circumstances
    ) throws(MemberError) -> MemberParts {
        guard configuration.initialClusterState == .new else {
            throw MemberError(.configuration, "--initial-cluster-state is existing, and no cluster to join was found")
        }
        let members = self.firstMembers(configuration)
        // The settings were checked: one of them is this member.
        guard let own = members.first(where: { $0.name == configuration.name }) else {
            throw MemberError(.configuration, "--initial-cluster: has no member named \(configuration.name)")
        }
        guard own.peerURLs == configuration.initialAdvertisePeerURLs.sorted() else {
            throw MemberError(
                .configuration,
                "--initial-cluster has \(own.peerURLs.joined(separator: ",")) for \(own.name), and "
                    + "--initial-advertise-peer-urls \(configuration.initialAdvertisePeerURLs.joined(separator: ","))")
        }
        let identity = MemberIdentity(memberID: own.id, clusterID: MemberIdentity.clusterID(of: members.map(\.id)))
        let log = try self.newLog(place, identity)
        let storage = MemoryStorage()
        var raft = try self.raft(identity, configuration, circumstances, storage, applied: 0)
        try self.bootstrap(&raft, members)
        let backend = try place.openDatabase()
        let files = MemberFiles(
            log: log, place: place, backend: backend, configuration, lastSnapshot: 0,
            hardState: HardState(), uptime: circumstances.uptime)
        let store = try self.store(backend, identity, configuration, circumstances.uptime)
        return MemberParts(
            store: store, raft: raft, storage: storage, files: files, identity: identity,
            firstRequestID: circumstances.firstRequestID)
    }

    /// Those that a new cluster begins with, by their ids.
    package static func firstMembers(_ configuration: MemberConfiguration) -> [ClusterMember] {
        configuration.initialCluster
            .map { member in
                let urls = member.peerURLs.sorted()
                let id = MemberIdentity.memberID(peerURLs: urls, token: configuration.initialClusterToken)
                return ClusterMember(id: id, peerURLs: urls, name: member.name)
            }
            .sorted { $0.id < $1.id }
    }

    private static func bootstrap(_ raft: inout RaftNode, _ members: [ClusterMember]) throws(MemberError) {
        let changes = members.map { ConfChange(kind: .addNode, nodeID: $0.id, context: $0.json()) }
        do throws(ConfChangeRefused) { try raft.bootstrap(changes) } catch { throw MemberError(.configuration, "\(error)") }
    }

    /// Whether the WAL was created for a new cluster, and a crash came before its first write was complete. That write ends
    /// with the first hard state, so the member has promised nothing, and begins the cluster again.
    private static func hasNotBegun(
        _ contents: LogContents, _ applied: UInt64, _ members: [ClusterMember], _ identity: MemberIdentity
    ) -> Bool {
        contents.lastIndex <= members.count && applied == 0 && contents.state == HardState()
            && MemberIdentity.clusterID(of: members.map(\.id)) == identity.clusterID
    }

    /// A new member of a cluster that runs: it knows nothing, and is told all by the cluster's leader.
    static func join(
        _ cluster: ClusterToJoin, _ place: MemberDirectory, _ configuration: MemberConfiguration, _ circumstances: Circumstances
    ) throws(MemberError) -> MemberParts {
        let identity = MemberIdentity(memberID: cluster.memberID, clusterID: cluster.clusterID)
        let log = try self.newLog(place, identity)
        let storage = MemoryStorage()
        let raft = try self.raft(identity, configuration, circumstances, storage, applied: 0)
        let backend = try place.openDatabase()
        let files = MemberFiles(
            log: log, place: place, backend: backend, configuration, lastSnapshot: 0,
            hardState: HardState(), uptime: circumstances.uptime)
        let store = try self.store(backend, identity, configuration, circumstances.uptime)
        return MemberParts(
            store: store, raft: raft, storage: storage, files: files, identity: identity,
            firstRequestID: circumstances.firstRequestID)
    }

    private static func newLog(_ place: MemberDirectory, _ identity: MemberIdentity) throws(MemberError) -> WriteAheadLog {
        try place.makeDirectories()
        let metadata = WALMetadata(nodeID: identity.memberID, clusterID: identity.clusterID)
        do throws(WALError) {
            return try WriteAheadLog.create(
                place.log, metadata: metadata.encoded(), disk: place.disk, configuration: place.logConfiguration)
        } catch {
            throw MemberError(error)
        }
    }

    /// A member that ran before. Its database has the entries up to some index, and raft hands out what follows. The log is
    /// read from the newest snapshot record before that, for others that lack the entries since.
    static func reopen(
        _ place: MemberDirectory, _ configuration: MemberConfiguration, _ circumstances: Circumstances
    ) throws(MemberError) -> MemberParts {
        var (summary, identity) = try self.readLog(place)
        try place.makeDirectories()
        var backend = try place.openDatabase(defersSearch: FreePageRecovery.applies(to: place, circumstances.freeBytes))
        var store = try self.store(backend, identity, configuration, circumstances.uptime, place.loadIndexCache(for: backend))
        if let index = try self.interruptedInstallation(summary, applied: store.appliedIndex, place) {
            backend = try place.installReceived(index, instead: backend)
            store = try self.store(backend, identity, configuration, circumstances.uptime)
        }
        summary.state.commit = max(summary.state.commit, store.appliedIndex)
        let logStart = try LogStart(summary, applied: store.appliedIndex, place)
        let start = logStart.snapshot
        let (log, contents): (WriteAheadLog, LogContents)
        do throws(WALError) {
            try LogOrigin.requireWholeHistory(
                place.log, after: start.index, disk: place.disk, configuration: place.logConfiguration)
            (log, contents) = try WriteAheadLog.open(
                place.log, after: start, disk: place.disk, configuration: place.logConfiguration)
        } catch {
            throw MemberError(error)
        }
        try self.checkCoverage(contents, from: start, summary, store, place)
        try place.removeSpareDatabases()
        var remarks = try logStart.moveDamagedAside(place)
        if let members = try LoggedMembers(contents, from: start, summary, place) { remarks += try members.restore(&store) }
        do throws(StoreError) { try store.restore(logStart.confState, then: contents.entries) } catch {
            throw MemberError(.corrupt, error.message)
        }
        guard !store.removedMembers.contains(identity.memberID) else { throw .removed }
        do throws(MemberError) {
            try self.check(store, contents, place, configuration)
        } catch {
            // Another release may be started here at once.
            try? backend.close()
            try? log.close()
            throw error
        }
        let metadata = RaftSnapshotMetadata(confState: store.confState, index: start.index, term: start.term)
        let first = configuration.initialClusterState == .new ? self.firstMembers(configuration) : []
        let hasNotBegun = self.hasNotBegun(contents, store.appliedIndex, first, identity)
        let hardState = hasNotBegun ? HardState() : RecoveredHardState.of(contents, from: start, applied: store.appliedIndex)
        // Other readers of the WAL, etcd among them, ignore a snapshot that the stored commit index does not cover.
        if contents.state.term < hardState.term || contents.state.commit < start.index {
            do throws(WALError) {
                try log.append([], hardState)
                try log.sync()
            } catch {
                throw MemberError(error)
            }
        }
        let storage = MemoryStorage(
            hardState: hardState, snapshot: RaftSnapshot(data: [], metadata: metadata),
            entries: hasNotBegun ? [] : contents.entries)
        var raft = try self.raft(identity, configuration, circumstances, storage, applied: store.appliedIndex)
        if hasNotBegun { try self.bootstrap(&raft, first) }
        let files = MemberFiles(
            log: log, place: place, backend: backend, configuration, lastSnapshot: start.index,
            hardState: hardState, uptime: circumstances.uptime)
        for entry in contents.entries where entry.index <= store.appliedIndex { files.recordApplied(entry) }
        return MemberParts(
            store: store, raft: raft, storage: storage, files: files, identity: identity,
            firstRequestID: circumstances.firstRequestID, remarks: remarks)
    }

    /// The index of a leader's snapshot that was recorded in the WAL, and whose database was not installed before a crash.
    private static func interruptedInstallation(
        _ summary: LogContents, applied: UInt64, _ place: MemberDirectory
    ) throws(MemberError) -> UInt64? {
        for case let snapshot? in [summary.trailingSnapshot, summary.validSnapshots.last] where snapshot.index > applied {
            if try place.hasReceivedDatabase(snapshot.index) { return snapshot.index }
        }
        return nil
    }

    /// Checks that the WAL reaches the database, and that the two together reach the newest snapshot.
    private static func checkCoverage(
        _ contents: LogContents, from start: WALSnapshot, _ summary: LogContents, _ store: borrowing Store,
        _ place: MemberDirectory
    ) throws(MemberError) {
        let applied = store.appliedIndex
        guard max(contents.lastIndex, start.index) >= applied else {
            throw MemberError(
                .corrupt, "\(place.log): ends with entry \(contents.lastIndex), but the database holds those up to \(applied)")
        }
        // etcd 3.6 and 3.7 can commit their database before the WAL, which may still hold a former leader's entries there.
        if applied > contents.state.commit, let term = contents.term(at: applied), term < store.appliedTerm {
            throw MemberError(
                .corrupt,
                "\(place.log): entry \(applied) is of term \(term), but the database has applied one of term "
                    + "\(store.appliedTerm); replace the member")
        }
        guard let newest = summary.validSnapshots.last, newest.index > applied, contents.term(at: newest.index) != newest.term
        else { return }
        throw MemberError(
            .corrupt,
            "\(place.database): holds the entries up to \(applied), but the WAL continues from a snapshot at index "
                + "\(newest.index), and \(place.snapshots.receivedDatabasePath(newest.index)) is missing; replace the member")
    }

    private static func readLog(_ place: MemberDirectory) throws(MemberError) -> (LogContents, MemberIdentity) {
        let summary: LogContents
        do throws(WALError) { summary = try LogReader.read(place.log, disk: place.disk) } catch { throw MemberError(error) }
        guard let metadata = try? WALMetadata(decoding: summary.metadata) else {
            throw MemberError(.corrupt, "\(place.log): the log's metadata is malformed")
        }
        return (summary, MemberIdentity(memberID: metadata.nodeID, clusterID: metadata.clusterID))
    }

    static func store(
        _ backend: BoltBackend, _ identity: MemberIdentity, _ configuration: MemberConfiguration, _ uptime: Duration,
        _ image: consuming IndexImage? = nil
    ) throws(MemberError) -> Store {
        // Leases live at least one and a half elections, in whole seconds.
        let minimum = (configuration.electionTimeout.nanoseconds * 3 / 2 + 999_999_999) / 1_000_000_000
        var options = Store.Options(
            clusterID: identity.clusterID, memberID: identity.memberID, minimumLeaseTTL: minimum,
            maximumTxnOps: configuration.maximumTxnOps, maximumLearners: configuration.maximumLearners)
        options.checksLeaseFirstInTxn = configuration.level >= .v37
        let store: Store
        do throws(StoreError) {
            store = try Store(backend: backend, options: options, uptime: uptime, image: consume image)
        } catch {
            throw MemberError(.corrupt, error.message)
        }
        return store
    }

    private static func raft(
        _ identity: MemberIdentity, _ configuration: MemberConfiguration, _ circumstances: Circumstances,
        _ storage: MemoryStorage, applied: UInt64
    ) throws(MemberError) -> RaftNode {
        var raft = RaftNode.Configuration(id: identity.memberID, seed: circumstances.seed)
        raft.electionTicks = Int(configuration.electionTimeout / configuration.heartbeatInterval)
        raft.preVote = configuration.preVote
        raft.applied = applied
        raft.asyncStorageWrites = true
        raft.maxCommittedBytesPerReady = UInt64(configuration.appliedBytesPerTurn)
        do throws(RaftRefusal) {
            return try RaftNode(configuration: raft, storage: storage)
        } catch {
            throw MemberError(.corrupt, "\(error)")
        }
    }
}
