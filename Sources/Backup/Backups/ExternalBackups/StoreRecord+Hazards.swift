// The two states in which clients' writes are acknowledged, and then lost. Every host describes them in the same words.

internal import Platform

extension StoreRecord {
    /// A restore that is older than this may have been given up. `restore-host` joins one unasked for as long.
    private static let restoreWindow = Duration.seconds(3600)

    /// Says that a restore has begun and that its cluster does not serve yet, and how to go on; nil if none has.
    /// - Parameters:
    ///   - serving: The ID of the cluster that this host sees with a quorum.
    ///   - responding: The names of the members of the store's current cluster that respond to this host.
    func incompleteRestore(serving: String?, responding: [String], at now: Timestamp) -> String? {
        guard let restore = self.pendingRestore, serving != restore.clusterID else { return nil }
        let isOldServing = serving != nil && serving == self.current?.clusterID
        // The writer is about to abandon a restore that assumed that its cluster was lost.
        guard restore.replacesRunningCluster || !isOldServing else { return nil }
        let what = restore.isUndo ? "the undo of a restore" : "a restore"
        let target = restore.isUndo || restore.target.isEmpty ? "" : " (target: \(restore.target))"
        var sentences = [
            "\(restore.host) began \(what)\(restore.time.map { " at \($0)" } ?? "")\(target), which is incomplete."
        ]
        if isOldServing { sentences.append("The cluster that it replaces still accepts writes, which will be discarded.") }
        let command = "sudo quorate restore-host \(restore.isUndo ? "--undo " : "")--cluster-id \(restore.clusterID) --approve"
        let names = Set(restore.memberURLs.map(\.name))
        // The first host's command may have failed after it had recorded the restore.
        let left = names.filter { $0 != restore.host.lowercased() || responding.contains($0) }.sorted()
        let isOverdue = restore.time.map { now - $0 >= Self.restoreWindow } ?? false
        let isFirstHostBack = isOldServing && responding.contains(restore.host.lowercased())
        let isDoubtful = restore.replacesRunningCluster && (isOverdue || isFirstHostBack)
        if isDoubtful { sentences.append("It may have been given up, and continuing it discards all writes since.") }
        if restore.isUndo {
            return (sentences + ["To continue it, run on each of the other restored hosts: \(command)"]).joined(separator: " ")
        }
        let step: String
        if names.isEmpty {
            step = "run on the other hosts the command that it printed on \(restore.host)."
        } else if left.isEmpty {
            step = "start the control plane on \(restore.host), as restore-host said there."
        } else {
            step = "run on \(left.joined(separator: ", ")): \(command)"
        }
        guard let old = restore.replacedClusterID else {
            return (sentences + ["To continue it, \(step)"]).joined(separator: " ")
        }
        let cancel =
            "cancel it, run on every restored host, or else on any other: "
            + "sudo quorate restore-host --undo --cluster-id \(old) --approve"
        if isDoubtful {
            sentences.append("To \(cancel) ; or, only if it is still wanted, \(step)")
        } else {
            sentences.append("To continue it, \(step) \(left.isEmpty ? "To" : "; or, to") \(cancel)")
        }
        return sentences.joined(separator: " ")
    }

    /// Says that the reported clusters serve beside the current one, and which hosts to stop; nil if there are none.
    /// - Parameter isOwn: Whether this host's etcd is in a reported cluster, and not in the current one.
    func secondCluster(in reports: [HostReport], isOwn: Bool) -> String? {
        let reports = reports.filter { $0.problem == .secondCluster && $0.clusterID != self.current?.clusterID }
        guard let current, let first = reports.first else { return nil }
        let writer = self.lease.flatMap { $0.host.isEmpty ? nil : ", from \($0.host)" } ?? ""
        return "Two clusters accept writes. Only \(current.clusterID) is backed up\(writer). "
            + "\(self.origin(of: first.clusterID)) \(self.stopAdvice(reports, isOwn: isOwn))"
    }

    /// Says that the host's cluster was replaced by a restore, and what to do; nil if it was not.
    func replacedCluster(in report: HostReport) -> String? {
        guard report.problem == .secondCluster, self.replacement(of: report.clusterID) != nil else { return nil }
        return "This cluster accepts writes, and is not backed up. \(self.origin(of: report.clusterID)) "
            + self.stopAdvice([report], isOwn: true)
    }

    /// The restore that has ended a cluster's time as the current one.
    private func replacement(of clusterID: String) -> RecordedRestore? {
        self.restores.last { $0.replacedClusterID == clusterID && $0.state == .completed }
    }

    private func origin(of clusterID: String) -> String {
        func named(_ restore: RecordedRestore) -> String {
            "the restore on \(restore.host)\(restore.time.map { " at \($0)" } ?? "")"
        }
        if let restore = self.replacement(of: clusterID) { return "Cluster \(clusterID) was replaced by \(named(restore))." }
        guard let restore = self.restores.last(where: { $0.clusterID == clusterID }) else {
            return "Cluster \(clusterID) is a restored copy of it."
        }
        return "Cluster \(clusterID) is from \(named(restore)), which the backups did not follow."
    }

    private func stopAdvice(_ reports: [HostReport], isOwn: Bool) -> String {
        // A survivor that was restored alone is still in the old cluster's member list.
        let kept = (self.lease?.members ?? "").split(separator: ",")
        // A replacement can have the name, and even the address, of the host that it replaces.
        var keptNames = Set(kept.map { entry in String(entry.prefix { $0 != "=" }) })
        if let lease { keptNames.insert(lease.host.lowercased()) }
        var hosts = Set<String>()
        var isAmbiguous = false
        for report in reports {
            var members: [(name: String, place: String)] = []
            for entry in report.members.split(separator: ",") {
                let name = String(entry.prefix { $0 != "=" })
                guard name == report.host.lowercased() || !kept.contains(entry) else { continue }
                members.append((name: name, place: ", at \(entry.dropFirst(name.count + 1))"))
            }
            if members.isEmpty { members.append((name: report.host, place: "")) }
            for (name, place) in members {
                let isShared = keptNames.contains(name.lowercased())
                hosts.insert(isShared ? "the \(name) of cluster \(report.clusterID)\(place)" : name)
                isAmbiguous = isAmbiguous || isShared
            }
        }
        let side = isOwn ? "This host is one to stop." : "Do NOT stop this host."
        let caution = isAmbiguous ? "A host name is in both clusters, so run quorate check on a host first. \(side) " : ""
        return "\(caution)Stop etcd on \(hosts.sorted().joined(separator: ", ")), and keep its data directory, which has the "
            + "only copy of its writes. With kubeadm, run there: sudo mv /etc/kubernetes/manifests/etcd.yaml "
            + "/etc/kubernetes/ ; later, run kubeadm reset there, and join again."
    }
}
