internal import Domain
internal import EtcdWire
package import KubernetesStorage
internal import Platform
package import Recovery
internal import YAML

/// Answers an ``ObjectRequest`` from a history of keys. Every call blocks.
package struct ObjectHistoryReader {
    private let request: ObjectRequest
    private let history: HistoryReader
    private let definitions: [ResourceDefinition]

    /// - Parameter definitions: Those of the running cluster, if there is one. Others are looked for in the history.
    package init(_ request: ObjectRequest, history: HistoryReader, definitions: [ResourceDefinition] = []) {
        self.request = request
        self.history = history
        self.definitions = definitions
    }

    /// Where the results so far are incomplete. They also explain why something was not found.
    package var notes: [ObjectEvent] {
        var seen: Set<String> = []
        return self.history.notes.filter { seen.insert($0).inserted }.map { .note(text: $0) }
    }

    /// The response to a request that only reads, without ``notes``.
    package mutating func read() throws(RecoveryError) -> [ObjectEvent] {
        let (since, until) = (self.request.since, self.request.until)
        switch self.request.verb {
        case .changes:
            var collector = ChangeCollector(self.request, resource: self.request.resource == nil ? nil : try self.resource())
            var isEmpty = true
            try self.history.forEachChange(in: KeyRange(prefix: []), from: since, to: until) { change in
                isEmpty = false
                collector.add(change)
            }
            if isEmpty { throw RecoveryError(.notFound, "", "the history has no keys in this period") }
            guard collector.hasSeenObjects else { throw self.noObjects }
            return [.changes(report: collector.report)]
        case .history:
            let key = self.request.key(of: try self.resource())
            var collector = VersionCollector(key, self.request)
            try self.history.forEachChange(in: KeyRange(key: key.bytes), from: since, to: until) { collector.add($0) }
            guard collector.count > 0 else { throw self.notFound("no version of \(key.argument)") }
            return collector.events
        case .usage: return [.usage(report: try self.usage())]
        case .get, .undelete, .revert: return try self.object()
        }
    }

    /// The object at the requested point in time, and the objects that may be related to it.
    package mutating func pastObjects() throws(RecoveryError) -> PastObjects {
        let key = self.request.key(of: try self.resource())
        let past = try self.pastObjects(of: key)
        guard self.request.verb == .undelete, self.request.target == nil, let claim = past.deletedClaim,
            let volume = past.objects.first(where: { $0.key == past.root })
        else { return past }
        // A volume is normally deleted after its claim. To bring back both, go back to where the claim's deletion began.
        if let state = try? self.history.state(beforeDeleting: claim.bytes, since: self.request.since),
            let both = try? PastObjects(root: key, in: state, self.request.layout, includesRelated: true),
            both.objects.contains(where: { $0.key == past.root && $0.isSameObject(as: volume) && !$0.isTerminating }),
            both.objects.contains(where: volume.isBound)
        {
            return both
        }
        // The search has invalidated the first state.
        return try self.pastObjects(of: key)
    }

    private mutating func pastObjects(of key: StorageKey) throws(RecoveryError) -> PastObjects {
        let state =
            if let target = self.request.target { try self.history.state(at: target) } else {
                try self.history.state(beforeDeleting: key.bytes, since: self.request.since)
            }
        guard let state else {
            var error = self.notFound("no deletion of \(key.argument)")
            error.what += ". If it was not archived, give a time or revision at which the object existed"
            throw error
        }
        return try PastObjects(root: key, in: state, self.request.layout, includesRelated: self.request.verb == .undelete)
    }

    private mutating func object() throws(RecoveryError) -> [ObjectEvent] {
        let past = try self.pastObjects()
        let stored = try past.values(of: [past.root])[0]
        var object: DecodedObject
        do {
            object = try DecodedObject(stored.value, revision: stored.modRevision)
        } catch {
            throw RecoveryError(.unreachable, "", "\(past.root.argument) cannot be shown, but can be recovered: \(error)")
        }
        var notes = object.unknown
        if self.request.isForApply { object = object.cleanedForApply() }
        if !self.request.showsManagedFields { object = object.withoutManagedFields() }
        if object.isSecret, !self.request.showsSecrets {
            object = object.hidingSecretData()
            notes.append("the Secret's data is hidden; add --show-secrets to print it")
        }
        return notes.map { .note(text: $0) } + [.object(json: String(decoding: object.node.json(), as: UTF8.self))]
    }

    private mutating func usage() throws(RecoveryError) -> UsageReport {
        var collector = UsageCollector(self.request)
        let state = try self.history.state(at: .latest)
        for (key, row) in try state.rows(where: { _ in true }) { collector.addObject(key, size: row.size) }
        guard collector.hasSeenObjects else { throw self.noObjects }
        if let since = self.request.since {
            try self.history.forEachChange(in: KeyRange(prefix: []), from: since, to: nil) { change in
                if !change.precedesPeriod { collector.addWrite(change.event) }
            }
        } else {
            try state.forEachChangeSinceCompaction { collector.addWrite($0) }
        }
        return collector.report(at: state.revision)
    }

    /// Resolves the requested type. The CRD of a custom resource may have been deleted along with it.
    private mutating func resource() throws(RecoveryError) -> APIResource {
        var found = self.request.resources(among: self.definitions)
        if found.isEmpty { found = self.request.resources(among: try self.pastDefinitions()) }
        let word = self.request.resource ?? ""
        guard let first = found.first else { throw self.notFound("no resource type \(quoted(word))") }
        guard found.count == 1 else {
            let names = found.map(\.description).sorted().joined(separator: ", ")
            throw RecoveryError(.notFound, "", "the type \(quoted(word)) is ambiguous; use one of \(names)")
        }
        return first
    }

    private mutating func pastDefinitions() throws(RecoveryError) -> [ResourceDefinition] {
        let prefix = self.request.layout.prefix(of: .definitions)
        var definitions: [[UInt8]: ResourceDefinition] = [:]
        func add(_ stored: KeyValue) {
            let name = String(decoding: stored.key.dropFirst(prefix.count), as: UTF8.self)
            definitions[stored.key] = ResourceDefinition(name: name, value: stored.value)
        }
        if let target = self.request.target, ![.changes, .history].contains(self.request.verb) {
            let state = try self.history.state(at: target)
            try state.read(Array(state.rows { $0.starts(with: prefix) }.values), add)
        } else {
            try self.history.forEachChange(in: KeyRange(prefix: prefix), from: self.request.since, to: self.request.until) {
                if $0.event.type == .put { add($0.event.kv) }
            }
        }
        return Array(definitions.values)
    }

    private func notFound(_ what: String) -> RecoveryError {
        let advice = self.request.since.map {
            " since \($0). `objects changes` lists what it has, and --since looks further back"
        }
        return RecoveryError(.notFound, "", "the history has \(what)\(advice ?? "")")
    }

    private var noObjects: RecoveryError {
        RecoveryError(
            .notFound, "",
            "there are no Kubernetes objects under \(self.request.layout.root); give kube-apiserver's prefix with --etcd-prefix"
        )
    }
}
