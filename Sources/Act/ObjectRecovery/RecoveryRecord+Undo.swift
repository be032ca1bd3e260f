internal import EtcdWire
internal import KubernetesStorage
internal import Platform
internal import Recovery

extension RecoveryRecord {
    /// Finds the recorded writes in the history, and describes them as an incident to undo. Blocks.
    func pastObjects(
        _ request: ObjectRequest, _ filter: ObjectFilter, from history: HistoryReader
    ) throws(RecoveryError) -> PastObjects {
        let (layout, start) = (request.layout, self.header.startRevision)
        guard layout == KeyLayout(prefix: self.header.etcdPrefix) else {
            throw RecoveryError(.notFound, "", "this record needs --etcd-prefix \(shellQuoted(self.header.etcdPrefix))")
        }
        let objects = self.objects.filter { filter.mayMatch($0.key) || $0.key.resource.isTransient && !request.isNarrowed }
        let end = self.footer.map { max(start, $0.endRevision) }
        let versions = try ObjectVersions(
            of: objects.map(\.key), during: HistoryPeriod(firstRevision: start + 1, lastRevision: end),
            revisions: start...(end ?? .max), from: history)
        let period = ReportedPeriod(firstRevision: start + 1, lastRevision: start + 1, firstTime: self.header.time)
        var incident = Incident(period: period, filter: filter)
        var removed: [StorageKey: KeyValue] = [:]
        for (key, writes) in objects {
            guard let (before, written) = self.firstSuccess(writes, of: key, among: versions) else {
                let reason = "the recorded write is not in the history: it failed, or was not archived"
                incident.leftAlone.append(.init(key, self.footer == nil ? .skip : .blocked, reason: reason))
                continue
            }
            incident.period.lastRevision = max(incident.period.lastRevision, written.kv.modRevision)
            if written.type == .delete {
                removed[key] = before
            } else if let before, !DeletionTracker.isTerminating(before.value) {
                incident.edits.append(Incident.Edit(key: key, before: before, during: [written.kv.value], scope: .content))
            } else if let object = ObjectSummary(written.kv, layout) {
                incident.creations.append(Incident.Creation(object: object, content: ObjectContent(written.kv.value)))
            }
        }
        Self.leaveDependents(in: &incident)
        incident.selected = Set(removed.keys)
        incident.deleted = incident.selected
        let isParent = UndeletePlanner.isParent(ofAny: removed.values.compactMap { ObjectSummary($0, layout) })
        func isWanted(_ key: [UInt8]) -> Bool { layout.parse(key).map(isParent) == true }
        let state = try history.state(at: .revision(start), of: removed.isEmpty ? .keys([]) : .matching(isWanted))
        return try PastObjects(incident, in: state, rows: try state.rows(where: isWanted), overrides: removed, layout)
    }

    /// The first version that one of the writes made, and the version that it replaced.
    private func firstSuccess(
        _ writes: [Write], of key: StorageKey, among versions: ObjectVersions
    ) -> (before: KeyValue?, written: WatchEvent)? {
        var before: KeyValue?
        for event in versions[key] {
            let digests: [String?] =
                [event.value.map(Self.digest)] + versions.encryptedDigests[event.kv.modRevision, default: []]
            let candidates = writes.filter { $0.expectedRevision == before?.modRevision ?? 0 }
            if event.kv.modRevision > self.header.startRevision,
                candidates.contains(where: { digests.contains($0.digest) })
            {
                return (before, event)
            }
            before = event.type == .delete ? nil : event.kv
        }
        return nil
    }

    /// A dependent must stay for as long as its owner does, and Kubernetes deletes it afterwards.
    private static func leaveDependents(in incident: inout Incident) {
        let all = incident.creations
        let uids = Set(all.compactMap(\.object.metadata?.uid))
        let services = Set(all.map(\.object.key).filter { $0.resource.kind == "Service" }.map { [$0.namespace, $0.name] })
        func isDependent(_ creation: Incident.Creation) -> Bool {
            let key = creation.object.key
            return creation.object.isNamespaceDefault
                || key.resource.kind == "Endpoints" && services.contains([key.namespace, key.name])
                || creation.object.metadata?.owners.contains { uids.contains($0.uid) } == true
        }
        incident.creations = all.filter { !isDependent($0) }
        incident.leftAlone += all.filter(isDependent).map {
            .init($0.object.key, .skip, reason: "Kubernetes deletes it together with its owner, Service or namespace")
        }
    }
}
