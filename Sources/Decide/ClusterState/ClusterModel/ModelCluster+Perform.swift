internal import Backups
internal import EtcdWire
package import Platform
internal import Resources
internal import Runtimes

extension ModelCluster {
    /// Carries out an action as the machine and etcd would, and refuses what they refuse.
    package mutating func perform(_ action: Action, now: Timestamp) throws(ActionError) -> Outcome {
        defer { self.converge() }
        self.pass(until: now)
        try self.refuseUnreachable(action)
        try self.refuseStranger(action)
        switch action {
        case .provision(let members, let hosts, let security):
            for member in members { self.provision(member, hosts[member], security) }
        case .takeOver(let processes):
            for (member, process) in processes.sorted(by: { $0.key < $1.key }) { try self.takeOver(process, as: member) }
        case .makeAuthority, .changeAuthority, .removeAuthority, .issueCertificates:
            self.changeCertificates(action, now)
        case .start(let members):
            for member in members { try self.start(member) }
        case .stop(let members, _):
            for member in members { self.change(member) { ($0.pid, $0.isHung, $0.ending) = (nil, false, nil) } }
        case .restart(let member, _, _):
            self.change(member.name) { ($0.pid, $0.isHung) = (nil, false) }
            self.converge()
            try self.start(member)
        case .retire(let member, let label):
            return .movedAside(path: try self.retire(member, label, now))
        case .addLearner, .promote, .removeMember, .updatePeerURL, .moveLeader, .compact, .defragment, .disarmNoSpace,
            .enableAuthentication, .changeRootPassword, .enableDowngrade, .cancelDowngrade:
            try self.call(action, now)
        case .takeSnapshot(let name, let labels, _):
            return .snapshot(try self.snapshot(name, labels))
        case .removeSnapshots(let manifests):
            for manifest in manifests { try self.remove(manifest, action) }
        case .clearRemoved(let data):
            self.removed.removeAll { data.contains($0) }
        case .discardStagedData:
            break
        case .proveSnapshot(let manifest, let level, _):
            return .verified(self.verify(manifest, level, now))
        case .resolveTarget(let question):
            return .resolved(self.resolve(question))
        case .restore(let restoration):
            try self.restore(restoration)
        case .deleteData:
            self.nodes.removeAll { !$0.isForeign }
        case .forget:
            break
        }
        return .done
    }

    private mutating func remove(_ manifest: SnapshotManifest, _ action: Action) throws(ActionError) {
        guard let index = self.snapshots.firstIndex(where: { $0.name == manifest.name }) else {
            throw ActionError(
                action: action.description, reason: .snapshotNotFound, message: "\(manifest.name): no such snapshot")
        }
        guard self.snapshots.count > 1 else {
            throw ActionError(
                action: action.description, reason: .refused, message: "\(manifest.name): is the last good snapshot")
        }
        self.snapshots.remove(at: index)
    }

    /// What is to be done on a machine fails while it does not answer.
    private func refuseUnreachable(_ action: Action) throws(ActionError) {
        let members: [String]
        switch action {
        case .start(let starts): members = starts.map(\.name)
        case .stop(let names, _): members = names
        case .restart(let member, _, _): members = [member.name]
        case .retire(let member, _): members = [member]
        case .restore(let restoration): members = [restoration.member]
        case .issueCertificates(let names, _): members = names
        default: return
        }
        guard let node = self.nodes.first(where: { members.contains($0.place.name) && self.isCut($0) }) else { return }
        throw ActionError(action: action.name, reason: .unreachable, message: "\(node.place.host ?? "") does not respond")
    }

    /// With its users on, etcd refuses what it lets only some of them do.
    private func refuseStranger(_ action: Action) throws(ActionError) {
        let isChange: Bool
        switch action {
        case .addLearner, .promote, .removeMember, .updatePeerURL, .defragment, .takeSnapshot: isChange = true
        case .moveLeader, .compact, .disarmNoSpace, .enableDowngrade, .cancelDowngrade: isChange = false
        default: return
        }
        guard let users = self.agreements.last(where: { self.isQuorate($0) })?.users else { return }
        guard [.off, .butRoot].contains(users) || users == .forChanges && !isChange else {
            throw action.refused(Self.userRefusal)
        }
    }

