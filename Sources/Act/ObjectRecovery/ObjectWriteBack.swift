internal import Backups
internal import Codecs
internal import EtcdWire
internal import KubernetesStorage
internal import Platform
internal import Recovery

/// Plans an undelete, a revert or an undo against the running cluster. After approval it writes, and checks that this lasts.
struct ObjectWriteBack: Sendable {
    /// How often an object is written before a controller that keeps deleting it has its way.
    static let maxAttempts = 4
    /// How often a guarded write is prepared again because the object changed after it was read.
    static let maxGuardFailures = 20
    /// Limits the whole run if different objects keep disappearing.
    private static let maxRounds = 100

    private let request: ObjectRequest
    private let past: PastObjects
    private let live: LiveObjects
    private let writer: UndeleteWriter
    private let recorder: RecoveryRecorder
    private let emit: @Sendable (ObjectEvent) -> Void
    private let checkQuota: @Sendable ([Int]) throws -> Void

    /// - Parameter checkQuota: Throws unless the database has room for rows of these sizes.
    init(
        _ request: ObjectRequest, _ past: PastObjects, client: any KeyValueClient, clock: any WallClock,
        records: RecoveryRecords, encryption: ObjectEncryption? = nil,
        emit: @escaping @Sendable (ObjectEvent) -> Void, checkQuota: @escaping @Sendable ([Int]) throws -> Void
    ) {
        self.request = request
        self.past = past
        self.live = LiveObjects(client, request.layout, decryption: encryption?.live)
        self.writer = UndeleteWriter(client: client, clock: clock)
        self.recorder = RecoveryRecorder(request, in: records, writer: self.writer, encryption: encryption)
        self.emit = emit
        self.checkQuota = checkQuota
    }

    func run() async throws {
        if self.request.verb == .revert { return try await self.revert(self.past.objects[0]) }
        let (incident, checks) = (self.past.incident, self.request.checks)
        let planner =
            incident?.planner(among: self.past.objects, checks: checks)
            ?? UndeletePlanner(
                roots: self.past.roots, among: self.past.objects, includesEncrypted: self.request.includesEncrypted,
                checks: checks)
        var current = CurrentObjects()
        current.encryptsWrites = self.recorder.encryption != nil
        try await self.refresh(&current, planner)
        current.equivalents = try await self.equivalents(of: planner.scope, in: current)
        // An edited object that was deleted with its owner or namespace after the period is restored instead.
        let gone = Set(planner.scope.map(\.key).filter { current.objects[$0]?.isTerminating != false })
        var reverts = UndoReverts(self.request, live: self.live, recorder: self.recorder)
        if let incident {
            try await reverts.plan(
                incident.edits.filter { !gone.contains($0.key) }, autoscalers: incident.autoscalers,
                removing: incident.creations)
        }
        var removals = UndoRemovals(incident, self.request.layout, live: self.live, recorder: self.recorder)
        try await removals.plan(after: reverts)
        // A record of a Helm release is both restored if it is missing, and reverted if it is marked.
        let steps = planner.steps(given: current).filter { !reverts.plans($0.object.key) }
        // A plan promises which objects exist afterwards. That holds while a deletion proceeds, and after an interrupted run.
        let promised = steps.filter { !$0.isBlocked }.map { step -> [UInt8] in
            let mark = incident?.editedDeletions[step.object.key] == nil ? "" : " without edits"
            return step.object.key.bytes + " \(step.object.modRevision)\(mark)".utf8
        }
        var plan = self.makePlan(identifiedBy: promised + reverts.identity + removals.identity)
        for step in steps { self.add(step, to: &plan) }
        let restored = Set(plan.objects.map(\.object))
        let leftAlone = (incident?.leftAlone ?? []).filter { !restored.contains($0.object) }
        plan.objects += reverts.items + removals.items + leftAlone
        plan.warnings += current.warnings(onUndeleting: steps) + reverts.warnings
        let readable = steps.filter { $0.expectedRevision != nil && $0.object.encryptionKey == nil }.map(\.object.key)
        plan.warnings += try await self.recorder.prepare(toWrite: readable + reverts.mergedKeys)
        plan.warnings += removals.warnings + (incident?.warnings ?? [])
        plan.warnings += current.advice(onUndeleting: planner.scope, roots: self.past.roots, at: plan.revision)
        let encrypted = try await self.missing(planner.possibleDependents.map(\.key))
        plan.objects += encrypted.map {
            .init($0, .skip, reason: "it is missing too, but encryption hides its owner. Add --with-encrypted to restore it")
        }
        let others = try await self.deletedTogether(with: Set(planner.scope.map(\.key)), except: Set(encrypted))
        plan.objects += others
        let sizes = steps.filter { $0.expectedRevision != nil }.map { $0.object.size + $0.object.key.bytes.count }
        guard try self.isApproved(plan, sizes + reverts.writeSizes) else { return }
        var result = try await self.undelete(planner, steps, current, &reverts, &removals)
        if incident != nil { try await reverts.check(into: &result) }
        try await removals.check(into: &result)
        result.lost += leftAlone.filter { $0.action == .blocked }
        result.record = await self.recorder.finish()
        // They may be among what was asked for.
        let undecided = Set(try await self.missing(incident?.undecided ?? []).map(ReportedObject.init))
        result.lost += leftAlone.filter { undecided.contains($0.object) }
        let stillMissing = others.count + encrypted.count
        result.stillMissing = stillMissing > 0 ? stillMissing : nil
        self.emit(.result(report: result))
    }

