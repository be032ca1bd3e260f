internal import EtcdWire
package import Platform
package import Resources

/// Holds a drill: under one load, one step after the other, each until the cluster has recovered.
package struct Drill: Sendable {
    private let spec: EtcdDrillSpec
    private let stage: any DrillStage
    private let clock: any WallClock
    private let seed: UInt64
    private let isCopy: Bool
    private let onMark: @Sendable (DrillMark) -> Void

    /// How long the load goes on undisturbed before each step, and after the last.
    private static let calm: Duration = .seconds(4)
    /// How long the cluster may take to be ready: a copy of a large one is read, written and sent to each member.
    private static let preparation: Duration = .seconds(900)
    /// How long the cluster may be blocked by something that needs a person, such as a snapshot that cannot be read.
    private static let blockedTimeout: Duration = .seconds(5)

    /// - Parameters:
    ///   - isCopy: Whether the cluster is a copy, which may lose all it has.
    ///   - onMark: Called with everything that happens, as it happens.
    package init(
        _ spec: EtcdDrillSpec, on stage: any DrillStage, isCopy: Bool, clock: any WallClock, seed: UInt64,
        onMark: @escaping @Sendable (DrillMark) -> Void
    ) {
        var spec = spec
        if !isCopy { spec.steps = spec.liveSteps }
        self.spec = spec
        self.stage = stage
        self.isCopy = isCopy
        self.clock = clock
        self.seed = seed
        self.onMark = onMark
    }

    /// - Parameter source: Where the cluster's data came from, in words.
    /// - Throws: `DrillError` when the drill could not be held. A cluster that does not recover is a result.
    package func run(source: String) async throws -> DrillReport {
        let cluster = try await self.awaitReady()
        let prefix = "/quorate-drill/\(self.seed)/"
        let clients = DrillClients(
            self.stage.connector, load: self.spec.load, prefix: prefix, clock: self.clock, seed: self.seed)
        clients.use(cluster.voterEndpoints)
        let journal = DrillJournal(self.stage, cluster: cluster, clients: clients, clock: self.clock, onMark: self.onMark)
        var report = DrillReport(
            cluster: cluster.metadata.name, engine: cluster.engineDescription, replicas: cluster.spec.replicas,
            isCopy: self.isCopy,
            source: source, startedAt: self.clock.now(), duration: .zero)
        do {
            (report.steps, report.notes) = try await self.playUnderLoad(journal, clients, prefix: prefix)
            try await self.evaluate(&report, journal, clients)
        } catch {
            // The drill was ended: that must not end this as well.
            if !self.isCopy { _ = await Task { await self.undo(prefix, journal.cluster.voterEndpoints, of: cluster) }.value }
            throw error
        }
        if !self.isCopy { report.notes += await self.undo(prefix, journal.cluster.voterEndpoints, of: cluster) }
        return report
    }

    private func evaluate(_ report: inout DrillReport, _ journal: DrillJournal, _ clients: DrillClients) async throws {
        report.duration = clients.elapsed
        report.marks = journal.marks
        report.members = journal.members
        let decisions = (try? await self.stage.decisions(since: report.startedAt)) ?? []
        report.decisions = decisions.map { decision in
            DrillDecision(
                time: max(.zero, decision.time - report.startedAt), reason: decision.action, message: decision.why,
                isWarning: decision.isWarning)
        }
        let endpoints = journal.cluster.voterEndpoints
        try await clients.judge(&report, objectives: self.spec.objectives, endpoints: endpoints)
        self.notePace(&report)
    }

    private func playUnderLoad(
        _ journal: DrillJournal, _ clients: DrillClients, prefix: String
    ) async throws -> (steps: [DrillStepReport], notes: [String]) {
        try await withThrowingTaskGroup(of: Void.self) { group in
            group.addTask { await clients.run() }
            group.addTask { await journal.run() }
            defer { group.cancelAll() }
            let load = self.spec.load
            journal.mark(.note, "Starting \(load.clients) clients: \(load.writes) writes and \(load.reads) reads per second.")
            var notes: [String] = []
            let steps = try await self.playSteps(journal, clients, prefix: prefix, notes: &notes)
            await clients.stop()
            return (steps, notes)
        }
    }

    /// How long the cluster may take to recover before the drill gives up.
    private func timeout(for scenario: DrillScenario, _ cluster: EtcdCluster) -> Duration {
        let recovery = cluster.spec.recovery
        // A controller that restores by itself first waits for the quorum to come back.
        let wait = scenario == .quorumLoss && recovery.quorumLossMode == .automatic ? recovery.quorumLossWaitFor : .zero
        return max(self.spec.objectives.recovery * 2, .seconds(60)) + wait + cluster.status.allowance.transfer
    }

    /// Plays the steps until one does not recover.
    private func playSteps(
        _ journal: DrillJournal, _ clients: DrillClients, prefix: String, notes: inout [String]
    ) async throws -> [DrillStepReport] {
        var reports: [DrillStepReport] = []
        let replicas = journal.cluster.spec.replicas
        for scenario in self.spec.steps {
            try await self.clock.sleep(for: Self.calm)
            let step = DrillStep(
                scenario: scenario, stage: self.stage, journal: journal, clients: clients, clock: self.clock, prefix: prefix,
                timeout: self.timeout(for: scenario, journal.cluster), isCopy: self.isCopy, originalReplicas: replicas)
            var report = try await step.play()
            if report.recovery != nil, scenario == self.spec.steps.last { try await self.clock.sleep(for: Self.calm) }
            report.end = clients.elapsed
            reports.append(report)
            guard report.recovery != nil else {
                let skipped = self.spec.steps.dropFirst(reports.count).map(\.rawValue)
                if !skipped.isEmpty {
                    notes.append("Skipped, since the cluster did not recover: \(skipped.joined(separator: ", ")).")
                }
                break
            }
        }
        return reports
    }

    /// Says so when the clients were too slow for their load before anything had happened: then the times are theirs as well.
    private func notePace(_ report: inout DrillReport) {
        guard let first = report.steps.first, report.load.interval > .zero else { return }
        // The first second is for connections.
        let intervals = Int(first.start / report.load.interval)
        let calm = report.load.writes.prefix(intervals).dropFirst(Int(.seconds(1) / report.load.interval))
        let wanted = Double(self.spec.load.writes) * (report.load.interval / .seconds(1)) * Double(calm.count)
        let share = Double(calm.reduce(0, +)) / max(1, wanted)
        guard share < 0.8 else { return }
        report.notes.append(
            "Before the first step, only \(Int(share * 100)) % of the load was served. This host is too slow for "
                + "it, so the times in this report are too high. Close other programs, or lower spec.load.")
    }

    /// Undoes what a live drill has left: its keys, and a scale-up whose scale-down did not run.
    /// - Returns: What the user must do where that failed.
    private func undo(_ prefix: String, _ endpoints: [String], of original: EtcdCluster) async -> [String] {
        var notes: [String] = []
        let (name, replicas) = (original.metadata.name, original.spec.replicas)
        do {
            // Any other size was set by somebody else.
            if self.spec.steps.contains(.scaleUp), try await self.stage.cluster().spec.replicas == min(9, replicas + 2) {
                try await self.stage.change { $0.replicas = replicas }
            }
        } catch {
            let scale = original.isOperatedWithKubectl ? "set spec.replicas:" : "run quorate scale \(name) --replicas"
            notes.append("The cluster may still be scaled up (\(error)): \(scale) \(replicas)")
        }
        return notes + (await self.clean(prefix, endpoints))
    }

    /// Deletes what the drill wrote to a cluster that people use.
    /// - Returns: What its reader should do where that failed.
    private func clean(_ prefix: String, _ endpoints: [String]) async -> [String] {
        let connection = self.stage.connector.connect(to: endpoints, timeout: .seconds(30))
        let all = DeleteRangeRequest(key: Array(prefix.utf8), rangeEnd: end(ofPrefix: prefix))
        do throws(EtcdError) {
            _ = try await connection.deleteRange(all)
            return []
        } catch {
            return ["The drill's keys could not be deleted (\(error)): run etcdctl del --prefix \(shellQuoted(prefix))"]
        }
    }

    /// Waits until the cluster can be drilled.
    private func awaitReady() async throws -> EtcdCluster {
        let start = self.clock.uptime()
        var last: EtcdCluster?
        var told = start
        var size: Int64 = 0
        while self.clock.uptime() - start < Self.preparation + DatabaseAllowance(bytes: size).transfer {
            // A controller that has just begun does not know its cluster yet.
            last = (try? await self.stage.cluster()) ?? last
            if let last, last.isSettled { return last }
            // Until a copy has members, only its restore job knows the size.
            size = ((last?.status.members.map(\.dbSize) ?? []) + (last?.status.jobs.compactMap(\.totalBytes) ?? []))
                .reduce(size, max)
            let blocked = last?.status.blocked.filter { !$0.goesOnByItself } ?? []
            if blocked.contains(where: { self.clock.now() - $0.since >= Self.blockedTimeout }) { break }
            if let last, self.clock.uptime() - told > .seconds(10) {
                told = self.clock.uptime()
                self.onMark(DrillMark(time: .zero, kind: .note, text: "Waiting for the cluster: \(last.obstacles)."))
            }
            try await self.clock.sleep(for: .milliseconds(100))
        }
        let obstacles = last?.obstacles ?? "its controller does not list it"
        // A copy that does not come up is a result: its backup could not be restored.
        throw DrillError(self.isCopy ? .failed : .refused, "the cluster is not ready for a drill: \(obstacles)")
    }
}

extension EtcdCluster {
    /// What keeps the cluster from being as its spec says, in words.
    var obstacles: String {
        let blocked = self.status.blocked.map { "\($0.action): \($0.reason)" }
        let ready = "\(self.status.readyReplicas) of \(self.spec.replicas) members are ready"
        let doing = self.status.operation.map { "\($0.intent) (\($0.step))" }
        return ([ready] + [doing].compactMap(\.self) + blocked).joined(separator: "; ")
    }
}
