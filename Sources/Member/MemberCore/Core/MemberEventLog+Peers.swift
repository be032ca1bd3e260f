internal import EtcdWire

/// Whether a peer answers.
struct PeerReach: Sendable {
    /// Since when it does not, if it does not.
    var failing: Lasting?
    var url = ""
    var reason = ""

    var isHeard: Bool { self.failing == nil }
}

/// Peers that are lost and found, and members of other clusters.
extension MemberEventLog {
    mutating func heard(_ id: UInt64, at uptime: Duration) -> [MemberLogLine] {
        let before = self.reaches.updateValue(PeerReach(), forKey: id)
        guard let failing = before?.failing, failing.isTold else { return [] }
        let took = uptime - failing.since
        return [
            MemberLogLine(
                .info, "peer became active: \(self.name(of: id)) is reached again after \(took.forPeople)",
                self.fields(of: id).merging(["took": took.inField]) { $1 })
        ]
    }

    /// The peer is called again and again, so that this comes often while it is away.
    mutating func failed(_ id: UInt64, _ url: String, _ reason: String, at uptime: Duration) -> [MemberLogLine] {
        var reach = self.reaches[id] ?? PeerReach()
        reach.url = url
        reach.reason = reason
        // One that only starts again is back sooner.
        if reach.failing == nil { reach.failing = Lasting(since: uptime, timeout: self.electionTimeout) }
        self.reaches[id] = reach
        return []
    }

    mutating func lookAtPeers(at uptime: Duration) -> [MemberLogLine] {
        var lines: [MemberLogLine] = []
        for id in self.reaches.keys.sorted() {
            guard var reach = self.reaches[id], reach.failing != nil else { continue }
            let isFirst = reach.failing?.isTold == false
            guard reach.failing?.isDue(at: uptime) == true, let since = reach.failing?.since else { continue }
            self.reaches[id] = reach
            let took = uptime - since
            let begin = isFirst ? "peer became inactive" : "peer is inactive for \(took.forPeople)"
            let fields = ["url": reach.url, "error": reach.reason, "took": took.inField]
            lines.append(
                MemberLogLine(
                    .warning, "\(begin): cannot reach \(self.name(of: id)) at \(reach.url): \(reach.reason)",
                    self.fields(of: id).merging(fields) { $1 }))
        }
        if let news = self.strangers.news(at: uptime) {
            switch news {
            case .again(let count, _):
                lines.append(self.mismatch("\(count) times more since the last line", count: count))
            case .over:
                lines.append(MemberLogLine(.info, "there is no more traffic with members of another cluster"))
            }
        }
        return lines
    }

    mutating func met(_ id: UInt64, _ clusterID: UInt64, at uptime: Duration) -> [MemberLogLine] {
        self.lastStranger = (id, clusterID)
        guard self.strangers.add(at: uptime) else { return [] }
        return [
            self.mismatch(
                "one of the two has a wrong peer URL, or began a cluster of its own; start that one with an empty data "
                    + "directory and --initial-cluster-state existing, after etcdctl member add", count: 1)
        ]
    }

    private func mismatch(_ rest: String, count: Int) -> MemberLogLine {
        let (id, cluster) = (String(self.lastStranger.id, radix: 16), String(self.lastStranger.clusterID, radix: 16))
        let own = String(self.identity.clusterID, radix: 16)
        return MemberLogLine(
            .warning,
            "request cluster ID mismatch: the member \(id) belongs to the cluster \(cluster), and this one to \(own): \(rest)",
            ["peer-id": id, "peer-cluster-id": cluster, "cluster-id": own, "count": "\(count)"])
    }
}

extension MemberEventLog.Event {
    /// A request on a peer URL that is worth a line; nil for all others.
    package init?(_ request: PeerRequest, _ decision: PeerDecision) {
        guard decision.answer == .refuse(.clusterIDMismatch) else { return nil }
        self = .stranger(
            PeerHeaders.id(request[PeerHeaders.serverFromName]) ?? 0,
            clusterID: PeerHeaders.id(request[PeerHeaders.clusterIDName]) ?? 0)
    }
}
