internal import ClusterState
internal import EtcdWire
internal import Platform
internal import Resources
internal import Runtimes

extension MembershipRules {
    /// Makes the cluster, or brings back one whose data was kept. A member is started as part of a *new* cluster only
    /// while the cluster never had an id, and only when the member never ran: `new` on an emptied disk would silently lose
    /// what the others acknowledged.
    mutating func bootstrap() -> RuleResult? {
        guard self.status.clusterID == nil, self.operation?.type != .restore else { return nil }
        if self.operation?.type != .bootstrap {
            let kept = self.retainedMembers
            if kept.isEmpty, let turn = self.waitForRootPassword() { return turn }
            switch self.initialData {
            case .restore(let source): return self.beginBootstrapRestore(from: source, insteadOf: kept.map(\.name))
            case .latestBackup(let snapshots): return self.beginBootstrapRestore(fromLatestOf: snapshots)
            case .undecided(let why, let until):
                self.block(.bootstrap, why, until: until)
                return self.wait("\(self.name) is not created yet: \(why).", for: .seconds(1))
            case .local where self.spec.bootstrap?.restore != nil:
                let why =
                    kept.contains(where: \.isRunning)
                    ? "Members of \(self.name) are already running, so spec.bootstrap.restore is ignored."
                    : "spec.bootstrap.restore has already run, so it is ignored. To run it again, change its requestID "
                        + "before you create the cluster."
                self.event("BootstrapRestoreIgnored", why, .warning)
            case .local: break
            }
            self.beginBootstrap(kept: kept.map(\.name))
        }
        guard case .bootstrap(let names, let isAdoption)? = self.operation?.change else { return nil }
        if let turn = self.renameTaken(names, isAdoption: isAdoption) { return turn }
        let missing = names.filter { self.view[$0]?.process == nil || self.awaitsPod($0) }
        if !missing.isEmpty, !isAdoption {
            self.state.operation?.step = .provision
            return self.provision(missing, why: "The cluster's members need directories and ports.")
        }
        let places = names.compactMap { self.view[$0]?.process?.place }
        let initial = places.map { InitialMember(name: $0.name, peerURL: $0.peerURL) }
        let starts = self.bootstrapStarts(names, initial, isAdoption: isAdoption)
        if !starts.isEmpty {
            self.state.operation?.step = .start
            return self.act(.start(members: starts), why: "The cluster's members are not running yet.")
        }
        return self.recordClusterID(peerURLs: Set(places.map(\.peerURL)), isAdoption: isAdoption)
    }

    private mutating func beginBootstrap(kept: [String]) {
        self.state.token = self.newToken()
        if kept.isEmpty {
            let count = max(1, self.spec.replicas)
            let names = self.runtime.needsFreshNames ? self.takeNames(count) : (1...count).map { "\(self.name)-\($0)" }
            self.begin(
                .bootstrap(members: names, isAdoption: false), step: .provision, intent: "Create a cluster of \(names.count).")
        } else {
            self.begin(
                .bootstrap(members: kept, isAdoption: true), step: .start,
                intent: "Restart the cluster from its retained data: \(kept.joined(separator: ", ")).")
        }
    }

    /// Gives other names to members whose names something else has, as long as none of them ran.
    private mutating func renameTaken(_ names: [String], isAdoption: Bool) -> RuleResult? {
        let taken = names.filter { self.isTaken($0) }
        let isUntouched = self.view.members.allSatisfy { !$0.isRunning && ($0.process?.data ?? .empty) == .empty }
        guard !taken.isEmpty, !isAdoption, isUntouched else { return nil }
        let others = self.takeNames(taken.count)
        self.state.operation?.change = .bootstrap(members: names.filter { !taken.contains($0) } + others, isAdoption: false)
        return self.wait("\(taken.joined(separator: ", ")): the name is already in use.", for: .milliseconds(10))
    }

    private func bootstrapStarts(_ names: [String], _ initial: [InitialMember], isAdoption: Bool) -> [MemberStart] {
        names.compactMap { name in
            guard let member = self.view[name], let process = member.process, !member.isRunning, process.data != .lost,
                self.mayStart(name)
            else { return nil }
            let state: StartOptions.ClusterState = process.data == .empty && !isAdoption ? .new : .existing
            return self.memberStart(name, self.startOptions(state, cluster: initial, security: self.startSecurity(of: member)))
        }
    }

    /// Ends the bootstrap once the members agree on a cluster id. From then on no member is started as part of a new cluster.
    private mutating func recordClusterID(peerURLs: Set<String>, isAdoption: Bool) -> RuleResult? {
        guard self.view.isQuorate, let clusterID = self.view.clusterID else {
            if isAdoption || self.view.members.contains(where: { $0.process?.data == .lost }) {
                return self.restoreTrust() ?? self.handleQuorumLoss()
            }
            self.state.operation?.step = .elect
            for member in self.places where !member.isRunning && self.memory.restarts[member.name] != nil {
                let output = member.process?.lastOutput.map { ": \($0)" } ?? ""
                self.block(
                    "Start \(member.name)", "it exited\(output)", until: "it is restarted after a backoff", isTransient: true)
            }
            return self.wait("Waiting for the members to elect a leader.")
        }
        let listed = Set(self.view.listed.flatMap { $0.entry?.peerURLs ?? [] })
        guard isAdoption || listed == peerURLs else {
            return self.wait("Waiting for the leader to list every member.")
        }
        self.state.clusterID = String(clusterID, radix: 16)
        let members = listed.count == 1 ? "one member" : "\(listed.count) members"
        self.event("ClusterCreated", "Cluster \(String(clusterID, radix: 16)) has \(members).")
        self.state.operation = nil
        return self.wait("The cluster has a leader.")
    }
}

extension RuleContext {
    /// A token that no earlier cluster of this name had.
    func newToken() -> String {
        "\(self.name)-\(self.cluster.metadata.uid.prefix(8))-\(self.now.seconds)"
    }
}
