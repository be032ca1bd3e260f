internal import Backups
internal import Recovery
internal import EtcdAPI
internal import EtcdWire
internal import KubernetesStorage
internal import Platform

/// Reverts the objects that were edited in the period of an undo. Each is compared and checked again just before it is written,
/// because controllers keep updating its status.
struct UndoReverts: Sendable {
    private struct Step {
        var edit: Incident.Edit
        var item: ObjectPlan.Item
        var warnings: [String] = []
    }

    /// How many objects' values are held in memory at once.
    static let batchSize = 32
    /// How many differences of one object a plan lists.
    private static let maxDifferences = 10

    private let request: ObjectRequest
    private let past: PastObjects
    private let live: LiveObjects
    private let writer: UndeleteWriter
    private let summaries: [StorageKey: ObjectSummary]
    private var steps: [Step] = []
    private var planned: Set<StorageKey> = []
    /// What the checks have read of the cluster.
    private var current = CurrentObjects()
    private var failures: [StorageKey: String] = [:]
    private(set) var isWritten = false

    init(_ request: ObjectRequest, _ past: PastObjects, live: LiveObjects, writer: UndeleteWriter) {
        self.request = request
        self.past = past
        self.live = live
        self.writer = writer
        let edited = Set(past.incident?.edits.map(\.key) ?? [])
        self.summaries = Dictionary(past.objects.filter { edited.contains($0.key) }.map { ($0.key, $0) }) { $1 }
    }

    var items: [ObjectPlan.Item] { self.steps.map(\.item) }
    var warnings: [String] { Set(self.steps.flatMap(\.warnings)).sorted() }
    /// The versions that the objects have afterwards, and those of them that are still to be written.
    var promised: [ObjectSummary] {
        self.steps.filter { $0.item.action != .blocked }.compactMap { self.summaries[$0.edit.key] }
    }
    var writes: [ObjectSummary] { self.steps.filter { $0.item.action == .revert }.compactMap { self.summaries[$0.edit.key] } }

    func plans(_ key: StorageKey) -> Bool { self.planned.contains(key) }

    mutating func plan() async throws {
        let edits = Dictionary((self.past.incident?.edits ?? []).map { ($0.key, $0) }) { $1 }
        let graph = ObjectGraph(self.summaries.values.sorted { $0.key < $1.key })
        let ordered = graph.families(of: Set(graph.objects.indices)).joined().compactMap { edits[graph.objects[$0].key] }
        for batch in Self.batches(ordered) { self.steps += try await self.decide(batch).map(\.step) }
        self.planned = Set(self.steps.map(\.edit.key))
        self.isWritten = self.writes.isEmpty
    }

    mutating func write() async throws {
        self.isWritten = true
        for var batch in Self.batches(self.steps.filter { $0.item.action == .revert }.map(\.edit)) {
            for _ in 0..<ObjectWriteBack.maxAttempts where !batch.isEmpty {
                try Task.checkCancellation()
                batch = try await self.attempt(batch)
            }
            for edit in batch { self.failures[edit.key] = "it kept changing while it was written" }
        }
    }

