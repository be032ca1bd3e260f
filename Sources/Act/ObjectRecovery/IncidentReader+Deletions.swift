internal import EtcdWire
internal import KubernetesStorage
internal import Platform

/// Chooses which deleted objects come back, and in which version.
extension IncidentReader {
    /// The objects that may come back, and whose version from before the period is outdated.
    func writtenBeforeDeletion(_ earlier: Versions) -> [StorageKey] {
        let (filter, deleted) = (self.incident.filter, self.incident.deleted)
        let namespaces = Set(deleted.filter { $0.resource.hasDependents && filter.mayMatch($0) }.map(\.namespace))
        return self.outcomes.compactMap { key, outcome in
            guard outcome.isWritten, !key.resource.isMaintained, earlier[key]?.summary.isLeftToController != true else {
                return nil
            }
            if deleted.contains(key) { return key }
            guard self.request.isDeletedOnly || !outcome.isNew, !["Pod", "EndpointSlice"].contains(key.resource.kind) else {
                return nil
            }
            if outcome.deletion != nil { return filter.isInNamespace(key) || key.namespace.isEmpty ? key : nil }
            // The deletion of a dependent may follow after the period.
            let containers = [
                self.layout.key(.namespaces, name: key.namespace),
                self.layout.key(.definitions, name: key.definitionName ?? ""),
            ]
            return key.resource == .volumes && !deleted.isEmpty || containers.contains(where: deleted.contains)
                || !key.namespace.isEmpty && namespaces.contains(key.namespace) ? key : nil
        }
    }

    /// The objects that outlast the period come back only with an older owner or container, so their status matters only where
    /// the deletion of one began. Most are unrelated objects of the same namespace, and may have any number of status updates.
    func statusBoundaries(ofSurvivorsAmong keys: [StorageKey]) -> [[UInt8]: [Int64]] {
        var starts: [String: [Int64]] = [:]
        for key in self.incident.deleted where key.isContainer || key.resource.hasDependents {
            starts[key.namespace, default: []] += self.outcomes[key]?.absences.map(\.lowerBound) ?? []
        }
        let clusterWide = starts["", default: []].sorted()
        let byNamespace = starts.mapValues { ($0 + clusterWide).sorted() }
        let survivors = keys.filter { self.outcomes[$0]?.deletion == nil && !$0.holdsData }
        return Dictionary(survivors.map { ($0.bytes, byNamespace[$0.namespace] ?? clusterWide) }) { $1 }
    }

    /// - Parameter earlier: Receives the versions that come back, in place of those from before the period.
    mutating func selectDeletions(written: [StorageKey], _ versions: ObjectVersions, _ earlier: inout Versions) {
        let starts = DeletionStarts(self.outcomes, versions: versions, earlier: earlier.mapValues(\.summary), self.layout)
        var lastContents: [StorageKey: ObjectContent] = [:]
        var new: [(key: StorageKey, stored: KeyValue, start: DeletionStarts.Start)] = []
        for key in written {
            guard let outcome = self.outcomes[key] else { continue }
            // Undoing the whole period also undoes the re-creation between two deletions.
            let own = (self.request.isDeletedOnly ? outcome.absences.last : outcome.absences.first)?.lowerBound
            let start = starts.start(of: key, deletedAt: own ?? self.incident.period.lastRevision + 1)
            let intact = starts.intactVersions(of: key, before: start.revision)
            guard own != nil || !start.causes.isEmpty, let last = intact.last else { continue }
            if ["Secret", "ConfigMap"].contains(key.resource.kind), key.helmRecord == nil,
                let newer = starts.intactVersions(of: key, before: own ?? .max).last,
                !ObjectContent(newer.value).isSame(as: ObjectContent(last.value))
            {
                self.incident.remarks[key, default: []].append(
                    "\(key.argument) was edited while its owner or namespace was being deleted, and comes back without that edit. "
                        + "The newer version is at revision \(newer.modRevision).")
            }
            if outcome.isNew {
                new.append((key, self.returningVersion(of: key, among: intact), start))
            } else if start.causes.isEmpty, self.isReplacedByOwner(key, last, versions) {
                self.incident.deleted.remove(key)
                guard !key.resource.hasTurnover, self.incident.filter.matches(key, ObjectContent(last.value)) else { continue }
                self.incident.leftAlone.append(.init(key, .skip, reason: "its controller has replaced it"))
            } else {
                self.use(self.returningVersion(of: key, among: intact), for: key, &earlier)
                lastContents[key] = ObjectContent(last.value)
                guard outcome.absences.count > 1, !key.resource.hasTurnover else { continue }
                self.incident.remarks[key, default: []].append(
                    "\(key.argument) was deleted \(outcome.absences.count) times in the period, and comes back from before the "
                        + "deletion at revision \(start.revision).")
            }
        }
        for key in self.incident.deleted {
            let contents = [earlier[key]?.content, lastContents[key]].compactMap(\.self)
            if !contents.isEmpty, self.selects(key, contents) { self.incident.selected.insert(key) }
        }
        self.selectNew(new, &earlier)
    }

