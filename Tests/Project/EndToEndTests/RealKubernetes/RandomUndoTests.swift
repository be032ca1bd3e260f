internal import Platform
internal import TestSupport
internal import Testing

extension EndToEnd {
    /// Makes the same random writes in two namespaces of a real Kubernetes. One also gets a period of mistakes, which is undone.
    @Suite("Undo of random edits", .enabled(if: isLongRun))
    struct RandomUndoTests {
        @Test(
            "After an undo, the objects equal those of a run without the period's edits",
            .enabled(if: ProtectedKubernetes.isAvailable, "\(KubernetesPrograms.requirement)"), arguments: [false, true])
        func twins(isEncrypted: Bool) async throws {
            func number(_ name: String) -> Int? { ProcessEnvironment.variable(name).flatMap { Int($0) } }
            let first = number("QUORATE_SEED") ?? 1
            let operations = number("QUORATE_UNDO_OPERATIONS") ?? 90
            try await ProtectedKubernetes.run(isEncrypted: isEncrypted) { cluster in
                for seed in first..<first + (number("QUORATE_UNDO_SEEDS") ?? 10) {
                    let settings = "QUORATE_SEED=\(seed) QUORATE_UNDO_SEEDS=1 QUORATE_UNDO_OPERATIONS=\(operations)"
                    print("Undoing random edits with \(settings)")
                    let history = RandomEditHistory(seed: UInt64(seed), operations: operations)
                    do {
                        for failure in try await self.failures(
                            undoing: history, seed: seed, nextKey: seed - first + 1, in: cluster)
                        {
                            Issue.record("with \(settings): \(failure)")
                        }
                    } catch {
                        Issue.record(error, "with \(settings)")
                    }
                    try await cluster.kubectl("delete namespace undone-\(seed) twin-\(seed) --ignore-not-found --wait=false")
                }
            }
        }

        /// Returns a report for each object that is wrong after the undo.
        private func failures(
            undoing history: RandomEditHistory, seed: Int, nextKey: Int, in cluster: ProtectedKubernetes
        ) async throws -> [String] {
            var undone = EditedNamespace(try await cluster.addNamespace("undone-\(seed)"))
            var twin = EditedNamespace(try await cluster.addNamespace("twin-\(seed)"))
            func perform(_ phase: RandomEditHistory.Phase) async throws {
                for write in history.writes where write.phase == phase {
                    try await undone.perform(write)
                    if !write.isMistake { try await twin.perform(write) }
                }
            }
            try await perform(.before)
            let period = try await undone.cluster.period { try await perform(.during) }
            try await cluster.rotateKey(to: nextKey)
            try await perform(.after)

            let before = try await undone.readVerified()
            // It exits with 1 if a conflict holds an object back.
            let (plan, result) = try await cluster.undo("\(period) --remove-created", exitCodes: [0, 1])
            // Only the API server can release the address of a Service, so the plan has a command for its removal.
            for object in history.objects where object.kind == .service && history.isCreatedInPeriod(object) {
                guard let command = self.item(for: object, in: plan["objects"])?["command"]?.string else { continue }
                try await cluster.controlPlane.run(command)
            }
            let after = try await undone.read()
            let expected = try await twin.readVerified()
            return history.objects.compactMap { object in
                let planned = self.item(for: object, in: plan["objects"]) ?? .null
                let isHeldBack = planned["action"] == "blocked" && !history.isCreatedInPeriod(object)
                var problems = self.falseConflicts(in: planned, of: object, history)
                if isHeldBack, planned["conflicts"]?[0] == nil, !history.isDeletedAfterPeriod(object) {
                    problems.append("is held back without a conflict")
                }
                if planned["action"] != "blocked", let lost = self.item(for: object, in: result["lost"]) {
                    problems.append("is reported as lost: \(lost.compactJSON)")
                }

                let actual = EditedNamespace.content(of: after[object.name])
                let wanted = EditedNamespace.content(of: (isHeldBack ? before : expected)[object.name])
                problems += wanted.subtracting(actual).sorted().map { "lacks \($0)" }
                problems += actual.subtracting(wanted).sorted().map { "has \($0)" }
                if let old = before[object.name], let new = after[object.name],
                    let generation = old["metadata"]?["generation"]?.int, old["spec"] != new["spec"],
                    new["metadata"]?["generation"]?.int ?? 0 <= generation
                {
                    problems.append("has a new spec without a higher generation")
                }
                guard !problems.isEmpty else { return nil }
                let writes = history.writes.filter { $0.object == object }.map(\.description)
                return ([object.name] + problems + ["plan: \(planned.compactJSON)"] + writes).joined(separator: "\n  ")
            }
        }

        private func item(for object: EditableObject, in items: Node?) -> Node? {
            items?.sequence?.first {
                $0["object"]?["name"]?.string == object.name
                    && $0["object"]?["resource"]?.string?.hasPrefix(object.kind.rawValue) == true
            }
        }

        private func falseConflicts(in item: Node, of object: EditableObject, _ history: RandomEditHistory) -> [String] {
            let changedAgain = history.fieldsChangedAgain(of: object).map(\.path)
            let reported = (item["conflicts"]?.sequence ?? []).map { $0["path"]?.string ?? $0.compactJSON }
            // A report may name a part of the field, such as `env[a].value`.
            return reported.filter { path in !changedAgain.contains { path.hasPrefix($0) } }
                .map { "has a conflict at \($0), which was not changed again" }
        }
    }
}