    // MARK: Planning

    private func add(_ step: UndeletePlanner.Step, to plan: inout ObjectPlan) {
        var item = ObjectPlan.Item(step)
        let key = step.object.key
        if item.action == .restore { plan.warnings += self.past.incident?.remarks[key] ?? [] }
        if self.past.incident != nil, step.decision == .nameTaken {
            plan.warnings.append(
                "To replace the new \(key.argument) with the deleted one, run `\(KubectlCommand.delete(key))`, and then `quorate "
                    + "objects undelete \(key.argument) --to-revision \(max(plan.revision, step.object.modRevision))`."
                    + (key.holdsData ? " That deletes the data in the new one." : ""))
        }
        if let edited = self.past.incident?.editedDeletions[key] {
            if item.action == .restore { item = edited }
            if item.action == .cancelDeletion {
                plan.warnings.append(
                    "\(key.argument) is terminating, and keeps the edits of the period. To undo them afterwards, use `objects "
                        + "revert \(key.argument) --to-revision \(plan.revision)`.")
            }
        }
        plan.objects.append(item)
    }

    private func missing(_ keys: [StorageKey]) async throws -> [StorageKey] {
        let existing = try await self.live.read(keys, known: [:])
        return keys.filter { existing[$0]?.isTerminating != false }
    }

    /// The objects that something such as a GitOps sync has created again, with the content that they had.
    private func equivalents(of scope: [ObjectSummary], in current: CurrentObjects) async throws -> Set<StorageKey> {
        let recreated = scope.filter { current.objects[$0.key]?.isTerminating == false && !current.contains($0) }.map(\.key)
        var found: Set<StorageKey> = []
        for start in stride(from: 0, to: recreated.count, by: UndoReverts.batchSize) {
            let keys = Array(recreated[start...].prefix(UndoReverts.batchSize))
            let (earlier, now) = (try await blocking { try self.past.values(of: keys) }, try await self.live.values(of: keys))
            for (key, stored) in zip(keys, earlier)
            where now[key].map({ ObjectContent($0.value).isSame(as: ObjectContent(stored.value)) }) == true {
                found.insert(key)
            }
        }
        return found
    }

    /// The missing objects that were deleted in one burst with some of the scope, and do not come back with them.
    private func deletedTogether(with scope: Set<StorageKey>, except listed: Set<StorageKey>) async throws -> [ObjectPlan.Item]
    {
        var items: [ObjectPlan.Item] = []
        for burst in self.past.bursts where burst.keys.contains(where: scope.contains) {
            let others = try await self.missing(burst.keys.filter { !scope.contains($0) && !listed.contains($0) })
            let revisions = others.compactMap { burst.revisions[$0] }
            guard let first = revisions.min(), let last = revisions.max() else { continue }
            let exclusions = burst.exclusions.map { " --exclude \(shellQuoted($0))" }.joined()
            let reason =
                "it does not depend on these, but was deleted at about the same time. `quorate objects undo --deleted "
                + "--since-revision \(first) --until-revision \(last)\(exclusions)` restores it"
            items += others.map { .init($0, .skip, reason: reason) }
        }
        return items
    }

    private func makePlan(identifiedBy parts: [[UInt8]]) -> ObjectPlan {
        let sorted = parts.sorted { $0.lexicographicallyPrecedes($1) }
        let digest = SHA256.hash(Array(sorted.joined(separator: [0]))).prefix(6).reduce(0) { $0 << 8 | UInt64($1) }
        var plan = ObjectPlan(id: String(digest, radix: 16), roots: self.past.roots, revision: self.past.state.revision)
        plan.period = self.past.incident?.period
        plan.deletionTime = self.past.state.deletionTime?.rfc3339
        return plan
    }

