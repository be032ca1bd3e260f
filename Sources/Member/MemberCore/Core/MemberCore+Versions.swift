internal import EtcdFiles
package import EtcdWire
package import Platform
internal import Store

/// The member's release, and the cluster's, of which all members can do all.
extension MemberCore {
    private var downgradeTarget: String? {
        guard let downgrade = self.store.downgrade, downgrade.isEnabled else { return nil }
        return downgrade.targetVersion
    }

    /// As the leader: the cluster is of the oldest release that one of its members has, or of the one before where it may go
    /// back. Before all are known it is of the oldest there is.
    ///
    /// - Returns: Whether there was something to tell the cluster.
    @discardableResult mutating func agreeOnVersion(_ others: [UInt64: String?]) -> Bool {
        guard self.isSettledLeader else { return false }
        let (level, target) = (self.configuration.level, self.downgradeTarget)
        if let target, ClusterVersion.isReached(target, own: level.server, others: others) {
            self.propose(.downgradeInfoSet(DowngradeInfoSetRequest(enabled: false, ver: "")))
            return true
        }
        // A leader of 3.5 does not lower the version: that one may go back to 3.4 is only noted.
        let agreed = ClusterVersion.decide(
            own: level.server, others: others, current: self.store.clusterVersion, target: level < .v36 ? nil : target)
        if let agreed { self.publish(clusterVersion: agreed) }
        return agreed != nil
    }

    // MARK: Entries, as each release writes them

    mutating func publish(clusterVersion: String) {
        guard self.configuration.level < .v36 else {
            return self.propose(.clusterVersionSet(ClusterVersionSetRequest(ver: clusterVersion)))
        }
        self.put("/0/version", clusterVersion)
    }

    mutating func publish(_ member: ClusterMember) {
        guard self.configuration.level < .v36 else {
            let attributes = MemberAttributes(name: member.name, clientURLs: member.clientURLs)
            return self.propose(
                .clusterMemberAttrSet(ClusterMemberAttrSetRequest(memberID: member.id, memberAttributes: attributes)))
        }
        self.put("/0/members/\(String(member.id, radix: 16))/attributes", member.attributes())
    }

    /// A put to the older store, which is how releases up to 3.5 tell such things.
    private mutating func put(_ path: String, _ value: String) {
        var request = V2Request(method: "PUT", path: path, value: value)
        request.id = self.proposals.makeID()
        self.ownBatch.append(request.encoded())
    }

    // MARK: What the member says of itself

    /// Answers `/version`.
    package var version: PeerVersion {
        PeerVersion(self.configuration.level, cluster: self.store.clusterVersion, storage: self.storageVersion)
    }

    /// What members since 3.6 say of themselves besides.
    func addLevel(to status: inout StatusResponse) {
        guard self.configuration.level >= .v36 else { return }
        status.storageVersion = self.storageVersion ?? ""
        status.dbSizeQuota = self.configuration.quotaBytes == 0 ? self.files.quotaBytes : self.configuration.quotaBytes
        let downgrade = self.store.downgrade
        status.downgradeInfo = DowngradeInfo(
            enabled: downgrade?.isEnabled ?? false, targetVersion: downgrade?.targetVersion ?? "")
    }

    // MARK: The disk

    /// The storage version: `3.5.0`, where no row says so. Nil before there is anything. Whoever reads it may stop the member and
    /// start that release, so a higher version is reported at once, and a lower one only when it is durable.
    package var storageVersion: String? {
        if case .syncing(_, let previous) = self.migration { return previous }
        return self.store.storageVersion ?? (self.store.appliedTerm > 0 ? MemberLevel.v35.cluster : nil)
    }

    /// The rows follow the cluster's version. Those of an older release are written once the log need not be read from before:
    /// until then there may be entries in it that the older release does not take.
    ///
    /// Source: etcd 3.6, `server/etcdserver/version/monitor.go`, `UpdateStorageVersionIfNeeded`.
    mutating func migrateStorage() throws(MemberError) {
        if case .syncing(let sync, _) = self.migration {
            guard sync <= self.files.syncCount else { return }
            self.migration = nil
            self.effects.hasNewMembers = true
        }
        guard self.isStorageDue else { return }
        // Before the first entry nobody can say.
        self.isStorageDue = self.storageVersion == nil
        let waiting = self.migration.take()
        guard let agreed = self.store.clusterVersion.flatMap(ReleaseVersion.init)?.level,
            let own = ReleaseVersion(self.configuration.level.server)?.level,
            let oldest = ReleaseVersion(MemberLevel.v35.cluster)?.level,
            let previous = self.storageVersion, let current = ReleaseVersion(previous)?.level
        else { return }
        let due = min(agreed, own)
        // Older ones are not told apart.
        guard due != current, due >= oldest else { return }
        if due < current {
            var index = self.store.appliedIndex
            if case .snapshotting(let first) = waiting { index = first }
            if self.files.lastSnapshot < index, !self.files.isSnapshotting {
                try self.files.snapshot(self.store, self.storage)
            }
            if self.files.log.recordedSnapshot < index {
                self.migration = .snapshotting(index: index)
                self.isStorageDue = true
                return
            }
        }
        let version = due > oldest ? "\(due.major).\(due.minor).0" : nil
        do throws(StoreError) {
            try self.withStore { (store) throws(StoreError) in try store.migrate(to: version) }
        } catch {
            throw MemberError(.disk, error.message)
        }
        let sync = try self.files.commit(self.store, uptime: self.uptime)
        if due < current { self.migration = .syncing(sync, previous: previous) } else { self.effects.hasNewMembers = true }
    }
}

