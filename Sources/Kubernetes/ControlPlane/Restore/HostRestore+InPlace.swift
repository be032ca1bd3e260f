internal import Backups
internal import Platform

// Restores the member of a host that is still a kubeadm control plane.
extension HostRestore {
    /// A restore whose data is built and checked.
    private struct Plan {
        var situation: Situation
        var selection: HostRestoreOptions.Selection
        var data: RestoredMember
        var restore: RecordedRestore
        var isJoining: Bool
        var excluded: [String]
        var apiServer: StaticPod?
        var encryption: EncryptionPlan
        /// About whose backups these are, and about what may keep the control plane from starting on them.
        var warnings: [String]
        var startWarnings: [String]

        var members: InitialCluster { InitialCluster(self.restore.members) }
        /// Whether this host begins the restore, or continues one that it began before a failure.
        var isFirst: Bool {
            !self.isJoining
                || self.situation.lineage.record.pendingRestore.map {
                    $0.clusterID == self.data.clusterID && $0.host == self.restore.host
                } == true
        }
        /// The hosts that are to join this one.
        var followers: [String] { self.isFirst ? self.members.names.filter { $0 != self.situation.host.name } : [] }
    }

    private enum Preparation {
        /// - Parameter recordFailure: Why the restore is not in the store's lineage.
        case ready(Plan, recordFailure: String?)
        case alreadyRestored(Situation, clusterID: String)
    }

    /// How long etcd and the API server may take to serve. The kubelet delays a pod that kept crashing by up to five minutes.
    private static let startTimeout = Duration.seconds(360)

    func runInPlace(on host: KubeadmHost) throws {
        let lineage = try self.readLineage(preferring: self.destination)
        var preparation: Preparation
        do { preparation = try self.prepare(host, lineage) } catch {
            // Of hosts that begin at the same time, one records its restore first. The others join it.
            guard let record = try? lineage.store.read(),
                record.restores.last?.clusterID != lineage.record.restores.last?.clusterID
            else { throw error }
            preparation = try self.prepare(host, Lineage(store: lineage.store, record: record, isFallback: lineage.isFallback))
        }
        switch preparation {
        case .alreadyRestored(let situation, let id): try self.resume(id, situation)
        case .ready(let plan, let recordFailure):
            defer { try? self.io.system.disk.deleteTree(plan.data.scratch) }
            self.show(plan)
            guard self.options.isApproved else { throw self.preview(plan) }
            try self.apply(plan, recordFailure: recordFailure)
        }
    }

    // MARK: Planning