    /// Shows the plan.
    /// - Returns: Whether to carry it out.
    private func isApproved(_ plan: ObjectPlan, _ sizes: [Int]) throws -> Bool {
        self.emit(.plan(report: plan))
        if !sizes.isEmpty { try self.checkQuota(sizes) }
        guard self.request.isApproved, plan.hasEffect else { return false }
        // The ID of a revert depends on what it overwrites, so it has changed if the approval is repeated.
        if self.request.verb == .revert, plan.writeCount == 0 { return true }
        guard self.request.plan ?? plan.id == plan.id else {
            throw RecoveryError(.refused, "", "nothing was written, because the plan has changed since the preview")
        }
        return true
    }

    private func refresh(_ current: inout CurrentObjects, _ planner: UndeletePlanner) async throws {
        current = try await self.read(planner.scope.map(\.key), after: current, lookups: planner.lookups)
    }

    private func read(
        _ keys: [StorageKey], after previous: CurrentObjects, lookups: (CurrentObjects) -> [ObjectLookup]
    ) async throws(EtcdError) -> CurrentObjects {
        try await self.writer.retrying { () async throws(EtcdError) in
            try await self.live.refreshed(previous, keys: keys, lookups: lookups)
        }
    }

    /// Checks the written objects again, because another client can take an address or delete a volume at any time.
    private func conflicts(ofWritten keys: [StorageKey], _ previous: CurrentObjects) async throws -> [StorageKey: String] {
        let checks = self.request.checks
        func writes(_ current: CurrentObjects) -> [(StorageKey, ProposedWrite)] {
            keys.compactMap { key in current.objects[key].map { (key, ProposedWrite(completed: $0)) } }
        }
        let current = try await self.read(keys, after: previous) { writes($0).flatMap { checks.lookups(for: $0.1) } }
        return Dictionary(uniqueKeysWithValues: writes(current)).compactMapValues { checks.conflict($0, in: current) }
    }

    // MARK: Undeleting

    /// Writes what is missing until everything has stayed for the requested time. A deletion that is still under way, or a
    /// garbage collector that has not seen the owner yet, can remove objects again.
    private func undelete(
        _ planner: UndeletePlanner, _ approved: [UndeletePlanner.Step], _ initial: CurrentObjects, _ reverts: inout UndoReverts,
        _ removals: inout UndoRemovals
    ) async throws -> ObjectResult {
        let expected = Set(approved.filter { $0.expectedRevision != nil || $0.decision == .exists }.map(\.object.key))
        var (steps, current) = (approved.filter { expected.contains($0.object.key) }, initial)
        var attempts: [StorageKey: Int] = [:]
        var failures: [StorageKey: String] = [:]
        var edited: [StorageKey: [UInt8]] = [:]
        var (rounds, quietSeconds) = (0, 0)
        var hasOtherWrites = !reverts.writeSizes.isEmpty || removals.items.contains { $0.action == .remove }
        while true {
            let due = steps.filter { step in
                let limit = step.object.isUnfinishedJob ? 1 : Self.maxAttempts
                return step.expectedRevision != nil && attempts[step.object.key, default: 0] < limit
                    && failures[step.object.key] == nil
            }
            if !due.isEmpty, rounds < Self.maxRounds {
                let outcomes = try await self.write(due, edited: &edited)
                for (key, outcome) in outcomes {
                    if outcome == .back { attempts[key, default: 0] += 1 }
                    if case .failed(let reason) = outcome { failures[key] = reason }
                }
                rounds += 1
                quietSeconds = 0
                // At once, so that an encrypted object is recognized before a controller updates it.
                try await self.refresh(&current, planner)
                current.rememberEncrypted(planner.scope)
                if outcomes.last?.1 != .back {
                    steps = planner.steps(given: current).filter { expected.contains($0.object.key) }
                    continue
                }
            } else if !hasOtherWrites, quietSeconds >= self.request.settleSeconds {
                break
            }
            // After the restored objects, which the earlier versions may refer to.
            if hasOtherWrites {
                try await reverts.write()
                try await removals.write()
                hasOtherWrites = false
            }
            try await self.pause(after: quietSeconds)
            quietSeconds += 1
            try await self.refresh(&current, planner)
            steps = planner.steps(given: current).filter { expected.contains($0.object.key) }
        }
        let conflicts = try await self.conflicts(ofWritten: Array(attempts.keys), current)
        return Self.result(approved.filter(\.isBlocked) + steps, conflicts, attempts: attempts, failures: failures)
    }

