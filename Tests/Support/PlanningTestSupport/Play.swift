import Backups
import ClusterState
import EtcdWire
import Planning
import Platform
import Resources
import Runtimes
import Testing

/// Plays `decide` against a model cluster, as the controller would with a world that never fails.
struct Play {
    var cluster: EtcdCluster
    var model: ModelCluster
    var memory = ClusterMemory()
    var requests = Requests()
    /// What the clock says. Moving it lets time pass.
    var now = Timestamp(seconds: 1_800_000_000)
    /// By how much the clock was set.
    private var ahead = Duration.zero
    /// Members whose data differs from that of all others; nil while nobody compares it. Later ones of their names are others.
    var differing: [String]? {
        didSet { self.wrongIDs = (self.differing ?? []).compactMap { self.model[memberNamed: $0]?.memberID } }
    }
    private var wrongIDs: [UInt64] = []
    /// Why members' data cannot be compared now.
    var obstacle: String?
    var migration: MigrationResult?
    var sites: ModelSites?
    /// The restore history in the members' directories.
    var recordedRestores: [String]?
    /// The uid of a lost cluster of this name, whose snapshots the store lists as another's.
    var lostUID: String?
    /// Members that require a login, and reach no quorum to check it.
    var withoutLogin: Set<String> = []
    /// Hosts, and members' client ports, that only the controller cannot reach.
    var hiddenHosts: Set<String> = []
    var hiddenClientPorts: Set<String> = []
    var actions: [Action] = []
    var events: [PendingEvent] = []
    /// The time zones that the machine knows.
    var zones: [String: ZoneRules] = [:]
    /// The kinds of jobs that run, without progress, until ``finishJob(_:)``. All others end within their turn.
    var slowJobs: Set<JobKind> = []
    var jobs: [JobKind: Job] = [:]
    /// The kinds of actions that fail without any effect.
    var failing: Set<ActionID.Kind> = []
    /// False while the WAL archive in the backup store has not been listed.
    var isArchiveListed = true
    var damagedFiles: [String: String] = [:]
    var volumes: VolumeObservation?
    /// The Raft entry at which the data of every restore ends, since the model has no WAL archive.
    var restoredEntry: UInt64?

    init(_ name: String = "orders", replicas: Int = 3, _ change: (inout EtcdClusterSpec) -> Void = { _ in }) {
        var spec = EtcdClusterSpec()
        spec.replicas = replicas
        change(&spec)
        var metadata = ObjectMeta(name: name)
        metadata.uid = "0f3d"
        metadata.generation = 1
        metadata.creationTimestamp = self.now
        self.cluster = EtcdCluster(metadata: metadata, spec: spec)
        self.model = ModelCluster(name: name)
    }

    var status: EtcdClusterStatus { self.cluster.status }
    var actionNames: [String] { self.actions.map(\.name) }

    var input: DecisionInput {
        var observed = self.model.observe(self.cluster)
        self.hide(in: &observed)
        observed.archives.isCurrent = self.isArchiveListed
        observed.snapshots?.damaged = self.damagedFiles
        observed.comparison = self.comparison
        observed.migration = self.migration
        if let volumes = self.volumes { observed.volumes = volumes }
        observed.site = self.sites?.observe(self.cluster, now: self.now)
        for (index, probe) in observed.probes.enumerated() where self.withoutLogin.contains(probe.name) {
            observed.probes[index] = MemberProbe(name: probe.name, status: nil, failure: ModelCluster.userRefusal)
            observed.probes[index].isRefusal = true
            observed.probes[index].needsUser = true
        }
        for index in observed.processes.indices { observed.processes[index].completedRestores = self.recordedRestores }
        if let uid = self.lostUID {
            observed.snapshots?.others = self.model.snapshots.filter { $0.labels.uid == uid }
            observed.snapshots?.snapshots.removeAll { $0.labels.uid == uid }
            let isTakenOver = ClusterPaths(self.cluster).snapshotOwner.succession == .supersedesAny
            if !isTakenOver { observed.snapshots?.conflict = .otherCluster(uid: uid) }
        }
        let jobs = self.jobs.mapValues { job in
            var job = job
            job.idleTime = self.now - job.startedAt
            return job
        }
        return DecisionInput(
            cluster: self.cluster, requests: self.requests, observed: observed, memory: self.memory, jobs: jobs, now: self.now,
            zones: self.zones)
    }

