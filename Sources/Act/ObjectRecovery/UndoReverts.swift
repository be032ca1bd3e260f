internal import Codecs
internal import EtcdWire
internal import KubernetesStorage
internal import Platform
internal import Recovery

/// Undoes the edits of existing objects. Each is merged and checked again just before it is written, because controllers keep
/// updating it.
struct UndoReverts: Sendable {
    private struct Step {
        var edit: Incident.Edit
        var item: ObjectPlan.Item
        var warnings: [String] = []
        /// Bytes of the key and the value to write.
        var size = 0
    }

    /// How many current values are held in memory at once.
    static let batchSize = 32

    private let request: ObjectRequest
    private let live: LiveObjects
    private let recorder: RecoveryRecorder
    private var autoscalers = Autoscalers()
    private var definitions: [String: ObjectMerge.Definition] = [:]
    private var steps: [Step] = []
    private var planned: Set<StorageKey> = []
    /// What the checks have read of the cluster.
    private var current = CurrentObjects()
    private var failures: [StorageKey: String] = [:]

    init(_ request: ObjectRequest, live: LiveObjects, recorder: RecoveryRecorder) {
        self.request = request
        self.live = live
        self.recorder = recorder
    }

    var items: [ObjectPlan.Item] { self.steps.map(\.item) }
    /// The objects that get a value which was readable.
    var mergedKeys: [StorageKey] {
        self.steps.filter { $0.item.action == .revert && ObjectMetadata($0.edit.before.value) != nil }.map(\.edit.key)
    }
    var warnings: [String] { Set(self.steps.flatMap(\.warnings)).sorted() }
    var writeSizes: [Int] { self.steps.filter { $0.item.action == .revert }.map(\.size) }
    private var promised: [Step] { self.steps.filter { [.revert, .unchanged].contains($0.item.action) } }

    /// For the plan's ID: the inverse of each edit that is or will be undone. It depends on the edits alone, so that neither
    /// unrelated changes nor an interrupted run change it.
    var identity: [[UInt8]] {
        self.promised.map(\.edit).map { edit in
            let version = edit.key.bytes + " \(edit.before.modRevision)".utf8
            guard !edit.isHelmRecord, let last = edit.during.last else { return version }
            return version + SHA256.hash(self.merge(edit, into: last).patch?.json() ?? last)
        }
    }

    /// The edits that ``write()`` undoes.
    var dueEdits: [StorageKey: Incident.Edit] {
        Dictionary(self.steps.filter { $0.item.action == .revert }.map { ($0.edit.key, $0.edit) }) { $1 }
    }

    func plans(_ key: StorageKey) -> Bool { self.planned.contains(key) }

    /// - Parameters:
    ///   - autoscalers: Those of the period. The current ones are added.
    ///   - creations: The objects to remove. The scaling by an autoscaler among them is undone with it.
    mutating func plan(
        _ edits: [Incident.Edit], autoscalers: Autoscalers = Autoscalers(), removing creations: [Incident.Creation] = []
    ) async throws {
        guard !edits.isEmpty else { return }
        let layout = self.request.layout
        var all = autoscalers
        try await self.live.forEachObject(ofKind: Autoscalers.kind) { key, stored in
            let isRemoved = creations.contains { $0.object.key == key && ObjectContent(stored.value).isSame(as: $0.content) }
            if !isRemoved { all.add(key, value: stored.value) }
        }
        self.autoscalers = all
        for name in Set(edits.compactMap(\.key.definitionName)) {
            let stored = try await self.live.value(of: layout.key(.definitions, name: name))
            self.definitions[name] = stored.flatMap { ObjectMerge.Definition($0.value) }
        }
        let byKey = Dictionary(edits.map { ($0.key, $0) }) { $1 }
        let graph = ObjectGraph(edits.compactMap { ObjectSummary($0.before, layout) })
        let ordered = graph.families(of: Set(graph.objects.indices)).joined().compactMap { byKey[graph.objects[$0].key] }
        for batch in Self.batches(ordered) {
            let decided = try await self.decide(batch)
            self.steps += decided.map(\.step)
        }
        self.planned = Set(self.steps.map(\.edit.key))
    }

    mutating func write() async throws {
        for batch in Self.batches(self.steps.filter { $0.item.action == .revert }.map(\.edit)) {
            // An object that changes often is retried alone, which shortens the time between the read and the write.
            for edit in try await self.attempt(batch) {
                var pending = [edit]
                for _ in 0..<ObjectWriteBack.maxGuardFailures where !pending.isEmpty {
                    pending = try await self.attempt(pending)
                }
                if !pending.isEmpty { self.failures[edit.key] = "it kept changing while it was written" }
            }
        }
    }

