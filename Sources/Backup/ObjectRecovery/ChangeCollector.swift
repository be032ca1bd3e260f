internal import EtcdWire
internal import KubernetesStorage
internal import Platform
internal import Recovery

/// Reduces the changes of a period to one outcome for each object.
struct ChangeCollector {
    private struct Outcome {
        var change: ObjectChangeKind
        var revision: Int64
        var time: Timestamp?
    }

    private let request: ObjectRequest
    private let layout: KeyLayout
    private let resource: APIResource?
    private var outcomes: [StorageKey: Outcome] = [:]
    private(set) var hasSeenObjects = false

    /// - Parameter resource: Nil for all but Events and Leases.
    init(_ request: ObjectRequest, resource: APIResource?) {
        self.request = request
        self.layout = request.layout
        self.resource = resource
    }

    mutating func add(_ change: HistoryReader.Change) {
        guard !change.precedesPeriod || !self.hasSeenObjects, let key = self.layout.parse(change.event.kv.key) else { return }
        self.hasSeenObjects = true
        guard !change.precedesPeriod, self.resource.map({ $0 == key.resource }) ?? !key.resource.isTransient,
            self.request.namespace.map({ $0 == (key.resource == .namespaces ? key.name : key.namespace) }) ?? true
        else { return }
        var outcome = Outcome(change: ObjectChangeKind(change.event), revision: change.event.kv.modRevision, time: change.time)
        if let earlier = self.outcomes[key], !outcome.change.isDeletion {
            if earlier.change.isDeletion { outcome = earlier }
            outcome.change = earlier.change.isDeletion ? .recreated : earlier.change
        }
        self.outcomes[key] = outcome
    }

    var report: ChangeReport {
        let listed = self.outcomes.filter { !self.request.isDeletedOnly || $0.value.change.isDeletion }
        var groups: [[String]: ChangeReport.Group] = [:]
        for (key, outcome) in listed {
            let empty = ChangeReport.Group(namespace: key.namespace, resource: key.resource.description)
            let count: WritableKeyPath<ChangeReport.Group, Int> =
                outcome.change.isDeletion ? \.deleted : outcome.change == .created ? \.created : \.changed
            groups[[empty.namespace, empty.resource], default: empty][keyPath: count] += 1
        }
        let largest = groups.values.sorted {
            ($1.deleted, $1.created + $1.changed, $0.namespace, $0.resource)
                < ($0.deleted, $0.created + $0.changed, $1.namespace, $1.resource)
        }
        let recent = listed.sorted {
            ($0.value.revision, $0.key.resource.path, $0.key.namespace, $0.key.name)
                < ($1.value.revision, $1.key.resource.path, $1.key.namespace, $1.key.name)
        }
        let items = recent.suffix(self.request.limit).map {
            ChangeReport.Item(object: ReportedObject($0), change: $1.change, revision: $1.revision, time: $1.time?.rfc3339)
        }
        return ChangeReport(
            groups: Array(largest.prefix(self.request.limit)), totalGroups: groups.count, objects: items,
            totalObjects: listed.count)
    }
}

extension ObjectChangeKind {
    init(_ event: WatchEvent) {
        self =
            switch event.value.map(DeletionTracker.isTerminating) {
            case nil: .deleted
            case true?: .terminating
            case false?: event.kv.version == 1 ? .created : .changed
            }
    }

    fileprivate var isDeletion: Bool { [.terminating, .deleted, .recreated].contains(self) }
}