    /// Takes out what the controller cannot reach, and adds the evidence that its observer then looks for.
    private func hide(in observed: inout ObservedCluster) {
        guard !self.hiddenHosts.isEmpty || !self.hiddenClientPorts.isEmpty else { return }
        for index in observed.hosts.indices where self.hiddenHosts.contains(observed.hosts[index].name) {
            observed.hosts[index].isReady = false
        }
        for index in observed.processes.indices where self.hiddenHosts.contains(observed.processes[index].place.host ?? "") {
            observed.processes[index].isUnreachable = true
        }
        for (index, probe) in observed.probes.enumerated() {
            let isUnreachable = observed.processes.contains { $0.place.name == probe.name && $0.isUnreachable }
            guard let status = probe.status, isUnreachable || self.hiddenClientPorts.contains(probe.name) else { continue }
            observed.probes[index] = MemberProbe(name: probe.name, status: nil, failure: "deadline exceeded")
            if !isUnreachable { observed.probes[index].walModified = Timestamp(seconds: Int64(status.raftIndex)) }
            if status.leader == status.header.memberID { observed.membership = nil }
        }
        let following = observed.probes.indices.filter { (observed.probes[$0].status?.leader ?? 0) != 0 }
        guard observed.membership == nil || following.count <= self.voters.count / 2 else { return }
        for index in following { observed.probes[index].reachesQuorum = true }
    }

    /// Each look sees a new one.
    private var comparison: DataComparison? {
        guard self.differing != nil else { return nil }
        var hashes: [UInt64: UInt32] = [:]
        for id in self.voters.map(\.id) { hashes[id] = self.wrongIDs.firstIndex(of: id).map { UInt32($0) + 2 } ?? 1 }
        var comparison = DataComparison(
            number: Int(self.now.nanoseconds), revision: 7, hashes: self.obstacle == nil ? hashes : [:], failure: self.obstacle)
        comparison.observedAt = self.now
        return comparison
    }

    /// Sets the clock, with no time passing.
    mutating func set(by change: Duration) {
        self.now = self.now + change
        self.ahead += change
    }

    private mutating func followClock() {
        self.memory.follow(now: self.now, uptime: self.now - self.ahead - Timestamp(seconds: 0))
    }

    @discardableResult
    mutating func step() -> Decision {
        self.model.pass(until: self.now)
        self.model.converge()
        self.followClock()
        let decision = decide(self.input)
        self.memory = decision.memory
        self.cluster.status = decision.status
        self.requests.apply(decision)
        self.events += decision.events
        self.now = self.now + max(decision.requeueAfter, .milliseconds(10))
        for kind in decision.cancelledJobs { self.jobs[kind] = nil }
        guard let action = decision.action else { return decision }
        #expect(throws: Never.self) { try ClusterMode(self.cluster.spec, decision.status).check(action) }
        self.actions.append(action)
        if let kind = action.jobKind, self.slowJobs.contains(kind) {
            precondition(self.jobs[kind] == nil, "two jobs of one kind")
            self.jobs[kind] = Job(action, startedAt: self.now)
        } else {
            self.perform(action)
        }
        return decision
    }

    mutating func finishJob(_ kind: JobKind) {
        if let job = self.jobs.removeValue(forKey: kind) { self.perform(job.action) }
    }

