internal import EtcdWire
internal import MemberCore
internal import Platform
internal import Raft

/// What goes wrong, by chance.
struct MemberFaults {
    private var random: SeededRandom
    private let crashRate: Double
    private let cutRate: Double
    private let pauseRate: Double
    private let diskRate: Double
    private let adminRate: Double
    private let stallRate: Double
    /// The probability that several members crash at once, in each step.
    private let outageRate: Double
    /// The probability of a fault right after a member's term or role has changed. Those states last a few milliseconds, so faults
    /// at random times hardly ever meet them.
    private let electionFaultRate: Double
    /// Each member's term and role in the previous step, by number.
    private var roles: [Int: (term: UInt64, isLeader: Bool)] = [:]
    /// When several members crash next.
    private var outageAt: Duration?
    /// Of requests whose answers nobody looks at; clients' own are lower.
    private var nextCall = 1 << 40

    init(seed: UInt64) {
        self.random = SeededRandom(seed: seed)
        // Some runs are calm in one respect and wild in another.
        self.crashRate = [0, 0.0005, 0.002].randomElement(using: &self.random) ?? 0
        self.cutRate = [0, 0.001, 0.004].randomElement(using: &self.random) ?? 0
        self.pauseRate = [0, 0.001].randomElement(using: &self.random) ?? 0
        self.diskRate = [0, 0, 0.0005].randomElement(using: &self.random) ?? 0
        self.adminRate = [0, 0.0005].randomElement(using: &self.random) ?? 0
        self.stallRate = [0, 0.0005, 0.002].randomElement(using: &self.random) ?? 0
        self.outageRate = [0, 0, 0.0005].randomElement(using: &self.random) ?? 0
        self.electionFaultRate = [0, 0.2, 0.5].randomElement(using: &self.random) ?? 0
    }

    mutating func act(on cluster: inout SimulatedCluster) {
        for member in cluster.members where member.isUp {
            if self.random.chance(self.crashRate) {
                let restart = cluster.now + .milliseconds(Int.random(in: 50...3000, using: &self.random))
                if self.random.chance(0.5) {
                    cluster.crash(member, until: restart)
                } else {
                    // In the midst of what it writes next.
                    member.disk.stop(after: member.disk.operationCount + Int.random(in: 0...12, using: &self.random))
                }
            }
            if self.random.chance(self.pauseRate) {
                member.pausedUntil = cluster.now + .milliseconds(Int.random(in: 50...2000, using: &self.random))
            }
            if self.random.chance(self.cutRate), let other = cluster.members.randomElement(using: &self.random) {
                cluster.disconnect(member, from: other)
            }
        }
        for member in cluster.members where member.isUp {
            if self.random.chance(self.diskRate), !member.diskFails {
                if self.random.chance(0.5) {
                    member.failSyncs()
                } else {
                    member.fillDisk(but: Int64.random(in: 0...20_000, using: &self.random))
                }
            }
            if self.random.chance(self.stallRate) { self.stallDisk(of: member, &cluster) }
            if self.random.chance(self.adminRate) { self.administer(member, cluster) }
            self.disturbElection(at: member, &cluster)
        }
        if self.random.chance(self.outageRate) || self.outageAt.map({ $0 <= cluster.now }) == true {
            self.crashSeveral(&cluster)
        }
        if cluster.members.count > 1, self.random.chance(self.cutRate) { self.cut(&cluster) }
    }

    /// Stalls a member's WAL or database, for up to sixteen election timeouts. Leadership may be transferred meanwhile.
    private mutating func stallDisk(of member: SimulatedMember, _ cluster: inout SimulatedCluster) {
        let longest = self.random.chance(0.15) ? 8000 : 2000
        let end = cluster.now + .milliseconds(Int.random(in: 50...longest, using: &self.random))
        if self.random.chance(0.5) {
            member.diskThreads?.stallLog(until: end)
        } else {
            member.diskThreads?.stallDatabase(until: end)
            // A member that falls behind meanwhile is sent the leader's database while its own is being synced.
            if self.random.chance(0.3) {
                for other in cluster.members where other !== member {
                    cluster.network.cut(other.number, member.number, until: cluster.now + (end - cluster.now) / 2)
                }
            }
        }
        guard self.random.chance(0.3), let target = cluster.members.randomElement(using: &self.random) else { return }
        for leader in cluster.members where leader.withCore({ $0.isLeader }) == true {
            self.nextCall += 1
            leader.events.append(.call(self.nextCall, .moveLeader(MoveLeaderRequest(targetID: target.id))))
        }
    }

    /// May stall the disk of a member that has entered a term, or crash several members soon after one has become the leader.
    private mutating func disturbElection(at member: SimulatedMember, _ cluster: inout SimulatedCluster) {
        guard let role = member.withCore({ (term: $0.raft.term, isLeader: $0.isLeader) }),
            let before = self.roles.updateValue(role, forKey: member.number)
        else { return }
        if role.term > before.term, self.random.chance(self.electionFaultRate) { self.stallDisk(of: member, &cluster) }
        if role.isLeader, !before.isLeader, self.random.chance(self.electionFaultRate) {
            self.outageAt = cluster.now + .milliseconds(Int.random(in: 0...30, using: &self.random))
        }
    }

    /// A power failure of most or all members at once.
    private mutating func crashSeveral(_ cluster: inout SimulatedCluster) {
        self.outageAt = nil
        for member in cluster.members where self.random.chance(0.8) {
            cluster.crash(member, until: cluster.now + .milliseconds(Int.random(in: 50...1000, using: &self.random)))
        }
    }

    /// Has a member hand over its leadership, or rewrite its database.
    private mutating func administer(_ member: SimulatedMember, _ cluster: SimulatedCluster) {
        let other = cluster.members[Int.random(in: 0..<cluster.members.count, using: &self.random)]
        let handsOver = self.random.chance(0.7)
        self.nextCall += 1
        let request: ClientRequest = handsOver ? .moveLeader(MoveLeaderRequest(targetID: other.id)) : .defragment
        member.events.append(.call(self.nextCall, request))
    }

    /// One member from the others, one link, or the members in two halves; both ways or one.
    private mutating func cut(_ cluster: inout SimulatedCluster) {
        let end = cluster.now + .milliseconds(Int.random(in: 100...3000, using: &self.random))
        let count = cluster.members.count
        let inside = Set((0..<count).filter { _ in self.random.chance(0.5) })
        let isOneWay = self.random.chance(0.3)
        for from in 0..<count {
            for to in 0..<count where inside.contains(from) && !inside.contains(to) {
                cluster.network.cut(from, to, until: end)
                if !isOneWay { cluster.network.cut(to, from, until: end) }
            }
        }
    }
}
