internal import Backups
internal import ClusterState
internal import Dispatch
internal import Domain
internal import Platform
internal import Resources
internal import Synchronization

/// The database that each cluster's last preview built, kept so that approving its plan need not build it again.
///
/// Each is an open file without a name. So a preview leaves nothing in the data directory, and the space is freed even if the
/// controller is killed.
final class PreviewedDatabases: Sendable {
    /// A database, and the question that it answers.
    struct Preview: Sendable {
        let question: TargetQuery
        let resolved: ResolvedTarget
        let file: any DiskFile

        /// Whether an approved restore asks for exactly this data.
        func answers(_ approved: TargetQuery) -> Bool {
            let own = self.question
            return approved.isReusable && approved.plannedRevision == self.resolved.revision
                && (approved.asker, approved.from, approved.clusterID) == (own.asker, own.from, own.clusterID)
                && approved.allowsDamagedLog == own.allowsDamagedLog && approved.timeline == own.timeline
                && [own.target, .revision(self.resolved.revision)].contains(approved.target)
                && self.resolved.snapshot.flatMap { approved.damagedSnapshots[$0.name] } == nil
        }
    }

    private let lifetime: Duration
    /// By the cluster's UID.
    private let previews = Mutex<[String: Preview]>([:])

    /// - Parameter lifetime: How long a database is kept; by default, as long as its plan can be approved.
    init(lifetime: Duration = OneTimeRequests.timeout) {
        self.lifetime = lifetime
    }

    /// Replaces the cluster's earlier preview.
    func keep(_ preview: Preview, of cluster: String) {
        let replaced = self.previews.withLock { $0.updateValue(preview, forKey: cluster) }
        try? replaced?.file.close()
        let delay = DispatchTimeInterval.milliseconds(Int(self.lifetime / .milliseconds(1)))
        DispatchQueue.global().asyncAfter(deadline: .now() + delay) { [weak self, weak file = preview.file] in
            let expired = self?.previews.withLock { $0[cluster]?.file === file ? $0.removeValue(forKey: cluster) : nil }
            try? expired?.file.close()
        }
    }

    /// Removes the cluster's preview. Its space is freed when the result is released.
    @discardableResult
    func take(of cluster: String) -> Preview? { self.previews.withLock { $0.removeValue(forKey: cluster) } }
}

extension TargetQuery {
    /// Whether a preview's result stays valid. The data of members may change at any time, and is always read again.
    var isReusable: Bool { !self.includesLaterWrites && self.survivors.isEmpty && self.aside.isEmpty }
}
