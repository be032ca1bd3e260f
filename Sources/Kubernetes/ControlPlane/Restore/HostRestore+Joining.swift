internal import Backups
internal import Platform

// Decides whether a host begins a restore or joins one, and whether it may.
extension HostRestore {
    /// What is known before any data is built.
    struct Situation {
        var host: KubeadmHost
        /// Of the member's data; nil if that is lost.
        var clusterID: String?
        var live: LiveCluster
        var lineage: Lineage
        /// The restore that has produced the member's data, unless a later one is to replace it.
        var restore: RecordedRestore?
    }

    /// This host's part in a restore.
    enum Role {
        case begin
        case join(HostRestoreOptions.Selection, clusterID: String)
        case alreadyRestored(clusterID: String)
    }

    func role(in situation: Situation) throws(CommandError) -> Role {
        if let id = self.options.clusterID { return try self.role(joining: id, in: situation) }
        if let begun = try self.begunRestore(in: situation.lineage.record) {
            let id = begun.clusterID
            if situation.clusterID == id { return try self.role(joining: id, in: situation) }
            guard try self.keptData(of: id, on: situation.host) == nil else { throw Self.usedToken(of: begun) }
            // A failed attempt that no host can join is begun again.
            if situation.lineage.record.restores.contains(begun), HostRestoreOptions.Selection(begun) != nil {
                return try self.role(joining: id, in: situation)
            }
        }
        if let restore = situation.restore {
            // The other hosts may have completed the restore since this one was interrupted.
            let isResumed =
                try situation.host.isInterrupted() && restore.state != .abandoned && self.options.agree(with: restore)
                && !self.retriesNewRestore(after: restore)
            let isRepeated = self.repeats(restore, situation.live) {
                self.peers(
                    in: InitialCluster(restore.members), serve: ClusterFingerprint(clusterID: restore.clusterID), situation)
            }
            if isResumed || isRepeated { return .alreadyRestored(clusterID: restore.clusterID) }
        }
        try self.requireNoEarlierApproval(situation)
        guard let last = situation.lineage.record.restores.last, last.state != .abandoned,
            !last.members.isEmpty, situation.clusterID != last.clusterID
        else { return .begin }
        let (names, own) = (InitialCluster(last.members).names, self.options.selection)
        let (agrees, isRecent) = (self.options.agree(with: last), self.isRecent(last))
        if self.options.beginsNewRestore {
            // The same command on every host still makes one cluster.
            guard agrees, isRecent, last.parameters["newRestore"] != nil, last.target == self.options.targetText,
                last.host != self.io.hostName
            else { return .begin }
        }
        guard names != [situation.host.name], try self.keptData(of: last.clusterID, on: situation.host) == nil else {
            return .begin
        }
        guard names.contains(situation.host.name), let selection = HostRestoreOptions.Selection(last) else {
            try self.requireNoRival(last)
            return .begin
        }
        if last.state != .pending, try !self.awaitsThisHost(last, situation) { return .begin }
        // The cluster has kept taking writes since this host's failed attempt.
        if agrees, own.target == .latest, own.snapshot == nil, own.token == nil, last.isToLatest, last.state == .pending,
            last.host == self.io.hostName, self.noPeerHasJoined(last, situation)
        {
            return .begin
        }
        let isExact = own.target != .latest && self.options.ago == nil
        guard agrees, isRecent || isExact && last.state == .pending else {
            throw CommandError(
                .unsafe,
                """
                \(last.summary), which this host has not joined. Nothing was changed. To join it, run:
                  \(self.command(["--cluster-id", last.clusterID]))
                To begin another restore instead, add --new-restore.
                """)
        }
        self.io.print(field: "Joining", [last.summary])
        return .join(selection, clusterID: last.clusterID)
    }

