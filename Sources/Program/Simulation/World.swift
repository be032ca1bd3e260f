internal import Store
internal import Synchronization

/// Everything outside the controller: the machine with the members, and the store that holds the controller's objects. One
/// effect after another passes through here, is counted, and meets the fault that the plan has for it.
final class World: Sendable {
    struct State: ~Copyable {
        var store = Store.inMemory()
        var entries: UInt64 = 0
        var effects = 0
        var storeWrites = 0
        var probes: [String: Int] = [:]
        var plan: FaultPlan
        /// The controller is dead: nothing it still tries has an effect.
        var isCrashed = false
        var violations: [String] = []
        /// What each effect was, in order: equal runs have equal traces.
        var trace: [String] = []
        /// Whether the scenario itself took the quorum away.
        var mayLackQuorum = false
    }

    let clock: VirtualClock
    let machine: Machine
    private let state: Mutex<State>

    init(clock: VirtualClock, plan: FaultPlan = FaultPlan(), machine: MachineOptions = MachineOptions()) {
        self.clock = clock
        self.machine = Machine(machine, clock: clock)
        self.state = Mutex(State(plan: plan))
    }

    func with<Value: Sendable>(_ body: (inout State) throws -> Value) rethrows -> Value {
        try self.state.withLock { try body(&$0) }
    }

    var effects: Int { self.with { $0.effects } }
    var storeWrites: Int { self.with { $0.storeWrites } }
    var trace: [String] { self.with { $0.trace } }
    var isCrashed: Bool { self.with { $0.isCrashed } }
    var violations: [String] {
        get async { await self.with { $0.violations } + self.machine.violations }
    }

    /// How the cluster stands.
    var standing: ClusterStanding {
        get async { await self.machine.standing }
    }

    func revive() { self.with { $0.isCrashed = false } }

    /// The most probes one member got, and forgets them.
    func takeProbes() -> Int {
        self.with { state in
            defer { state.probes = [:] }
            return state.probes.values.max() ?? 0
        }
    }

    // MARK: Effects

    enum Verdict { case happens, happensTwice, fails, diesBefore, diesAfter, replyLost }

    /// Counts an effect and says what becomes of it. A late one has its time pass here.
    func meet(_ what: String) async -> Verdict {
        let fault: Fault? = self.with { state in
            guard !state.isCrashed else { return .crashBefore }
            state.effects += 1
            state.trace.append("\(state.effects) \(what)")
            let fault = state.plan.faults[state.effects]
            if fault == .crashBefore || fault == .crashAfter { state.isCrashed = true }
            return fault
        }
        switch fault {
        case nil: return .happens
        case .crashBefore: return .diesBefore
        case .crashAfter: return .diesAfter
        case .dropped: return .fails
        case .replyLost: return .replyLost
        case .duplicated: return .happensTwice
        case .delayed:
            await self.machine.pass(.seconds(5))
            return .happens
        }
    }
}
