internal import EtcdWire
internal import Platform
internal import Resources
internal import Runtimes

// What etcd's releases make of each other's data.

extension EtcdLevel {
    /// The first release that writes down which one its storage is of, and that goes back.
    static let withStorageVersion = EtcdLevel(3, 6)
}

extension ModelCluster.Node {
    var level: EtcdLevel { EtcdLevel(self.release) ?? EtcdLevel(3, 5) }

    /// From the start on its data is of that release. From 3.6 on, storage follows the cluster's version.
    mutating func use(_ release: String, _ tuning: MemberTuning) {
        let level = EtcdLevel(release) ?? EtcdLevel(3, 5)
        self.hasOldEntries = level < .withStorageVersion || self.hasOldEntries && tuning.snapshotCount != 1
        self.storage = level < .withStorageVersion ? level : self.storage ?? level
    }
}

extension ModelCluster {
    /// Refuses to open data as a release of etcd does.
    func refuse(_ release: String, on node: Node) throws(ActionError) {
        let level = EtcdLevel(release) ?? EtcdLevel(3, 5)
        func refused(_ message: String) -> ActionError {
            ActionError(action: "Start", reason: .startFailed, message: message)
        }
        if let version = self.agreements.first(where: { $0.id == node.clusterID })?.version, level < version {
            throw refused("invalid downgrade; server version is lower than determined cluster version")
        }
        guard let storage = node.storage else { return }
        guard level >= storage else { throw refused("cluster cannot be downgraded") }
        guard level < .withoutOlderStore || !node.hasOldEntries else {
            throw refused("proto: cannot parse invalid wire-format data")
        }
        guard level <= storage.next else { throw refused("etcd \(level) does not follow on \(storage)") }
    }

    /// The leader raises the cluster's version to that of its oldest member, and lowers it where it was asked to.
    mutating func agreeOnVersion(_ index: Int, _ live: [Node]) {
        let agreement = self.agreements[index]
        let levels = live.filter { node in agreement.entries.contains { $0.id == node.memberID } }.map(\.level)
        let isComplete = levels.count == agreement.entries.count
        if let target = agreement.downgrade {
            self.agreements[index].version = target
            if isComplete, levels.allSatisfy({ $0 == target }) { self.agreements[index].downgrade = nil }
        } else if isComplete, let oldest = levels.min(), agreement.version.map({ $0 < oldest }) ?? true {
            self.agreements[index].version = oldest
        }
    }

    mutating func enableDowngrade(_ action: Action, to level: EtcdLevel, _ via: [String]) throws(ActionError) {
        let index = try self.served(action, via)
        guard self.agreements[index].version?.previous == level else {
            throw action.refused("etcdserver: invalid downgrade target version")
        }
        guard self.agreements[index].downgrade == nil else {
            throw action.refused("etcdserver: cluster has a downgrade job in progress")
        }
        self.commit(index) { $0.downgrade = level }
    }
}