    /// Builds and checks the data and, if approved, records the restore. The control plane is not touched.
    private func prepare(_ host: KubeadmHost, _ lineage: Lineage) throws -> Preparation {
        let present = self.io.clusterID(of: "\(host.dataDirectory)/member")
        let situation = Situation(
            host: host, clusterID: present, live: self.io.observe(host.clientURLs), lineage: lineage,
            restore: self.restore(thatProduced: present, in: lineage.record))
        var (selection, joined) = (self.options.selection, String?.none)
        switch try self.role(in: situation) {
        case .alreadyRestored(let id): return .alreadyRestored(situation, clusterID: id)
        case .join(let recorded, let id): (selection, joined) = (recorded, id)
        case .begin: try self.requireBackedUpWrites(situation)
        }
        let expiries = try self.checkCertificates(of: host)
        let (members, excluded) = try self.chooseMembers(pinned: selection.initialCluster, situation)
        if let joined { try self.requireVacancy(in: joined, of: members, situation) }
        selection.initialCluster = members.description
        selection.token = selection.token ?? "restore-\(self.time)"
        var data = try self.build(selection, alone: members.names.count == 1, joining: joined, situation)
        var isReady = false
        defer { if !isReady { try? self.io.system.disk.deleteTree(data.scratch) } }
        if let joined, joined != data.clusterID {
            throw CommandError(
                .unsafe,
                "the backups give the cluster ID \(data.clusterID) here, not \(joined), so the data would differ from the first "
                    + "host's. Nothing was changed. \(MissedRestore.restart)")
        }
        if situation.clusterID == data.clusterID { return .alreadyRestored(situation, clusterID: data.clusterID) }
        if joined == nil { try self.requireQuorumLoss(of: members, before: data, situation) }
        // A member that has voted must never start again from the restored data.
        if let kept = try self.keptData(of: data.clusterID, on: host) {
            throw CommandError(
                .unsafe,
                "this host was a member of cluster \(data.clusterID) before, with the data in \(kept), and cannot join it again "
                    + "with less. Begin a new restore on this host, with only a target")
        }
        let first = lineage.record.restores.last { $0.clusterID == data.clusterID && $0.isByCommand }
        if let first, let digest = first.parameters[RecordedRestore.digest] {
            (data.parentTimeline, data.digest) = (first.parameters[RecordedRestore.parentTimeline], digest)
        }
        let server = try StaticPod.read("kube-apiserver", on: self.io.system)
        let path = server?.encryptionConfigurationFile
        let encryption = try EncryptionPlan(
            for: data, in: self.source, path: path, original: try path.flatMap { try self.io.system.read($0) })
        data.digest = encryption.contents.digest
        let warnings = try self.checkOrigin(of: data, encryption.contents, situation)
        let startWarnings = try expiries + self.checkVersion(of: server, against: encryption.contents)
        if server != nil { try self.requireReadable(encryption) }

        var restore = RecordedRestore(
            clusterID: data.clusterID, replacedClusterID: nil, host: self.io.hostName, time: self.io.now)
        restore.target = self.options.targetText
        restore.members = members.description
        restore.parameters = selection.parameters(of: data)
        if self.options.beginsNewRestore { restore.parameters["newRestore"] = "true" }
        if !lineage.record.accepts(data.clusterID) {
            restore.replacesRunningCluster = try self.authorizeReplacement(by: members, situation)
        }
        if let first {
            // The backups may have grown, and the old cluster may have lost its quorum, since the user approved it.
            restore.parameters[RecordedRestore.endOfBackups] = first.parameters[RecordedRestore.endOfBackups]
        } else if !situation.live.hasQuorum || situation.live.revision < data.revision {
            self.markEndOfBackups(&restore, of: data)
        }
        let plan = Plan(
            situation: situation, selection: selection, data: data, restore: restore, isJoining: joined != nil,
            excluded: excluded, apiServer: server, encryption: encryption, warnings: warnings, startWarnings: startWarnings)
        if self.options.isApproved, lineage.isFallback { try self.requireNoUnrecordedRestore(plan, "it is unavailable") }
        let failure = self.options.isApproved ? try self.record(restore, in: lineage) : nil
        if let failure { try self.requireNoUnrecordedRestore(plan, failure) }
        isReady = true
        return .ready(plan, recordFailure: failure)
    }

    /// Without a shared record, a member that has left the running cluster may have begun a restore already. A second one would
    /// leave no cluster with a quorum.
    private func requireNoUnrecordedRestore(_ plan: Plan, _ recordFailure: String) throws(CommandError) {
        let live = plan.situation.live
        let absent = plan.followers.filter { !live.responding.contains($0) }
        guard !plan.isJoining, !self.options.pinsEveryValue, live.hasQuorum, !absent.isEmpty else { return }
        let flags = self.completeFlags(plan) + (self.options.beginsNewRestore ? ["--new-restore"] : [])
        throw CommandError(
            .unsafe,
            """
            the restore cannot be recorded in the backup store (\(recordFailure)), and one may have begun on \
            \(absent.joined(separator: ", ")), where etcd does not respond. Nothing was changed. If so, run the command that \
            was printed there. Otherwise, run:
              \(self.command(flags))
            """)
    }

