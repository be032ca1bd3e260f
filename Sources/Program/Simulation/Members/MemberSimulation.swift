internal import Platform

/// A cluster of whole members from a seed: consensus, log, database, store and watches as they ship, on simulated disks and a
/// simulated network, with clients, crashes, partitions, pauses, slow disks and slow processors. The same seed gives the same
/// run.
///
/// It has three parts: chaos, in which whatever is promised must hold; then everything is mended, and the cluster has to
/// answer; then all members must be alike, and what clients saw and what watches told must fit what is stored.
///
/// What is looked at, and by whom:
/// - A term is won once, and equal index and term mean equal entries, across restarts: `RaftInvariants`, after every turn.
/// - What is said is durable: acknowledged entries and given votes on the member's own disk before the message leaves, and
///   whatever a client or a watch is told on the disks of a quorum: `DurableLog`, which reads the disks.
/// - Reads are linearizable, revisions never go back: `RevisionChecker` and `LinearizabilityChecker` on what clients saw.
/// - Watches are ordered, unique, whole and resumable across members: `WatchChecker`; and tell everything in the end.
/// - Leases keep their time, by a clock that no member has, and take their keys with them: `MemberLeases`.
/// - On steadily slow disks, leadership settles and leases expire: `SlowDiskChecker`, between the first two parts.
/// - A start from the saved key index finds what a scan of all rows finds, also after a run that ignored it, as etcd does.
/// - All members hold the same: `HashKV` at the end; and every page of their databases is as it should be.
/// - Once everything works, each member carries out a put, and all catch up, within 15 s.
/// - The same seed gives the same trace: compared by the tests.
package struct MemberSimulation {
    /// What can happen, and how much of it.
    package struct Options: Sendable, Hashable {
        package var seed: UInt64
        package var members: Int
        var clients = 4
        /// Virtual time of the chaos.
        var chaos: Duration = .seconds(20)
        /// Whether members sync their logs. Without it the simulation must fail: that is how it is known to look.
        package var syncs = true
        /// Whether clients hold leases, in place of those that write and read.
        var holdsLeases: Bool
        /// Whether members go to another release of etcd and back all the while.
        var changesReleases = false
        /// Whether every sync of some or all members takes a large part of an election timeout.
        let hasSlowDisks: Bool

        package init(seed: UInt64) {
            self.seed = seed
            var random = SeededRandom(seed: seed)
            self.members = random.chance(0.2) ? 1 : random.chance(0.25) ? 5 : 3
            self.hasSlowDisks = random.chance(0.25)
            // A single member has no election that would give its leases their time again.
            self.holdsLeases = random.chance(self.hasSlowDisks || self.members == 1 ? 0.5 : 0.1)
        }
    }

    /// What came of it.
    package struct Report: Sendable, Hashable, CustomStringConvertible {
        package var seed: UInt64
        package var members = 0
        /// What was promised and not kept; empty when all is well.
        package var violations: [String] = []
        /// The same for the same seed, whatever the machine.
        var trace: UInt64 = 0
        package var requests = 0
        var acknowledged = 0
        package var crashes = 0
        /// How often a member ended because its disk was full, or a sync failed.
        var diskFailures = 0
        var snapshotsSent = 0
        var cachedStarts = 0
        var leaders = 0
        /// How often all members went to another release.
        var releases = 0
        var revision: Int64 = 0
        /// How long the cluster ran by its own clocks.
        package var virtual = Duration.zero
        /// Histories whose check was given up.
        package var undecided = 0

        package var description: String {
            let found = ViolationList.text(self.violations)
            return "seed \(self.seed): \(self.members) members, \(self.requests) requests (\(self.acknowledged) acknowledged), "
                + "\(self.leaders) leaders, \(self.crashes) crashes, \(self.diskFailures) disk failures, \(self.snapshotsSent) "
                + "snapshots sent, revision \(self.revision), trace \(String(self.trace, radix: 16)): \(found)"
        }
    }

    private var cluster: SimulatedCluster
    private var faults: MemberFaults
    private var clients: MemberClients
    /// Where there are any.
    private var leases: MemberLeases?
    private var releases: MemberReleases?

    private init(_ options: Options) {
        self.cluster = SimulatedCluster(options)
        self.faults = MemberFaults(seed: options.seed ^ 0xFA17)
        self.clients = MemberClients(options)
        if options.changesReleases { self.releases = MemberReleases() }
        if options.holdsLeases { self.leases = MemberLeases(seed: options.seed ^ 0x1EA5, bursts: options.hasSlowDisks ? 0 : 3) }
    }

    /// Runs one simulation to its end.
    package static func run(_ options: Options) -> Report {
        var simulation = MemberSimulation(options)
        simulation.run(options)
        return simulation.report(options)
    }

    private mutating func run(_ options: Options) {
        while self.cluster.now < options.chaos, self.cluster.violations.isEmpty {
            self.faults.act(on: &self.cluster)
            self.releases?.act(on: &self.cluster)
            if self.leases == nil { self.clients.act(on: &self.cluster) } else { self.leases?.act(on: &self.cluster) }
            self.cluster.step()
            self.clients.take(from: &self.cluster)
            self.leases?.take(from: &self.cluster)
        }
        guard self.cluster.violations.isEmpty else { return }
        self.cluster.mend()
        if options.hasSlowDisks { self.runOnSlowDisks() }
        self.leases?.settle(&self.cluster, &self.clients)
        self.clients.heal(&self.cluster)
    }

    /// Lets clients write until ``SlowDiskChecker`` has a result, and then makes the disks fast.
    private mutating func runOnSlowDisks() {
        var checker = SlowDiskChecker(at: self.cluster.now)
        while self.cluster.violations.isEmpty, !checker.check(&self.cluster) {
            self.clients.act(on: &self.cluster)
            self.cluster.step()
            self.clients.take(from: &self.cluster)
            self.leases?.take(from: &self.cluster)
        }
        for member in self.cluster.members { member.syncTime = .zero }
    }

    private mutating func report(_ options: Options) -> Report {
        var report = Report(seed: options.seed)
        report.members = options.members
        report.violations = self.cluster.violations
        if report.violations.isEmpty { self.cluster.compareMembers(&report) }
        if report.violations.isEmpty { self.clients.check(self.cluster, isAlone: self.leases == nil, &report) }
        let events = self.clients.allEvents
        if report.violations.isEmpty, !events.isEmpty { self.leases?.check(events, &report) }
        if report.violations.isEmpty { self.cluster.checkDatabases(&report) }
        report.requests = self.clients.requests
        report.acknowledged = self.clients.acknowledged
        report.crashes = self.cluster.crashes
        report.snapshotsSent = self.cluster.snapshotsSent
        report.cachedStarts = self.cluster.cachedStarts
        report.diskFailures = self.cluster.diskFailures
        report.leaders = self.cluster.invariants.leaderCount
        report.trace = self.cluster.trace.value
        report.virtual = self.cluster.now
        report.releases = self.releases?.changes ?? 0
        return report
    }
}

/// A hash of all that happened, in its order.
struct Trace {
    private(set) var value: UInt64 = 0xCBF2_9CE4_8422_2325

    mutating func note(_ words: UInt64...) {
        for word in words {
            for shift in stride(from: UInt64(0), to: 64, by: 8) {
                self.value = (self.value ^ (word >> shift & 0xFF)) &* 0x100_0000_01B3
            }
        }
    }
}
