internal import EtcdWire
internal import MemberCore
internal import Platform
internal import Store

/// Takes members to etcd 3.6 and back to 3.5, one after the other, whatever else happens to them. A member that cannot start on
/// its data shows as a violation.
struct MemberReleases {
    private enum Direction { case up, down }

    private var direction = Direction.up
    private var nextLook = Duration.seconds(3)
    /// Of requests whose answers nobody looks at.
    private var nextCall = 1 << 41
    /// How often all members went to another release.
    private(set) var changes = 0

    mutating func act(on cluster: inout SimulatedCluster) {
        guard cluster.now >= self.nextLook else { return }
        self.nextLook = cluster.now + .milliseconds(700)
        let level = self.direction == .up ? MemberLevel.v36 : .v35
        guard let member = cluster.members.first(where: { $0.configuration.level != level }) else {
            // Up again only once the way down is over.
            let isOver = cluster.members.allSatisfy { member in
                member.withCore { $0.store.clusterVersion == level.cluster && $0.store.downgrade?.isEnabled != true } == true
            }
            guard isOver else { return }
            self.direction = self.direction == .up ? .down : .up
            self.changes += 1
            return
        }
        guard member.isUp else { return }
        if self.direction == .down, member.withCore({ $0.status().storageVersion == level.cluster }) != true {
            return self.askForDowngrade(cluster, to: level)
        }
        var configuration = member.configuration
        configuration.level = level
        member.configure(configuration, joining: nil)
        cluster.crash(member, until: cluster.now + .milliseconds(100))
    }

    /// Where it is under way already it is refused.
    private mutating func askForDowngrade(_ cluster: SimulatedCluster, to level: MemberLevel) {
        self.nextCall += 1
        let request = DowngradeRequest(action: .enable, version: level.rawValue)
        let leader = cluster.members.first { $0.withCore { $0.isLeader } == true }
        leader?.events.append(.call(self.nextCall, .downgrade(request)))
    }
}
