internal import Platform
internal import Resources

// Disks and links that are slow. Limits are those of etcd's own alerts, but for the log: the leader sends no heartbeats while
// it writes there, so that a write may take no longer than the time between two of them.

extension TroubleKind {
    static let slowLog = TroubleKind(
        .slowLog,
        read: { history in history.percentile { $0.logSyncs } },
        judge: { view in
            let limit = max(0.1, view.input.cluster.spec.options.heartbeatInterval.inSeconds)
            return view.slowDisk("WAL fsync", limit: limit)?.withElections(view.input)
        })

    static let slowCommits = TroubleKind(
        .slowCommits,
        read: { history in history.percentile { $0.backendCommits } },
        judge: { view in
            guard let found = view.slowDisk("A database commit", limit: 0.25) else { return nil }
            // The same disk: it is told of once.
            let known = Self.slowLog.detect(view.input)?.members ?? []
            return found.members.allSatisfy(known.contains) ? nil : found.withElections(view.input)
        })

    static let slowNetwork = TroubleKind(
        .slowNetwork,
        readings: { input in
            // Who is alone sends nothing.
            if input.cluster.status.members.count == 1 { return [.held(low: 0, high: 0)] }
            return input.current.map { $0.history.roundTrips }
        },
        detect: { input in
            TroubleView(.slowNetwork, input, \.roundTrips).slowLinks()?.withElections(input)
        })
}

extension TroubleView {
    /// From which share of the limit a member counts that is much slower than its peers.
    private static let loneShare = 0.5
    /// How many times slower than they.
    private static let loneFactor = 5.0

    /// - Parameter what: What takes long, as a message begins with it.
    fileprivate func slowDisk(_ what: String, limit: Double) -> FoundTrouble? {
        let slow = self.values.filter { value in
            if value.value >= limit * self.margin { return true }
            guard let others = self.values.filter({ $0.member != value.member }).median else { return false }
            return value.value >= limit * Self.loneShare * self.margin
                && value.value >= others * Self.loneFactor * self.margin
        }
        guard let worst = slow.worst else { return nil }
        let others = self.values.filter { !slow.contains($0) }
        let time = MetricText.time(worst.value)
        let place = self.whereabouts(of: worst.member)
        let message: String
        if let best = others.worst {
            message =
                "\(what) takes \(time) at the 99th percentile on \(MetricText.list(slow.names)), and "
                + "\(MetricText.time(best.value)) on the others, so that disk is slow or busy. To see what uses it: "
                + "iostat -x 5\(place), and pidstat -d 5"
        } else {
            message =
                "\(what) takes \(time) at the 99th percentile on "
                + "\(slow.count == 1 ? worst.member : "every member"): "
                + "\(self.sharesDisk ? "they share this host's disk, which is" : "the disks are") too slow or too "
                + "busy. To see what uses the disk: iostat -x 5\(place), and pidstat -d 5"
        }
        return FoundTrouble(
            reason: others.isEmpty ? "SlowDisks" : "SlowDisk", message: message.capitalizedFirst, members: slow.names,
            value: worst.value)
    }

    private var sharesDisk: Bool {
        let runtime = self.input.cluster.spec.runtime
        return runtime.kind == .processes && self.input.cluster.mode.runsMembers && self.values.count > 1
    }

    private func whereabouts(of member: String) -> String {
        let host = self.input.cluster.status.members.first { $0.name == member }?.host ?? ""
        return host.isEmpty ? "" : " on \(host)"
    }

    private struct Link {
        var ends: Set<String>
        var time: Double
    }

    fileprivate func slowLinks() -> FoundTrouble? {
        // Members that are far apart have longer timeouts.
        let limit = max(0.15, self.input.cluster.spec.options.electionTimeout.inSeconds / 10) * self.margin
        let links = self.links
        let slow = links.filter { $0.time >= limit }
        guard let worst = slow.max(by: { $0.time < $1.time }) else { return nil }
        let members = Set(links.flatMap(\.ends)).sorted { $0.naturallyPrecedes($1) }
        // One that is slow to reach for everybody is the one to look at.
        let lone = members.filter { member in
            let own = links.filter { $0.ends.contains(member) }
            return own.count > 1 && own.allSatisfy { $0.time >= limit }
        }
        let time = MetricText.time(worst.time)
        let next = "Check for packet loss or a saturated link between their hosts: ping -c 100, and ip -s link"
        let ends = worst.ends.sorted { $0.naturallyPrecedes($1) }
        if lone.count == 1 {
            let rest = links.filter { !$0.ends.contains(lone[0]) }.map(\.time).max()
            let others = rest.map { ", and \(MetricText.time($0)) between the others" } ?? ""
            return FoundTrouble(
                reason: "SlowMember",
                message: "A round trip to \(lone[0]) often takes \(time)\(others): its network is slow, or "
                    + "loses packets. \(next)",
                members: lone, value: worst.time)
        }
        let named = Set(slow.flatMap(\.ends)).sorted { $0.naturallyPrecedes($1) }
        return FoundTrouble(
            reason: "SlowLinks",
            message: "A round trip between \(MetricText.list(ends)) often takes \(time): the network is slow, "
                + "or loses packets. \(next)",
            members: named, value: worst.time)
    }

    /// What each member says of its way to each other one, sorted by names.
    private var links: [Link] {
        var names: [String: String] = [:]
        for member in self.input.cluster.status.members where !member.id.isEmpty { names[member.id] = member.name }
        var links: [Link] = []
        for (member, history) in self.input.current {
            for peer in (history.latest?.roundTrips ?? [:]).keys.sorted() {
                guard case .held(let low, let high) = history.roundTrip(to: peer) else { continue }
                links.append(Link(ends: [member, names[peer] ?? peer], time: self.wasTrue ? high : low))
            }
        }
        return links
    }
}

extension MetricsHistory {
    fileprivate var roundTrips: Reading {
        let readings = Set(self.samples.flatMap(\.roundTrips.keys)).sorted().map { self.roundTrip(to: $0) }
        return readings.first(where: \.isHeld) ?? readings.first ?? .missing
    }

    /// etcd tells a mean of its probes twice in half a minute, and no more.
    package func roundTrip(to peer: String) -> Reading { self.percentile({ $0.roundTrips[peer] }, isSmooth: true) }
}

extension String {
    fileprivate var capitalizedFirst: String { self.prefix(1).uppercased() + self.dropFirst() }
}
