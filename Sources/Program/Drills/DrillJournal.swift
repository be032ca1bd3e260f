internal import EtcdWire
internal import Platform
internal import Resources
internal import Synchronization

/// Looks at the cluster and its members while a drill goes on, and keeps what it saw: the members' roles over time, and the
/// cluster as its controller shows it.
final class DrillJournal: Sendable {
    private struct State {
        var cluster: EtcdCluster
        var members: [String: MemberTimeline] = [:]
        var marks: [DrillMark] = []
    }

    private let state: Mutex<State>
    private let stage: any DrillStage
    private let clients: DrillClients
    private let clock: any WallClock
    private let onMark: @Sendable (DrillMark) -> Void

    /// How often members are asked for their role.
    private static let interval: Duration = .milliseconds(250)
    /// A member that takes longer to say who leads counts as down.
    private static let timeout: Duration = .milliseconds(500)

    init(
        _ stage: any DrillStage, cluster: EtcdCluster, clients: DrillClients, clock: any WallClock,
        onMark: @escaping @Sendable (DrillMark) -> Void
    ) {
        self.stage = stage
        self.clients = clients
        self.clock = clock
        self.onMark = onMark
        self.state = Mutex(State(cluster: cluster))
    }

    var cluster: EtcdCluster { self.state.withLock { $0.cluster } }
    var marks: [DrillMark] { self.state.withLock { $0.marks } }

    /// In the order of their names.
    var members: [MemberTimeline] {
        self.state.withLock { state in
            // `orders-10` comes after `orders-9`.
            state.members.values.sorted { ($0.name.utf8.count, $0.name) < ($1.name.utf8.count, $1.name) }
        }
    }

    @discardableResult
    func mark(_ kind: DrillMark.Kind, _ text: String) -> Duration {
        let mark = DrillMark(time: self.clients.elapsed, kind: kind, text: text)
        self.state.withLock { $0.marks.append(mark) }
        self.onMark(mark)
        return mark.time
    }

    /// Looks until the task is cancelled.
    func run() async {
        await withTaskGroup(of: Void.self) { group in
            group.addTask { await self.follow() }
            while !Task.isCancelled {
                let members = self.cluster.status.members.filter { !$0.endpoint.isEmpty }
                let before = self.clients.elapsed
                let states = await self.ask(members)
                let after = self.clients.elapsed
                let present = await self.withoutPlannedAbsences(states)
                // What was asked while the drill ended says nothing.
                guard !Task.isCancelled else { break }
                self.record(present, from: before, to: after)
                try? await self.clock.sleep(for: Self.interval)
            }
            group.cancelAll()
        }
    }

    /// Asks the controller for the cluster, and tells the clients where members are.
    private func follow() async {
        while !Task.isCancelled {
            if let cluster = try? await self.stage.cluster() {
                self.state.withLock { $0.cluster = cluster }
                self.clients.use(cluster.voterEndpoints)
            }
            try? await self.clock.sleep(for: Self.interval)
        }
    }

    private func ask(_ members: [MemberStatus]) async -> [String: MemberTimeline.State] {
        await withTaskGroup(of: (String, MemberTimeline.State).self) { group in
            for member in members {
                group.addTask {
                    let connection = self.stage.connector.connect(to: [member.endpoint], timeout: Self.timeout)
                    guard let response = try? await connection.status() else { return (member.name, .down) }
                    if response.isLearner { return (member.name, .learner) }
                    if response.leader == 0 { return (member.name, .leaderless) }
                    return (member.name, response.leader == response.header.memberID ? .leader : .follower)
                }
            }
            return await group.reduce(into: [:]) { $0[$1.0] = $1.1 }
        }
    }

    /// Leaves out the members that do not serve because they have not joined yet, or are being removed.
    private func withoutPlannedAbsences(_ states: [String: MemberTimeline.State]) async -> [String: MemberTimeline.State] {
        let last = self.state.withLock { $0.members.compactMapValues(\.spans.last?.state) }
        // A member that was down already is removed because of that.
        let absent = states.filter { [.down, .leaderless].contains($1) && last[$0] != .down }
        // The status that is known may be older than the removal.
        guard !absent.isEmpty, let members = try? await self.stage.cluster().status.members else { return states }
        return states.filter { name, _ in
            absent[name] == nil || members.contains { $0.name == name && [.ready, .unhealthy].contains($0.state) }
        }
    }

    /// Extends each member's last span, or begins one where its state has changed or it was away.
    private func record(_ states: [String: MemberTimeline.State], from start: Duration, to end: Duration) {
        self.state.withLock { state in
            for (name, now) in states {
                var timeline = state.members[name] ?? MemberTimeline(name: name, spans: [])
                let last = timeline.spans.last
                let isNext = last.map { start - $0.end < Self.interval * 3 } ?? false
                if let last, isNext, last.state == now {
                    timeline.spans[timeline.spans.count - 1].end = end
                } else {
                    if isNext { timeline.spans[timeline.spans.count - 1].end = start }
                    timeline.spans.append(.init(start: start, end: end, state: now))
                }
                state.members[name] = timeline
            }
        }
    }
}

extension EtcdCluster {
    /// Where clients can read and write.
    var voterEndpoints: [String] {
        let voters = self.status.members.filter { $0.state == .ready || $0.state == .unhealthy }
        return voters.map(\.endpoint).filter { !$0.isEmpty }
    }

    /// Whether the cluster is as its spec says, all members ready, and nothing in flight.
    var isSettled: Bool {
        self.status.phase == .running && self.status.observedGeneration == self.metadata.generation
            && self.status.operation == nil && self.status.readyReplicas == self.spec.replicas
            && self.status.members.count == self.spec.replicas && self.status.members.allSatisfy { $0.state == .ready }
    }
}