    /// Restores the backups or, for the only survivor of a quorum loss, its own data: the backups lack the last seconds.
    /// - Parameter clusterID: That of the restore which this host joins.
    private func build(
        _ selection: HostRestoreOptions.Selection, alone: Bool, joining clusterID: String?, _ situation: Situation
    ) throws -> RestoredMember {
        let host = situation.host
        var request = MemberBuild(
            selection: selection, name: host.name, peerURLs: host.peerURLs, dataDirectory: host.dataDirectory,
            isStaged: self.options.isApproved, etcd: host.etcd, lastSeen: situation.live.revision,
            isServing: situation.live.hasQuorum)
        if alone, !situation.live.hasQuorum, selection.target == .latest, selection.snapshot == nil,
            !self.options.allowsOtherCluster, !self.readsFiles,
            let member = try host.lastUsedData(), let id = self.io.clusterID(of: member),
            let backedUp = self.revisionRequired(ofOwnData: id, situation)
        {
            var own = request
            own.ownData = member
            own.ownTimeline = self.source.timeline(of: id)
            do {
                let data = try self.source.build(own)
                if data.revision >= backedUp { return data }
                try self.io.system.disk.deleteTree(data.scratch)
            } catch {
                self.io.note("This member's own data cannot be used: \(error)")
            }
        }
        guard self.source.store.outage == nil || self.readsFiles else {
            throw StoreRequired(message: "This restore needs its backups, because it cannot use this member's own data.")
        }
        // The snapshot is the reference. A first host's replica may be why nobody could join its last attempt, and hosts that are
        // given a token compare no cluster ID beforehand.
        request.mayUseReplica =
            alone || clusterID != nil || !self.options.beginsNewRestore && self.options.selection.token == nil
        let data = try self.source.build(request)
        guard data.isFromReplica, let clusterID, data.clusterID != clusterID else { return data }
        self.io.note("This host's warm replica gives another cluster ID than the first host's data, so the snapshot is read")
        try self.io.system.disk.deleteTree(data.scratch)
        request.mayUseReplica = false
        return try self.source.build(request)
    }

    /// The revision that a member's own data must have to take the place of the backups; nil if it cannot.
    private func revisionRequired(ofOwnData clusterID: String, _ situation: Situation) -> Int64? {
        if situation.lineage.store.outage != nil { return 0 }
        // Until the backups of a restored cluster begin, only its members have its writes.
        if self.options.namesNoPoint, let restore = situation.restore, restore.state != .abandoned,
            self.source.timeline(of: clusterID) == nil
        {
            guard restore.state == .pending, InitialCluster(restore.members).names.count > 1 else { return 0 }
            // It may never have had a quorum. Without a write of its own, the backups are later.
            return restore.firstOwnRevision
        }
        return self.source.lastRevision(continuedBy: situation.host.name, of: clusterID)
    }

    // MARK: Output

    private func show(_ plan: Plan) {
        let live = plan.situation.live
        var members = plan.members.names.map { "\($0) at \(plan.members.peerURLs(of: $0).joined(separator: ", "))" }
        if !plan.excluded.isEmpty {
            members.append(
                "not \(plan.excluded.joined(separator: ", ")): run kubeadm reset on a host that returns, and join it again")
        } else if !live.hasQuorum, !plan.followers.isEmpty {
            members.append("if hosts are lost for good, name the others with --members")
        }
        self.io.print(plan.data.summary)
        self.io.print(field: "Members", members)
        self.io.print(field: "No response", live.failures)
        self.io.print(field: "Not checked", self.skippedChecks(plan.situation))
        if plan.apiServer == nil {
            self.io.print(field: "Not checked", ["whether the Secrets decrypt: this host has no kube-apiserver"])
        } else {
            self.show(plan.encryption)
        }
        var warnings = self.ownDataWarnings(plan.data, plan.situation) + plan.warnings + plan.startWarnings
        if plan.selection.target == .latest, live.revision > plan.data.revision {
            let advice =
                self.source.store.outage == nil
                ? "To keep its writes, first run: sudo quorate snapshot \(self.source.store.cluster) --wait"
                : "To keep its writes, restore that member instead"
            warnings.append(
                "a member has revision \(live.revision). \(self.options.isApproved ? "Its old data is kept" : advice)")
        }
        self.io.print(field: "Warning", warnings + self.writesLostByJoining(plan))
    }

    /// A restore to the latest point is fixed when its first host records it, while the old cluster may go on.
    private func writesLostByJoining(_ plan: Plan) -> [String] {
        let (situation, revision) = (plan.situation, plan.data.revision)
        guard let joined = situation.lineage.record.restores.last, joined.clusterID == plan.data.clusterID, joined.isToLatest,
            !self.readsFiles
        else { return [] }
        let backedUp = joined.replacedClusterID.flatMap { self.source.lastRevision(continuedBy: situation.host.name, of: $0) }
        // A member that is restored already reports the bumped revision.
        let live = situation.live.revision - revision < plan.data.bump ? situation.live.revision : 0
        let reached = max(live, backedUp ?? 0)
        let lost = reached > revision ? "Revisions \(revision + 1) to \(reached), and any later ones," : "Any later writes"
        return [
            "revision \(revision) was the latest when \(joined.summary). \(lost) are not restored. To get those that are backed "
                + "up, restore the end of the old timeline on every host: "
                + self.command(Self.flags(goingBackFrom: joined.clusterID, to: plan.data.timeline))
        ]
    }