    /// - Returns: The edits whose objects changed between the check and the write.
    private mutating func attempt(_ edits: [Incident.Edit]) async throws -> [Incident.Edit] {
        try Task.checkCancellation()
        let decided = try await self.decide(edits)
        for (step, _) in decided where step.item.action == .blocked { self.failures[step.edit.key] = step.item.reason }
        let due = decided.compactMap { step, write in write.map { (edit: step.edit, item: $0) } }
        var changed: [Incident.Edit] = []
        for range in UndeleteWriter.batches(due.map { ($0.item.key.count, $0.item.value.count) }) {
            for (write, outcome) in zip(due[range], try await self.recorder.write(due[range].map(\.item))) {
                if outcome == .changedMeanwhile { changed.append(write.edit) }
                if case .failed(let reason) = outcome {
                    self.failures[write.edit.key] = "the cluster refused the write: \(reason)"
                }
            }
        }
        return changed
    }

    /// Adds what has lasted, and what has not.
    func check(into result: inout ObjectResult) async throws {
        result.reverted = 0
        result.lost += self.items.filter { $0.action == .blocked }
        for batch in Self.batches(self.promised) {
            let now = try await self.values(of: batch.map(\.edit.key))
            for step in batch {
                let key = step.edit.key
                let isUntouchedRecord = step.edit.isHelmRecord && step.item.action == .unchanged
                if !isUntouchedRecord, let loss = self.failures[key] ?? self.loss(of: step.edit, in: now[key]?.value) {
                    result.lost.append(.init(key, .blocked, reason: loss))
                } else {
                    result.present += 1
                    if step.item.action == .revert { result.reverted? += 1 }
                }
            }
        }
        let lost = Set(result.lost.map(\.object))
        result.lost += try await self.live.stuckRollouts(
            among: self.promised.filter { !lost.contains($0.item.object) }.map(\.edit.key))
    }

    /// Why a value shows that the undo did not last. Only the undone fields count.
    private func loss(of edit: Incident.Edit, in value: [UInt8]?) -> String? {
        guard let value, !DeletionTracker.isTerminating(value) else { return "it was deleted after the revert" }
        let merge = self.merge(edit, into: value)
        guard merge.outcome != .unchanged else { return nil }
        let fields = (merge.conflicts + merge.undone).prefix(3).map(\.path).joined(separator: ", ")
        return "\(fields.isEmpty ? "it" : fields) changed again after the revert. If it is applied from Git, revert it there"
    }

    static func batches<Element>(_ all: [Element]) -> [[Element]] {
        stride(from: 0, to: all.count, by: Self.batchSize).map { Array(all[$0...].prefix(Self.batchSize)) }
    }

    private func values(of keys: [StorageKey]) async throws -> [StorageKey: KeyValue] {
        try await self.recorder.writer.retrying { () async throws(EtcdError) in try await self.live.values(of: keys) }
    }

    func merge(_ edit: Incident.Edit, into value: [UInt8]?, assumesAutoscaler: Bool = false) -> ObjectMerge {
        let mayBeAutoscaled =
            assumesAutoscaler || self.autoscalers.mayTarget(ObjectSummary(key: edit.key, value: edit.before.value))
        return ObjectMerge(
            before: edit.before.value, during: edit.during, current: value,
            definition: edit.key.definitionName.flatMap { self.definitions[$0] }, scope: edit.scope,
            isAutoscaled: mayBeAutoscaled ? nil : false, key: edit.key, time: self.recorder.writer.clock.now())
    }

    /// Whether `helm uninstall` has marked a record; nil if the record is left to the planner of deleted objects.
    private func isUninstalled(_ edit: Incident.Edit, _ existing: KeyValue?) async throws -> Bool? {
        guard let existing else { return nil }
        let content = ObjectContent(existing.value)
        guard content.labels == nil else { return content.isUninstalled ? true : nil }
        // An encrypted record that was written again, and not by an upgrade, as after an uninstall with --keep-history.
        guard existing.createRevision == edit.before.createRevision else { return nil }
        guard let start = edit.seemsUninstalledAfter, existing.modRevision > start, let next = edit.key.nextHelmRecord else {
            return false
        }
        return try await self.live.value(of: next) == nil
    }

