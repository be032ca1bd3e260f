internal import Platform
internal import Resources
internal import TestSupport
internal import Testing

extension EndToEnd {
    @Suite("A plan of requests", .enabled(if: EtcdVersion.v35.isEnabled))
    struct PlanRequestTests {
        /// Adds one request after the other to a directory of manifests.
        private struct Repository {
            let stage: Stage
            var annotations: [String: String] = [:]
            /// The names of the request annotations, and the kinds, that were applied.
            var covered: Set<String> = []

            private static func text(of annotations: [String: String]) -> String {
                let entries = annotations.sorted { $0.key < $1.key }.map { "requests.quorate.dev/\($0.key): \"\($0.value)\"" }
                return "{\(entries.joined(separator: ", "))}"
            }

            func writeCluster() throws {
                var spec = self.stage.spec(replicas: 1)
                spec.tls = "{}"
                let text = spec.text.replacing(
                    "metadata:\n", with: "metadata:\n  annotations: \(Self.text(of: self.annotations))\n")
                try Files.write(text, to: "\(self.stage.path)/specs/orders.yaml")
            }

            /// - Parameter step: An action that the plan must have.
            mutating func annotate(_ name: String, _ value: String, isRisk: Bool = false, step: String? = nil) async throws {
                self.annotations[name] = value
                try self.writeCluster()
                let plan = try await self.planAndApply("etcdcluster/orders", annotations: [name], isRisk: isRisk)
                if let step { #expect(plan.contains(step), "\(plan)") }
            }

            mutating func add(
                _ kind: String, _ name: String, _ spec: String = "", annotations: [String: String] = [:], isRisk: Bool = false
            ) async throws {
                let text =
                    "apiVersion: quorate.dev/v1alpha1\nkind: \(kind)\n"
                    + "metadata: {name: \(name), annotations: \(Self.text(of: annotations))}\nspec: {clusterRef: orders, \(spec)}\n"
                try Files.write(text, to: "\(self.stage.path)/specs/\(name).yaml")
                _ = try await self.planAndApply(
                    "\(kind.lowercased())/\(name)", annotations: Array(annotations.keys), isRisk: isRisk)
                self.covered.insert(kind)
            }

            /// Checks that the plan names the one object that `apply` then changes, and returns the plan.
            private mutating func planAndApply(_ object: String, annotations: [String], isRisk: Bool) async throws -> String {
                let plan = try await self.stage.quorate("plan", "-f", "specs")
                let lines = plan.text.split(separator: "\n").filter { !$0.hasPrefix("warning:") }
                try #require(plan.exitCode == 0 && !plan.text.contains("Nothing to do"), "\(plan.text)")
                #expect((lines.first == "Can lose data or protection") == isRisk, "\(plan.text)")
                for name in annotations { #expect(plan.text.contains("requests.quorate.dev/\(name): "), "\(plan.text)") }
                let planned = lines.filter { $0.contains(" would be ") }.map { $0.replacing(" would be ", with: " ") }

                let applied = try await self.stage.quorate("apply", "-f", "specs")
                let changed = applied.text.split(separator: "\n").filter {
                    $0.hasSuffix(" created") || $0.hasSuffix(" configured")
                }
                try #require(
                    applied.exitCode == 0 && changed.count == 1 && changed[0].hasPrefix("\(object) "), "\(applied.text)")
                #expect(planned == changed, "\(plan.text)")
                self.covered.formUnion(annotations)
                return plan.text
            }

            func awaits(_ object: String, phase: String) async throws {
                try await poll(every: Stage.slowPoll, "\(object) is \(phase)") {
                    let found = try await self.stage.quorate("get", object, "-o", "jsonpath={.status.phase}")
                    return found.text.hasPrefix(phase) ? () : nil
                }
            }
        }

        @Test("It names every kind of request that applying then carries out", .timeLimit(.minutes(5)))
        func everyRequest() async throws {
            try await Stage.play(.native, specs: []) { stage in
                var repository = Repository(stage: stage)
                try repository.writeCluster()
                try #require(try await stage.quorate("apply", "-f", "specs").exitCode == 0)
                let cluster = try await stage.awaitsSettled(1)
                let uid = cluster.metadata.uid

                for name in ["first", "second"] {
                    try await repository.add(EtcdSnapshot.kind, name)
                    try await repository.awaits("etcdsnapshot/\(name)", phase: "Succeeded")
                }
                try await repository.annotate("restart", "once", step: "Restart orders-1")
                try await stage.awaits("it is restarted") { $0.isSettled(1) && $0.pids != cluster.pids }
                try await repository.annotate("maintenance", "once defragment", step: "Defragment orders-1")

                let pin = "\(stage.path)/backups/orders/.first.pin"
                try await repository.annotate("pin-snapshots", "first")
                try await poll("it is pinned") { try RealDisk().stat(pin) == nil ? nil : () }
                repository.annotations["pin-snapshots"] = nil
                try await repository.annotate("unpin-snapshots", "first", isRisk: true)
                try await poll("it is unpinned") { try RealDisk().stat(pin) == nil ? () : nil }

                // These name nothing that exists here, which only the controller can tell.
                try await repository.annotate("remove-backups", "\(uid) other=1", isRisk: true)
                try await repository.annotate("apply-retention", "1", isRisk: true)
                try await repository.annotate("accept-empty-store", "other.snapshot", isRisk: true)
                try await repository.annotate("replace-member", "1", isRisk: true)
                try await repository.annotate("abandon-adoption", uid, isRisk: true)
                try await repository.annotate("rotate-authority", "other")
                // It applies only to an external cluster.
                try await repository.annotate("accept-rollback", "1")

                let past = "2020-01-01T00:00:00Z"
                try await repository.add(
                    EtcdDrill.kind, "drill", "steps: [leader-loss]", annotations: ["run": "Live", "run-before": past],
                    isRisk: true)
                try await repository.awaits("etcddrill/drill", phase: "Failed")
                try await repository.add(
                    EtcdRestore.kind, "preview", "target: {time: \"\(past)\"}", annotations: ["to-time-ago": "1h"])
                try await repository.add(EtcdRestore.kind, "back", "from: first, approved: true", isRisk: true)
                try await repository.awaits("etcdrestore/back", phase: "Succeeded")
                try await stage.awaitsSettled(1)

                try await repository.annotate("release", uid, isRisk: true)
                try await poll("it is released") { try await stage.cluster() == nil ? () : nil }
                let kinds = [EtcdSnapshot.kind, EtcdRestore.kind, EtcdDrill.kind]
                #expect(repository.covered == Set(RequestAnnotation.all.map(\.name) + kinds))
            }
        }
    }
}