    private func role(joining id: String, in situation: Situation) throws(CommandError) -> Role {
        let restores = situation.lineage.record.restores
        let recorded = restores.last { $0.clusterID == id }
        // A later restore may have been undone.
        let isCurrent = situation.lineage.record.current?.clusterID == id && situation.lineage.record.pendingRestore == nil
        if let recorded, let last = restores.last, !isCurrent, last.clusterID != id || recorded.state == .abandoned {
            if situation.clusterID == id, last.state == .abandoned { return .alreadyRestored(clusterID: id) }
            let isJoinable = last.state != .abandoned && HostRestoreOptions.Selection(last) != nil
            let next = "\(last.summary). To join that one, run:\n  \(self.command(["--cluster-id", last.clusterID]))"
            throw CommandError(
                .unsafe,
                "the restore to cluster \(id) was undone or superseded. \(isJoinable ? next : "Begin a new one, with only a target")"
            )
        }
        if situation.clusterID == id { return .alreadyRestored(clusterID: id) }
        if self.options.pinsEveryValue { return .join(self.options.selection, clusterID: id) }
        guard let recorded, let selection = HostRestoreOptions.Selection(recorded) else {
            throw CommandError(
                .failed,
                "\(situation.lineage.store.path) does not record how to join cluster \(id). Run the longer command that the first host printed"
            )
        }
        guard self.options.beginsNewRestore || self.options.agree(with: recorded) else {
            throw CommandError(.usage, "\(recorded.summary). To join it, give --cluster-id without another target or members")
        }
        self.io.print(field: "Joining", [recorded.summary])
        return .join(selection, clusterID: id)
    }

    /// Refuses to join a serving cluster that has removed this member, or has seen it run. A member that has voted must never
    /// start again from the restored data.
    func requireVacancy(in clusterID: String, of members: InitialCluster, _ situation: Situation) throws(CommandError) {
        let name = situation.host.name
        guard situation.lineage.record.current?.clusterID == clusterID else { return }
        let peers = members.names.lazy.filter { $0 != name }.map { self.io.observe(members.clientURLs(of: $0)) }
        guard let peer = peers.first(where: { $0.hasQuorum && $0.fingerprint?.clusterID == clusterID }) else { return }
        guard !situation.host.peerURLs.contains(where: peer.unstartedPeerURLs.contains) else { return }
        let isMember = InitialCluster(peer.voters).names.contains(name)
        let why = isMember ? "has run in it before, and cannot start again with less data" : "has been removed from it"
        throw CommandError(
            .unsafe,
            "cluster \(clusterID) serves, and the member \(name) \(why). Nothing was changed. \(MissedRestore.replacement)")
    }

    /// Refuses a restore without a target if the cluster serves, with all the data that would be restored. It may have
    /// recovered since the preview, or the command may be an old one from the shell's history.
    func requireQuorumLoss(
        of members: InitialCluster, before data: RestoredMember, _ situation: Situation
    ) throws(CommandError) {
        guard self.options.namesNoPoint, !self.options.beginsNewRestore, !self.options.allowsOtherCluster else { return }
        // The backups were read after the first observation, and may have grown since.
        let own = self.io.observe(situation.host.clientURLs)
        // This host's member may be the only one that is down.
        let peers = members.names.filter { $0 != situation.host.name }.map { self.io.observe(members.clientURLs(of: $0)) }
        guard ([own] + peers).contains(where: { $0.hasQuorum && $0.revision >= data.revision }) else { return }
        throw CommandError(
            .unsafe,
            "the cluster has quorum, and needs no recovery. Nothing was changed. To go back, give a target such as "
                + "--to-time. To replace it with its latest backup, which loses the last writes, add --new-restore")
    }

    /// Refuses to begin a second cluster while hosts other than this one are being restored.
    /// - Parameter remedy: How to go on anyway.
    func requireNoRival(
        _ restore: RecordedRestore, remedy: String = "To abandon it and restore here instead, add --new-restore"
    ) throws(CommandError) {
        guard restore.state == .pending, !restore.members.isEmpty, self.isRecent(restore), !self.options.beginsNewRestore else {
            return
        }
        throw CommandError(
            .unsafe,
            "\(restore.summary) without this host. Once that cluster serves, add this host with kubeadm join --control-plane. "
                + remedy)
    }

    /// Whether a restore that has had a quorum is still running without this host. If its data was lost since, joining it would
    /// discard all later backups.
    private func awaitsThisHost(_ restore: RecordedRestore, _ situation: Situation) throws(CommandError) -> Bool {
        if let id = situation.clusterID, id == restore.replacedClusterID, !situation.live.hasQuorum, self.isRecent(restore) {
            return true
        }
        if self.peers(in: InitialCluster(restore.members), serve: ClusterFingerprint(clusterID: restore.clusterID), situation) {
            return true
        }
        guard case .alive(let lease) = try self.liveness(in: situation.lineage.store) else { return false }
        return lease.access == .quorum && lease.clusterID == restore.clusterID
    }

