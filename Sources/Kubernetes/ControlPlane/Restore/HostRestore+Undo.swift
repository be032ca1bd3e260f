internal import Backups
internal import Platform
internal import Resources

extension HostRestore {
    /// Puts back the data that a restore replaced. It needs no store, but records the undo if one is available.
    /// - Parameter destination: The store that this host's spec backs up to.
    package static func undo(_ options: HostRestoreOptions, destination: LineageStore?, io: any HostRestoreIO) throws {
        guard let host = try KubeadmHost.read(on: io.system) else {
            throw CommandError(.failed, "this host has no \(StaticPod.directory)/etcd.yaml")
        }
        // An interrupted undo may have exchanged the data, and left etcd stopped.
        if options.isApproved, try io.system.exists("\(host.dataDirectory)/member") { try host.start() }
        guard let kept = try host.dataForUndo(to: options.clusterID, clusterID: io.clusterID) else {
            io.print(["This host has the data of that cluster already."])
            if options.isApproved { try self.recordUndo(on: host, in: destination, io) }
            return
        }
        try self.requireReadable(kept, options, io)
        let override = options.allowsUnreadableSecrets ? " --allow-unreadable-secrets" : ""
        let pin = io.clusterID(of: kept).map { " --cluster-id \($0)" } ?? ""
        let watchers =
            "The revision goes back, so clients see no changes until they restart: afterwards, restart the kubelet on every "
            + "other node, and all pods that watch the API."
        let aside = "member.undone-\(io.now.namePart)"
        guard options.isApproved else {
            throw CommandError.preview(
                """
                This would restart the control plane on this host with \(kept), and keep the present data as \(aside).
                Writes since the restore are lost. \(watchers)
                A restore with --timeline does not need that. To go on, run this on every restored host:
                  sudo quorate restore-host --undo\(pin)\(override) --approve
                """)
        }
        if let id = io.clusterID(of: kept), let left = io.clusterID(of: "\(host.dataDirectory)/member") {
            self.addToJournal(self.undo(to: id, from: left, io), io)
        }
        try io.withoutInterruption { try host.replaceData(with: kept, keepingAs: aside, note: io.note) }
        io.print([
            "\(host.name) has the data from before the restore again. It serves once a majority of the hosts has.",
            "The restored data is in \(host.dataDirectory)/\(aside).", watchers,
        ])
        try self.recordUndo(on: host, in: destination, io)
    }

    /// Refuses kept data that needs an encryption key which was removed after the restore.
    private static func requireReadable(_ member: String, _ options: HostRestoreOptions, _ io: any HostRestoreIO) throws {
        guard let server = try StaticPod.read("kube-apiserver", on: io.system) else { return }
        let path = server.encryptionConfigurationFile
        var problems: [String]
        do {
            let configuration = try path.map { try EncryptionConfiguration(try io.system.read($0) ?? [], path: $0) }
            let result = try io.decryption(of: member, with: configuration ?? EncryptionConfiguration())
            io.print(field: "Verified", result.checks)
            io.print(field: "Not checked", result.skippedChecks)
            problems = result.problems
            if result.missing.isEmpty { return io.print(field: "Warning", problems) }
        } catch {
            problems = ["the Secrets could not be checked: \(error)"]
        }
        if options.allowsUnreadableSecrets { return io.print(field: "Warning", problems) }
        throw CommandError(
            .unsafe,
            """
            kube-apiserver may be unable to read \(member), so no data was changed:
              \(problems.joined(separator: "\n  "))
            Add any missing keys to \(path ?? "kube-apiserver's --encryption-provider-config"), or restore with --timeline, which \
            adds them from the backups. To undo anyway, add --allow-unreadable-secrets.
            """)
    }

    private static func undo(to id: String, from left: String, _ io: any HostRestoreIO) -> RecordedRestore {
        var undo = RecordedRestore(clusterID: id, replacedClusterID: left, host: io.hostName, time: io.now)
        undo.target = RecordedRestore.undoTarget
        undo.replacesRunningCluster = true
        return undo
    }

    private static func recordUndo(on host: KubeadmHost, in store: LineageStore?, _ io: any HostRestoreIO) throws {
        guard let store, let id = io.clusterID(of: "\(host.dataDirectory)/member") else { return }
        // Only clusters that this host has left are its to replace.
        let left = try host.keptData(includingUndone: true).compactMap(io.clusterID).filter { $0 != id }
        do throws(BackupError) {
            guard let record = store.readIfInUse() else { throw BackupError(.refused, "\(store.path) is unavailable") }
            if let current = record.current, left.contains(current.clusterID) {
                let undo = self.undo(to: id, from: current.clusterID, io)
                try StoreRecord.record(undo, of: store.cluster, after: record, in: try store.open())
            } else if let pending = record.pendingRestore, left.contains(pending.clusterID) || pending.replacedClusterID == id {
                // The host that began it may be lost, or may never have replaced its data.
                try StoreRecord.abandon(pending, of: store.cluster, in: try store.open())
            }
        } catch {
            io.print([
                "The undo is not recorded in the backup store, so backups may stay off: \(error.message)",
                "Once the store can be written to, run this. It changes no data:",
                "  sudo quorate restore-host --undo --cluster-id \(id) --approve",
            ])
        }
    }
}