extension PeerVersion {
    /// - Parameter storage: Not said by releases up to 3.5.
    package init(_ level: MemberLevel, cluster: String?, storage: String?) {
        self.init(
            server: level.server, cluster: cluster ?? PeerVersion.notDecided,
            storage: level < .v36 ? nil : storage ?? "unknown")
    }
}

extension HashKVResponse {
    /// Up to 3.5 members do not say of which revision a hash is.
    package func said(by level: MemberLevel) -> HashKVResponse {
        var response = self
        if level < .v36 { response.hashRevision = 0 }
        return response
    }
}

extension MemberLevel {
    /// Whether a new member of this release can live with what the cluster's members agreed upon.
    package func checkJoining(_ url: String, _ cluster: PeerVersion) throws(MemberError) {
        // Where one of its own release lives, it can.
        if let other = ReleaseVersion(cluster.server)?.level, other == ReleaseVersion(self.server)?.level { return }
        guard let refusal = MemberParts.refusal(self, cluster: cluster.cluster, storage: nil) else { return }
        throw MemberError(.configuration, "\(url): \(refusal)")
    }
}

extension MemberParts {
    /// Whether a member may go on with the data that it finds. An older release could misread what a newer one wrote, and one
    /// that leaps over a release was never tried by anybody.
    ///
    /// - Parameter contents: The newest part of the log. What it says of the cluster's version counts, applied or not.
    static func check(
        _ store: borrowing Store, _ contents: LogContents, _ place: MemberDirectory, _ configuration: MemberConfiguration
    ) throws(MemberError) {
        var agreed = store.clusterVersion
        let applied = store.appliedIndex
        for entry in contents.entries where entry.index > applied && entry.index <= contents.state.commit {
            guard let content = try? EntryContent(entry) else { continue }
            agreed = content.clusterVersion ?? agreed
        }
        guard let refusal = self.refusal(configuration.level, cluster: agreed, storage: store.storageVersion) else { return }
        if configuration.level < .v36, try self.isByOlderMembers(place) { return }
        throw MemberError(.configuration, "\(configuration.dataDirectory): \(refusal)")
    }

    /// Whether members up to 3.5 wrote the log: they alone put into the older store. A cluster of theirs may have begun with
    /// the database of a later release, and its version with it. Their leader lowers that.
    private static func isByOlderMembers(_ place: MemberDirectory) throws(MemberError) -> Bool {
        var (isOlder, last) = (false, UInt64(0))
        do throws(WALError) {
            try LogReader.forEach(place.log, disk: place.disk) { item in
                switch item.kind {
                case .entry(let entry):
                    last = entry.index
                    guard let content = try? EntryContent(entry) else { break }
                    if case .v2 = content { isOlder = true } else if content.isOfCluster { isOlder = false }
                // The state of a leader: what stands before it tells nothing of what came with it.
                case .snapshot(let snapshot) where snapshot.index > last: isOlder = false
                default: break
                }
                return true
            }
        } catch {
            throw MemberError(error)
        }
        return isOlder
    }

    /// - Parameters:
    ///   - cluster: What the cluster agreed upon.
    ///   - storage: What the rows say they are of.
    static func refusal(_ level: MemberLevel, cluster: String?, storage: String?) -> String? {
        guard let own = ReleaseVersion(level.server)?.level else { return nil }
        // As below, 3.5 ignores the storage version.
        let written = [cluster, level > .v35 ? storage : nil].compactMap { $0.flatMap(ReleaseVersion.init)?.level }.max()
        if let written, written > own, MemberLevel(rawValue: written.description) == nil {
            return "was written by etcd \(written), which native members do not support; start it with etcd \(written), or "
                + "convert it with `quorate restore-files --etcd-version \(level.rawValue)`"
        }
        if let cluster = cluster.flatMap(ReleaseVersion.init)?.level {
            let name = "\(cluster.major).\(cluster.minor)"
            if cluster > own {
                return "is of a cluster of etcd \(name), and this member is one of \(level.rawValue); start it with "
                    + "--etcd-version \(name); to go back, run `etcdctl downgrade enable \(level.rawValue)` first"
            }
            // 3.0 is what a cluster is of before its members know each other.
            if level > .v35, cluster.minor > 0, cluster < own, cluster.next != own {
                return "is of a cluster of etcd \(name), and this member is one of \(level.rawValue); one release at a time: "
                    + "start all members as \(cluster.major).\(cluster.minor + 1) first"
            }
        }
        // Releases up to 3.5 know of no such row, and nothing else differs.
        if level > .v35, let storage = storage.flatMap(ReleaseVersion.init)?.level, storage > own {
            let name = "\(storage.major).\(storage.minor)"
            return "was written by etcd \(name), and this member is one of \(level.rawValue); start it with "
                + "--etcd-version \(name) until its status says that its storage is of \(level.rawValue)"
        }
        return nil
    }
}

extension EntryContent {
    /// Whether members since 3.6 alone write it.
    fileprivate var isOfCluster: Bool {
        guard case .request(let request) = self else { return false }
        return switch request.operation {
        case .clusterVersionSet, .clusterMemberAttrSet: true
        default: false
        }
    }

    /// What the entry makes the cluster's version.
    fileprivate var clusterVersion: String? {
        switch self {
        case .v2(let request) where request.path == "/0/version": request.value
        case .request(let request):
            if case .clusterVersionSet(let version) = request.operation { version.ver } else { nil }
        default: nil
        }
    }
}

/// What a change to a lower storage version waits for.
enum StorageMigration {
    /// A snapshot at or after this index, recorded in the WAL.
    case snapshotting(index: UInt64)
    /// This ``MemberFiles/syncCount``. Until then the member reports the previous version.
    case syncing(Int, previous: String)
}