    /// The actions that are calls to etcd.
    private mutating func call(_ action: Action, _ now: Timestamp) throws(ActionError) {
        switch action {
        case .addLearner(_, let peerURL, let via):
            try self.addLearner(action, peerURL, via)
        case .promote(_, let id, let via):
            try self.promote(action, id, via)
        case .removeMember(_, let id, let via):
            try self.remove(action, id, via)
        case .updatePeerURL(_, let id, let peerURL, let via):
            self.commit(try self.served(action, via)) { agreement in
                guard let index = agreement.entries.firstIndex(where: { $0.id == id }) else { return }
                agreement.entries[index].peerURLs = [peerURL]
            }
        case .moveLeader(_, let id, let leader):
            try self.moveLeader(action, to: id, from: leader)
        case .compact(let revision, let via):
            let agreement = try self.served(action, via)
            guard revision <= self.agreements[agreement].revision else {
                throw action.refused("etcdserver: mvcc: required revision is a future revision")
            }
            self.commit(agreement) { $0.compacted = max($0.compacted, revision) }
            // The answer does not wait for the rows to go.
            for node in self.live(self.agreements[agreement]) where node.historyBytes > 0 {
                self.change(node.place.name) { $0.historyEnd = $0.historyEnd ?? now + .seconds(1) }
            }
        case .defragment(let member, let endpoint):
            guard let node = self[node: member], node.pid != nil, !node.isHung, node.place.clientURL == endpoint else {
                throw action.unreachable
            }
            self.change(member) { node in
                node.releasePendingPages()
                node.dbSize = node.dbSizeInUse
            }
        case .disarmNoSpace(let members, let via):
            // An alarm that is not there is no error.
            self.commit(try self.served(action, via)) { agreement in
                agreement.alarms.removeAll { members.contains($0.memberID) && $0.alarm == .noSpace }
            }
        case .enableDowngrade(let level, let via):
            try self.enableDowngrade(action, to: level, via)
        case .cancelDowngrade(let via):
            self.commit(try self.served(action, via)) { $0.downgrade = nil }
        case .enableAuthentication(let via):
            let agreement = try self.served(action, via)
            guard !self.nodes.contains(where: { $0.engine == .native && $0.isProgramReplaced }) else {
                throw action.refused("etcdserver: not capable")
            }
            self.commit(agreement) { ($0.users, $0.hasOtherPassword) = (.butRoot, false) }
        case .changeRootPassword(let via):
            self.commit(try self.served(action, via)) { $0.hasOtherPassword = false }
        default:
            preconditionFailure("\(action.name) is no call to etcd")
        }
    }

    private mutating func provision(_ member: String, _ host: String?, _ security: MemberSecurity?) {
        guard self[node: member] == nil else { return }
        var place = MemberLocation(
            name: member, clientURL: "http://127.0.0.1:\(self.nextPort)", peerURL: "http://127.0.0.1:\(self.nextPort + 1)",
            dataDirectory: "\(self.dataDirectory)/\(member)/data")
        self.nextPort += 2
        place.host = host
        var node = Node(place: place)
        node.use(security)
        self[node: member] = node
    }

    /// A process that nobody took care of is a member's from now on. Its data and its URLs stay what they are.
    private mutating func takeOver(_ process: FoundProcess, as member: String) throws(ActionError) {
        guard self[node: member] == nil else { return }
        guard let index = self.nodes.firstIndex(where: { $0.isForeign && $0.pid != nil && $0.found == process }) else {
            throw ActionError(action: "TakeOver", reason: .refused, message: "\(process.name) is no longer running")
        }
        self.nodes[index].place.name = member
        self.nodes[index].isForeign = false
        self.nodes[index].found = nil
        self.nodes[index].security = process.security
        self.nodes[index].isTakenOver = true
        self.nodes.sort { $0.place.name.naturallyPrecedes($1.place.name) }
    }

    private mutating func start(_ start: MemberStart) throws(ActionError) {
        guard var node = self[node: start.name] else {
            throw ActionError(action: "Start", reason: .other, message: "\(start.name) has not been provisioned")
        }
        guard node.pid == nil else { return }
        let release = Self.release(of: start.engine)
        if case .issued(let trust) = start.options.security?.peerFiles, node.certificates?.trust != trust {
            throw ActionError(action: "Start", reason: .startFailed, message: "ca-\(trust).pem: no such file or directory")
        }
        node.use(start.options.security)
        node.isRefusing = false
        switch (node.data, start.options.clusterState) {
        case (.present, _):
            let isRemoved = self.agreements.contains { $0.id == node.clusterID && $0.removed.contains(node.memberID) }
            guard !isRemoved else {
                throw ActionError(action: "Start", reason: .startFailed, message: "the member has been permanently removed")
            }
            try self.refuse(release, on: node)
        case (_, .new):
            self.joinNew(&node, start.options.initialCluster, token: start.options.token)
        case (_, .existing):
            try self.joinExisting(&node)
            try self.refuse(release, on: node)
        }
        node.use(release, start.options.tuning)
        node.engine = start.engine.type
        node.release = release
        node.lastEngine = start.engine
        node.pid = self.nextPid
        node.isProgramReplaced = false
        node.isTakenOver = false
        node.tuning = start.options.tuning
        self.nextPid += 1
        self[node: start.name] = node
    }

