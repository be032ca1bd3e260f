package import Backups
package import EtcdWire
package import Platform
package import Resources
package import Runtimes

/// A model of a cluster: the machine's places and processes, the data of etcd's members, and the snapshots. It behaves like a
/// real one as far as the operator can observe, and has no clock. `plan` runs `decide` against it from what was
/// observed.
package struct ModelCluster: Sendable, Hashable {
    /// One member's place, process and data.
    package struct Node: Sendable, Hashable {
        package var place: MemberLocation
        package var pid: Int32?
        package var data: DataState = .empty
        /// Which cluster the data is of, and under which member id.
        package var clusterID: UInt64 = 0
        package var memberID: UInt64 = 0
        package var applied: UInt64 = 0
        /// Set if it exited by itself, and has not been stopped since.
        var ending: MemberEnding?
        /// It runs and answers nobody.
        package var isHung = false
        /// It runs, and accepts nobody's certificate, nor anybody its own.
        var isRefusing = false
        /// The id of another cluster, a member of which answers at this one's client port.
        package var stranger: UInt64?
        /// What the process was started with last.
        package var tuning: MemberTuning?
        package var lastEngine: EngineChoice?
        package var security: MemberSecurity?
        package var certificates: MemberCertificates.Mark?
        /// What kind of program runs it, or ran it last, and which release.
        package var engine = EngineType.etcd
        package var release = "3.5.1"
        /// The oldest release that reads its data; nil where any does, as with data that was restored.
        package var storage: EtcdLevel?
        /// Whether its log has entries that only members up to 3.5 write.
        var hasOldEntries = false
        /// Its storage stays as it is for now, whatever the cluster's version.
        var keepsStorage = false
        /// Whether there is another program in its place by now.
        var isProgramReplaced = false
        /// Whether somebody else made it, so that it has no place of this cluster.
        package var isForeign = false
        /// Its process as it is found there; nil where it runs on no machine of ours.
        package var found: FoundProcess?
        /// Whether it runs as it did before it was taken over.
        package var isTakenOver = false
        package var dbSize: Int64 = 20_480
        package var dbSizeInUse: Int64 = 16_384
        /// Bytes of old revisions, which a compaction drops, and when those that it dropped are gone.
        var historyBytes: Int64 = 0
        var historyEnd: Timestamp?
        /// Bytes that a compaction has freed, and that ``dbSizeInUse`` still includes. etcd counts them as free only after a
        /// later commit.
        var pendingBytes: Int64 = 0

        mutating func releasePendingPages() {
            self.dbSizeInUse -= self.pendingBytes
            self.pendingBytes = 0
        }
    }

    /// What one etcd cluster agreed on.
    package struct Agreement: Sendable, Hashable {
        package var id: UInt64
        /// Sorted by id.
        package var entries: [Member]
        package var removed: Set<UInt64> = []
        package var revision: Int64 = 1
        package var index: UInt64 = 1
        package var term: UInt64 = 2
        package var leader: UInt64 = 0
        package var compacted: Int64 = 0
        package var alarms: [AlarmMember] = []
        /// The cluster's version, and the one that it was asked to go back to.
        package var version: EtcdLevel?
        package var downgrade: EtcdLevel?
        package var users = Users.off
        /// Whether root has another password than the spec names, which the controller knows.
        package var hasOtherPassword = false
    }

    /// What etcd refuses to the controller for want of a user.
    package enum Users: Sendable, Hashable {
        case off
        /// Nothing: authentication is enabled, and the controller comes as root.
        case butRoot
        /// Up to 3.5.27: for changes of members, snapshots and defragmentation.
        case forChanges
        /// For everything.
        case forAll
    }

    package var name: String
    package var dataDirectory: String
    /// Sorted by name.
    package var nodes: [Node] = []
    package var agreements: [Agreement] = []
    package var snapshots: [SnapshotManifest] = []
    /// The bytes of archived WAL since the last snapshot; nil if no archive is observed.
    package var walBytes: Int64?
    /// The names of damaged snapshots, and why none can be verified now.
    package var damagedSnapshots: Set<String> = []
    var verificationBlocker: String?
    /// Whether the database that was built for a restore is gone when the restore needs it.
    var losesStagedData = false
    /// Whether a restore source outside the model is assumed to be readable, as a plan does.
    package var trustsSources = false
    package var authorities: [AuthorityStatus] = []
    /// The names from `spec.tls` that newly issued certificates get.
    package var extraNames: [String] = []
    /// Why the password of root that the spec names cannot be used.
    var passwordFailure: String?
    /// The machines that joined; empty where all members are on the controller's.
    package var hosts: [Host] = []
    /// Paths of what was moved aside.
    package var movedAside: [String] = []
    /// What is there of it, and which cluster each is of.
    package var removed: [RemovedData] = []
    var removedClusters: [String: UInt64] = [:]
    /// Unmanaged etcd processes that match no member.
    var unidentified: [FoundProcess] = []
    var madeAuthorities = 0
    var nextPort = 20_000
    var nextPid: Int32 = 1_000
    var nextID: UInt64 = 0x1000

    package init(name: String, dataDirectory: String = "/model") {
        self.name = name
        self.dataDirectory = dataDirectory
    }

    /// The member of that name, if it has a place.
    package subscript(memberNamed name: String) -> Node? { self[node: name] }

    subscript(node name: String) -> Node? {
        get { self.nodes.first { $0.place.name == name } }
        set {
            self.nodes.removeAll { $0.place.name == name }
            if let newValue { self.nodes.append(newValue) }
            self.nodes.sort { $0.place.name.naturallyPrecedes($1.place.name) }
        }
    }

    /// Changes one node in place; nothing when it is not there.
    package mutating func change(_ name: String, _ body: (inout Node) -> Void) {
        guard let index = self.nodes.firstIndex(where: { $0.place.name == name }) else { return }
        body(&self.nodes[index])
    }

    /// Cuts a machine off, or lets it be reached again. Members go on there, and reach nobody.
    package mutating func cut(_ host: String, isCut: Bool = true) {
        guard let index = self.hosts.firstIndex(where: { $0.name == host }) else { return }
        self.hosts[index].isReady = !isCut
        self.converge()
    }

    func isCut(_ node: Node) -> Bool {
        self.hosts.contains { $0.name == node.place.host && !$0.isReady }
    }

    // MARK: What etcd does by itself

    /// The nodes of an agreement that run, answer, were not removed from it, and that a quorum understands.
    func live(_ agreement: Agreement) -> [Node] {
        let running = self.nodes.filter { node in
            node.pid != nil && !node.isHung && !node.isRefusing && !self.isCut(node) && node.clusterID == agreement.id
                && agreement.entries.contains { $0.id == node.memberID }
        }
        if running.allSatisfy({ $0.security == nil && Self.isWhereListed($0, agreement) }) { return running }
        let quorum = agreement.entries.count { !$0.isLearner } / 2 + 1
        return running.filter { node in
            let understood = running.count { other in
                other.memberID == node.memberID
                    || Self.canCall(node, other) && Self.canCall(other, node)
                        && (Self.isWhereListed(node, agreement) || Self.isWhereListed(other, agreement))
            }
            return understood == running.count || understood >= quorum
        }
    }

    /// Whether one node can reach another: over TLS it takes certificates that the other believes.
    private static func canCall(_ caller: Node, _ called: Node) -> Bool {
        // Others' certificates are not modelled.
        if caller.isForeign || called.isForeign || caller.isTakenOver || called.isTakenOver { return true }
        guard let security = called.security, security.servesPeers else { return true }
        guard let own = caller.security else { return false }
        return own.trustsPeer(with: security.peerFiles) && security.trustsPeer(with: own.peerFiles)
    }

    /// Whether a node speaks as etcd's list says of it. Two members need one connection between them, whoever opens it.
    private static func isWhereListed(_ node: Node, _ agreement: Agreement) -> Bool {
        if node.isForeign { return true }
        let listed = agreement.entries.first { $0.id == node.memberID }?.peerURLs.first
        return listed.map { $0.hasPrefix("https://") == (node.security?.servesPeers == true) } ?? false
    }

    /// Whether a majority of an agreement's voters runs.
    package func isQuorate(_ agreement: Agreement) -> Bool {
        let voters = agreement.entries.filter { !$0.isLearner }
        let live = self.live(agreement)
        let running = voters.filter { voter in live.contains { $0.memberID == voter.id } }
        return !voters.isEmpty && running.count > voters.count / 2
    }

    /// Elects leaders where a majority runs and the leader does not, lets followers catch up, and ends the processes of
    /// removed members.
    package mutating func converge() {
        for index in self.agreements.indices {
            let agreement = self.agreements[index]
            guard self.isQuorate(agreement) else {
                self.agreements[index].leader = 0
                continue
            }
            let live = self.live(agreement)
            let voters = live.filter { node in agreement.entries.contains { $0.id == node.memberID && !$0.isLearner } }
            if !voters.contains(where: { $0.memberID == agreement.leader }) {
                self.agreements[index].leader = voters[0].memberID
                self.agreements[index].term += 1
                self.agreements[index].index += 1
            }
            self.agreeOnVersion(index, live)
            let (applied, version) = (self.agreements[index].index, self.agreements[index].version)
            for node in live {
                self.change(node.place.name) { node in
                    node.applied = applied
                    if node.level >= .withStorageVersion, !node.keepsStorage { node.storage = version ?? node.storage }
                }
            }
            for node in self.nodes
            where node.clusterID == agreement.id && agreement.removed.contains(node.memberID) && !self.isCut(node) {
                self.change(node.place.name) { $0.pid = nil }
            }
        }
    }

    /// Members go on with what takes them time.
    package mutating func pass(until now: Timestamp) {
        for index in self.nodes.indices {
            guard let end = self.nodes[index].historyEnd, end <= now else { continue }
            self.nodes[index].pendingBytes += self.nodes[index].historyBytes
            if self.nodes[index].engine == .native { self.nodes[index].releasePendingPages() }
            self.nodes[index].historyBytes = 0
            self.nodes[index].historyEnd = nil
        }
    }

    /// Fills the databases of all members that run with old revisions; each then raises the alarm.
    package mutating func fill() {
        guard let index = self.agreements.lastIndex(where: { self.isQuorate($0) }) else { return }
        for node in self.live(self.agreements[index]) {
            self.change(node.place.name) { node in
                node.releasePendingPages()
                node.historyBytes = (3 << 30) - (node.dbSizeInUse - node.historyBytes)
                node.dbSize = 3 << 30
                node.dbSizeInUse = 3 << 30
            }
            self.agreements[index].alarms.append(AlarmMember(memberID: node.memberID, alarm: .noSpace))
        }
    }

    /// A client's write: it is acknowledged only by a quorate cluster that has space.
    /// - Returns: Whether it was.
    @discardableResult
    package mutating func put() -> Bool {
        guard let index = self.agreements.lastIndex(where: { self.isQuorate($0) }) else { return false }
        // A write needs room in every member's database. Only etcd counts free pages.
        let full = self.live(self.agreements[index]).filter {
            ($0.engine == .native ? $0.dbSizeInUse : $0.dbSize) >= $0.tuning?.quota ?? .max
        }
        for node in full where !self.agreements[index].alarms.contains(where: { $0.memberID == node.memberID }) {
            self.agreements[index].alarms.append(AlarmMember(memberID: node.memberID, alarm: .noSpace))
        }
        guard self.agreements[index].alarms.isEmpty else { return false }
        for node in self.nodes where node.pendingBytes > 0 { self.change(node.place.name) { $0.releasePendingPages() } }
        self.agreements[index].revision += 1
        self.agreements[index].index += 1
        return true
    }

    // MARK: Observing

    /// - Parameter cluster: Whose members are asked for.
    package func observe(_ cluster: EtcdCluster) -> ObservedCluster {
        var observed = ObservedCluster()
        observed.hosts = self.hosts
        let own = self.nodes.filter { !$0.isForeign }
        if cluster.spec.bootstrap?.adopt?.inPlace == true {
            observed.found = self.nodes.filter { $0.isForeign && $0.pid != nil }.compactMap(\.found) + self.unidentified
        }
        observed.processes = own.map { node in
            var process = MemberProcess(
                place: node.place, pid: node.pid, startedAt: nil, data: node.data, tuning: node.pid == nil ? nil : node.tuning,
                engine: node.pid == nil ? nil : node.engine, security: node.security, certificates: node.certificates)
            process.isUnreachable = self.isCut(node)
            process.isTakenOver = node.pid == nil ? nil : node.isTakenOver
            process.ending = node.pid == nil ? node.ending : nil
            process.combinesPeerCAs = true
            process.lastTuning = node.tuning
            process.lastEngine = node.lastEngine
            if node.pid != nil {
                process.installed = InstalledProgram(version: node.release, isRunning: !node.isProgramReplaced)
            }
            return process
        }
        for node in own where node.pid != nil {
            var probe = self.probe(node)
            if let newest = self.authorities.last, case .issued(let trust) = node.security?.clientFiles,
                trust.hasSuffix(newest.id.prefix(8))
            {
                probe.provenAuthority = newest.id
            }
            observed.probes.append(probe)
        }
        let expected = cluster.expectedClusterID(observed.probes)
        let current = self.agreements.filter { agreement in
            self.isQuorate(agreement) && agreement.leader != 0 && (expected == nil || agreement.id == expected)
                && !self.isLedByForeigner(agreement)
        }
        if let agreement = current.max(by: { $0.term < $1.term }) {
            observed.isAuthEnabled = agreement.users != .off
            if agreement.users == .forChanges { observed.userRefusal = Self.userRefusal }
            if cluster.spec.auth != nil { observed.root = agreement.root }
            observed.root?.failure = self.passwordFailure
            if agreement.users != .forAll {
                observed.membership = ObservedMembership(clusterID: agreement.id, members: agreement.entries)
                observed.alarms = agreement.alarms
            }
        }
        observed.adopted = self.adopted(by: cluster)
        observed.authorities = self.authorities
        observed.removed = RemovedListing()
        observed.removed?.data = self.reachableRemoved
        observed.removed?.silent = self.hosts.filter { !$0.isReady }.map(\.name).sorted()
        observed.snapshots = SnapshotListing(snapshots: self.snapshots, damaged: [:])
        observed.archive = self.archive(of: cluster)
        return observed
    }

    private func archive(of cluster: EtcdCluster) -> ArchiveObservation? {
        guard let bytes = self.walBytes, let timeline = cluster.status.currentTimeline, let agreement = self.agreements.last
        else { return nil }
        var archive = ArchiveObservation(
            base: LogPosition(index: 0, term: 0), position: LogPosition(index: agreement.index, term: agreement.term),
            clusterID: timeline, openedAt: cluster.metadata.creationTimestamp ?? Timestamp(seconds: 0))
        archive.bytesSinceSnapshot = bytes
        return archive
    }

    package static let userRefusal = "etcdserver: user name is empty"

    private func probe(_ node: Node) -> MemberProbe {
        var probe = MemberProbe(name: node.place.name, status: nil, failure: "deadline exceeded")
        if let stranger = node.stranger {
            probe.status = StatusResponse()
            probe.failure = nil
            probe.status?.header = ResponseHeader(clusterID: stranger, memberID: 1, revision: 1, raftTerm: 99)
            probe.status?.leader = 1
        } else if node.isHung || node.isRefusing || self.isCut(node) {
            probe.isRefusal = node.isRefusing
        } else if let agreement = self.agreements.first(where: { $0.id == node.clusterID }), agreement.users == .forAll {
            probe.failure = Self.userRefusal
            probe.isRefusal = true
            probe.needsUser = true
            probe.reachesQuorum = self.isQuorate(agreement) && self.live(agreement).contains(node)
        } else {
            probe.status = self.status(of: node)
            probe.failure = nil
        }
        return probe
    }

    func status(of node: Node) -> StatusResponse {
        guard let agreement = self.agreements.first(where: { $0.id == node.clusterID }) else { return StatusResponse() }
        let isQuorate = self.isQuorate(agreement)
        var status = StatusResponse()
        status.header = ResponseHeader(
            clusterID: agreement.id, memberID: node.memberID, revision: agreement.revision, raftTerm: agreement.term)
        status.version = node.release
        status.leader = isQuorate ? agreement.leader : 0
        status.raftIndex = agreement.index
        status.raftAppliedIndex = node.applied
        status.raftTerm = agreement.term
        status.dbSize = node.dbSize
        status.dbSizeInUse = node.dbSizeInUse
        status.isLearner = agreement.entries.first { $0.id == node.memberID }?.isLearner ?? false
        if node.level >= .withStorageVersion {
            status.storageVersion = node.storage.map { "\($0).0" } ?? ""
            status.downgradeInfo = DowngradeInfo(
                enabled: agreement.downgrade != nil, targetVersion: agreement.downgrade.map { "\($0).0" } ?? "")
        }
        status.errors = agreement.alarms.map { "memberID:\($0.memberID) alarm:NOSPACE " }
        return status
    }
}
