internal import ClusterState
internal import Platform
internal import Resources
internal import Runtimes

@testable internal import Planning

/// Runs `decide` against a model cluster, and records what it does.
struct ModelRun {
    /// What happens after a field was changed. A policy shows only in the situation that it is for.
    enum Scenario {
        case idle, crash, memberHangs, quorumLost, disksLost, deleted, recreated
        /// The clock advances by this many minutes, several times, and clients write.
        case timePasses(minutes: Int)
    }

    var cluster: EtcdCluster
    var model = ModelCluster(name: "orders")
    private var memory = ClusterMemory()
    private var requests = Requests()
    private var now = Timestamp(seconds: 1_800_000_000)
    var actions: [Action] = []

    init(_ cluster: EtcdCluster) {
        self.cluster = cluster
        self.cluster.metadata.uid = "0f3d"
        self.cluster.metadata.creationTimestamp = self.now
        if cluster.spec.runtime.hosts != nil {
            self.model.hosts = zip(["a", "b", "c", "d"], ["1", "1", "2", "3"]).map {
                Host(name: $0, labels: ["zone": $0, "rack": $1])
            }
        }
        self.settle()
    }

    /// What the status tells a person: its conditions and blocked actions.
    var report: [String] {
        self.cluster.status.conditions.filter { !$0.isNormal }.map { "\($0.type) \($0.reason)" }
            + self.cluster.status.blocked.map { "\($0.action): \($0.reason)" }
    }

    mutating func play(_ scenario: Scenario) {
        self.settle()
        switch scenario {
        case .idle: return
        case .crash: self.model.change("orders-3") { $0.pid = nil }
        case .memberHangs:
            self.model.change("orders-3") { $0.isHung = true }
            for _ in 0..<3 { self.settle() }
            self.now = self.now + .seconds(7200)
        case .quorumLost:
            for name in ["orders-2", "orders-3"] { self.model.change(name) { $0.isHung = true } }
        case .disksLost:
            for name in ["orders-2", "orders-3"] { self.model.change(name) { ($0.pid, $0.data) = (nil, .lost) } }
        case .deleted: self.cluster.metadata.deletionTimestamp = self.now
        case .recreated:
            self.play(.timePasses(minutes: 60))
            self.model.nodes = []
            self.cluster.status = EtcdClusterStatus()
        case .timePasses(let minutes):
            for _ in 0..<3 {
                for _ in 0..<20 { self.model.put() }
                self.model.change("orders-3") { ($0.dbSize, $0.dbSizeInUse) = (400 << 20, 100 << 20) }
                self.now = self.now + .seconds(60 * minutes)
                self.settle()
            }
        }
        self.settle()
    }

    /// Takes turns until the controller is idle, or has waited for a while.
    private mutating func settle() {
        for _ in 0..<40 {
            self.model.converge()
            let decision = decide(
                DecisionInput(
                    cluster: self.cluster, requests: self.requests, observed: self.model.observe(self.cluster),
                    memory: self.memory, now: self.now))
            self.memory = decision.memory
            self.cluster.status = decision.status
            self.requests.apply(decision)
            self.now = self.now + max(decision.requeueAfter, .milliseconds(10))
            if decision.requeueAfter >= DecisionBuilder.steadyInterval || decision.action == .forget { return }
            guard let action = decision.action else { continue }
            self.actions.append(action)
            do {
                self.memory.record(try self.model.perform(action, now: self.now), of: action, at: self.now)
            } catch {
                self.memory.record(error, of: action, at: self.now)
            }
        }
    }
}