    /// The release of an engine that the model has.
    private static func release(of engine: EngineChoice) -> String {
        if engine.type == .native { return ["3.6": "3.6.14", "3.7": "3.7.1"]["\(engine.level)"] ?? "3.5.33" }
        return engine.version.split(separator: ".").count > 2 ? engine.version : "\(engine.version).1"
    }

    /// A member of a cluster in the making: its id and the cluster's follow from the peer URLs and the token, as etcd's do.
    mutating func joinNew(_ node: inout Node, _ initialCluster: [InitialMember], token: String) {
        let seed = token + initialCluster.map(\.peerURL).sorted().joined()
        let clusterID = FNV1a.checksum((seed).utf8)
        if !self.agreements.contains(where: { $0.id == clusterID }) {
            let entries = initialCluster.map { member in
                Member(
                    id: FNV1a.checksum(((member.peerURL + token)).utf8), name: member.name, peerURLs: [member.peerURL])
            }
            self.agreements.append(Agreement(id: clusterID, entries: entries.sorted { $0.id < $1.id }))
        }
        node.clusterID = clusterID
        node.memberID = FNV1a.checksum(((node.place.peerURL + token)).utf8)
        node.data = .present
    }

    private mutating func joinExisting(_ node: inout Node) throws(ActionError) {
        guard let index = self.agreements.lastIndex(where: { self.isQuorate($0) }),
            let entry = self.agreements[index].entries.firstIndex(where: {
                $0.peerURLs.first?.address == node.place.peerURL.address
            })
        else {
            throw ActionError(
                action: "Start", reason: .startFailed, message: "cannot fetch cluster info from peer urls: member not listed")
        }
        self.agreements[index].entries[entry].name = node.place.name
        node.clusterID = self.agreements[index].id
        node.memberID = self.agreements[index].entries[entry].id
        node.data = .present
    }

    private mutating func retire(_ member: String, _ label: String, _ now: Timestamp) throws(ActionError) -> String? {
        guard let node = self[node: member] else { return nil }
        guard node.pid == nil else {
            throw ActionError(action: "Retire", reason: .refused, message: "\(member) still runs")
        }
        let host = node.place.host.map { "\($0):" } ?? ""
        let path = "\(host)\(self.dataDirectory)/removed/\(member)-\(label)-\(self.movedAside.count)"
        self.movedAside.append(path)
        self.removed.append(RemovedData(path: path, member: member, label: label, movedAt: now, bytes: 64 << 20))
        self.removedClusters[path] = node.clusterID
        self[node: member] = nil
        return path
    }

    // MARK: Membership

    /// The cluster that answers at one of these client URLs, if it can change anything.
    func served(_ action: Action, _ via: [String]) throws(ActionError) -> Int {
        let index = self.agreements.lastIndex { agreement in
            self.isQuorate(agreement) && self.live(agreement).contains { via.contains($0.place.clientURL) }
        }
        guard let index else { throw action.unreachable }
        return index
    }

    mutating func commit(_ agreement: Int, _ body: (inout Agreement) -> Void) {
        body(&self.agreements[agreement])
        self.agreements[agreement].index += 1
    }

    private mutating func addLearner(_ action: Action, _ peerURL: String, _ via: [String]) throws(ActionError) {
        let agreement = try self.served(action, via)
        let entries = self.agreements[agreement].entries
        if entries.contains(where: { $0.peerURLs == [peerURL] }) {
            throw action.refused("etcdserver: Peer URLs already exists")
        }
        if entries.contains(where: \.isLearner) { throw action.refused("etcdserver: too many learner members in cluster") }
        let id = self.nextID
        self.nextID += 1
        self.commit(agreement) { agreement in
            agreement.entries.append(Member(id: id, peerURLs: [peerURL], isLearner: true))
            agreement.entries.sort { $0.id < $1.id }
        }
    }

    private mutating func promote(_ action: Action, _ id: UInt64, _ via: [String]) throws(ActionError) {
        let agreement = try self.served(action, via)
        guard let entry = self.agreements[agreement].entries.firstIndex(where: { $0.id == id }) else {
            throw action.refused("etcdserver: member not found")
        }
        guard self.agreements[agreement].entries[entry].isLearner else {
            throw action.refused("etcdserver: can only promote a learner member")
        }
        guard self.live(self.agreements[agreement]).contains(where: { $0.memberID == id }) else {
            throw action.refused("etcdserver: can only promote a learner member which is in sync with leader")
        }
        self.commit(agreement) { $0.entries[entry].isLearner = false }
    }

