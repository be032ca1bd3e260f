internal import KubernetesStorage
internal import Platform

extension ChangeReport {
    init(_ changes: PeriodChanges, _ filter: ObjectFilter, _ request: ObjectRequest) {
        let selected = changes.outcomes.filter { filter.mayMatch($0.key) }
        let listed = selected.filter { !request.isDeletedOnly || $0.outcome.deletion != nil }
        var groups: [[String]: Group] = [:]
        for (key, outcome) in listed {
            let empty = Group(namespace: key.namespace, resource: key.resource.description)
            let count: WritableKeyPath<Group, Int> =
                outcome.deletion != nil ? \.deleted : outcome.change == .created ? \.created : \.changed
            groups[[empty.namespace, empty.resource], default: empty][keyPath: count] += 1
        }
        let largest = groups.values.sorted {
            ($1.deleted, $1.created + $1.changed, $0.namespace, $0.resource)
                < ($0.deleted, $0.created + $0.changed, $1.namespace, $1.resource)
        }
        let oldest = listed.map(\.outcome.last.revision).sorted().suffix(request.limit).first ?? 0
        let recent = listed.filter { $0.outcome.last.revision >= oldest }
            .sorted { ($0.outcome.last.revision, $0.key) < ($1.outcome.last.revision, $1.key) }
        let items = recent.suffix(request.limit).map {
            Item(object: ReportedObject($0), change: $1.change, revision: $1.last.revision, time: $1.last.time?.rfc3339)
        }
        let found = DeletionBurst.find(among: selected)
        let bursts = found.bursts.filter { $0.revisions.count > 1 }.map { burst in
            Burst(
                period: burst.period, deleted: burst.keys.count,
                resources: Set(burst.keys.map(\.resource.description)).sorted(),
                namespaces: Set(burst.keys.map(\.namespace)).subtracting([""]).sorted(),
                excluded: burst.exclusions.isEmpty ? nil : burst.exclusions)
        }
        self.init(
            groups: Array(largest.prefix(request.limit)), totalGroups: groups.count, objects: items, totalObjects: listed.count,
            bursts: bursts.mostRelevant(request.limit),
            routineResources: found.routine.isEmpty ? nil : Set(found.routine.map(\.resource.description)).sorted())
        if let first = changes.first, let last = changes.lastRevision {
            self.period = ReportedPeriod(firstRevision: first.revision, lastRevision: last, firstTime: first.time?.rfc3339)
        }
        let missing = changes.missingRevisions.map { ReportedPeriod(firstRevision: $0.lowerBound, lastRevision: $0.upperBound) }
        self.missingRevisions = missing.isEmpty ? nil : missing
    }
}
