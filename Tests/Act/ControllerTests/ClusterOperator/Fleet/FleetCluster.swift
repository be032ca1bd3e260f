import Backups
import EtcdWire
import Platform
import Resources
import Runtimes
import StateStore
import Synchronization
import TestSupport

@testable import ClusterState
@testable import Controller
@testable import Planning

/// One cluster of the fleet: a model, and what can be seen of it. That is worked out once a change, so that looking costs the
/// controller's work and not the model's.
final class FleetCluster: Sendable {
    private struct State {
        var model: ModelCluster
        var seen: ObservedCluster
        var lookedAt: Duration = .zero
        var acted: ContinuousClock.Instant?
        var snapshotAt = Timestamp(seconds: 0)
    }

    let name: String
    private let spec: EtcdCluster
    private let state: Mutex<State>

    /// - Parameter firstPort: The members of no two clusters have the same.
    init(_ spec: EtcdCluster, firstPort: Int) {
        var model = ModelCluster(name: spec.metadata.name)
        model.nextPort = firstPort
        (self.name, self.spec) = (spec.metadata.name, spec)
        self.state = Mutex(State(model: model, seen: model.observe(spec)))
    }

    var seen: ObservedCluster { self.state.withLock { $0.seen } }

    /// When the controller last began to look, by its clock.
    var lookedAt: Duration { self.state.withLock { $0.lookedAt } }

    /// When the controller first acted since ``forgetActions()``.
    var acted: ContinuousClock.Instant? { self.state.withLock { $0.acted } }

    /// When its last snapshot was whole.
    var snapshotAt: Timestamp { self.state.withLock { $0.snapshotAt } }

    func tookSnapshot(at time: Timestamp) { self.state.withLock { $0.snapshotAt = time } }

    func forgetActions() { self.state.withLock { $0.acted = nil } }

    func looked(at time: Duration) { self.state.withLock { $0.lookedAt = time } }

    func noteAction() { self.state.withLock { $0.acted = $0.acted ?? .now } }

    @discardableResult
    func change<Value: Sendable>(_ body: (inout ModelCluster) throws(ActionError) -> Value) throws(ActionError) -> Value {
        let result = self.state.withLock { state in
            let result = Result { () throws(ActionError) in try body(&state.model) }
            state.model.converge()
            state.seen = state.model.observe(self.spec)
            return result
        }
        return try result.get()
    }

    /// Clients write: revisions and sizes move on.
    func write() {
        try? self.change { model throws(ActionError) in
            guard let last = model.agreements.indices.last else { return }
            model.agreements[last].revision += 500
            model.agreements[last].index += 500
            let size = 20 << 20 + (model.agreements[last].revision % 1000) << 12
            for node in model.nodes { model.change(node.place.name) { $0.dbSize = size } }
        }
    }

    /// Hours of a cluster in use: clients write; once a day another member leads, and once a week one dies.
    /// - Parameter hour: Since the beginning, a multiple of `hours`.
    func live(_ hour: Int, hours: Int) {
        self.write()
        let place = Int(FNV1a.checksum(self.name.utf8) % 168) / hours * hours
        try? self.change { model throws(ActionError) in
            guard let last = model.agreements.indices.last else { return }
            if (hour + place) % 24 == 0 {
                let (leader, voters) = (model.agreements[last].leader, model.agreements[last].entries)
                model.agreements[last].leader = voters.first { $0.id != leader }?.id ?? leader
                model.agreements[last].term += 1
            }
            if (hour + place) % 168 == 0, let victim = model.nodes.last { model.change(victim.place.name) { $0.pid = nil } }
        }
    }
}

/// All clusters, by name and by the ports of their members.
struct FleetClusters: Sendable {
    private static let firstPort = 20_000
    /// More than one cluster ever takes.
    private static let ports = 1_000

    let all: [FleetCluster]
    private let places: [String: Int]

    init(_ specs: [EtcdCluster]) {
        self.all = specs.enumerated().map { FleetCluster($1, firstPort: Self.firstPort + $0 * Self.ports) }
        self.places = Dictionary(uniqueKeysWithValues: specs.enumerated().map { ($1.metadata.name, $0) })
    }

    subscript(name: String) -> FleetCluster? { self.places[name].map { self.all[$0] } }

    subscript(at endpoint: String) -> FleetCluster? {
        guard let port = endpoint.split(separator: ":").last.flatMap({ Int($0) }) else { return nil }
        let place = (port - Self.firstPort) / Self.ports
        return self.all.indices.contains(place) ? self.all[place] : nil
    }
}

/// Looks at the fleet, and keeps its snapshots, as the controller does in production. What else is to be done does the model.
struct FleetSupervisor: ClusterSupervisor {
    let clusters: FleetClusters
    let live: any ClusterSupervisor
    let clock: TestClock

    func observe(_ cluster: EtcdCluster, _ claims: ClusterClaims) async -> ObservedCluster {
        self.clusters[cluster.metadata.name]?.looked(at: self.clock.uptime())
        return await self.live.observe(cluster, claims)
    }

    /// The fleet's members are not polled.
    func idlePause(after input: DecisionInput, _ decision: Decision) -> Duration? { nil }

    func perform(
        _ action: Action, on cluster: EtcdCluster, progress: @escaping @Sendable (ActionProgress) -> Void
    ) async throws -> Outcome {
        guard let model = self.clusters[cluster.metadata.name] else { return .done }
        model.noteAction()
        if action.name.contains("Snapshot") {
            let outcome = try await self.live.perform(action, on: cluster, progress: progress)
            if case .takeSnapshot = action { model.tookSnapshot(at: self.clock.now()) }
            return outcome
        }
        return try model.change { model throws(ActionError) in try model.perform(action, now: self.clock.now()) }
    }

    // MARK: As in production

    func sharePolicy(of cluster: EtcdCluster) async -> BackupPolicyStatus? { await self.live.sharePolicy(of: cluster) }
    func claim(_ cluster: EtcdCluster) async -> ClusterClaims { await self.live.claim(cluster) }

    func catchUp(
        with cluster: EtcdCluster, _ observed: ObservedCluster, among objects: ObjectReader, mayAct: () -> Bool
    ) async -> ObservedCluster {
        await self.live.catchUp(with: cluster, observed, among: objects, mayAct: mayAct)
    }

    func supervise(_ work: BackgroundWork, for cluster: EtcdCluster, _ observed: ObservedCluster) async -> Bool {
        await self.live.supervise(work, for: cluster, observed)
    }

    func storeProbe(for job: Action, on cluster: EtcdCluster) -> (@Sendable () async -> Void)? {
        self.live.storeProbe(for: job, on: cluster)
    }

    func check(_ job: Action, on cluster: EtcdCluster, among objects: ObjectReader) async throws {
        try await self.live.check(job, on: cluster, among: objects)
    }

    func invalidateListings(of store: BackupLocation) { self.live.invalidateListings(of: store) }
    func end(_ ending: WorkEnding) async { await self.live.end(ending) }
}