    /// Whether every other member still responds with its old data. One that does not respond may be waiting for a quorum.
    private func noPeerHasJoined(_ restore: RecordedRestore, _ situation: Situation) -> Bool {
        let members = InitialCluster(restore.members)
        return members.names.filter { $0 != situation.host.name }.allSatisfy { name in
            let peer = self.io.observe(members.clientURLs(of: name))
            return peer.responding.contains(name) && peer.fingerprint.map { $0.clusterID != restore.clusterID } == true
        }
    }

    private func peers(in members: InitialCluster, serve cluster: ClusterFingerprint, _ situation: Situation) -> Bool {
        members.names.filter { $0 != situation.host.name }.contains { name in
            let peer = self.io.observe(members.clientURLs(of: name))
            return peer.hasQuorum && peer.fingerprint?.matches(cluster) == true
        }
    }

    func keptData(of clusterID: String, on host: KubeadmHost) throws(CommandError) -> String? {
        try host.keptData(includingUndone: true).first { self.io.clusterID(of: $0) == clusterID }
    }

    /// Refuses if the store's cluster is running elsewhere. Restoring it on its own hosts is a rollback, and needs no override.
    /// - Returns: Whether the restored cluster may take the backups from a running one.
    func authorizeReplacement(by members: InitialCluster, _ situation: Situation) throws(CommandError) -> Bool {
        let (record, live) = (situation.lineage.record, situation.live)
        if self.options.replacesRunningCluster { return true }
        // The lost hosts may return together with the store, while only the survivor has its writes.
        if situation.lineage.store.outage != nil { return true }
        guard !situation.lineage.isFallback else { return false }
        if let current = record.current, live.hasQuorum, live.fingerprint?.matches(current) == true { return true }
        if let pending = record.pendingRestore, pending.clusterID == situation.clusterID, pending.replacesRunningCluster {
            return true
        }
        if let current = record.current, self.peers(in: members, serve: current, situation) { return true }
        // A writer outlives its cluster's quorum. It may also have followed this host's cluster since the record was read.
        try self.requireNoWriter(in: situation.lineage.store) { lease in
            lease.access < .quorum
                || live.hasQuorum && lease.clusterID == situation.clusterID && lease.clusterID != record.current?.clusterID
        }
        return false
    }

    /// Refuses to restore another cluster's backups over this host's cluster.
    /// - Returns: Warnings.
    func checkOrigin(
        of data: RestoredMember, _ contents: RestoredContents, _ situation: Situation
    ) throws(CommandError) -> [String] {
        let hasStore = situation.lineage.store.outage == nil
        guard hasStore || self.readsFiles else { return [] }
        let known = [situation.live.fingerprint, situation.lineage.record.current].compactMap { $0?.kubeSystemUID }
        if let warning = try self.checkOrigin(ofFiles: contents, among: known) { return [warning] }
        let built = ClusterFingerprint(clusterID: data.clusterID, kubeSystem: contents.kubeSystem).kubeSystemUID
        // A member's own data says nothing about the backups that it is to continue.
        let (own, restored) =
            data.snapshot == nil
            ? (built, situation.lineage.record.current?.kubeSystemUID) : (situation.live.fingerprint?.kubeSystemUID, built)
        if let own, own == restored { return [] }
        // Clusters may share a CA, but not the key that signs their service-account tokens.
        let path = "\(NewControlPlane.pki)/sa.pub"
        let key = try self.io.system.read(path)
        func stored(at time: Timestamp?) -> [UInt8]? {
            (try? self.source.hostFiles(at: time) { $0.contents[path] != nil })?.contents[path]
        }
        let evidence: String
        let then = stored(at: data.writtenBy)
        if let own, let restored {
            evidence = "kube-system has the UID \(own) here, and \(restored) in the backups"
            // kube-apiserver creates kube-system again if etcd starts without its data.
            if key != nil, key == then, self.destination != nil,
                [nil, restored].contains(situation.lineage.record.current?.kubeSystemUID)
            {
                return ["\(evidence). The host has the backups' keys, so its etcd was probably started without its data"]
            }
        } else if let key, let then {
            if key == then || key == stored(at: nil) { return self.readsFiles && known.isEmpty ? [Self.unknownOrigin] : [] }
            evidence = "\(path) differs from the one in the backups"
        } else if hasStore, let id = situation.clusterID, self.source.timeline(of: id) == nil,
            !situation.lineage.record.restores.contains(where: { $0.clusterID == id })
        {
            evidence = "none of them is of this host's etcd cluster \(id)"
        } else {
            return [Self.unknownOrigin]
        }
        return [try self.allowOtherCluster(despite: evidence)]
    }

