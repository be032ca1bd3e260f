internal import Backups
internal import ClusterState
internal import Resources

/// Returns when a backup store has responded to a small read, with an error or not.
typealias StoreProbe = @Sendable () async -> Void

extension ActionExecutor {
    /// Probes the backup store that a job will use; nil if the job needs no slot, or the executor has no real stores.
    func storeProbe(for action: Action, on cluster: EtcdCluster) -> StoreProbe? {
        let target: (copy: String?, file: String)? =
            switch action {
            case .takeSnapshot(let name, let labels, _): (labels.destinationCopy, name)
            case .proveSnapshot(let manifest, _, let request): (request.copy, FileName(manifest.uri).leaf)
            default: nil
            }
        guard let target, let executor = self as? LiveExecutor else { return nil }
        return {
            _ = try? await blocking {
                try executor.files(of: ClusterPaths(cluster).reading(copy: target.copy).backups).read(
                    target.file, at: 0, count: 1)
            }
        }
    }
}
