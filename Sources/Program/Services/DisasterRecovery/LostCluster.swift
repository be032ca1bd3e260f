internal import Backups
internal import ClusterState
internal import Controller
internal import Platform
internal import Resources
internal import Runtimes
internal import StateStore
internal import Workers

/// A cluster whose record was found, and what is known of it.
struct LostCluster: Sendable {
    /// With the status that the record has of it.
    var cluster: EtcdCluster
    var record: ClusterRecord
    /// Where the record was found.
    var path: String
    /// Whether each member runs that has a place beside the record; nil where it was found in a backup store.
    var members: [String: Bool]?
    /// The backup store in which a record of it was found; nil if there was none.
    var store: FoundStore?
    /// The store that its record names, if it is to use ``store`` instead.
    var originalStore: BackupLocation?
    /// Why its backup store is left out of the takeover; nil if that responds.
    var storeOutage: String?
    /// How it gets a new CA; nil if it keeps its CA.
    var newAuthority: NewAuthority?
    /// Why it cannot be taken over; nil where it can.
    var obstacle: String?

    enum NewAuthority: Hashable {
        /// Members learn to trust the new CA while they run. Until then the controller presents this certificate of a member,
        /// with its key, in PEM.
        case rotated(identity: String)
        /// Too few members are left to form a quorum, so the new CA issues all certificates from the start.
        case replaced
    }

    /// `default/orders`
    var name: String { self.record.cluster }

    /// - Parameter isBesideMembers: Whether it was found beside members, not beside snapshots.
    init?(_ kept: KeptRecord, isBesideMembers: Bool) {
        guard var cluster = try? EtcdCluster(stored: Array(kept.record.object.utf8), modRevision: 0),
            cluster.metadata.uid == kept.record.uid
        else { return nil }
        if kept.record.term > 0 { cluster.metadata.annotations[termAnnotation] = String(kept.record.term) }
        self.cluster = cluster
        self.record = kept.record
        self.path = kept.path
        self.members = isBesideMembers ? kept.members : nil
        // Agents have their members in directories of their own.
        if isBesideMembers, cluster.spec.runtime.hosts == nil { self.obstacle = self.misplacement }
    }

    /// Members are found again by their paths: elsewhere they would pass for lost.
    private var misplacement: String? {
        let expected = ClusterPaths(self.cluster).cluster.dataDirectory
        guard ClusterPaths.canonical(expected) != ClusterPaths.canonical(self.directory) else { return nil }
        return "its directory was \(expected): move \(self.directory) back there, or link it"
    }

    /// Where its record was found.
    var directory: String { self.path.lastIndex(of: "/").map { String(self.path[..<$0]) } ?? "." }

    private var age: (term: Int64, writtenAt: Int64) { (self.record.term, self.record.machines?.writtenAt ?? 0) }

    /// Machines with agents that its members are on.
    var machines: [String] { Set(self.cluster.status.members.map(\.host)).subtracting([""]).sorted() }

    /// Of several records, the one to go by for each cluster: the newest; of two that are as new, the one beside members.
    static func newest(_ all: [LostCluster]) -> [LostCluster] {
        var chosen: [String: LostCluster] = [:]
        for one in all {
            guard let other = chosen[one.record.uid] else {
                chosen[one.record.uid] = one
                continue
            }
            // Of machines, one that was away has an earlier record.
            let (age, otherAge) = (one.age, other.age)
            let isNewer = age > otherAge
            let isNearer = age == otherAge && one.members != nil && other.members == nil
            var winner = isNewer || isNearer ? one : other
            let loser = isNewer || isNearer ? other : one
            winner.store = winner.store ?? loser.store
            // The record in a copy of a store may name a controller that has been restarted since.
            if loser.record.controller?.isRunningHere == true { winner.record.controller = loser.record.controller }
            chosen[one.record.uid] = winner
        }
        return chosen.values.sorted { ($0.name, $0.path) < ($1.name, $1.path) }
    }

    /// The clusters to take over, with the reason for each that cannot be.
    /// - Parameter names: The clusters that the user named; empty for all.
    static func choose(_ all: [LostCluster], named names: [String] = []) throws(CommandError) -> [LostCluster] {
        let clusters = try self.named(names, among: self.newest(all))
        return clusters.map { cluster in
            var cluster = cluster
            if names.isEmpty, let controller = cluster.runningController {
                cluster.obstacle =
                    "its controller is still running on this host (pid \(controller.pid)). Stop that controller, "
                    + "or, if it hangs, take the cluster over with --clusters \(cluster.name)"
            }
            // Two clusters of one name cannot both be taken over.
            let rival = clusters.first {
                $0.name == cluster.name && $0.record.uid != cluster.record.uid && $0.rank >= cluster.rank
            }
            if let rival, cluster.obstacle == nil {
                let choice = "--clusters \(cluster.record.uid)"
                cluster.obstacle =
                    cluster.rank == 0 && rival.rank > 0
                    ? "this is an earlier cluster of that name, which \(rival.path) has replaced. Only if you want its older "
                        + "data instead, give \(choice)"
                    : "there is another cluster of this name, \(rival.path). To take over this one: \(choice)"
            }
            return cluster
        }
    }

    /// Among clusters of one name, one with members goes first, and one that was superseded in its store goes last.
    private var rank: Int { self.members?.isEmpty == false ? 2 : self.store?.isSuperseded == true ? 0 : 1 }

    /// Its controller, if that is another process that is running on this machine.
    private var runningController: ControllerIdentity? {
        self.record.controller.flatMap { $0 != ControllerIdentity.current && $0.isRunningHere ? $0 : nil }
    }

