package import EtcdWire
package import KubernetesStorage
internal import Platform
package import Recovery

/// Answers an ``ObjectRequest`` from a history of keys. Every call blocks.
package struct ObjectHistoryReader {
    /// The most stored bytes that one export reads. The objects pass through the controller's memory.
    private static let maxExportBytes = 64 << 20
    /// With this many WAL segments that have no key list, rebuilding them is worth a note.
    private static let unlistedThreshold = 10

    private let request: ObjectRequest
    private let history: HistoryReader
    private let definitions: [ResourceDefinition]?

    /// - Parameter definitions: Those of the running cluster; nil if there is none. Others are looked for in the history.
    package init(_ request: ObjectRequest, history: HistoryReader, definitions: [ResourceDefinition]? = nil) {
        self.request = request
        self.history = history
        self.definitions = definitions
    }

    /// Where the results so far are incomplete. They also explain why something was not found.
    package var notes: [ObjectEvent] {
        var (notes, seen) = (self.history.notes, Set<String>())
        if self.definitions != nil, self.request.verb != .reindex, self.history.unlistedSegmentCount >= Self.unlistedThreshold {
            notes.append(
                "\(self.history.unlistedSegmentCount) WAL segments have no key list, which makes this slow. "
                    + "`quorate objects reindex` rebuilds them")
        }
        return notes.filter { seen.insert($0).inserted }.map { .note(text: $0) }
    }

    /// The response to a request that only reads, without ``notes``.
    package func read() throws(RecoveryError) -> [ObjectEvent] {
        try self.history.withReplayFallback { () throws(RecoveryError) in
            switch self.request.verb {
            case .changes: return [.changes(report: try self.changes())]
            case .history:
                let key = try self.keys()[0]
                var collector = VersionCollector(key, self.request)
                try collector.read(self.history)
                guard collector.count > 0 else { throw self.notFound("no version of \(key.argument)") }
                return collector.events
            case .usage: return [.usage(report: try self.usage())]
            case .list, .export: return try self.listOrExport()
            case .get, .undelete, .revert:
                let past = try self.pastObjects(of: try self.keys())
                return try Self.events(showing: try past.values(of: past.roots)[0], as: past.roots[0], self.request)
            case .undo, .reindex, .records: throw RecoveryError(.refused, "", "this needs a controller")
            }
        }
    }

    /// The objects that a request would write, and those that may be related to them.
    package func pastObjects() throws(RecoveryError) -> PastObjects {
        try self.history.withReplayFallback { () throws(RecoveryError) in
            if self.request.verb == .undo {
                return try IncidentReader.read(self.request, try self.filter(), from: self.history)
            }
            var past = try self.pastObjectsWithClaim(of: try self.keys())
            if self.request.verb == .undelete { past.bursts = self.bursts(around: past.state) }
            return past
        }
    }

    /// The same for the undo of a record.
    func pastObjects(undoing record: RecoveryRecord) throws(RecoveryError) -> PastObjects {
        try self.history.withReplayFallback { () throws(RecoveryError) in
            try record.pastObjects(self.request, try self.filter(), from: self.history)
        }
    }

    /// One object, after notes on what it lacks. A failure follows it if it is meant for kubectl, and lacks fields.
    package static func events(
        showing stored: KeyValue, as key: StorageKey, _ request: ObjectRequest
    ) throws(RecoveryError) -> [ObjectEvent] {
        var object: DecodedObject
        do {
            object = try DecodedObject(stored.value, revision: stored.modRevision)
        } catch {
            throw RecoveryError(.unreachable, "", "\(key.argument) cannot be shown, but can be recovered: \(error)")
        }
        var notes = object.unknown
        let isIncomplete = object.lacksContent
        if request.isForApply {
            let cleaned = object.cleanedForApply()
            object = cleaned.withoutIssuedToken()
            // kubectl would store the placeholders, or fail after it has created the other objects.
            if !request.showsSecrets, object.hidingSecretData() != object {
                throw RecoveryError(
                    .refused, "",
                    "\(key.argument) cannot be applied with its data hidden; add --show-secrets"
                        + (request.verb == .export ? ", or --exclude secrets" : ""))
            }
            if object != cleaned { notes.append("ServiceAccount tokens are left out, so that Kubernetes issues valid ones") }
        }
        if !request.showsManagedFields { object = object.withoutManagedFields() }
        if object.isSecret, !request.showsSecrets {
            object = object.hidingSecretData()
            notes.append("the Secret's data is hidden; add --show-secrets to print it")
        }
        let json = String(decoding: object.node.json(), as: UTF8.self)
        let events = notes.map { ObjectEvent.note(text: $0) } + [.object(json: json)]
        guard request.isForApply, isIncomplete else { return events }
        let message =
            "\(key.argument) has fields that this version of Quorate does not know, and the output lacks them. Complete it "
            + "before you apply it, or use `objects undelete`, which keeps them"
        return events + [.failure(message: message, isRefusal: false)]
    }

    // MARK: Objects at a point

    private func pastObjectsWithClaim(of keys: [StorageKey]) throws(RecoveryError) -> PastObjects {
        let past = try self.pastObjects(of: keys)
        guard self.request.verb == .undelete, self.request.target == nil, let claim = past.deletedClaim,
            let volume = past.objects.first(where: { $0.key == past.roots[0] })
        else { return past }
        // A volume is normally deleted after its claim. To bring back both, go back to where the claim's deletion began.
        let selection = PastObjects.selection(of: keys, self.request.layout, includesRelated: true)
        if let state = try? self.state(beforeDeleting: [claim], of: selection),
            let both = try? PastObjects(roots: keys, in: state, self.request.layout, includesRelated: true),
            both.objects.contains(where: { $0.key == volume.key && $0.isSameObject(as: volume) && !$0.isTerminating }),
            both.objects.contains(where: volume.isBound)
        {
            return both
        }
        // The search has invalidated the first state.
        return try self.pastObjects(of: keys)
    }

    private func pastObjects(of keys: [StorageKey]) throws(RecoveryError) -> PastObjects {
        let (layout, includesRelated) = (self.request.layout, self.request.verb == .undelete)
        let selection = PastObjects.selection(of: keys, layout, includesRelated: includesRelated)
        if let target = self.request.target {
            let state = try self.history.state(at: target, of: selection)
            return try PastObjects(roots: keys, in: state, layout, includesRelated: includesRelated)
        }
        let deletions = try self.lastDeletions(of: keys)
        let state = try self.history.state(beforeEarliestOf: deletions, of: selection)
        let past = try PastObjects(roots: keys, in: state, layout, includesRelated: includesRelated)
        try self.checkUnchanged(past, until: deletions.map(\.revision))
        return past
    }

    /// Several objects are read at one revision, which must not be outdated for those that were deleted later.
    /// - Parameter revisions: Where the deletion of each root began.
    private func checkUnchanged(_ past: PastObjects, until revisions: [Int64]) throws(RecoveryError) {
        guard let first = revisions.min(), let last = revisions.max(), first < last else { return }
        var writes: [StorageKey: Int64] = [:]
        let period = HistoryPeriod(firstRevision: first, lastRevision: last)
        try self.history.forEachChange(in: KeyRange(prefix: []), during: period) { change in
            guard !change.precedesPeriod, !change.kind.isDeletion, let key = self.request.layout.parse(change.key) else {
                return
            }
            if writes[key] == nil, !key.resource.hasTurnover || past.roots.contains(key) { writes[key] = change.revision }
        }
        for (root, end) in zip(past.roots, revisions) {
            let planner = UndeletePlanner(roots: [root], among: past.objects, includesEncrypted: false, checks: ObjectChecks())
            let scope = Set(planner.scope.map(\.key))
            let outdated = writes.filter { key, revision in
                revision < end
                    && (scope.contains(key) || root.isContainer && [key.namespace, key.definitionName].contains(root.name))
            }
            guard let key = outdated.keys.min() else { continue }
            throw RecoveryError(
                .refused, "",
                "\(key.argument) was still written after the first of these deletions; undelete \(root.argument) separately")
        }
    }

    /// The state before the earliest of the keys' last deletions.
    private func state(beforeDeleting keys: [StorageKey], of selection: KeySelection) throws(RecoveryError) -> PastState {
        try self.history.state(beforeEarliestOf: try self.lastDeletions(of: keys), of: selection)
    }

    private func lastDeletions(of keys: [StorageKey]) throws(RecoveryError) -> [Deletion] {
        var deletions: [Deletion] = []
        for key in keys {
            guard let deletion = try self.history.lastDeletion(of: key.bytes, since: self.request.since) else {
                var error = self.notFound("no deletion of \(key.argument)")
                error.what +=
                    ". If the deletion was not archived, or a restore of the cluster removed the object, give a --to-time at which "
                    + "it existed"
                throw error
            }
            deletions.append(deletion)
        }
        return deletions
    }

    /// They only add advice to a plan, so they are worth no replay, and nothing is said if they cannot be read.
    private func bursts(around state: PastState) -> [DeletionBurst] {
        let notes = self.history.notes
        defer { self.history.notes = notes }
        var period = HistoryPeriod(firstRevision: max(1, state.revision - 1000), lastRevision: state.revision &+ 1000)
        if let time = self.request.time ?? state.deletionTime {
            period = HistoryPeriod(start: time - .seconds(30), end: time + .seconds(30))
        }
        let changes = try? PeriodChanges(self.history, during: period, self.request.layout, substitute: state)
        return DeletionBurst.find(among: changes?.outcomes ?? []).bursts
    }

    private func listOrExport() throws(RecoveryError) -> [ObjectEvent] {
        let (filter, layout) = (try self.filter(), self.request.layout)
        func isWanted(_ key: [UInt8]) -> Bool { layout.parse(key).map(filter.mayMatch) == true }
        let namespace = layout.key(.namespaces, name: self.request.namespace ?? "")
        let state =
            if let target = self.request.target { try self.history.state(at: target, of: .matching(isWanted)) } else {
                try self.state(beforeDeleting: [namespace], of: .matching(isWanted))
            }
        var found: [(summary: ObjectSummary, row: PastState.Row)] = []
        let rows = try state.rows(where: isWanted)
        var hidden = 0
        try state.read(Array(rows.values)) { stored in
            guard let summary = ObjectSummary(stored, layout), let row = rows[stored.key] else { return }
            guard !filter.needsContent || filter.matches(summary.key, ObjectContent(stored.value)) else {
                if summary.metadata == nil { hidden += 1 }
                return
            }
            found.append((summary, row))
        }
        let notes: [ObjectEvent] =
            hidden == 0 ? [] : [.note(text: "encrypted objects are left out, because their labels cannot be read: \(hidden)")]
        found.sort { $0.summary.key < $1.summary.key }
        guard self.request.verb == .list else { return notes + (try self.export(found, from: state, unmatched: hidden)) }
        let items = found.prefix(self.request.limit).map {
            ListReport.Item(
                object: ReportedObject($0.summary.key), revision: $0.summary.modRevision, bytes: $0.summary.size)
        }
        return notes + [.list(report: ListReport(revision: state.revision, objects: items, totalObjects: found.count))]
    }

    /// Kubernetes creates the ServiceAccount `default` of a new namespace while kubectl does, and kubectl may lose that race.
    /// So it is exported with its namespace only if it was edited, or must precede a token Secret.
    private func defaultAccounts(
        among objects: [(summary: ObjectSummary, row: PastState.Row)], in state: PastState
    ) throws(RecoveryError) -> (unneeded: Set<StorageKey>, isAnyKept: Bool) {
        let namespaces = Set<String?>(objects.map(\.summary.key).filter { $0.resource == .namespaces }.map(\.name))
        let inside = objects.filter { namespaces.contains($0.summary.key.namespace) }
        let accounts = inside.filter { $0.summary.isNamespaceDefault && $0.summary.key.resource.kind == "ServiceAccount" }
        var needed: Set<String?> = []
        try state.read((accounts + inside.filter { $0.summary.key.resource.kind == "Secret" }).map(\.row)) { stored in
            guard let key = self.request.layout.parse(stored.key) else { return }
            let node = try? DecodedObject(stored.value, revision: nil).cleanedForApply().node
            let (labels, annotations) = (node?["metadata"]?["labels"], node?["metadata"]?["annotations"])
            if key.resource.kind == "Secret" {
                if annotations?["kubernetes.io/service-account.name"]?.string == "default" { needed.insert(key.namespace) }
            } else if labels != nil || annotations != nil || node?.mapping?.keys.sorted() != ["apiVersion", "kind", "metadata"]
            {
                needed.insert(key.namespace)
            }
        }
        let unneeded = accounts.map(\.summary.key).filter { !needed.contains($0.namespace) }
        return (Set(unneeded), unneeded.count < accounts.count)
    }

    /// Namespaces and CRDs come first.
    /// - Parameter unmatched: How many objects are encrypted, so that it is not known whether they were asked for.
    private func export(
        _ found: [(summary: ObjectSummary, row: PastState.Row)], from state: PastState, unmatched: Int
    ) throws(RecoveryError) -> [ObjectEvent] {
        var objects = found.filter(\.summary.key.isContainer) + found.filter { !$0.summary.key.isContainer }
        var remarks: [String] = []
        if self.request.isForApply {
            let selection = ApplySelection(found.map(\.summary))
            let byKey = Dictionary(found.map { ($0.summary.key, $0) }) { $1 }
            objects = selection.objects.compactMap { byKey[$0.key] }
            remarks = selection.notes
            let (unneeded, isAnyKept) = try self.defaultAccounts(among: objects, in: state)
            objects.removeAll { unneeded.contains($0.summary.key) }
            if isAnyKept {
                remarks.append(
                    "Kubernetes creates the ServiceAccount default too; if kubectl reports AlreadyExists, apply again")
            }
        }
        guard !objects.isEmpty else {
            let reasons = ["no object matches at revision \(state.revision)"] + remarks
            throw RecoveryError(.notFound, "", reasons.joined(separator: "; "))
        }
        guard objects.reduce(0, { $0 + $1.summary.size }) <= Self.maxExportBytes else {
            throw RecoveryError(
                .refused, "",
                "these objects have more than \(Self.maxExportBytes >> 20) MiB; export fewer types or namespaces at a time")
        }
        var (events, notes, failed) = ([ObjectEvent](), Set<ObjectEvent>(), [String]())
        events += remarks.map { .note(text: $0) }
        var keys = objects.map(\.summary.key)[...]
        var (refusal, incomplete): (RecoveryError?, ObjectEvent?) = (nil, nil)
        try state.read(objects.map(\.row)) { stored in
            let key = keys.removeFirst()
            do throws(RecoveryError) {
                for event in try Self.events(showing: stored, as: key, self.request) {
                    switch event {
                    case .note: if notes.insert(event).inserted { events.append(event) }
                    case .failure: incomplete = incomplete ?? event
                    default: events.append(event)
                    }
                }
            } catch {
                if error.code == .refused { refusal = refusal ?? error } else { failed.append(key.argument) }
            }
        }
        // Nothing is printed, because kubectl may be reading the output already.
        if let refusal { throw refusal }
        if self.request.isForApply, unmatched > 0, failed.isEmpty {
            let message =
                "the output may lack objects that are encrypted at rest, because their labels cannot be read: \(unmatched). "
                + "Leave their type out with --exclude; `objects undelete` can still restore them"
            return events + [.failure(message: message, isRefusal: false)]
        }
        guard let first = failed.first else { return events + [incomplete].compactMap(\.self) }
        let message =
            "the output lacks the objects that are encrypted at rest or malformed: \(failed.count), such as \(first). Leave "
            + "them out with --exclude; `objects undelete` can still restore them"
        return events + [.failure(message: message, isRefusal: false)]
    }

    // MARK: Periods

    private func changes() throws(RecoveryError) -> ChangeReport {
        let (filter, layout) = (try self.filter(), self.request.layout)
        var changes = try PeriodChanges(
            self.history, during: self.request.period, layout, includesTransient: self.request.resource != nil)
        try changes.lookForObjects(in: self.history, layout)
        guard changes.hasSeenKeys else { throw RecoveryError(.notFound, "", "the history has no keys in this period") }
        guard changes.hasSeenObjects else { throw self.noObjects }
        let report = ChangeReport(changes, filter, self.request)
        if self.definitions == nil, report.totalObjects == 0 {
            self.history.notes.append("these files may end before the period does, and later changes are unknown")
        }
        return report
    }

    private func usage() throws(RecoveryError) -> UsageReport {
        var collector = UsageCollector(self.request)
        let state = try self.history.state(at: .latest)
        for (key, row) in try state.rows(where: { _ in true }) { collector.addObject(key, size: row.size) }
        guard collector.hasSeenObjects else { throw self.noObjects }
        if let since = self.request.since {
            try self.history.forEachChange(in: KeyRange(prefix: []), during: HistoryPeriod(start: since)) { change in
                if !change.precedesPeriod { collector.addWrite(of: change.key, at: change.revision, size: change.size) }
            }
        } else {
            try state.forEachChangeSinceCompaction {
                collector.addWrite(of: $0.kv.key, at: $0.kv.modRevision, size: $0.kv.value.count)
            }
        }
        return try collector.report(of: state)
    }

    // MARK: Types

    private func keys() throws(RecoveryError) -> [StorageKey] {
        var definitions: [ResourceDefinition]?
        var keys: [StorageKey] = []
        for name in self.request.names {
            let key = self.request.key(of: try self.resource(name.resource, &definitions), name: name.name)
            if !keys.contains(key) { keys.append(key) }
        }
        return keys
    }

    private func filter() throws(RecoveryError) -> ObjectFilter {
        var definitions: [ResourceDefinition]?
        return try ObjectFilter(self.request) { word throws(RecoveryError) in try self.resource(word, &definitions) }
    }

    /// Resolves a type. The CRD of a custom resource may have been deleted along with it.
    /// - Parameter past: The CRDs in the history, once they were needed.
    private func resource(_ word: String, _ past: inout [ResourceDefinition]?) throws(RecoveryError) -> APIResource {
        var found = ObjectRequest.resources(named: word, among: self.definitions ?? [])
        if found.isEmpty {
            if past == nil { past = try self.pastDefinitions() }
            found = ObjectRequest.resources(named: word, among: past ?? [])
        }
        guard let first = found.first else { throw self.notFound("no resource type \(quoted(word))") }
        guard found.count == 1 else {
            let names = found.map(\.description).sorted().joined(separator: ", ")
            throw RecoveryError(.notFound, "", "the type \(quoted(word)) is ambiguous; use one of \(names)")
        }
        return first
    }

    private func pastDefinitions() throws(RecoveryError) -> [ResourceDefinition] {
        let prefix = self.request.layout.prefix(of: .definitions)
        var definitions: [[UInt8]: ResourceDefinition] = [:]
        func add(_ stored: KeyValue) {
            let name = String(decoding: stored.key.dropFirst(prefix.count), as: UTF8.self)
            definitions[stored.key] = ResourceDefinition(name: name, value: stored.value)
        }
        if let target = self.request.target, ![.changes, .history, .undo].contains(self.request.verb) {
            let state = try self.history.state(at: target, of: .matching { $0.starts(with: prefix) })
            try state.read(Array(state.rows { $0.starts(with: prefix) }.values), add)
            return Array(definitions.values)
        }
        // With a running cluster, the CRD was deleted since, and possibly after the period.
        var period = self.request.period
        if self.definitions != nil, period.end == nil { period.lastRevision = nil }
        var listed: [[UInt8]: HistoryReader.Change] = [:]
        var deleted: Set<[UInt8]> = []
        try self.history.forEachChange(in: KeyRange(prefix: prefix), during: period) { change in
            if change.kind == .deleted {
                deleted.insert(change.key)
            } else if change.hasValue {
                listed[change.key] = nil
                add(change.event.kv)
            } else {
                listed[change.key] = change
            }
        }
        for change in try self.history.addingValues(to: Array(listed.values)) { add(change.event.kv) }
        guard self.definitions == nil || period.end != nil || !deleted.isSubset(of: definitions.keys) else {
            return Array(definitions.values)
        }
        let newer = Set(definitions.keys)
        try self.history.forEachVersionAtStart { if $0.kind != .deleted, !newer.contains($0.key) { add($0.event.kv) } }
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
