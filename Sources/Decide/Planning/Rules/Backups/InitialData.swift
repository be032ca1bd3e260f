internal import Backups
package import ClusterState
internal import EtcdWire
internal import Platform
package import Resources
internal import Runtimes

/// The data that a new cluster starts with.
enum InitialData: Hashable {
    /// What its members' directories have, which may be nothing.
    case local
    /// What `spec.bootstrap.restore` names.
    case restore(RestoreSource)
    /// The latest point that these snapshots and their WAL archives reach.
    case latestBackup([SnapshotManifest])
    /// Any choice now could lose data.
    case undecided(why: String, until: String)
}

extension RuleContext {
    /// Members that a deleted cluster of this name left, or that a controller has forgotten.
    var retainedMembers: [MemberView] { self.view.members.filter { ($0.process?.data ?? .empty) != .empty } }

    private var choosesInitialData: Bool { self.spec.bootstrap?.mode == .auto }

    /// The names of the hosts whose data is unknown, except those that the user has given up.
    private var unresponsiveHosts: [String] { self.input.observed.hosts.filter { !$0.isReady && !$0.isDeleted }.map(\.name) }

    var initialData: InitialData {
        let data = self.preferredData
        switch data {
        case .restore, .latestBackup: return self.absentStoreWait ?? self.unseenHostsWait ?? data
        case .local where self.retainedMembers.isEmpty: return self.absentStoreWait ?? data
        case .local, .undecided: return data
        }
    }

    /// A controller that has lost its state knows no hosts, and cannot see the members that still run on them. Nor can it see
    /// those of a host that has joined again, until its agent is restarted. A restore would take their backup store.
    private var unseenHostsWait: InitialData? {
        let (hosts, silent) = (self.input.observed.hosts, self.unresponsiveHosts)
        guard self.spec.runtime.hosts != nil, hosts.isEmpty || !silent.isEmpty,
            self.predecessorSnapshots.last?.labels.isReleased == false
        else { return nil }
        let place =
            hosts.isEmpty
            ? "hosts that this controller does not know" : "hosts that do not respond: \(silent.joined(separator: ", "))"
        return .undecided(
            why: "the members of the earlier \(self.name) may still be running, on \(place)",
            until: "you recover the controller's state with quorate run --recover, if they run. Only if they are lost: until "
                + "\(hosts.isEmpty ? "a host joins" : "those hosts respond or are deleted"), which starts the restore")
    }

    private var preferredData: InitialData {
        let retained = self.retainedMembers
        // Members that run are no leftovers: the controller has only forgotten them.
        if retained.contains(where: \.isRunning) { return .local }
        if let source = self.spec.bootstrap?.restore {
            if self.awaitsRestoreHistory { return self.unreadableStoreWait }
            if !self.hasRun(source, named: "") {
                let deleted = self.input.observed.snapshots?.snapshots.last?.labels.completedRestores ?? []
                let mayBeRetained = retained.isEmpty && deleted.contains(self.fingerprint(of: source, named: ""))
                return (mayBeRetained ? self.silentHostsWait : nil) ?? .restore(source)
            }
            if retained.isEmpty, !self.choosesInitialData {
                if self.meansLatestBackup(source) { return .restore(source) }
                return .undecided(
                    why: "spec.bootstrap.restore has already run for an earlier \(self.name), which was lost and has newer "
                        + "backups",
                    until: "spec.bootstrap.mode is Auto, which restores those backups; or spec.bootstrap.restore.requestID "
                        + "is changed, which runs the restore again")
            }
        }
        return retained.isEmpty && self.choosesInitialData ? self.dataInStore : .local
    }

