internal import EtcdWire
package import KubernetesStorage
internal import Platform
internal import Recovery

/// What happened to the selected objects in a period, as far as an undo depends on it.
package struct Incident: Sendable {
    /// An object to revert.
    package struct Edit: Sendable {
        package var key: StorageKey
        var before: KeyValue
        /// The values that the period wrote, in order. Empty to undo everything up to the time of planning.
        var during: [[UInt8]] = []
        var scope = ObjectMerge.Scope.edits
        /// A record of a Helm release is reverted if it is marked as uninstalled, whenever that happened.
        var isHelmRecord = false
        /// For an encrypted record: the revision after which a write suggests that mark.
        var seemsUninstalledAfter: Int64?
    }

    /// An object to remove, as it was at the end of the period.
    struct Creation: Sendable {
        var object: ObjectSummary
        var content: ObjectContent
    }

    package var period: ReportedPeriod
    /// Sorted by key.
    package var edits: [Edit] = []
    var creations: [Creation] = []
    /// Those that existed before the period, and were written or deleted in it.
    var autoscalers = Autoscalers()
    /// The deleted objects that come back without the period's edits.
    var editedDeletions: [StorageKey: ObjectPlan.Item] = [:]
    /// Warnings that apply if the object is restored.
    var remarks: [StorageKey: [String]] = [:]
    /// What is only listed.
    package var leftAlone: [ObjectPlan.Item] = []
    package var warnings: [String] = []
    /// The encrypted objects that were left out only because their labels or release cannot be read.
    var undecided: [StorageKey] = []
    /// The deleted objects that were asked for, and all deleted objects.
    var selected: Set<StorageKey> = []
    var deleted: Set<StorageKey> = []
    let filter: ObjectFilter

    func planner(among objects: [ObjectSummary], checks: ObjectChecks) -> UndeletePlanner {
        UndeletePlanner(
            undoing: self.selected, deleted: self.deleted, isExcluded: self.filter.isExcluded, among: objects, checks: checks)
    }
}

/// Finds the objects that an undo concerns, and the versions that it needs. Every call blocks.
struct IncidentReader {
    typealias Versions = [StorageKey: (summary: ObjectSummary, content: ObjectContent)]

    /// How many writes of a Helm record are stepped over. Each hook of an uninstall adds one.
    private static let maxHelmSteps = 20
    /// How shortly before the first change a write of an encrypted Helm record is taken for the start of an uninstall.
    private static let helmMarkAge = Duration.seconds(5)

    let request: ObjectRequest
    private let history: HistoryReader
    let layout: KeyLayout
    private let changes: PeriodChanges
    let outcomes: [StorageKey: PeriodChanges.Outcome]
    /// The revision before the period.
    private let start: Int64
    var incident: Incident
    /// The versions that come back in place of those at `start`.
    var overrides: [StorageKey: KeyValue] = [:]
    /// With a release: where its readable objects are. Encrypted objects elsewhere are not taken for its own.
    private var releaseNamespaces: Set<String>?

    static func read(
        _ request: ObjectRequest, _ filter: ObjectFilter, from history: HistoryReader
    ) throws(RecoveryError) -> PastObjects {
        var reader = try IncidentReader(request, filter, history)
        return try reader.read()
    }

    private init(_ request: ObjectRequest, _ filter: ObjectFilter, _ history: HistoryReader) throws(RecoveryError) {
        let changes = try PeriodChanges(history, during: request.period, request.layout)
        guard let first = changes.first, let last = changes.lastRevision else {
            throw RecoveryError(.notFound, "", "the history has no changes in this period. `objects changes` lists what it has")
        }
        guard changes.isOrdered else {
            throw RecoveryError(.refused, "", "the cluster was rolled back in this period; give a period before or after that")
        }
        // Helm records and deleted dependents can come back, whatever the filter says.
        let uncertain = changes.outcomes.compactMap { key, outcome -> Int64? in
            guard let undated = outcome.undated, !key.resource.isMaintained,
                filter.mayMatch(key) || key.helmRecord != nil
                    || outcome.deletion != nil && (filter.isInNamespace(key) || key.resource == .volumes)
            else { return nil }
            return request.period.uncertainRevision(among: undated, dated: changes.dated)
        }
        // Without any times, even an empty plan would claim to know the period.
        if request.firstRevision == nil, let undated = uncertain.max() ?? (changes.dated == nil ? first.revision : nil) {
            throw RecoveryError(
                .refused, "",
                "the WAL archive has no time for revision \(undated), so it may be outside the period. Give --since-revision "
                    + "instead; `objects changes` lists the revisions")
        }
        self.request = request
        self.history = history
        self.layout = request.layout
        self.changes = changes
        self.outcomes = Dictionary(changes.outcomes.map { ($0.key, $0.outcome) }) { $1 }
        self.start = max(1, (request.firstRevision ?? first.revision) - 1)
        let period = ReportedPeriod(firstRevision: self.start + 1, lastRevision: last, firstTime: first.time?.rfc3339)
        self.incident = Incident(period: period, filter: filter)
    }

