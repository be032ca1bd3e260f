internal import Backups
internal import EtcdWire
internal import Platform
package import Resources
internal import Runtimes

extension ModelCluster {
    /// A model that starts from an observation, to find out what would follow.
    /// - Parameter status: What was known before, for what nobody answers now.
    package init(name: String, observed: ObservedCluster, status: EtcdClusterStatus) {
        self.init(name: name)
        // Planned places must not look like existing ones.
        self.nextPort = 50_000
        self.nextPid = 1 << 24
        self.nextID = 1 << 63
        let membership = observed.membership ?? observed.adopted?.membership
        var agreement = membership.map { Agreement(id: $0.clusterID, entries: $0.members) }
        for member in observed.adopted?.members ?? [] {
            if let status = member.status { agreement?.learn(from: status) }
            guard let id = agreement?.id else { continue }
            var node = Node(member, of: id)
            node.found = observed.found.first { process in
                process.peerURLs.contains { url in member.entry.peerURLs.contains { $0.address == url.address } }
            }
            self.nodes.append(node)
        }
        let identified = self.nodes.compactMap(\.found)
        self.unidentified = observed.found.filter { !identified.contains($0) }
        for process in observed.processes {
            var node = Node(place: process.place)
            node.pid = process.pid
            node.data = process.data
            node.tuning = process.tuning ?? process.lastTuning
            node.lastEngine = process.lastEngine
            node.engine = process.engine ?? node.engine
            node.security = process.security
            node.isTakenOver = process.isTakenOver == true
            node.certificates = process.certificates
            let probe = observed.probes.first { $0.name == process.place.name }
            var response = probe?.status
            let known = status.members.first { $0.name == process.place.name }
            if let answer = response, answer.isStranger(at: known, of: status.clusterID, observed.membership) {
                node.stranger = answer.header.clusterID
                response = nil
            }
            node.isProgramReplaced = process.installed?.isOther(than: response?.version) ?? false
            node.isRefusing = probe.map { $0.isRefusal && !$0.needsUser } ?? false
            node.isHung =
                process.pid != nil && response == nil && probe?.isRefusal != true && node.stranger == nil
            node.memberID =
                agreement?.entries.first { $0.peerURLs.contains { $0.address == process.place.peerURL.address } }?.id
                ?? response?.header.memberID ?? 0
            node.clusterID = response?.header.clusterID ?? agreement?.id ?? 0
            if let response {
                (node.dbSize, node.dbSizeInUse, node.applied) = (
                    response.dbSize, response.dbSizeInUse, response.raftAppliedIndex
                )
                agreement?.learn(from: response)
            }
            node.learnRelease(response?.version ?? known?.version ?? "", response?.storageVersion ?? "")
            self[node: process.place.name] = node
        }
        // A member that has data and does not answer belongs to the last known cluster, as one of its voters.
        if agreement == nil {
            let clusterID = status.clusterID.flatMap { UInt64($0, radix: 16) } ?? 1
            var entries: [Member] = []
            for (offset, node) in self.nodes.filter({ $0.data == .present }).enumerated() {
                let known = status.members.first { $0.name == node.place.name }.flatMap { UInt64($0.id, radix: 16) }
                let id = known ?? UInt64(offset + 1)
                self.change(node.place.name) { ($0.clusterID, $0.memberID) = (clusterID, id) }
                entries.append(Member(id: id, name: node.place.name, peerURLs: [node.place.peerURL]))
            }
            if !entries.isEmpty {
                agreement = Agreement(id: clusterID, entries: entries.sorted { $0.id < $1.id })
                agreement?.revision = max(status.revision, 1)
            }
        }
        agreement?.alarms = observed.alarms ?? observed.adopted?.alarms ?? []
        if observed.probes.contains(where: \.needsUser) {
            agreement?.users = .forAll
        } else if observed.userRefusal != nil {
            agreement?.users = .forChanges
        } else if observed.isAuthEnabled == true {
            agreement?.users = .butRoot
        }
        agreement?.hasOtherPassword = observed.root?.login == .otherwise
        if let agreement { self.agreements = [agreement] }
        self.authorities = observed.authorities ?? []
        self.passwordFailure = observed.root?.failure
        self.snapshots = observed.snapshots?.snapshots ?? []
        self.removed = observed.removed?.data ?? []
        for data in self.removed { self.removedClusters[data.path] = agreement?.id }
        self.converge()
    }
}

extension ModelCluster.Node {
    /// - Parameter version: The release that runs, or ran last; empty where that is not known.
    fileprivate mutating func learnRelease(_ version: String, _ storage: String) {
        guard let level = EtcdLevel(version) else { return }
        self.release = version
        if self.data == .present { self.storage = EtcdLevel(storage) ?? level }
    }
}

extension ModelCluster.Agreement {
    /// How the controller comes in.
    var root: RootObservation {
        var root = RootObservation()
        switch self.users {
        case .off: root.login = .asSpecified
        case .butRoot: root.login = self.hasOtherPassword ? .otherwise : .asSpecified
        case .forChanges, .forAll: root.login = .refused
        }
        return root
    }

    fileprivate mutating func learn(from response: StatusResponse) {
        self.revision = max(self.revision, response.header.revision)
        self.index = max(self.index, response.raftIndex)
        if response.leader != 0 { self.leader = response.leader }
        self.version = [self.version, EtcdLevel(response.storageVersion)].compactMap(\.self).max()
        if let info = response.downgradeInfo, info.enabled { self.downgrade = EtcdLevel(info.targetVersion) }
    }
}
