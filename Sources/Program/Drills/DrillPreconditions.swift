internal import Platform
package import Resources

extension EtcdDrillSpec {
    /// The steps of a live drill: each scale-up is followed by a scale-down to the original size.
    package var liveSteps: [DrillScenario] {
        self.steps.filter { $0 != .scaleDown }.flatMap { $0 == .scaleUp ? [$0, .scaleDown] : [$0] }
    }

    /// Whether the cluster's controller must run the drill, because only it reaches the runtime and has the credentials.
    package func needsController(for cluster: EtcdCluster, isLive: Bool) -> Bool {
        let kind = cluster.spec.runtime.kind
        if isLive { return kind != .processes }
        return self.runtime.map { $0 == .cluster } ?? (kind == .pods)
    }

    /// Checks what can be known before anything is started.
    /// - Throws: `refused` if the drill would be unsafe or cannot run there, and `failed` if the cluster cannot pass it.
    package func check(on cluster: EtcdCluster, isLive: Bool) throws(DrillError) {
        if isLive { return try self.checkLive(on: cluster) }
        if self.steps.contains(.restore) || self.steps.contains(.promotion), cluster.spec.backup?.archive == nil {
            throw DrillError(
                .failed,
                "\(cluster.metadata.name) cannot be restored to a point in time, because it has no WAL archive: set "
                    + "spec.backup, and do not disable its archive"
                    + (cluster.isOperatedWithKubectl ? "" : ". To test a restore from snapshots alone, run quorate rehearse"))
        }
        if self.steps.contains(.promotion), self.needsController(for: cluster, isLive: false) {
            throw DrillError(.refused, "promotion runs only on a local copy: add --runtime local (in a spec: runtime: Local)")
        }
        if self.steps.contains(.slowDisk), cluster.spec.runtime.kind != .processes,
            self.needsController(for: cluster, isLive: false)
        {
            throw DrillError(
                .refused, "slow-disk runs only on local processes: add --runtime local (in a spec: runtime: Local)")
        }
    }

    /// Fails a drill that is meant to test the backups of a cluster that has none. Any other one may use an empty copy.
    package func checkWithoutSnapshot(of cluster: EtcdCluster) throws(DrillError) {
        let restores = self.steps.contains(.restore) || self.steps.contains(.quorumLoss)
        // A spec that has never run has no cluster ID.
        let shouldHaveBackups = cluster.spec.backup != nil && cluster.status.clusterID != nil
        guard cluster.spec.external != nil || restores && shouldHaveBackups else { return }
        let name = cluster.metadata.name
        let cause = cluster.status.conditions[.backupReady].map { " (BackupReady: \($0.reason))" } ?? ""
        throw DrillError(
            .failed,
            "\(name) has no snapshot\(cause), so there is no backup to test; take one: "
                + cluster.howTo(.snapshot, "", " --wait")
        )
    }

    /// Refuses a drill that would scale to more members than there are hosts for.
    /// - Parameter schedulable: The names of the hosts that accept a new member.
    package func checkHosts(_ schedulable: [String], for cluster: EtcdCluster, isLive: Bool) throws(DrillError) {
        guard let allowed = cluster.spec.runtime.hosts?.names else { return }
        let hosts = Set(schedulable.filter { allowed.isEmpty || allowed.contains($0) })
            .union(isLive ? cluster.status.members.map(\.host) : [])
        var (size, peak) = (cluster.spec.replicas, cluster.spec.replicas)
        for step in isLive ? self.liveSteps : self.steps {
            if step == .scaleUp { size += 2 }
            if step == .scaleDown { size = max(1, size - 2) }
            peak = max(peak, size)
        }
        guard peak > hosts.count else { return }
        throw DrillError(
            .refused,
            "the drill needs \(peak) hosts, and \(hosts.count) are available: add hosts, or run scale-down before scale-up "
                + "on a copy")
    }

    private func checkLive(on cluster: EtcdCluster) throws(DrillError) {
        let name = cluster.metadata.name
        let otherwise =
            cluster.isOperatedWithKubectl ? "with \(RequestAnnotation.run): Copy, or without --live" : "without --live"
        guard cluster.spec.external == nil else {
            throw DrillError(.refused, "\(name) is an external cluster; \(otherwise) the drill runs on a copy")
        }
        let risky = self.steps.enumerated().filter { position, step in
            !step.isSafeLive && !(step == .scaleDown && position > 0 && self.steps[position - 1] == .scaleUp)
        }
        guard risky.isEmpty else {
            let steps = risky.map(\.element.rawValue).joined(separator: ", ")
            throw DrillError(.refused, "\(steps) could cost \(name) data or quorum; \(otherwise) it runs on a copy")
        }
        let ready = cluster.status.readyReplicas
        guard ready >= 3, ready == cluster.spec.replicas, cluster.status.operation == nil else {
            let busy = cluster.status.operation.map { ", and is busy: \($0.intent)" } ?? ""
            throw DrillError(
                .refused,
                "\(name) has \(ready) of \(cluster.spec.replicas) members ready\(busy); a live drill needs at least 3 "
                    + "members, all ready, and no operation in progress")
        }
        guard !cluster.spec.paused else {
            throw DrillError(.refused, "\(name) is paused, so the controller would not restart a killed member")
        }
        guard cluster.status.backup.lastSnapshot != nil else {
            throw DrillError(.refused, "\(name) has no snapshot; take one first: \(cluster.howTo(.snapshot, "", " --wait"))")
        }
    }
}