    private mutating func read() throws(RecoveryError) -> PastObjects {
        let filter = self.incident.filter
        var (changed, created): ([StorageKey], [StorageKey]) = ([], [])
        for (key, outcome) in self.changes.outcomes where !key.resource.isMaintained {
            if outcome.deletion != nil, !outcome.isNew {
                if filter.isInNamespace(key) || key.resource == .volumes { self.incident.deleted.insert(key) }
            } else if !filter.mayMatch(key) {
                continue
            } else if outcome.deletion != nil, outcome.change != .recreated || self.request.isDeletedOnly {
                // Its labels are not read, so it is listed in case it matches.
                let isOfOtherRelease = self.request.release != nil && key.helmRecord.map { !filter.isNamed($0.release) } == true
                guard !key.resource.hasTurnover, !isOfOtherRelease else { continue }
                let reason = "it was both created and deleted in the period. `objects undelete` brings it back"
                self.incident.leftAlone.append(.init(key, .skip, reason: reason))
            } else if !self.request.isDeletedOnly {
                if outcome.isNew { created.append(key) } else { changed.append(key) }
            }
        }
        let results = try self.versions(of: changed + created, at: self.incident.period.lastRevision)
        var earlier = try self.versions(of: changed + self.incident.deleted, at: self.start)
        if self.request.release != nil {
            let namespaces = earlier.filter { filter.matches($0, $1.content) }.keys.map(\.namespace)
            self.releaseNamespaces = Set(namespaces + [self.request.namespace].compactMap(\.self))
        }
        let edited = changed.filter { self.selectsEdit(of: $0, earlier, results) }
        let written = self.writtenBeforeDeletion(earlier)
        let autoscalers = self.request.isDeletedOnly ? [] : self.outcomes.keys.filter { $0.resource.kind == Autoscalers.kind }
        let boundaries = self.statusBoundaries(ofSurvivorsAmong: written)
        let versions = try ObjectVersions(
            of: written.filter { boundaries[$0.bytes] == nil }, condensed: written + edited + autoscalers,
            boundaries: boundaries, during: self.request.period,
            revisions: self.start...max(self.start, self.incident.period.lastRevision), from: self.history)
        for key in autoscalers where self.outcomes[key]?.isNew == false {
            for value in versions[key].compactMap(\.value) { self.incident.autoscalers.add(key, value: value) }
        }
        for key in edited {
            guard let before = versions[key].first?.kv, versions[key].count > 1 else { continue }
            self.incident.edits.append(
                Incident.Edit(key: key, before: before, during: versions[key].dropFirst().map(\.kv.value)))
        }
        self.selectDeletions(written: written, versions, &earlier)
        for key in created.sorted() { self.select(created: key, results) }
        if !filter.splitsReleases { try self.addHelmRecords(earlier) }
        self.incident.edits.sort { $0.key < $1.key }
        self.incident.leftAlone.sort { $0.object.sortKey < $1.object.sortKey }
        self.incident.warnings = Set(self.incident.warnings).sorted()
        return try self.pastObjects(earlier)
    }

