package import KubernetesStorage
internal import Platform
internal import Recovery

/// Deletions that followed each other closely, and so probably have one cause.
package struct DeletionBurst: Sendable {
    /// With more routine deletions of one type than this, the type is excluded instead of each name, where that is possible.
    private static let maxExcludedNames = 3

    /// The revision at which the deletion of each object began.
    package private(set) var revisions: [StorageKey: Int64] = [:]
    private let first: PeriodChanges.Point
    private var last: PeriodChanges.Point
    /// Values for `--exclude` that keep the routine deletions of the same period out of an undo.
    private(set) var exclusions: [String] = []

    /// Oldest first. Objects such as pods, and routine deletions, are left out: on a busy cluster they would join all others.
    /// - Parameter outcomes: Includes the objects that were only created.
    /// - Returns: Also the objects whose deletion was taken for routine.
    static func find(among outcomes: [RoutineDeletions.Entry]) -> (bursts: [DeletionBurst], routine: Set<StorageKey>) {
        // An undo restores Jobs and Pods that have no owner, so their turnover must be excluded too.
        let relevant = outcomes.filter { !$0.key.resource.hasTurnover || ["Job", "Pod"].contains($0.key.resource.kind) }
        let turnover = RoutineDeletions(among: relevant)
        let deletions = relevant.compactMap { key, outcome in outcome.deletion.map { (key: key, point: $0, outcome: outcome) } }
            .sorted { ($0.point.revision, $0.key) < ($1.point.revision, $1.key) }
        var bursts: [DeletionBurst] = []
        var routine: Set<StorageKey> = []
        // The contents of a namespace or CRD go some time after its deletion began. An undo of that beginning includes them.
        // A container whose own deletion is routine has no burst.
        var containers: [String: (burst: Int?, end: Int64)] = [:]
        for (key, point, outcome) in deletions {
            let names = [key.namespace, key.definitionName].compactMap(\.self)
            let container = names.compactMap { containers[$0] }.first { point.revision <= $0.end }
            var burst = container?.burst
            if container == nil ? turnover.keys.contains(key) : burst == nil {
                routine.insert(key)
            } else if key.resource.hasTurnover {
                continue
            } else if burst == nil {
                if bursts.last?.isContinued(at: point) != true { bursts.append(DeletionBurst(first: point, last: point)) }
                bursts[bursts.count - 1].last = point
                burst = bursts.count - 1
            }
            if let burst { bursts[burst].revisions[key] = point.revision }
            if key.isContainer { containers[key.name] = (burst, outcome.change == .terminating ? .max : outcome.last.revision) }
        }
        func isEndOfTurnover(_ burst: DeletionBurst) -> Bool { burst.revisions.keys.allSatisfy(turnover.uncertain.contains) }
        routine.formUnion(bursts.filter(isEndOfTurnover).flatMap(\.revisions.keys))
        bursts.removeAll(where: isEndOfTurnover)
        // Only the last deletion of a name is known, so one that is deleted repeatedly may be in any earlier period.
        let repeated = deletions.filter { $0.outcome.deletionCount > 1 && routine.contains($0.key) }
        var remaining = deletions[...]
        for index in bursts.indices {
            let (start, end) = (bursts[index].first.revision, bursts[index].last.revision)
            remaining = remaining.drop { $0.point.revision < start }
            let concurrent = remaining.prefix { $0.point.revision <= end } + repeated.filter { $0.point.revision > end }
            let keys = Set(concurrent.map(\.key))
            bursts[index].exclude(keys.filter(routine.contains), keeping: keys.filter { !routine.contains($0) })
        }
        return (bursts, routine.filter { !$0.resource.hasTurnover })
    }

    /// Uses few words, and never covers an object of the burst or one of `others`.
    private mutating func exclude(_ routine: Set<StorageKey>, keeping others: Set<StorageKey>) {
        func namespace(_ key: StorageKey) -> String { key.resource == .namespaces ? key.name : key.namespace }
        let kept = others.union(self.revisions.keys)
        let (namespaces, resources) = (Set(kept.map(namespace) + [""]), Set(kept.map(\.resource)))
        var exclusions = Set(routine.map(namespace).filter { !namespaces.contains($0) }.map { "ns/\($0)" })
        for (resource, keys) in Dictionary(grouping: routine.filter { namespaces.contains(namespace($0)) }, by: \.resource) {
            // A built-in type of a later Kubernetes cannot be named on the command line.
            guard resource.kind != nil || !resource.group.isEmpty else { continue }
            if keys.count > Self.maxExcludedNames, !resources.contains(resource), !resource.hasTurnover {
                exclusions.insert(resource.description)
            } else {
                exclusions.formUnion(keys.map { ($0.namespace.isEmpty ? "" : "\($0.namespace)/") + "\(resource)/\($0.name)" })
            }
        }
        self.exclusions = exclusions.sorted()
    }

    private func isContinued(at point: PeriodChanges.Point) -> Bool {
        BurstLimit.joins((self.last.revision, self.last.time), (point.revision, point.time))
    }

    package var keys: [StorageKey] { self.revisions.keys.sorted() }

    var period: ReportedPeriod {
        ReportedPeriod(
            firstRevision: self.first.revision, lastRevision: self.last.revision, firstTime: self.first.time?.rfc3339,
            lastTime: self.last.time?.rfc3339)
    }
}

extension [ChangeReport.Burst] {
    /// The most recent ones, oldest first. The largest is among them, so that small deletions do not displace an incident.
    package func mostRelevant(_ limit: Int) -> [ChangeReport.Burst] {
        let recent = self.suffix(limit)
        guard limit > 1, let largest = self.reversed().max(by: { $0.deleted < $1.deleted }), !recent.contains(largest) else {
            return Array(recent)
        }
        return [largest] + recent.dropFirst()
    }
}
