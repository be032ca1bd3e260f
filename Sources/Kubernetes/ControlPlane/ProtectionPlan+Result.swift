internal import Backups
internal import ClusterState
internal import Platform
package import Resources

// What `quorate protect` concludes once the service is running.
extension ProtectionPlan {
    /// Why the controller does not protect the cluster as planned yet; nil if it does.
    /// - Parameter store: Nil if it cannot be read.
    func obstacle(_ cluster: EtcdCluster, _ store: ProtectionStore?) -> String? {
        let problem = SpecFileNote(cluster.metadata.annotations[SpecFileNote.annotation])?.problem
        if let problem, problem.reason != .duplicate { return problem.message }
        guard ClusterPaths(cluster, base: ProtectionService.workingDirectory).backups.path == self.store,
            cluster.spec.backup?.encryption?.identityFile == self.cluster.spec.backup?.encryption?.identityFile
        else { return "the controller has not applied the spec" }
        let status = cluster.status
        let ready = status.conditions[.backupReady]
        let standby = status.conditions[.standby]
        let isReady =
            status.isPassive
            ? ready == nil && status.backup.lastSnapshot != nil && standby?.reason != .writerNotSeen
            : ready?.status == .true && status.backup.writer != nil
        guard isReady else {
            let failing = status.conditions.first { [.available, .backupReady].contains($0.kind) && $0.status != .true }
            return (failing ?? standby)?.message ?? "the backups are starting"
        }
        guard let store else { return "the store cannot be read" }
        guard self.standing(in: store.record) == .current else { return "the store does not follow this cluster yet" }
        // A restart hands the lease over, and the status shows that only later.
        if let writer = status.backup.writer, !writer.isPassive, let lease = store.record.lease, lease.host != writer.host {
            return "the controller on \(lease.host) has taken the backups over"
        }
        if self.inheritsPolicy, Set(cluster.effective.spec.backup?.encryption?.recipients ?? []) != Set(self.recipients) {
            return "the controller does not encrypt for the recipients of the store's policy"
        }
        if self.effective.spec.external?.hostFiles.isEmpty == false, !store.hasHostFiles {
            return "the store has no host files, which the writer's spec.external.hostFiles must name"
        }
        if self.createsPolicy, !status.isPassive, case .absent = store.policy {
            return status.backup.policy.flatMap { $0.problem == nil ? nil : $0.message } ?? "the store has no policy yet"
        }
        return nil
    }

    /// This host's role, what to keep elsewhere, and what to run next.
    /// - Parameter rebuildsHost: Whether `restore-host` can prepare a new host from these backups.
    package func advice(_ cluster: EtcdCluster, rebuildsHost: Bool) -> [String] {
        let identityFile = self.cluster.spec.backup?.encryption?.identityFile
        let role = cluster.status.conditions[.standby]?.message
        let limitation = cluster.status.conditions[.backupStoreLimited]?.message
        var (kept, access) = ([String](), [self.store])
        if !self.recipients.isEmpty {
            kept.append("the age identity \(identityFile ?? "of \(self.recipients.joined(separator: " or "))")")
            access += ["--identity", identityFile.map { FileName($0).leaf } ?? "KEY_FILE"]
        }
        if case .s3(let bucket) = self.paths.backups {
            if !bucket.endpoint.isEmpty { access += ["--s3-endpoint", bucket.endpoint] }
            for (flag, what, path) in [
                ("--s3-credentials", "credentials", bucket.credentialsFile), ("--s3-cacert", "CA", bucket.caFile),
            ] {
                guard let path else { continue }
                kept.append("the bucket's \(what) \(path)")
                access += [flag, FileName(path).leaf]
            }
        }
        let arguments = shellCommand(access)
        let restore = rebuildsHost ? "restore-host" : "restore-files --snapshot-file restored.db --host-files host-files"
        var lines = [role ?? "This host writes the backups."] + [limitation].compactMap(\.self)
        lines += self.metricsAddress.map { ["This host serves metrics for Prometheus on \($0)."] } ?? []
        lines += ["", "Keep these outside of the cluster. Without them, nothing can be restored after the loss of its hosts:"]
        lines += (kept + ["this command, to run beside them on a new host after such a loss:"]).map { "  - \($0)" }
        lines += [
            "      sudo quorate \(restore) --from \(arguments)", "",
            "To rehearse the recovery, run this instead, on any machine. It changes neither the store nor the cluster:",
            "  quorate rehearse \(arguments)",
        ]
        guard role == nil, limitation == nil, cluster.status.members.count > 1 else { return lines }
        let next = "For failover, run the same quorate protect command on the other control-plane hosts."
        let copy =
            "Add --identity with a copy of the identity, so that they can verify and restore backups."
        return lines + ["", next] + (identityFile == nil ? [] : [copy])
    }
}