    /// Refuses files of another cluster. The keys in the store say nothing about them.
    /// - Parameter known: The UIDs of kube-system that the running cluster and the store's record have.
    /// - Returns: A warning, if they are restored anyway.
    func checkOrigin(ofFiles contents: RestoredContents, among known: [String]) throws(CommandError) -> String? {
        let built = ClusterFingerprint(clusterID: "", kubeSystem: contents.kubeSystem).kubeSystemUID
        guard self.readsFiles, let own = known.first, !known.contains(where: { $0 == built }) else { return nil }
        return try self.allowOtherCluster(despite: "kube-system has the UID \(own) here, and \(built ?? "none") in the files")
    }

    private static let unknownOrigin =
        "neither kube-system nor the host's keys could be compared, so check that the backups are this cluster's"

    /// - Returns: A warning.
    private func allowOtherCluster(despite evidence: String) throws(CommandError) -> String {
        let place = self.readsFiles ? "--from" : self.source.store.path
        guard self.options.allowsOtherCluster else {
            throw CommandError(
                .unsafe,
                "the backups in \(place) are of another cluster: \(evidence). Nothing was changed. Check --from. To replace "
                    + "this host's cluster with that data anyway, add --allow-other-cluster")
        }
        return "the backups are of another cluster: \(evidence). This host keeps its own CAs and service-account key"
    }

    /// - Returns: The members of the restored cluster, and the names of the present ones that are not in it.
    func chooseMembers(
        pinned: String?, _ situation: Situation
    ) throws(CommandError) -> (members: InitialCluster, excluded: [String]) {
        let host = situation.host
        var present = InitialCluster(situation.live.voters)
        // A first member that has lost its data starts as an empty cluster of one.
        let known =
            situation.lineage.store.outage == nil ? situation.lineage.record.lease?.members : host.etcd.flag("initial-cluster")
        if present.names.count < 2, let stored = known.map({ InitialCluster($0) }),
            stored.names.contains(host.name) || present.names.isEmpty
        {
            present = stored
        }
        var chosen = pinned.map { InitialCluster($0) } ?? present
        if pinned == nil, let names = self.options.members {
            let entries = Set(names).flatMap { name in
                (name == host.name ? host.peerURLs : present.peerURLs(of: name)).map { "\(name)=\($0)" }
            }
            chosen = InitialCluster(entries.joined(separator: ","))
            if let unknown = names.first(where: { !chosen.names.contains($0) }) {
                throw CommandError(.usage, "--members: \(unknown) is not one of \(present.names)")
            }
        }
        guard chosen.names.contains(host.name) else {
            throw CommandError(
                .usage,
                "the members are not known, or \(host.name) is not one of them. Give them with --initial-cluster NAME=URL,..., "
                    + "or restore this host alone with --members \(host.name)")
        }
        let excluded = present.names.filter { !chosen.names.contains($0) }
        // This host's member may be down.
        let endpoints = excluded.map(present.clientURLs).joined(separator: ",")
        let others = endpoints.isEmpty ? LiveCluster() : self.io.observe(endpoints)
        let responding = situation.live.responding + others.responding
        let running = excluded.filter { responding.contains($0) }
        guard running.count <= present.names.count / 2 else {
            throw CommandError(
                .unsafe,
                "\(running.joined(separator: ", ")) would keep their quorum, and go on as a second cluster. Restore them too")
        }
        try self.requireNoQuorum(among: others, situation)
        return (chosen, excluded)
    }
}
