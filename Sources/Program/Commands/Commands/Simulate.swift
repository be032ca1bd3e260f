internal import ArgumentParser
internal import Client
internal import Glibc
internal import Platform
internal import Simulation

/// Runs simulated clusters, each from a seed.
struct Simulate: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "simulate", abstract: "Run deterministic simulations of clusters with injected faults.",
        discussion: """
            Each seed runs two simulations in virtual time. In the first, members run alone (Raft, WAL, database, store, \
            watches) while hosts crash, and disks and the network fail. In the second, the controller manages a cluster that \
            is created and scaled, loses a member's data, fills its databases, loses quorum, and is restored. Clients write \
            and read throughout, and their histories are checked. The same seed gives the same run and trace on any host. \
            Exits with 0 if no invariant was violated.

            With --only liveness, a third simulation runs instead: faults overlap with each other and with the controller's \
            changes, and the controller must never stall.

            --controller without --scenario also makes each kind of action fail, or have no effect, and checks how often it is \
            repeated.

            Examples:
              quorate simulate --seed 42
              quorate simulate --seed 42 --only clusters
              quorate simulate --seed 42 --only liveness
              quorate simulate --seed 1 --count 1000 --quiet
              quorate simulate --seed 1 --seconds 480 --quiet --ledger results.ndjson
              quorate simulate --controller
              quorate simulate --controller --scenario restore
            """)

    /// The simulations that a seed decides.
    enum Part: String, ExpressibleByArgument, CaseIterable {
        case members, clusters, liveness
    }

    @Option(help: "The first seed.")
    var seed: UInt64 = 1

    @Option(help: "The number of consecutive seeds. The default is 1, or no limit with --seconds.")
    var count: UInt64?

    @Option(help: "Continue with further seeds for this many seconds.")
    var seconds: Int64?

    @Option(help: "Run only one simulation: members alone, clusters with their controller, or the controller's liveness.")
    var only: Part?

    @Flag(help: "Print only the failed runs and the summary.")
    var quiet = false

    @Flag(help: "Stop at the first failed run.")
    var first = false

    @Option(help: "Append the results of all runs to this file, as a line of JSON.", completion: .file())
    var ledger: String?

    @Option(help: "The name of the run in the ledger's line.")
    var commit = ""

    @Flag(help: "Make members skip WAL syncs, to check that the simulation notices.")
    var withoutSync = false

    @Flag(help: "Simulate the controller instead, injecting each fault at each effect of each scenario.")
    var controller = false

    @Option(name: .customLong("scenario"), help: "With --controller, run only this scenario. May be repeated.")
    var scenarios: [String] = []

    func validate() throws {
        guard self.controller || self.scenarios.isEmpty else { throw ValidationError("--scenario needs --controller") }
        let names = Scenario.all.map(\.name)
        if let unknown = self.scenarios.first(where: { !names.contains($0) }) {
            throw ValidationError("no scenario is named \"\(unknown)\"; use one of:\n  \(names.joined(separator: "\n  "))")
        }
    }

    func run() async throws {
        if self.controller { return try await self.sweep() }
        let clock = SystemClock()
        let begin = clock.uptime()
        var sum = Sum(seed: self.seed)
        func goesOn() -> Bool {
            if self.first, !sum.failed.isEmpty { return false }
            if let seconds { return sum.seeds < self.count ?? .max && clock.uptime() - begin < .seconds(seconds) }
            return sum.seeds < max(1, self.count ?? 1)
        }
        while goesOn() {
            var options = MemberSimulation.Options(seed: self.seed &+ sum.seeds)
            options.syncs = !self.withoutSync
            sum.seeds += 1
            if self.only == nil || self.only == .members {
                let report = MemberSimulation.run(options)
                self.show("\(report)", isOK: report.violations.isEmpty)
                sum.add(report)
            }
            if self.only != .members {
                let report =
                    self.only == .liveness
                    ? await LivenessSimulation.run(seed: options.seed)
                    : await ClusterSimulation.run(MachineOptions(seed: options.seed))
                let story = self.quiet ? [] : report.story.map { "\n  \($0)" }
                self.show("\(report)\(story.joined())", isOK: report.violations.isEmpty)
                sum.add(report)
            }
        }
        let taken = (clock.uptime() - begin).components.seconds
        if sum.seeds > 1 { Terminal.write("\(sum.description(after: taken))\n", to: STDOUT_FILENO) }
        if let ledger { try self.append(sum.line(clock.now(), self.commit, taken), to: ledger) }
        guard sum.failed.isEmpty else {
            let only = self.only.map { " --only \($0.rawValue)" } ?? ""
            let again = sum.failed.prefix(10).map { "quorate simulate --seed \($0)\(only)" }.joined(separator: "\n  ")
            throw CommandError(
                .failed, "\(sum.failed.count) of \(sum.seeds) runs violated an invariant; to reproduce:\n  \(again)")
        }
    }

    private func show(_ report: String, isOK: Bool) {
        if !self.quiet || !isOK { Terminal.write("\(report)\n", to: STDOUT_FILENO) }
    }

    private func checkRepeats() async throws {
        var failed = 0
        for simulation in RepeatSimulation.all {
            let (attempts, violations) = await simulation.run()
            self.show((["\(simulation): \(attempts) attempts"] + violations).joined(separator: "; "), isOK: violations.isEmpty)
            if !violations.isEmpty { failed += 1 }
        }
        guard failed == 0 else { throw CommandError(.failed, "\(failed) runs with a faulty action violated an invariant") }
    }

    private func sweep() async throws {
        if self.scenarios.isEmpty { try await self.checkRepeats() }
        let selected = Scenario.all.filter { self.scenarios.isEmpty || self.scenarios.contains($0.name) }
        let outcome = await FaultSweep.run(selected) { scenario, outcome in
            let summary = "\(scenario): \(outcome.runs) runs, \(outcome.failures.count) violations"
            self.show(([summary] + outcome.failures).joined(separator: "\n"), isOK: outcome.failures.isEmpty)
        }
        guard outcome.failures.isEmpty else {
            throw CommandError(.failed, "\(outcome.failures.count) invariants were violated in \(outcome.runs) runs")
        }
        Terminal.write("\(outcome.runs) runs of the controller, each with a fault: all passed\n", to: STDOUT_FILENO)
    }

    private func append(_ line: String, to path: String) throws {
        do throws(DiskError) {
            let file = try RealDisk().open(path, .create)
            try file.write(Array("\(line)\n".utf8), at: try file.size())
            try file.close()
        } catch {
            throw CommandError(.failed, "\(error)")
        }
    }
}