    private func versions(of keys: [StorageKey], at revision: Int64) throws(RecoveryError) -> Versions {
        guard !keys.isEmpty else { return [:] }
        let wanted = Set(keys.map(\.bytes))
        let state = try self.history.state(at: .revision(revision), of: .keys(wanted))
        var versions: Versions = [:]
        try state.read(Array(state.rows(where: wanted.contains).values)) { stored in
            if let summary = ObjectSummary(stored, self.layout) {
                versions[summary.key] = (summary, ObjectContent(stored.value))
            }
        }
        return versions
    }

    // MARK: Selecting

    /// Whether an object is selected. Lists it if only its encryption keeps that from being known.
    mutating func selects(_ key: StorageKey, _ contents: [ObjectContent]) -> Bool {
        let filter = self.incident.filter
        if contents.contains(where: { filter.matches(key, $0) }) { return true }
        guard filter.mayMatch(key), key.helmRecord == nil, contents.allSatisfy({ $0.labels == nil }),
            self.releaseNamespaces?.contains(key.namespace) != false
        else { return false }
        if !self.request.includesEncrypted {
            let reason = "encryption hides whether it has that label or release. Add --with-encrypted to include it"
            self.incident.leftAlone.append(.init(key, .skip, reason: reason))
            self.incident.undecided.append(key)
        }
        return self.request.includesEncrypted
    }

    /// Whether an object is selected, and its content changed. The merge decides which of the changes are edits.
    private mutating func selectsEdit(of key: StorageKey, _ earlier: Versions, _ results: Versions) -> Bool {
        guard let before = earlier[key], let after = results[key], !before.summary.isGenerated, key.helmRecord == nil else {
            return false
        }
        if after.content.isSame(as: before.content), self.incident.filter.matches(key, before.content) {
            self.incident.warnings += after.content.unknown.map { "Not compared: \($0)" }
        }
        guard !after.content.isSame(as: before.content), self.selects(key, [before.content, after.content]) else {
            return false
        }
        guard after.content.labels != nil || self.request.includesEncrypted else {
            let reason = "encryption hides whether a person or a controller changed it. Add --with-encrypted to revert it"
            self.incident.leftAlone.append(.init(key, .skip, reason: reason))
            return false
        }
        return true
    }

    private mutating func select(created key: StorageKey, _ results: Versions) {
        guard let version = results[key], !version.summary.isGenerated, self.incident.filter.matches(key, version.content)
        else {
            return
        }
        let isRemovable = key.helmRecord == nil && !version.summary.isNamespaceDefault
        if isRemovable, self.request.removesCreated == true {
            return self.incident.creations.append(Incident.Creation(object: version.summary, content: version.content))
        }
        let remedy = isRemovable ? ". Add --remove-created to remove it" : ""
        self.incident.leftAlone.append(.init(key, .skip, reason: "it was created in the period" + remedy))
        if let (release, number) = key.helmRecord, number > 1 {
            self.incident.warnings.append(
                "Helm upgraded the release \(release.name) in the period, and its records are left alone. "
                    + "`helm rollback` would keep them in step with its objects.")
        }
    }

    // MARK: Helm

    /// Adds the records of the releases whose uninstall is undone. Helm marks the newest record before it deletes anything, and
    /// deletes the records last, so either may be outside the period.
    private mutating func addHelmRecords(_ earlier: Versions) throws(RecoveryError) {
        let (filter, layout) = (self.incident.filter, self.layout)
        let releases = Set(self.incident.selected.compactMap { $0.helmRecord?.release ?? earlier[$0]?.content.release })
        guard !releases.isEmpty else { return }
        func isRecord(_ key: [UInt8]) -> Bool {
            layout.parse(key).map { $0.helmRecord.map { releases.contains($0.release) } == true && !filter.isExcluded($0) }
                == true
        }
        let state = try self.history.state(at: .revision(self.start), of: .matching(isRecord))
        let rows = try state.rows(where: isRecord)
        let records = Dictionary(grouping: rows.keys.compactMap(layout.parse)) { $0.helmRecord?.release }
        let newest = records.values.compactMap { keys in keys.max { $0.helmRecord?.number ?? 0 < $1.helmRecord?.number ?? 0 } }
        var values: [KeyValue] = []
        try state.read(newest.compactMap { rows[$0.bytes] }) { values.append($0) }
        let outcomes = self.outcomes
        for (key, stored) in zip(newest, values) {
            let unmarked = try self.unmarkedVersion(of: key, stored)
            let isReadable = ObjectContent(stored.value).labels != nil
            guard unmarked != nil || outcomes[key] != nil || !isReadable else { continue }
            if let unmarked { self.overrides[key] = unmarked }
            self.incident.selected.formUnion(records[key.helmRecord?.release] ?? [])
            let seemsUninstalled = !isReadable && (unmarked != nil || outcomes[key] != nil)
            let edit = Incident.Edit(
                key: key, before: self.overrides[key] ?? stored, scope: .content, isHelmRecord: true,
                seemsUninstalledAfter: seemsUninstalled ? self.start : nil)
            self.incident.edits.append(edit)
            guard !isReadable, let release = key.helmRecord?.release else { continue }
            self.incident.warnings.append(
                "The records of the Helm release \(release.name) are encrypted. If `helm list` does not show it as deployed "
                    + "afterwards, use `objects history` and `objects revert` on \(key.argument).")
        }
    }