    /// Refuses, as etcd's strict check does, what would leave the started members without quorum.
    private mutating func remove(_ action: Action, _ id: UInt64, _ via: [String]) throws(ActionError) {
        let index = try self.served(action, via)
        let agreement = self.agreements[index]
        guard agreement.entries.contains(where: { $0.id == id }) else { throw action.refused("etcdserver: member not found") }
        let rest = agreement.entries.filter { $0.id != id && !$0.isLearner }
        let live = self.live(agreement)
        let running = rest.filter { voter in live.contains { $0.memberID == voter.id } }
        guard !rest.isEmpty, running.count > rest.count / 2 else {
            throw action.refused("etcdserver: re-configuration failed due to not enough started members")
        }
        self.commit(index) { agreement in
            agreement.entries.removeAll { $0.id == id }
            agreement.removed.insert(id)
        }
    }

    private mutating func moveLeader(_ action: Action, to id: UInt64, from endpoint: String) throws(ActionError) {
        let index = try self.served(action, [endpoint])
        let agreement = self.agreements[index]
        let live = self.live(agreement)
        guard live.contains(where: { $0.place.clientURL == endpoint && $0.memberID == agreement.leader }) else {
            throw action.refused("etcdserver: not leader")
        }
        guard agreement.entries.contains(where: { $0.id == id && !$0.isLearner }) else {
            throw action.refused("etcdserver: bad leader transferee")
        }
        guard live.contains(where: { $0.memberID == id }) else {
            throw action.refused("etcdserver: request timed out, leader transfer took too long")
        }
        self.commit(index) { $0.leader = id }
    }

    // MARK: Snapshots

    private mutating func snapshot(_ name: String, _ labels: SnapshotLabels) throws(ActionError) -> SnapshotManifest {
        if let done = self.snapshots.first(where: { $0.name == name }) { return done }
        guard let node = self[node: labels.member], node.pid != nil, !node.isHung,
            let agreement = self.agreements.first(where: { $0.id == node.clusterID })
        else {
            throw ActionError(action: "TakeSnapshot", reason: .unreachable, message: "\(labels.member) does not respond")
        }
        var labels = labels
        if labels.externalClusterID == nil { labels.clusterID = String(agreement.id, radix: 16) }
        self.walBytes? = 0
        let manifest = SnapshotManifest(
            name: name, uri: "file:///model/backups/\(name).snapshot", labels: labels, sizeBytes: node.dbSize,
            sha256: String(FNV1a.checksum(("\(name)\(agreement.revision)").utf8), radix: 16),
            contents: SnapshotContents(
                revision: agreement.revision, compactRevision: agreement.compacted, raftIndex: agreement.index,
                raftTerm: agreement.term, keys: agreement.revision, rows: agreement.revision,
                members: agreement.entries.map { String($0.id, radix: 16) }, isAuthEnabled: agreement.users != .off),
            previous: self.snapshots.last?.sha256 ?? "", number: (self.snapshots.last?.number ?? 0) + 1)
        self.snapshots.append(manifest)
        return manifest
    }

}

extension Action {
    func refused(_ message: String) -> ActionError {
        ActionError(action: self.name, reason: .refused, message: message)
    }

    fileprivate var unreachable: ActionError {
        ActionError(action: self.name, reason: .unreachable, message: "etcdserver: request timed out")
    }
}

extension ModelCluster.Node {
    /// The node's URLs follow from how it speaks.
    fileprivate mutating func use(_ security: MemberSecurity?) {
        self.security = security
        let clients = security.map { $0.clients == .clearText ? "http" : "https" } ?? "http"
        self.place.clientURL = "\(clients)://\(self.place.clientURL.address)"
        self.place.peerURL = "\(security?.servesPeers == true ? "https" : "http")://\(self.place.peerURL.address)"
    }
}

extension ModelCluster {
    fileprivate mutating func changeCertificates(_ action: Action, _ now: Timestamp) {
        switch action {
        case .makeAuthority(let ends, let signs):
            self.madeAuthorities += 1
            let id = String(UInt64(0xa000_0000) + UInt64(self.madeAuthorities), radix: 16)
            if signs { self.authorities.removeAll { $0.ends <= now } }
            self.authorities.append(AuthorityStatus(id: id, ends: ends, signsSince: signs ? now : nil))
        case .changeAuthority(let id):
            guard let index = self.authorities.firstIndex(where: { $0.id == id }) else { return }
            self.authorities[index].signsSince = now
        case .removeAuthority(let id): self.authorities.removeAll { $0.id == id }
        case .issueCertificates(let members, let ends):
            guard let signer = self.authorities.last(where: { $0.signsSince != nil }) else { return }
            let trust = self.authorities.map { String($0.id.prefix(8)) }.joined(separator: "-")
            let extraNames = self.extraNames
            for member in members {
                self.change(member) {
                    $0.certificates = .init(authority: signer.id, trust: trust, ends: min(ends, signer.ends))
                    $0.certificates?.extraNames = extraNames
                }
            }
        default: preconditionFailure("\(action.name) does not concern certificates")
        }
    }
}
