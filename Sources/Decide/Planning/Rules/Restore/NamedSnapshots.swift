internal import Backups
internal import ClusterState
internal import Platform
internal import Resources

extension RuleContext {
    /// Like ``choice(for:of:)``, for a source whose `from` may be the name of an `EtcdSnapshot`. Without such an object, it
    /// is a relative path.
    func choice(resolving source: RestoreSource, of restore: EtcdRestore?) -> RestoreChoiceResult {
        guard let name = source.snapshotName else { return self.choice(for: source, of: restore) }
        if let status = self.input.requests.namedSnapshots[name] {
            guard status.phase == .succeeded, let artifact = status.artifact else {
                if status.phase == .succeeded { return .missing("the snapshot of the EtcdSnapshot \(name) was removed") }
                let state = status.phase == .failed ? "has failed: \(status.message)" : "is not complete yet"
                return .missing("the EtcdSnapshot \(name) \(state)")
            }
            var resolved = source
            resolved.from = artifact.uri
            return self.choice(for: resolved, of: restore)
        }
        var problem = "the namespace may not read a path of that name"
        if (restore?.metadata ?? self.cluster.metadata).annotations[RestoreSource.refusedPathAnnotation] != name {
            let result = self.choice(for: source, of: restore)
            guard case .missing(let message) = result else { return result }
            problem = message
        }
        // Only suggested: the object that was meant may be another cluster's, or may not have been applied yet.
        let stored = self.input.observed.snapshots?.snapshots.first { $0.name == name }
        let hint = stored.map { ". To restore the snapshot taken at \($0.labels.takenAt), set from: \($0.uri)" } ?? ""
        return .missing(
            "there is no EtcdSnapshot \(name) in the namespace \(self.cluster.metadata.namespace), and \(problem)\(hint)")
    }

    /// Whether a source names an `EtcdSnapshot` that is still being taken.
    func awaitsSnapshot(of source: RestoreSource) -> Bool {
        let phase = source.snapshotName.flatMap { self.input.requests.namedSnapshots[$0] }?.phase
        return phase == .pending || phase == .inProgress
    }
}