    /// - Returns: Nil if there is nothing to report. Otherwise the step before the checks, and any value to write.
    private func propose(_ edit: Incident.Edit, _ existing: KeyValue?) async throws -> (step: Step, value: [UInt8]?)? {
        var step = Step(edit: edit, item: .init(edit.key, .unchanged))
        if edit.isHelmRecord {
            guard let isMarked = try await self.isUninstalled(edit, existing) else { return nil }
            guard isMarked else { return (step, nil) }
        }
        if edit.during.isEmpty, let existing { step.edit.during = [existing.value] }
        if edit.scope == .edits, case let own = self.merge(edit, into: edit.during.last), own.outcome == .unchanged {
            step.item = .init(edit.key, .skip, reason: "only controllers changed it")
            step.item.describe(own, from: nil, showsSecrets: false)
            return own.leftAlone.isEmpty ? nil : (step, nil)
        }
        let merge = self.merge(step.edit, into: existing?.value)
        step.item.describe(merge, from: existing?.value, showsSecrets: self.request.showsSecrets)
        switch merge.outcome {
        case .unchanged: break
        case .blocked(let reason):
            step.item.action = .blocked
            step.item.reason = reason
        case .replaced where existing?.value != step.edit.during.last:
            step.item = .init(edit.key, .blocked, reason: "it was written again, and an encrypted value cannot be merged")
            return (step, nil)
        case .merged, .replaced:
            step.item.action = .revert
            step.warnings = merge.warnings
            if merge.undone.contains(where: { $0.path == "spec.replicas" }),
                self.merge(step.edit, into: existing?.value, assumesAutoscaler: true).leftAlone != merge.leftAlone
            {
                step.warnings.append(
                    "The scaling of \(edit.key.argument) is undone too, because no HorizontalPodAutoscaler remains for it. "
                        + "If another autoscaler scaled it, choose a period without that, or edit the output of -o patch.")
            }
            step.size = edit.before.key.count + (merge.value?.count ?? 0)
            if self.request.showsPatches == true { self.addPatch(merge, to: &step) }
        }
        return (step, merge.value)
    }

    private func addPatch(_ merge: ObjectMerge, to step: inout Step) {
        guard let patch = merge.patch, let metadata = merge.value.flatMap({ ObjectMetadata($0) }) else {
            step.item.reason = "it is encrypted, or has fields that cannot be decoded"
            return
        }
        if metadata.kind == "Secret", !self.request.showsSecrets {
            step.item.reason = "the patch may hold a Secret's data. Add --show-secrets"
        } else {
            step.item.command = KubectlCommand.patch(step.edit.key, apiVersion: metadata.apiVersion, json: patch.json())
        }
    }

    private mutating func decide(_ edits: [Incident.Edit]) async throws -> [(step: Step, write: UndeleteWriter.Item?)] {
        let now = try await self.values(of: edits.map(\.key))
        var decided: [(step: Step, write: UndeleteWriter.Item?)] = []
        var proposed: [Int: (object: ObjectSummary, write: ProposedWrite)] = [:]
        for edit in edits {
            guard let (step, value) = try await self.propose(edit, now[edit.key]) else { continue }
            var write: UndeleteWriter.Item?
            if let value, let existing = now[edit.key] {
                let object = ObjectSummary(key: edit.key, value: value, createRevision: existing.createRevision)
                proposed[decided.count] = (object, ObjectRevert(to: value, from: existing.value).write(of: object))
                write = .init(key: existing.key, value: value, lease: existing.lease, expectedRevision: existing.modRevision)
            }
            decided.append((step, write))
        }
        guard !proposed.isEmpty else { return decided }
        let (checks, previous, live) = (self.request.checks, self.current, self.live)
        let lookups = proposed.values.flatMap { checks.lookups(for: $0.write) }
        self.current = try await self.recorder.writer.retrying { () async throws(EtcdError) in
            try await live.refreshed(previous, keys: edits.map(\.key)) { _ in lookups }
        }
        for (position, (object, write)) in proposed {
            if let conflict = checks.conflict(write, in: self.current) {
                let edit = decided[position].step.edit
                decided[position] = (Step(edit: edit, item: .init(edit.key, .blocked, reason: conflict)), nil)
            } else {
                decided[position].step.warnings +=
                    checks.skippedConflicts(write, in: self.current) + self.current.uncheckedRisks(of: [object])
            }
        }
        return decided
    }
}

extension ObjectPlan.Item {
    /// Adds the fields of a merge, and its differences from the value that it replaces.
    mutating func describe(_ merge: ObjectMerge, from current: [UInt8]?, showsSecrets: Bool) {
        func report(_ fields: [ObjectMerge.Field]) -> [ObjectPlan.Field]? {
            fields.isEmpty ? nil : fields.map { ObjectPlan.Field(path: $0.path, managers: $0.managers, reason: $0.reason) }
        }
        self.conflicts = report(merge.conflicts)
        self.leftAlone = report(merge.leftAlone)
        guard let value = merge.value else { return }
        self.undone = report(merge.undone)
        self.differences = ObjectRevert(to: value, from: current).contentDifferences(showsSecrets: showsSecrets)
    }
}
