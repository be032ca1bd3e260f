internal import ControllerService
internal import APIClient
internal import Backups
internal import ClusterState
internal import Codecs
internal import ControlPlane
internal import Domain
internal import ExternalBackups
internal import Platform
internal import Recovery
internal import Rendering
internal import Resources

// What `quorate protect` does once the service is running.
extension ProtectionPlan {
    /// How long the status may stay the same while no snapshot is running. A takeover needs most of a minute.
    private static let timeout = Duration.seconds(120)

    /// Waits until this host's backups are ready, or it stands by for a writer that is at work.
    func waitForBackups() async throws -> EtcdCluster {
        let (clock, output) = (SystemClock(), Output.standard())
        return try await ControllerClient.with(try ServerAddress(ProtectionService.socket)) { client in
            var (shown, deadline) = ("", clock.uptime() + Self.timeout)
            while true {
                var state = "the controller is starting"
                if let cluster = try? await client.get(EtcdCluster.self, self.command.name) {
                    if Self.isProtected(cluster.status) { return cluster }
                    state = Self.progress(of: cluster.status) ?? "the backups are starting"
                    if cluster.status.conditions.contains(where: { $0.reason == BackupWriter.unavailableReason }) {
                        deadline = .zero
                    }
                    if cluster.status.jobs.contains(where: { $0.type == .snapshot }) {
                        deadline = clock.uptime() + Self.timeout
                    }
                }
                if state != shown { output.note("Waiting: \(state)\n") }
                shown = state
                guard clock.uptime() < deadline else {
                    throw CommandError(
                        .failed,
                        "the cluster is not protected yet: \(state)\nThe service keeps trying. See: sudo quorate describe "
                            + "\(self.command.name), and sudo journalctl -u quorate")
                }
                try await clock.sleep(for: .seconds(1))
            }
        }
    }

    private static func isProtected(_ status: EtcdClusterStatus) -> Bool {
        let ready = status.conditions.first { $0.type == "BackupReady" }
        guard status.isStandby else { return ready?.status == .true && status.backup.writer != nil }
        let standby = status.conditions.first { $0.type == BackupWriter.standbyCondition }
        return ready == nil && status.backup.lastSnapshot != nil && standby?.reason != BackupWriter.notSeenReason
    }

    private static func progress(of status: EtcdClusterStatus) -> String? {
        let obstacles = status.conditions.filter { ["Available", "BackupReady"].contains($0.type) && $0.status != .true }
        return (obstacles.first ?? status.conditions.first { $0.type == BackupWriter.standbyCondition })?.message
    }

    /// Restores the latest point and the host files from the store alone, into a scratch directory. Blocks.
    /// - Returns: What was checked.
    func check(_ cluster: EtcdCluster) throws -> [String] {
        let recipients = self.paths.encoding.recipients
        guard recipients.isEmpty || self.identities.contains(where: { recipients.contains($0.recipient) }) else {
            return ["", "The backups were not restored, because this host has no identity. To try, add --identity FILE."]
        }
        let scratch = try ScratchDirectory.make(prefix: "quorate-protect-", for: "the restored data", in: BackupAccess.scratch)
        defer { try? RealDisk().deleteTree(scratch) }
        var request = RestoreRequest(from: [self.store.path], to: "\(scratch)/data")
        request.timeline = cluster.status.backup.lastSnapshot?.clusterID
        let disk = BackupAccess(identities: self.identities, identityFiles: [], store: nil).disk
        let report = try Output.standard().run { progress throws(RecoveryError) in
            try Recovery.Restore.resolve(request, disk: disk, progress: progress)
        }
        var restored = "Restored from the store as a test: \(RestoreView.recoveryPoint(report.revision, report.writtenBy))"
        if cluster.spec.external?.hostFiles.isEmpty == false {
            guard let files = try self.store.hostFiles(of: self.command.name, at: nil, self.identities) else {
                throw CommandError(.failed, "\(self.store.path) has no host files: run this command on the writer's host too")
            }
            restored += ", and \(Human.count(files.contents.count, "file")) of \(files.host)"
        }
        return ["", restored + "."]
    }

    /// This host's role, what to keep elsewhere, and what to run next.
    func advice(_ cluster: EtcdCluster) -> [String] {
        let (backup, paths) = (self.cluster.spec.backup, self.paths)
        let role = cluster.status.conditions.first { $0.type == BackupWriter.standbyCondition }?.message
        let limitation = cluster.status.conditions.first { $0.type == "BackupStoreLimited" }?.message
        var kept: [String] = []
        var restore = ["sudo", "quorate", "restore-host", "--from", self.store.path]
        if let recipients = backup?.encryption?.recipients, !recipients.isEmpty {
            kept.append("the age identity \(backup?.encryption?.identityFile ?? "of \(recipients.joined(separator: " or "))")")
            restore += ["--identity", backup?.encryption?.identityFile.map { FileName($0).leaf } ?? "KEY_FILE"]
        }
        if case .s3(let bucket) = paths.backups {
            if !bucket.endpoint.isEmpty { restore += ["--s3-endpoint", bucket.endpoint] }
            for (flag, what, path) in [
                ("--s3-credentials", "credentials", bucket.credentialsFile), ("--s3-cacert", "CA", bucket.caFile),
            ] {
                guard let path else { continue }
                kept.append("the bucket's \(what) \(path)")
                restore += [flag, FileName(path).leaf]
            }
        }
        if self.distribution != .kubeadm {
            restore.replaceSubrange(
                2...2, with: ["restore-files", "--snapshot-file", "restored.db", "--host-files", "host-files"])
        }
        var lines = [role ?? "This host writes the backups."] + [limitation].compactMap(\.self)
        lines += ["", "Keep these outside of the cluster. Without them, nothing can be restored after the loss of its hosts:"]
        lines +=
            (kept + ["this command, to run beside them on a new host:"]).map { "  - \($0)" } + [
                "      \(shellCommand(restore))"
            ]
        guard role == nil, limitation == nil, cluster.status.members.count > 1 else { return lines }
        let next = "For failover, run the same quorate protect command on the other control-plane hosts."
        let copy = "Add --identity with a copy of the identity, so that they can verify and restore the backups too."
        return lines + ["", next] + (backup?.encryption?.identityFile == nil ? [] : [copy])
    }
}