    /// The version of a record from before an uninstall marked it; nil if this one is not marked.
    private func unmarkedVersion(of key: StorageKey, _ stored: KeyValue) throws(RecoveryError) -> KeyValue? {
        func previous(_ version: KeyValue) throws(RecoveryError) -> KeyValue? {
            guard version.version > 1 else { return nil }
            let state = try self.history.state(at: .revision(version.modRevision - 1), of: .keys([version.key]))
            var found: KeyValue?
            try state.read(Array(state.rows { $0 == version.key }.values)) { found = $0 }
            return found
        }
        let content = ObjectContent(stored.value)
        guard content.labels != nil else {
            let namespace = self.layout.key(.namespaces, name: key.namespace)
            guard !self.incident.deleted.contains(namespace), let written = self.changes.helmWrites[key],
                let began = self.changes.firstTime, began - written <= Self.helmMarkAge
            else { return nil }
            return try previous(stored)
        }
        // A release that is fully uninstalled has no objects, so it is not the cause.
        guard content.labels?["status"] == "uninstalling" else { return nil }
        var version = stored
        for _ in 0..<Self.maxHelmSteps {
            do throws(RecoveryError) {
                guard let older = try previous(version) else { return nil }
                version = older
            } catch {
                // The plan warns about the mark.
                guard error.code == .unreachable else { throw error }
                return nil
            }
            if !ObjectContent(version.value).isUninstalled { return version }
        }
        return nil
    }

    // MARK: The earlier state

    /// Adds the parents of the deleted objects, and the dependents whose deletion may have come after the period.
    private func pastObjects(_ earlier: Versions) throws(RecoveryError) -> PastObjects {
        let deleted = self.incident.deleted.compactMap { earlier[$0]?.summary }
        let own = Set(self.incident.deleted).union(self.incident.selected).union(self.incident.edits.map(\.key))
            .union(deleted.flatMap { [$0.volumeKey, $0.boundClaim, $0.key.firstHelmRecord].compactMap(\.self) })
        let isParent = UndeletePlanner.isParent(ofAny: deleted)
        let containers = self.incident.selected.filter(\.isContainer)
        let namespaces = Set(containers.filter { $0.resource == .namespaces }.map(\.name))
        let definitions = Set(containers.filter { $0.resource == .definitions }.map(\.name))
        let affected = Set(
            self.incident.selected.filter { $0.resource.hasDependents && !$0.namespace.isEmpty }.map(\.namespace))
        let layout = self.layout
        func isWanted(_ bytes: [UInt8]) -> Bool {
            guard let key = layout.parse(bytes), !key.resource.isTransient else { return false }
            return own.contains(key) || isParent(key) || namespaces.contains(key.namespace)
                || key.definitionName.map(definitions.contains) == true
                || affected.contains(key.namespace)
                || !namespaces.isEmpty && key.resource == .volumes
        }
        let selection: KeySelection = deleted.isEmpty ? .keys(Set(own.map(\.bytes))) : .matching(isWanted)
        let state = try self.history.state(at: .revision(self.start), of: selection)
        return try PastObjects(
            self.incident, in: state, rows: try state.rows(where: isWanted), overrides: self.overrides, layout)
    }
}