/// What came of many runs.
private struct Sum {
    let seed: UInt64
    var seeds: UInt64 = 0
    /// Seeds, in order.
    var failed: [UInt64] = []
    var virtual = Duration.zero
    var requests = 0
    var crashes = 0
    var undecided = 0

    mutating func add(_ report: MemberSimulation.Report) {
        self.add(report.seed, report.violations, report.virtual, report.crashes)
        self.requests += report.requests
        self.undecided += report.undecided
    }

    mutating func add(_ report: ClusterSimulation.Report) {
        self.add(report.seed, report.violations, report.virtual, report.crashes)
        self.requests += report.writes
    }

    private mutating func add(_ seed: UInt64, _ violations: [String], _ virtual: Duration, _ crashes: Int) {
        if !violations.isEmpty, self.failed.last != seed { self.failed.append(seed) }
        self.virtual += virtual
        self.crashes += crashes
    }

    private var virtualSeconds: Int64 { self.virtual.components.seconds }

    func description(after seconds: Int64) -> String {
        "\(self.seeds) seeds, \(self.failed.count) failed, \(self.undecided) undecided: \(self.virtualSeconds) s of virtual "
            + "time, \(self.requests) requests and \(self.crashes) crashes in \(seconds) s"
    }

    func line(_ date: Timestamp, _ commit: String, _ seconds: Int64) -> String {
        let whole = Timestamp(seconds: date.seconds)
        return "{\"date\":\"\(whole)\",\"commit\":\"\(commit)\",\"seed\":\(self.seed),\"seeds\":\(self.seeds),"
            + "\"failures\":\(self.failed.count),\"undecided\":\(self.undecided),"
            + "\"simulatedSeconds\":\(self.virtualSeconds),\"requests\":\(self.requests),\"crashes\":\(self.crashes),"
            + "\"seconds\":\(seconds)}"
    }
}