    /// What the restore leaves to do.
    private func followUps(_ plan: Plan) -> [String] {
        var steps: [String] = []
        // A kubelet registers its Node only when it starts.
        let restart = "so that their Nodes are registered again: sudo systemctl restart kubelet"
        if let nodes = plan.situation.live.nodes, !nodes.isEmpty {
            let restored = plan.encryption.contents.nodes
            let (later, gone) = (Set(nodes).subtracting(restored).sorted(), restored.subtracting(nodes).sorted())
            if !later.isEmpty { steps.append("on the nodes that joined later (\(later.joined(separator: ", "))), \(restart)") }
            // An etcd that started without its data lacks Nodes that still exist.
            if !gone.isEmpty, plan.warnings.isEmpty {
                steps.append(
                    "if the nodes that were deleted since are gone: \(shellCommand(["kubectl", "delete", "node"] + gone))")
            }
        } else {
            steps.append("on any nodes that joined after the recovery point, \(restart)")
        }
        if !plan.encryption.addedKeys.isEmpty, let path = plan.encryption.path {
            steps.append(
                "keep \(plan.encryption.addedKeys.joined(separator: ", ")) in \(path), and in any template of it, until the restored objects are rewritten"
            )
        }
        let manifests = HostFiles.read([StaticPod.directory], host: "", on: self.io.system.disk).files
        return steps
            + AdditionalPod.all(in: manifests).filter(\.servesEndpoint).map {
                "if the control plane's endpoint does not respond, check the static pod \($0.path), which is not restarted"
            }
    }

    private var filesNotice: String {
        let files = self.source.commands.files
        return files.isEmpty ? "" : ", with \(files.joined(separator: " and ")) there"
    }

    /// The flags with which a host joins without reading the lineage.
    private func completeFlags(_ plan: Plan) -> [String] {
        plan.selection.flags(for: plan.data) + [
            "--bump-revision", "\(plan.data.bump)", "--initial-cluster", plan.restore.members,
        ]
            + optionalFlag("--initial-cluster-token", plan.selection.token)
    }

    private func preview(_ plan: Plan) -> CommandError {
        let steps = [
            "stop the kubelet and the control plane's pods on this host; other pods keep running",
            "move \(plan.situation.host.dataDirectory)/member aside, and put the restored data in its place",
            "start them again",
        ]
        self.io.print(field: "Would", plan.encryption.steps + steps)
        self.io.print(field: "Afterwards", self.followUps(plan))
        self.io.print([""])
        let given = self.options.selection
        var flags: [String] = []
        let recoversAlone = self.options.recoversQuorum && plan.members.names.count == 1
        let isComplete = self.options.pinsEveryValue || plan.situation.lineage.isFallback && !recoversAlone
        if isComplete {
            // Hosts that share no record form one cluster only if the command has every value.
            flags = self.completeFlags(plan)
        } else if !plan.isJoining {
            // With its point, the command would roll the cluster back if quorum returned in the meantime.
            flags = self.options.recoversQuorum ? given.recovery.flags : plan.selection.flags(for: plan.data)
            flags += optionalFlag("--bump-revision", given.bump.map { "\($0)" })
            flags += optionalFlag("--initial-cluster", given.initialCluster)
            flags += optionalFlag("--members", self.options.members?.joined(separator: ","))
        }
        // Without the flag, restoring the same point a second time would be taken for a repeated command.
        let last = plan.situation.lineage.record.restores.last
        var done = self.options.recoversQuorum ? [] : self.earlierRestores(plan.situation)
        if let last, last.clusterID == plan.situation.clusterID { done.append(last) }
        let isRepeated = done.contains { $0.parameters["revision"] == "\(plan.data.revision)" }
        if plan.isJoining {
            flags += ["--cluster-id", plan.data.clusterID]
        } else if self.options.beginsNewRestore || isRepeated {
            let token = given.token ?? self.unusedToken(after: plan.situation.lineage.record)
            flags += isComplete ? ["--new-restore"] : Self.newRestoreFlags(token: token)
        }
        let next = plan.followers.isEmpty ? "" : " It prints the command for \(plan.followers.joined(separator: ", "))."
        return .preview("Nothing was changed. To restore, run this on this host.\(next)\n  \(self.command(flags))")
    }