    private mutating func perform(_ action: Action) {
        if self.failing.contains(action.id.kind) {
            let error = ActionError(action: action.description, reason: .other, message: "injected")
            return self.memory.record(error, of: action, at: self.now)
        }
        do {
            self.model.extraNames = self.cluster.spec.tls?.extraNames ?? []
            var outcome = try self.model.perform(action, now: self.now)
            if let entry = self.restoredEntry, case .resolved(.restorable(var resolved)) = outcome {
                resolved.lastEntry = entry
                outcome = .resolved(.restorable(resolved))
            }
            self.memory.record(outcome, of: action, at: self.now)
        } catch {
            self.memory.record(error, of: action, at: self.now)
        }
    }

    mutating func step(for duration: Duration) {
        let end = self.now + duration
        while self.now < end { self.step() }
    }

    mutating func requestSnapshot(_ name: String) {
        let spec = EtcdSnapshotSpec(clusterRef: self.cluster.metadata.name)
        self.requests.snapshots.append(EtcdSnapshot(metadata: ObjectMeta(name: name), spec: spec))
    }

    /// Steps until it holds, at most 300 times; whether it came to hold.
    mutating func run(until isDone: (Play) -> Bool) -> Bool {
        for _ in 0..<300 {
            if isDone(self) { return true }
            self.step()
        }
        return isDone(self)
    }

    /// As the spec says, with nothing in flight.
    var isSettled: Bool {
        self.status.phase == .running && self.status.operation == nil && self.status.readyReplicas == self.cluster.spec.replicas
            && self.model.nodes.count == self.cluster.spec.replicas
    }

    var voters: [Member] {
        (self.model.agreements.last?.entries ?? []).filter { !$0.isLearner }
    }
}

extension Play {
    /// A cluster that is to take over one that runs.
    static func adopting(
        _ old: Int, replicas: Int = 3, isApproved: Bool = true, _ change: (inout EtcdClusterSpec) -> Void = { _ in }
    ) -> Play {
        var play = Play(replicas: replicas) { spec in
            spec.bootstrap = BootstrapSpec()
            spec.bootstrap?.adopt = AdoptSpec()
            spec.bootstrap?.adopt?.endpoints = ["http://10.0.0.5:2379"]
            spec.recovery.memberLossReplaceAfter = .seconds(10)
            change(&spec)
        }
        play.model.runForeign((1...old).map { "etcd-\($0)" })
        if isApproved {
            play.cluster.spec.bootstrap?.adopt?.clusterID = play.model.agreements.first.map { String($0.id, radix: 16) }
        }
        return play
    }

    static func isAdopted(_ play: Play) -> Bool {
        play.status.adoption?.completedAt != nil && play.status.phase == .running && play.status.operation == nil
            && play.status.readyReplicas == play.cluster.spec.replicas && play.voters.count == play.cluster.spec.replicas
    }
}

/// The result of the executor's background work for a hibernation or a standby.
struct ModelSites {
    var obstacle: String?
    var source = StoreHead(path: "/other")
    /// While set, no round has started since.
    var stuckSince: Timestamp?
    /// What the site's own store has while the status has no record, and why that store fails.
    var storedRecord: SiteRecord?
    var storeFailure: String?

    func observe(_ cluster: EtcdCluster, now: Timestamp) -> SiteObservation {
        var site = SiteObservation(for: cluster.status.hibernation, startedAt: self.stuckSince ?? now)
        site.source = cluster.spec.standby.map { _ in self.source }
        if cluster.spec.standby != nil || cluster.status.site != nil {
            let paths = ClusterPaths(cluster)
            site.stored = StoredSiteRecord(wanted: cluster.status.site, paths: paths.storePaths)
            site.stored?.failures[paths.backups.path] = self.storeFailure
            site.stored?.record = self.storeFailure == nil ? cluster.status.site ?? self.storedRecord : nil
        }
        site.obstacles = [self.obstacle].compactMap(\.self)
        guard site.hibernation?.step == .archiving, self.obstacle == nil else { return site }
        if site.hibernation?.raftIndex == nil {
            site.raftIndex = 42
        } else {
            site.completeStores = ClusterPaths(cluster).storePaths
        }
        return site
    }
}