    /// - Returns: The edits whose objects changed between the check and the write.
    private mutating func attempt(_ edits: [Incident.Edit]) async throws -> [Incident.Edit] {
        let decided = try await self.decide(edits)
        for (step, _) in decided where step.item.action == .blocked { self.failures[step.edit.key] = step.item.reason }
        let due = decided.compactMap { step, write in write.map { (edit: step.edit, item: $0) } }
        var changed: [Incident.Edit] = []
        for range in UndeleteWriter.batches(due.map { ($0.item.key.count, $0.item.value.count) }) {
            for (write, outcome) in zip(due[range], try await self.writer.write(due[range].map(\.item))) {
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
        guard self.past.incident != nil else { return }
        result.reverted = 0
        result.lost += self.items.filter { $0.action == .blocked }
        for batch in Self.batches(self.steps.filter { $0.item.action != .blocked }) {
            let (earlier, now) = try await self.values(of: batch.map(\.edit.key))
            for (step, stored) in zip(batch, earlier) {
                let key = step.edit.key
                let isUntouchedRecord = step.edit.result == nil && step.item.action == .unchanged
                if !isUntouchedRecord,
                    let loss = self.failures[key] ?? Self.loss(of: stored.value, in: now[key]?.value, step.edit)
                {
                    result.lost.append(.init(key, .blocked, reason: loss))
                } else {
                    result.present += 1
                    if step.item.action == .revert { result.reverted? += 1 }
                }
            }
        }
    }

    /// Why a value shows that a revert did not last. Kubernetes' own components may have written since.
    private static func loss(of reverted: [UInt8], in value: [UInt8]?, _ edit: Incident.Edit) -> String? {
        if let value, !DeletionTracker.isTerminating(value) {
            let content = ObjectContent(value)
            if !content.isEdited(since: ObjectContent(reverted)) { return nil }
            if edit.result?.isSame(as: content) == true {
                return "it was changed back. If it is applied from Git, revert it there"
            }
        }
        return ObjectRevert(to: reverted, from: nil).loss(in: value)
    }

    private static func batches<Element>(_ all: [Element]) -> [[Element]] {
        stride(from: 0, to: all.count, by: Self.batchSize).map { Array(all[$0...].prefix(Self.batchSize)) }
    }

    private func values(of keys: [StorageKey]) async throws -> (earlier: [KeyValue], now: [StorageKey: KeyValue]) {
        let earlier = try await blocking { [past] in try past.values(of: keys) }
        return (earlier, try await self.writer.retrying { () async throws(EtcdError) in try await self.live.values(of: keys) })
    }

    /// Whether an encrypted Helm record was written again during or after the period, and not by an upgrade.
    private func isUninstalled(_ edit: Incident.Edit, _ existing: KeyValue?) async throws -> Bool {
        guard edit.seemsUninstalled, existing?.modRevision ?? 0 > self.past.state.revision, let next = edit.key.nextHelmRecord
        else { return false }
        return try await self.live.value(of: next) == nil
    }

    private mutating func decide(_ edits: [Incident.Edit]) async throws -> [(step: Step, write: UndeleteWriter.Item?)] {
        let (earlier, now) = try await self.values(of: edits.map(\.key))
        var decided: [(step: Step, write: UndeleteWriter.Item?)] = []
        var proposed: [Int: ProposedWrite] = [:]
        for (edit, stored) in zip(edits, earlier) {
            let (key, existing) = (edit.key, now[edit.key])
            let content = existing.map { ObjectContent($0.value) }
            // An encrypted record that was neither deleted nor re-created, as after an uninstall with --keep-history.
            let isKeptRecord = edit.result == nil && content?.labels == nil && existing?.createRevision == stored.createRevision
            guard edit.result != nil || content?.isUninstalled == true || isKeptRecord, let summary = self.summaries[key] else {
                continue
            }
            let revert = ObjectRevert(to: stored.value, from: existing?.value)
            var step = Step(edit: edit, item: .init(key, .blocked))
            var write: UndeleteWriter.Item?
            if let obstacle = revert.obstacle {
                step.item.reason = obstacle
            } else if content?.isEdited(since: ObjectContent(stored.value)) == false {
                step.item.action = .unchanged
            } else if isKeptRecord, try await !self.isUninstalled(edit, existing) {
                step.item.action = .unchanged
            } else if let result = edit.result, content?.isEdited(since: result) != false {
                step.item.reason = "it was edited again after the period. `objects revert` would overwrite that edit too"
            } else if let existing {
                step.item.action = .revert
                step.item.differences = Array(
                    revert.contentDifferences(showsSecrets: self.request.showsSecrets).prefix(Self.maxDifferences))
                step.warnings =
                    content?.labels == nil
                    ? ["\(key.argument) is encrypted, so its versions were not compared."] : revert.warnings
                proposed[decided.count] = revert.write(of: summary)
                write = .init(
                    key: stored.key, value: stored.value, lease: existing.lease, expectedRevision: existing.modRevision)
            }
            decided.append((step, write))
        }
        guard !proposed.isEmpty else { return decided }
        let (checks, previous, live) = (self.request.checks, self.current, self.live)
        let lookups = proposed.values.flatMap(checks.lookups)
        self.current = try await self.writer.retrying { () async throws(EtcdError) in
            try await live.refreshed(previous, keys: edits.map(\.key)) { _ in lookups }
        }
        for (position, write) in proposed {
            let key = decided[position].step.edit.key
            if let conflict = checks.conflict(write, in: self.current) {
                decided[position] = (Step(edit: decided[position].step.edit, item: .init(key, .blocked, reason: conflict)), nil)
            } else {
                decided[position].step.warnings +=
                    checks.skippedConflicts(write, in: self.current)
                    + self.current.uncheckedRisks(of: [self.summaries[key]].compactMap(\.self))
            }
        }
        return decided
    }
}