    private func backupsNotice(_ clusterID: String, recordFailure: String?) -> [String] {
        if self.source.store.outage != nil, let destination, destination.path == self.source.store.path {
            return [
                "Nothing is backed up until \(destination.path) is back. Then quorate.service on this host records the restore "
                    + "there, and backs up this cluster, even if the old one serves again.",
                "If the service is not running then, run this. It changes no data:",
                "  sudo quorate restore-host --cluster-id \(clusterID) --approve", self.checkNotice,
            ]
        }
        if let recordFailure {
            let command =
                self.destination == nil
                ? self.command(["--cluster-id", clusterID]) : "sudo quorate restore-host --cluster-id \(clusterID) --approve"
            return [
                "The restore is not recorded in the backup store, so backups may stay off: \(recordFailure)",
                "Once the store can be written to, run this on one restored host. It changes no data:", "  \(command)",
            ]
        }
        guard let destination else {
            return [
                "This host has no spec for the backups. Unless another host has, resume them in \(self.source.store.path) with:",
                "  \(shellCommand(self.source.commands.protect))", self.checkNotice,
            ]
        }
        return ["Backups resume by themselves in \(destination.path), where quorate.service is running.", self.checkNotice]
    }

    // MARK: Applying

    private func apply(_ plan: Plan, recordFailure: String?) throws {
        let (host, id, system) = (plan.situation.host, plan.data.clusterID, self.io.system)
        // The old data is readable with the added keys too, so a failure from here on needs no way back for them.
        for file in plan.encryption.files(at: self.time) {
            try system.write(file.bytes, to: file.path)
            if let owner = plan.apiServer?.owner { try system.run(["chown", owner, file.path]) }
            self.io.print(field: "Wrote", [file.path])
        }
        let kept = KubeadmHost.keptName(at: self.time)
        var noted = plan.restore
        // After a crash between the renames, the replaced data has been moved aside already.
        let replaced = try host.lastUsedData().flatMap { self.io.clusterID(of: $0) }
        noted.replacedClusterID = replaced ?? plan.situation.lineage.record.current?.clusterID
        Self.addToJournal(noted, self.io)
        try self.io.withoutInterruption {
            try host.replaceData(with: "\(plan.data.dataDirectory)/member", keepingAs: kept, note: self.io.note)
        }
        self.io.print(["", "\(host.name) is restored, as a member of the new cluster \(id)."])
        if let old = plan.situation.clusterID {
            self.io.print(["The old data is in \(host.dataDirectory)/\(kept)."])
            let undo = "sudo quorate restore-host --undo --cluster-id \(old)"
            // Unlike an undo, a restore raises the revision, so that every client reads the data again.
            if let timeline = self.source.timeline(of: old), !self.options.allowsOtherCluster {
                // A copy may lack the last writes.
                let isCopy = plan.situation.lineage.store.path != self.source.store.path
                let flags = Self.flags(goingBackFrom: id, to: timeline)
                let words = (isCopy ? HostRestoreCommands() : self.source.commands).restoreHost + flags
                self.io.print([
                    "To go back, restore the end of its backups:", "  \(shellCommand(words))", "Without the store: \(undo)",
                ])
            } else {
                self.io.print(["To go back: \(undo)"])
            }
        }
        self.io.print(field: "Afterwards", self.followUps(plan))
        self.io.print(self.backupsNotice(id, recordFailure: recordFailure))
        guard !plan.followers.isEmpty else { return try self.waitUntilServing(host) }
        let (quorum, others) = (plan.members.names.count / 2 + 1, plan.followers.joined(separator: ", "))
        self.io.print([""])
        if plan.situation.live.hasQuorum, plan.followers.count >= quorum {
            self.io.print(["Go on at once: \(others) may still accept writes, which this restore discards."])
        }
        self.io.print(["It serves once \(quorum) members are restored. Run this on \(others)\(self.filesNotice):"])
        if recordFailure == nil {
            self.io.print(["  \(self.command(["--cluster-id", id]))", "If a host does not find this restore in the store:"])
        } else {
            self.io.print(["Use exactly this command there. Repeating the one you ran here can begin a second cluster."])
        }
        self.io.print(["  \(self.command(self.completeFlags(plan) + ["--cluster-id", id]))"])
    }