    /// The clusters that a person names: by name, with or without the namespace, or by uid. All where none is named.
    static func named(_ names: [String], among found: [LostCluster]) throws(CommandError) -> [LostCluster] {
        func isMeant(_ cluster: LostCluster, by name: String) -> Bool {
            name == cluster.name || name == cluster.cluster.metadata.name || name == cluster.record.uid
        }
        if let missing = names.first(where: { name in !found.contains { isMeant($0, by: name) } }) {
            let names = found.map(\.name).joined(separator: ", ")
            throw CommandError(.usage, "no cluster \(missing) was found; there are \(names)")
        }
        return names.isEmpty ? found : found.filter { cluster in names.contains { isMeant(cluster, by: $0) } }
    }

    /// The object and record with which a new controller begins.
    /// - Parameter now: Of this machine's clock. A clock that was set back makes no earlier term.
    func taken(at now: Timestamp) -> (cluster: EtcdCluster, record: ClusterRecord) {
        var cluster = self.cluster
        let term = max(self.record.term + 1, now.nanoseconds / 1000)
        cluster.metadata.annotations[termAnnotation] = String(term)
        let record = ClusterRecord(cluster, authorities: self.record.authorities).managedByThisProcess
        // No member was started by this: one without an engine is not told of as running again.
        for index in cluster.status.members.indices { cluster.status.members[index].engine = "" }
        return (cluster, record)
    }
}

extension LostCluster {
    /// What was found, as `quorate run --recover` shows it.
    /// - Parameters:
    ///   - own: What the controller writes for itself, one place each.
    ///   - approval: The command that takes them over.
    static func report(_ clusters: [LostCluster], own: [String], approval: String) -> [String] {
        guard !clusters.isEmpty else { return [] }
        var lines: [String] = []
        for cluster in clusters {
            lines += ["\(cluster.name)  \(cluster.words)", "  found in \(cluster.path)"]
            if let members = cluster.members, cluster.machines.isEmpty {
                let all = members.sorted { $0.key < $1.key }.map { $0.value ? $0.key : "\($0.key) (not running)" }
                lines.append("  members: \(all.isEmpty ? "none is left" : all.joined(separator: ", "))")
            } else if cluster.machines.isEmpty {
                lines.append("  members: none was found here. The controller will show what can be restored")
            } else {
                lines.append("  members: on the hosts \(cluster.machines.joined(separator: ", "))")
            }
            if cluster.cluster.metadata.deletionTimestamp != nil {
                lines.append("  it was being deleted: the deletion will continue")
            }
            if cluster.newAuthority != nil {
                lines.append("  its key file is lost: it gets another CA, and clients need new certificates")
            }
            if let controller = cluster.runningController, cluster.obstacle == nil {
                lines.append("  its controller is still running on this host (pid \(controller.pid))")
            }
            if let notice = cluster.outageNotice, cluster.obstacle == nil {
                lines += notice.map { "  \($0)" }
            } else if cluster.cluster.spec.backup != nil, cluster.obstacle == nil {
                let timeout = SignOfLife.timeout.components.seconds
                lines.append("  it is taken over unless its former controller answers in the backup store within \(timeout) s")
            }
            lines += cluster.obstacle.map { ["  cannot be taken over: \($0)"] } ?? cluster.writtenPlaces
        }
        guard clusters.contains(where: { $0.obstacle == nil }) else { return lines }
        lines += [""] + own.map { "The controller will write: \($0)" }
        return lines + ["Nothing was changed. To take them over:  \(approval)"]
    }

    /// What a takeover without the backup store cannot check, as lines of the report; nil if that store responds.
    var outageNotice: [String]? {
        guard let cause = self.storeOutage else { return nil }
        return [
            "the backup store \(ClusterPaths(self.cluster).backups.label) is left out: \(cause)",
            "not checked: whether another controller runs this cluster, or has restored it elsewhere. Make sure that none does",
            "that is checked when the store responds, before any backup is written there",
        ]
    }

    /// Every place that is written for the cluster once it is taken over, as lines of the report.
    private var writtenPlaces: [String] {
        let places = ClusterPaths(self.cluster)
        let backup = self.cluster.spec.backup
        var written = [
            self.cluster.spec.runtime.hosts == nil
                ? "\(places.cluster.dataDirectory) (members' data)"
                : "members' data on the hosts, and scratch files in \(places.cluster.dataDirectory)"
        ]
        let archive = backup?.archive == nil ? "" : ", WAL archive"
        let use = backup == nil ? "snapshots on request" : "snapshots\(archive), retention; takes ownership of this store"
        written.append("\(places.backups.label) (\(use))")
        if places.backups.isInBucket, backup?.archive != nil { written.append("\(places.spool) (WAL archive spool)") }
        let original = self.originalStore.map { ["  will not write: \($0.label) (the store that its record names)"] } ?? []
        return written.map { "  will write: \($0)" } + original
    }

    /// `3 replicas, etcd 3.5, TLS, backups`
    private var words: String {
        let spec = self.cluster.effective.spec
        let engine = spec.engine.kind == .native ? "native" : "etcd"
        let parts = [
            "\(spec.replicas) \(spec.replicas == 1 ? "replica" : "replicas")", "\(engine) \(spec.engine.version)",
            spec.tls == nil ? nil : "TLS", spec.auth == nil ? nil : "users", spec.backup == nil ? nil : "backups",
        ]
        return parts.compactMap(\.self).joined(separator: ", ")
    }
}