    private static func result(
        _ steps: [UndeletePlanner.Step], _ conflicts: [StorageKey: String], attempts: [StorageKey: Int],
        failures: [StorageKey: String]
    ) -> ObjectResult {
        var result = ObjectResult()
        for step in steps {
            let key = step.object.key
            switch step.decision {
            case .exists:
                if let reason = conflicts[key] {
                    result.lost.append(.init(key, .blocked, reason: "it was written, but \(reason)"))
                    continue
                }
                result.present += 1
                if attempts[key, default: 0] > 1 { result.repaired += 1 }
            case .skip: result.replaced += 1
            case .blocked: result.lost.append(ObjectPlan.Item(step))
            case .write: result.lost.append(.init(key, .blocked, reason: failures[key] ?? "a controller deleted it again"))
            }
        }
        return result
    }

    /// Stops at the first object that is not written, because the rest was planned on the assumption that it exists.
    /// - Parameter edited: The last version of each object whose deletion was cancelled, in case it is deleted after all.
    private func write(
        _ steps: [UndeletePlanner.Step], edited: inout [StorageKey: [UInt8]]
    ) async throws -> [(StorageKey, UndeleteWriter.Outcome)] {
        var outcomes: [(StorageKey, UndeleteWriter.Outcome)] = []
        let sizes = steps.map { (key: $0.object.key.bytes.count, value: $0.object.size) }
        for batch in UndeleteWriter.batches(sizes, families: steps.map(\.family)) {
            try Task.checkCancellation()
            let keys = steps[batch].map(\.object.key)
            let values = try await blocking { try self.past.values(of: keys) }
            var items: [UndeleteWriter.Item] = []
            for (earlier, step) in zip(values, steps[batch]) {
                let (key, revision) = (step.object.key, step.expectedRevision ?? 0)
                // A version that is newer than the checked one fails the guard.
                if revision != 0, let now = try await self.currentValue(of: key), now.modRevision == revision {
                    edited[key] = now.value
                }
                let value = try step.checkedValue(earlier: earlier.value, current: edited[key])
                items.append(UndeleteWriter.Item(key: earlier.key, value: value, expectedRevision: revision))
            }
            outcomes += zip(keys, try await self.recorder.write(items, stopsAtFailure: true))
            if outcomes.last?.1 != .back { break }
            self.emit(.progress(phase: "Writing", done: Int64(batch.upperBound), total: Int64(steps.count)))
        }
        return outcomes
    }

    private func currentValue(of key: StorageKey) async throws(EtcdError) -> KeyValue? {
        try await self.writer.retrying { () async throws(EtcdError) in try await self.live.value(of: key) }
    }

    private func pause(after seconds: Int) async throws {
        let total = Int64(self.request.settleSeconds)
        self.emit(.progress(phase: "Checking for \(total) s that the result lasts", done: Int64(seconds), total: total))
        if total > 0 { try await self.writer.clock.sleep(for: .seconds(1)) }
    }

    // MARK: Reverting

    private func revert(_ object: ObjectSummary) async throws {
        let old = try await blocking { try self.past.values(of: [object.key])[0] }
        var reverts = UndoReverts(self.request, live: self.live, recorder: self.recorder)
        try await reverts.plan([Incident.Edit(key: object.key, before: old, scope: .content)])
        var plan = self.makePlan(identifiedBy: reverts.identity)
        plan.objects = reverts.items
        plan.differences = reverts.items.flatMap { $0.differences ?? [] }
        plan.warnings = try await reverts.warnings + self.recorder.prepare(toWrite: reverts.mergedKeys)
        if object.key.isContainer {
            let narrowing = shellCommand((object.key.resource == .namespaces ? ["-n"] : []) + [object.key.name])
            plan.warnings.append(
                "A revert changes only this object, and not its contents. For those, use `quorate objects undo \(narrowing) "
                    + "--since-revision \(plan.revision + 1)`.")
        }
        guard try self.isApproved(plan, reverts.writeSizes) else { return }
        try await reverts.write()
        for second in 0..<self.request.settleSeconds { try await self.pause(after: second) }
        var result = ObjectResult()
        try await reverts.check(into: &result)
        result.record = await self.recorder.finish()
        self.emit(.result(report: result))
    }
}

extension UndeletePlanner.Step {
    fileprivate var isBlocked: Bool {
        if case .blocked = self.decision { true } else { false }
    }
}

extension ObjectPlan.Item {
    fileprivate init(_ step: UndeletePlanner.Step) {
        switch step.decision {
        case .write(let revision): self.init(step.object.key, revision == 0 ? .restore : .cancelDeletion)
        case .exists: self.init(step.object.key, .unchanged)
        case .skip(let reason): self.init(step.object.key, .skip, reason: reason)
        case .blocked(let reason): self.init(step.object.key, .blocked, reason: reason)
        }
    }
}