    /// Completes a restore whose data is in place: the command was interrupted, or the store was unavailable.
    private func resume(_ id: String, _ situation: Situation) throws {
        let (host, record) = (situation.host, situation.lineage.record)
        self.io.print([self.alreadyRestored(to: id)])
        // Recording this restore abandons a pending one. With --new-restore, the writes since would be lost.
        if !record.accepts(id), !self.options.replacesRunningCluster, let pending = record.pendingRestore,
            pending.host != self.io.hostName, try self.keptData(of: pending.clusterID, on: host) == nil
        {
            try self.requireNoRival(pending, remedy: "To abandon it and keep this host's data instead, add --replace-running")
        }
        guard self.options.isApproved else {
            return self.io.print(host.isEtcdRunning ? [] : ["etcd is not running. To start it, add --approve."])
        }
        try host.start()
        var restore = RecordedRestore(clusterID: id, replacedClusterID: nil, host: self.io.hostName, time: self.io.now)
        var isAuthorized = false
        if let noted = situation.restore, !record.restores.contains(where: { $0.clusterID == id }) {
            isAuthorized = noted.replacesRunningCluster && noted.replacedClusterID == record.current?.clusterID
            // With its members, the hosts that it has left out can be told what to do.
            restore = noted
            restore.replacedClusterID = nil
        }
        if !record.accepts(id) {
            if let current = record.current, situation.live.fingerprint?.origin(comparedWith: current) == .different,
                !self.options.allowsOtherCluster
            {
                throw CommandError(
                    .unsafe,
                    "\(situation.lineage.store.path) belongs to another cluster. To take it over, add --allow-other-cluster")
            }
            if !isAuthorized {
                restore.replacesRunningCluster = try self.authorizeReplacement(by: InitialCluster(""), situation)
            }
        }
        self.io.print(self.backupsNotice(id, recordFailure: try self.record(restore, in: situation.lineage)))
        if let pending = record.pendingRestore, pending.clusterID == id, InitialCluster(pending.members).names.count > 1 {
            self.io.print([
                "Run this on the hosts that are not restored yet\(self.filesNotice):",
                "  \(self.command(["--cluster-id", id]))",
            ])
            // The first host never waits, so that a script can restore one host after another.
            if pending.host == self.io.hostName, self.options.clusterID == nil { return }
        }
        try self.waitUntilServing(host)
    }

    private func waitUntilServing(_ host: KubeadmHost) throws {
        let size = (try? self.io.system.disk.stat("\(host.dataDirectory)/member/snap/db"))?.size ?? 0
        let deadline = self.io.now + Self.startTimeout + DatabaseAllowance(bytes: size).start
        func wait(for what: String, remedy: String, until isDone: () -> Bool) throws {
            self.io.note("Waiting for \(what)")
            while !isDone() {
                guard self.io.now < deadline else {
                    throw CommandError(.failed, "the data is in place, but \(what) did not come in time. \(remedy)")
                }
                self.io.system.sleep(for: .seconds(1))
            }
        }
        try wait(for: "etcd's start", remedy: "See sudo journalctl -u kubelet, and /var/log/pods") { host.isEtcdRunning }
        try wait(for: "a quorum, which needs a majority of the hosts", remedy: "Run the same command on the other hosts") {
            self.io.observe(host.clientURLs).hasQuorum
        }
        guard let server = try StaticPod.read("kube-apiserver", on: self.io.system),
            let url = server.advertisedURL,
            server.flag("anonymous-auth") != "false"
        else { return self.io.print(["etcd serves."]) }
        try wait(for: "kube-apiserver's readiness", remedy: "etcd serves. See the API server's log in /var/log/pods") {
            self.io.isAPIServerReady(at: "\(url)/readyz")
        }
        self.io.print(["etcd serves, and kube-apiserver is ready."])
    }
}

extension KubeadmHost {
    var clientURLs: String { self.etcd.flag("advertise-client-urls") ?? "127.0.0.1:2379" }
}

extension StoreRecord {
    /// Whether the cluster with this ID is the current one, or is recorded to become it.
    fileprivate func accepts(_ id: String) -> Bool { self.current?.clusterID == id || self.pendingRestore?.clusterID == id }
}
