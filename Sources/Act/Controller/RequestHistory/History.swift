internal import Planning
internal import Platform
internal import Resources
internal import StateStore

/// How much is kept of what is over. `docs/reference/spec.md` states the same.
enum HistoryLimits {
    /// Failed snapshots, succeeded restores and failed restores: so many of each, of each cluster.
    static let orders = 10
    /// Requests whose snapshots were removed, of each cluster. See ``EtcdSnapshot/afterRemoval``.
    static let removedSnapshots = 100
    /// Drills that were held, of each cluster.
    static let drills = 20
    /// Nothing goes before: whoever waits for a result, reads it. Events end as soon.
    static let attention: Duration = .seconds(3600)
    /// What is left of a cluster that was deleted.
    static let afterDeletion: Duration = .seconds(30 * 86_400)
    /// The newest restore of a deleted cluster that says where data was moved aside.
    static let afterDeletionOfData: Duration = .seconds(365 * 86_400)
    /// Objects of deleted clusters, over all of them.
    static let orphans = 1000
    /// A drill that has not ended by then was killed.
    static let longestDrill: Duration = .seconds(86_400)
}

/// Since when the cluster of an object is gone.
let clusterGoneAnnotation = "quorate.dev/cluster-gone-since"

/// Says which objects of orders and drills are to go. Files of backups, and moved-aside data, are not its business.
struct History: Sendable {
    /// What matters of a cluster that exists.
    struct Cluster: Sendable, Hashable {
        /// Nil where its object cannot be read.
        var uid: String?
        /// The restore that the controller asked for by itself since quorum was lost. Were it to go, it would ask again.
        var automaticRestore: String?
    }

    enum Step: Sendable {
        case remove(any HistoryObject)
        /// It has waited in vain for its cluster, and says so.
        case end(any HistoryObject)
        /// It says since when its cluster is gone, or no longer does.
        case mark(any HistoryObject)

        var object: any HistoryObject {
            switch self {
            case .remove(let object), .end(let object), .mark(let object): object
            }
        }
    }

    /// By key.
    var clusters: [String: Cluster]
    var now: Timestamp

    /// What is to be done, in a certain order. Each step may be left out, or done late.
    func steps(for objects: [any HistoryObject]) -> [Step] {
        let objects = objects.map { (key: $0.storeKey, object: $0) }.sorted { $0.key < $1.key }.map(\.object)
        let surplus = self.surplus(objects)
        var steps: [Step] = []
        var orphans: [(since: Timestamp, object: any HistoryObject)] = []
        let reports = self.newestReports(objects)
        for object in objects {
            if surplus.contains(object.storeKey) {
                steps.append(.remove(object))
            } else if self.hasCluster(object) {
                if object.metadata.annotations[clusterGoneAnnotation] != nil { steps.append(.mark(object.marked(nil))) }
            } else if let since = object.clusterGoneSince, since <= self.now {
                let isReport = reports.contains(object.storeKey)
                if self.now - since >= (isReport ? HistoryLimits.afterDeletionOfData : HistoryLimits.afterDeletion) {
                    steps.append(.remove(object))
                } else if !isReport, self.now - since >= HistoryLimits.attention {
                    orphans.append((since, object))
                }
            } else if let step = self.orphan(object) {
                steps.append(step)
            }
        }
        let newest = orphans.sorted { ($1.since, $0.object.storeKey) < ($0.since, $1.object.storeKey) }
        return steps + newest.dropFirst(HistoryLimits.orphans).map { .remove($0.object) }
    }

    // MARK: Clusters that are gone

    private func cluster(of object: any HistoryObject) -> Cluster? { self.clusters[object.clusterKey] }

    /// Whether the cluster is there that the object was for, and not only another one of its name.
    private func hasCluster(_ object: any HistoryObject) -> Bool {
        guard let cluster = self.cluster(of: object) else { return false }
        guard let uid = cluster.uid, let owner = object.metadata.annotations[clusterUIDAnnotation] else { return true }
        return uid == owner
    }

    /// An order without a cluster waits until it expires. All else is marked with the time.
    private func orphan(_ object: any HistoryObject) -> Step? {
        if object.isOrder, object.endedAt == nil {
            // The reconciler ends those that were given for an earlier cluster of this name.
            guard self.cluster(of: object) == nil else { return nil }
            let near = OneTimeRequests.nearest(object.clusterName, in: self.names(beside: object))
            return object.ended(at: self.now, without: near).map { .end($0) }
        }
        // What a file asks for stays as long as the file.
        let isWished = object.endedAt == nil && object.metadata.annotations[SpecFileNote.annotation] != nil
        return isWished ? nil : .mark(object.marked(self.now))
    }

    /// The names of the clusters in an object's namespace.
    private func names(beside object: any HistoryObject) -> [String] {
        let prefix = ObjectKey.prefix(plural: EtcdCluster.plural, namespace: object.metadata.namespace)
        return self.clusters.keys.filter { $0.hasPrefix(prefix) }.map { String($0.dropFirst(prefix.count)) }.sorted()
    }

    // MARK: Numbers

    /// The keys of what is over and more than the number that is kept.
    private func surplus(_ objects: [any HistoryObject]) -> Set<String> {
        struct Group: Hashable {
            var cluster: String
            var series: HistorySeries
        }
        var groups: [Group: [(end: Timestamp, object: any HistoryObject)]] = [:]
        for object in objects {
            guard let end = object.endedAt, end <= self.now, let series = object.series else { continue }
            groups[Group(cluster: object.clusterKey, series: series), default: []].append((end, object))
        }
        let reports = self.newestReports(objects)
        var surplus: Set<String> = []
        for (group, members) in groups where members.count > group.series.limit {
            let newest = members.sorted { ($1.end, $1.object.storeKey) < ($0.end, $0.object.storeKey) }
            for (end, object) in newest.dropFirst(group.series.limit) where self.now - end >= HistoryLimits.attention {
                let isNeeded = self.cluster(of: object)?.automaticRestore == object.metadata.name
                if !isNeeded, !reports.contains(object.storeKey) { surplus.insert(object.storeKey) }
            }
        }
        return surplus
    }

    /// The key of each cluster's newest restore that says where data was moved aside.
    private func newestReports(_ objects: [any HistoryObject]) -> Set<String> {
        var newest: [String: (end: Timestamp, key: String)] = [:]
        for object in objects where object.tellsOfData {
            guard let end = object.endedAt else { continue }
            if let other = newest[object.clusterKey], (end, object.storeKey) < other { continue }
            newest[object.clusterKey] = (end, object.storeKey)
        }
        return Set(newest.values.map(\.key))
    }
}

extension History.Cluster {
    init(_ cluster: EtcdCluster) {
        self.uid = cluster.metadata.uid
        if let quorate = cluster.status.conditions[.quorate], quorate.status == .false {
            self.automaticRestore = EtcdRestore.automaticName(for: cluster.metadata.name, since: quorate.lastTransitionTime)
        }
    }
}

extension HistoryObject {
    fileprivate var clusterKey: String {
        ObjectKey.key(plural: EtcdCluster.plural, namespace: self.metadata.namespace, name: self.clusterName)
    }

    fileprivate var isOrder: Bool { self is any OneTimeRequest }

    fileprivate var clusterGoneSince: Timestamp? {
        self.metadata.annotations[clusterGoneAnnotation].flatMap { Timestamp(rfc3339: $0) }
    }

    fileprivate func marked(_ since: Timestamp?) -> Self {
        var copy = self
        copy.metadata.annotations[clusterGoneAnnotation] = since?.rfc3339
        return copy
    }
}
