internal import ClusterAPI
internal import Domain
internal import Operator
internal import Platform
internal import Runtimes

/// A cluster whose record was found, and what is known of it.
struct LostCluster: Sendable {
    /// With the status that the record has of it.
    var cluster: EtcdCluster
    var record: ClusterRecord
    /// Where the record was found.
    var path: String
    /// Whether each member runs that has a place beside the record; nil where it was found in a backup store.
    var members: [String: Bool]?
    /// A certificate of one of its members with its key, PEM, where the cluster is to get another authority.
    var identity: String?
    /// Why it cannot be taken over; nil where it can.
    var obstacle: String?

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
        let expected = Places(self.cluster).cluster.dataDirectory
        guard Places.canonical(expected) != Places.canonical(self.directory) else { return nil }
        return "its directory was \(expected): move \(self.directory) back there, or link it"
    }

    /// Where its record was found.
    var directory: String { self.path.lastIndex(of: "/").map { String(self.path[..<$0]) } ?? "." }

    private var age: (term: Int64, writtenAt: Int64) { (self.record.term, self.record.machines?.writtenAt ?? 0) }

    /// Machines with agents that its members are on.
    var machines: [String] { Set(self.cluster.status.members.map(\.host)).subtracting([""]).sorted() }

    /// Of several records, the one to go by for each cluster: the newest; of two that are as new, the one beside members. Two
    /// clusters of one name cannot both be taken over.
    static func choose(_ all: [LostCluster]) -> [LostCluster] {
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
            if isNewer || isNearer { chosen[one.record.uid] = one }
        }
        let clusters = chosen.values.sorted { ($0.name, $0.path) < ($1.name, $1.path) }
        return clusters.map { cluster in
            let others = clusters.filter { $0.name == cluster.name && $0.record.uid != cluster.record.uid }
            guard let other = others.first, cluster.obstacle == nil else { return cluster }
            // What a store has of an earlier cluster of the name does not stand in the way of one that has members.
            if cluster.members?.isEmpty == false, others.allSatisfy({ $0.members?.isEmpty != false }) { return cluster }
            var cluster = cluster
            cluster.obstacle = "there is another cluster of this name, \(other.path): move one of the two files away"
            return cluster
        }
    }

    /// The clusters that a person names, with their namespace or without it; all where none is named.
    static func named(_ names: [String], among found: [LostCluster]) throws(CommandError) -> [LostCluster] {
        func isMeant(_ cluster: LostCluster, by name: String) -> Bool {
            name == cluster.name || name == cluster.cluster.metadata.name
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
        let record = ClusterRecord(cluster, authorities: self.record.authorities)
        // No member was started by this: one without an engine is not told of as running again.
        for index in cluster.status.members.indices { cluster.status.members[index].engine = "" }
        return (cluster, record)
    }
}

extension LostCluster {
    /// What was found, as `quorate run --recover` shows it.
    /// - Parameter approval: The command that takes them over.
    static func report(_ clusters: [LostCluster], approval: String) -> [String] {
        guard !clusters.isEmpty else { return [] }
        var lines: [String] = []
        for cluster in clusters {
            lines += ["\(cluster.name)  \(cluster.words)", "  found in \(cluster.path)"]
            if let members = cluster.members, cluster.machines.isEmpty {
                let all = members.sorted { $0.key < $1.key }.map { $0.value ? $0.key : "\($0.key) (does not run)" }
                lines.append("  members: \(all.isEmpty ? "none is left" : all.joined(separator: ", "))")
            } else if cluster.machines.isEmpty {
                lines.append("  members: none was found here. The controller will show what can be restored")
            } else {
                lines.append("  members: on the machines \(cluster.machines.joined(separator: ", "))")
            }
            if cluster.cluster.metadata.deletionTimestamp != nil { lines.append("  it was being deleted: that goes on") }
            if cluster.identity != nil { lines.append("  its key file is lost: it gets another certificate authority") }
            if let obstacle = cluster.obstacle { lines.append("  cannot be taken over: \(obstacle)") }
        }
        guard clusters.contains(where: { $0.obstacle == nil }) else { return lines }
        return lines + ["", "Nothing was changed. To take them over:  \(approval)"]
    }

    /// `3 replicas, etcd 3.5, TLS, backups`
    private var words: String {
        let spec = self.cluster.spec
        let engine = spec.engine.kind == .native ? "native" : "etcd"
        let parts = [
            "\(spec.replicas) \(spec.replicas == 1 ? "replica" : "replicas")", "\(engine) \(spec.engine.version)",
            spec.tls == nil ? nil : "TLS", spec.auth == nil ? nil : "users", spec.backup == nil ? nil : "backups",
        ]
        return parts.compactMap(\.self).joined(separator: ", ")
    }
}
