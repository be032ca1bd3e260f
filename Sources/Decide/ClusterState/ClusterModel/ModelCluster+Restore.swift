internal import Backups
internal import Platform
internal import Resources
internal import Runtimes

// Restores in the model. It keeps no keys, no times and no archive: every target but a revision means the newest data.

extension ModelCluster {
    mutating func restore(_ restoration: Restoration) throws(ActionError) {
        let (member, uri) = (restoration.member, restoration.snapshot?.uri)
        guard var node = self[node: member], node.pid == nil, node.data == .empty else {
            throw ActionError(
                action: "Restore", reason: .refused, message: "\(member) is not provisioned, is running, or already has data")
        }
        let snapshot = self.snapshots.first { $0.uri == uri }
        if restoration.staged == nil || self.losesStagedData, let uri, snapshot?.sha256 != restoration.snapshot?.sha256 {
            throw ActionError(action: "Restore", reason: .unrestorable, message: "\(uri): no such snapshot")
        }
        let old = self.agreement(aside: restoration.undone) ?? restoration.lostCluster.flatMap { self.agreement($0) }
        if restoration.keepsAllWrites, let old {
            let paths = restoration.lostCluster == nil ? [] : restoration.movedAside
            let read = self.reachableRemoved.filter { paths.contains($0.path) && self.removedClusters[$0.path] == old.id }
            guard read.count >= ClusterView.quorum(of: old.entries.count) else {
                throw ActionError(
                    action: "Restore", reason: .lastWritesUnreadable,
                    message: "the last acknowledged writes cannot be read from a majority of the old members")
            }
        }
        self.joinNew(&node, [InitialMember(name: member, peerURL: node.place.peerURL)], token: restoration.token)
        self[node: member] = node
        guard let index = self.agreements.firstIndex(where: { $0.id == node.clusterID }) else { return }
        self.agreements[index].revision =
            restoration.keepsAllWrites ? old?.revision ?? restoration.revision : restoration.revision
        self.agreements[index].compacted = snapshot?.contents.compactRevision ?? old?.compacted ?? 0
        self.agreements[index].users = snapshot?.contents.isAuthEnabled == true ? .butRoot : .off
    }

    func resolve(_ question: TargetQuery) -> TargetResolution {
        var resolved = ResolvedTarget(revision: 0, snapshot: nil, meaning: "")
        let survivor = question.survivors.isEmpty ? nil : self.agreement(question.clusterID)
        if let agreement = self.agreement(aside: question.aside) {
            (resolved.revision, resolved.sources) = (agreement.revision, question.aside)
        } else if self.trustsSources, let from = question.from, !self.snapshots.contains(where: { $0.uri == from }) {
            resolved.revision = 1
        } else {
            let snapshots = question.from.map { from in self.snapshots.filter { $0.uri == from } } ?? question.snapshots
            let damaged = Dictionary(uniqueKeysWithValues: self.damagedSnapshots.map { ($0, "a bit is wrong") })
            let catalog = BackupCatalog(StoreContents(snapshots: snapshots), VerificationResults(damagedSnapshots: damaged))
            let path = RestorePlanner(catalog, current: question.clusterID, divergences: []).plan(to: question.target).path
            guard let newest = survivor?.revision ?? path?.snapshot?.contents.reached else {
                let source = question.from.map { "\($0): no such snapshot" }
                return .refused(
                    snapshots.isEmpty ? source ?? "there is no snapshot" : "no backup can restore \(question.target)")
            }
            resolved.revision = newest
            resolved.snapshot = path?.snapshot
            resolved.clusterID = survivor == nil ? path?.clusterID ?? "" : question.clusterID
            resolved.writtenBy = survivor == nil && question.target == .latest ? path?.snapshotTime : nil
            resolved.isAuthEnabled = path?.snapshot?.contents.isAuthEnabled ?? false
            resolved.sizeBytes = path?.snapshot?.sizeBytes ?? 0
        }
        if case .revision(let revision) = question.target { resolved.revision = revision }
        resolved.meaning = "revision \(resolved.revision)"
        resolved.staged = question.stagesData ? "staged.db" : nil
        return .restorable(resolved)
    }

    /// What was moved aside, except on hosts that do not respond.
    var reachableRemoved: [RemovedData] {
        self.removed.filter { data in !self.hosts.contains { !$0.isReady && data.path.hasPrefix("\($0.name):") } }
    }

    /// - Parameter id: When empty, the cluster of the surviving members is meant.
    private func agreement(_ id: String) -> Agreement? {
        id.isEmpty ? self.agreements.last : self.agreements.first { String($0.id, radix: 16) == id }
    }

    /// The cluster whose data was moved aside to these paths.
    private func agreement(aside: [String]) -> Agreement? {
        let ids = aside.filter { path in self.removed.contains { $0.path == path } }.compactMap { self.removedClusters[$0] }
        return ids.lazy.compactMap { id in self.agreements.first { $0.id == id } }.first
    }
}