    private var dataInStore: InitialData {
        let observed = self.input.observed
        guard let listing = observed.snapshots, observed.backupFailure == nil, observed.storeTrouble == nil else {
            return self.unreadableStoreWait
        }
        if let stranger = observed.strangers.first {
            let takeOver =
                self.runtime.usesSecrets ? "" : " with quorate run --recover, as after the loss of the controller's state"
            return .undecided(
                why: "there is member data that may be newer than the backups, and its members may be running: \(stranger)",
                until: "that data is taken over\(takeOver); or it is moved away; or spec.bootstrap.mode is removed")
        }
        if listing.earlierBackups != nil, let wait = self.backupsElsewhere {
            return .undecided(why: wait.why, until: wait.until)
        }
        // A manifest that cannot be read may be the newest.
        if let name = listing.damageByFile.keys.min() {
            return .undecided(
                why: "\(name) in the backup store is missing, damaged or unreadable, so the latest point is not known",
                until: "it is repaired or moved away; or you "
                    + self.cluster.howTo(.restore(from: self.storePath), "choose the data with "))
        }
        if listing.snapshots.isEmpty, listing.others.isEmpty, let name = listing.foreign.subtracting(["lost+found"]).min() {
            return .undecided(
                why: "the backup store has no snapshot by Quorate, but it has \(name), which may be a backup",
                until: "it is moved away; or spec.backup.store is corrected; or spec.bootstrap.restore.from names the data")
        }
        let snapshots = self.predecessorSnapshots
        guard !snapshots.isEmpty, !planted(.autoStartsEmpty) else { return .local }
        // A lost cluster has left no retained data; `unseenHostsWait` covers its members.
        return (listing.conflict == nil ? self.silentHostsWait : nil) ?? self.copiesWait(before: snapshots)
            ?? .latestBackup(snapshots)
    }

    /// For the successor of a deleted cluster, which may have left its data on a host that does not respond.
    private var silentHostsWait: InitialData? {
        let silent = self.unresponsiveHosts
        guard !silent.isEmpty else { return nil }
        return .undecided(
            why: "retained data may be on hosts that do not respond: \(silent.joined(separator: ", "))",
            until: "they respond or are removed")
    }

    private var unreadableStoreWait: InitialData {
        var why = self.unreadableStore
        if let conflict = self.input.observed.snapshots?.conflict, case .unknown = conflict { why = conflict.description }
        let without = self.choosesInitialData ? "" : ", or spec.backup is removed until then"
        return .undecided(
            why: "its initial data depends on its backups, and \(why)",
            until: "the store can be read\(without)\(self.copyChoice)")
    }

    /// Whether running a request again restores the newest data, and so loses nothing.
    private func meansLatestBackup(_ source: RestoreSource) -> Bool {
        source.isEndOfArchive || source.isLatestPoint(in: self.storePath)
    }

    /// The snapshots of the last cluster of this name, oldest first, unless the user has chosen to do without them.
    var predecessorSnapshots: [SnapshotManifest] {
        guard let listing = self.input.observed.snapshots else { return [] }
        if case .otherCluster(let uid)? = listing.conflict { return listing.others.filter { $0.labels.uid == uid } }
        let others = listing.others.filter { $0.labels.cluster == self.name && !$0.labels.uid.contains("/") }
        // With spec.bootstrap.restore alone, a lost cluster's store is taken over, so the listing shows no conflict.
        guard self.choosesInitialData else { return self.spec.bootstrap?.restore == nil ? [] : others }
        // The listing's own snapshots are those of a deleted cluster.
        guard listing.conflict == nil, let newest = listing.snapshots.last?.labels.takenAt else { return [] }
        let isDeclined = others.contains { $0.labels.uid == self.spec.backup?.supersedes && $0.labels.takenAt > newest }
        return isDeclined ? [] : listing.snapshots
    }

    /// The history of the cluster's data. Before there is any, that of the backups that would be restored.
    var restoreHistory: RestoreHistory {
        let stored = self.lacksData ? self.predecessorSnapshots.last?.labels.completedRestores : nil
        return RestoreHistory(stored ?? [], self.status.completedRestores)
    }

    private var lacksData: Bool { self.status.clusterID == nil && self.operation == nil && self.retainedMembers.isEmpty }

    /// Whether only the backup store has the history, and cannot be read.
    var awaitsRestoreHistory: Bool {
        guard self.lacksData, self.spec.backup != nil else { return false }
        guard let listing = self.input.observed.snapshots else { return true }
        if case .unknown? = listing.conflict { return true }
        return false
    }

    /// - Parameter name: The name of the `EtcdRestore`; empty for `spec.bootstrap.restore`.
    func hasRun(_ source: RestoreSource, named name: String) -> Bool {
        self.restoreHistory.contains(self.fingerprint(of: source, named: name))
    }

    package func fingerprint(of source: RestoreSource, named name: String) -> String {
        source.fingerprint(named: name, for: self.cluster)
    }
}

extension RestoreSource {
    /// Whether it names a whole backup store, and no earlier target there.
    func isLatestPoint(in store: String) -> Bool {
        guard self.target == .latest, let from = self.from, let location = try? SnapshotLocation.parse(from) else {
            return false
        }
        return location.path.split(separator: "/") == store.split(separator: "/")
    }
}