    /// Operators create and delete objects all the time. So an object that the period created comes back only with what caused
    /// its deletion, if its label or release was asked for, or if it existed when the first older object was deleted.
    /// What `objects changes` takes for routine counts on neither side of that comparison.
    private mutating func selectNew(
        _ new: [(key: StorageKey, stored: KeyValue, start: DeletionStarts.Start)], _ earlier: inout Versions
    ) {
        let older = self.incident.selected.filter { earlier[$0]?.summary.isGenerated == false && !$0.resource.hasTurnover }
        let routine = RoutineDeletions(among: self.outcomes.map { (key: $0.key, outcome: $0.value) }).keys
        let first = older.subtracting(routine).compactMap { self.outcomes[$0]?.deletion?.revision }.min()
        let releases = Set(older.compactMap { $0.helmRecord?.release ?? earlier[$0]?.content.release })
        for (key, stored, start) in new.sorted(by: { $0.start.causes.count < $1.start.causes.count }) {
            let existed = !routine.contains(key) && first.map { stored.createRevision < $0 && $0 <= start.revision } == true
            let isHelmRecord = key.helmRecord.map { releases.contains($0.release) } == true
            let isRequested =
                (existed || isHelmRecord || self.incident.filter.needsContent) && !key.resource.hasTurnover
                && ObjectSummary(stored, self.layout)?.isGenerated == false
                && self.incident.filter.matches(key, ObjectContent(stored.value))
            let returns = isRequested || start.causes.contains(where: self.incident.selected.contains)
            // The checks need to know a container even if it stays deleted.
            if returns || key.isContainer { self.use(stored, for: key, &earlier) }
            if returns { self.incident.deleted.insert(key) }
            if isRequested { self.incident.selected.insert(key) }
        }
    }

    /// Whether the period ends with another object of the same name and owners. A new claim is no replacement for the data.
    private func isReplacedByOwner(_ key: StorageKey, _ deleted: KeyValue, _ versions: ObjectVersions) -> Bool {
        guard self.outcomes[key]?.change == .recreated, let old = ObjectMetadata(deleted.value),
            let new = versions[key].last.flatMap({ ObjectMetadata($0.kv.value) })
        else { return false }
        return !old.owners.isEmpty && old.owners == new.owners && old.uid != new.uid && !key.holdsData
    }

    private mutating func use(_ stored: KeyValue, for key: StorageKey, _ earlier: inout Versions) {
        self.overrides[key] = stored
        earlier[key] = ObjectSummary(stored, self.layout).map { ($0, ObjectContent(stored.value)) }
    }

    /// - Parameter intact: At least one version, up to the last before the deletion began.
    private mutating func returningVersion(of key: StorageKey, among intact: [KeyValue]) -> KeyValue {
        let first = intact[0]
        var last = intact[intact.count - 1]
        guard intact.count > 1, let summary = ObjectSummary(last, self.layout) else { return last }
        if key.helmRecord != nil {
            guard self.request.isDeletedOnly, summary.metadata != nil else { return first }
            return intact.last { !ObjectContent($0.value).isUninstalled } ?? first
        }
        guard summary.metadata != nil else {
            // Other kinds commonly have finalizers, so their last versions may have a hidden `deletionTimestamp`.
            if self.request.isDeletedOnly, ["Secret", "ConfigMap"].contains(key.resource.kind) { return last }
            self.incident.remarks[key, default: []].append(
                "\(key.argument) is encrypted, and comes back as of revision \(first.modRevision). It may have been edited "
                    + "afterwards; `objects history` lists its newer versions.")
            return first
        }
        guard !self.request.isDeletedOnly, !summary.isGenerated else { return last }
        let merge = ObjectMerge(
            before: first.value, during: intact.dropFirst().map(\.value), current: last.value,
            isAutoscaled: self.incident.autoscalers.mayTarget(summary) ? nil : false,
            time: self.outcomes[key]?.last.time ?? Timestamp(seconds: 0))
        // The size and binding of a volume or claim must keep describing the disk.
        if let value = merge.value, key.isContainer || !key.holdsData {
            var item = ObjectPlan.Item(key, .restore)
            item.describe(merge, from: last.value, showsSecrets: self.request.showsSecrets)
            self.incident.editedDeletions[key] = item
            last.value = value
        } else if merge.isEdited, merge.outcome != .unchanged {
            self.incident.remarks[key, default: []].append(
                "\(key.argument) was also edited in the period, and comes back with those edits.")
        }
        return last
    }
}
