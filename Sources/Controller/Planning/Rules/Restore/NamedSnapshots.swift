internal import Backups
internal import ClusterState
internal import Domain
internal import Resources

extension RuleContext {
    /// Like ``choice(for:of:)``, for a source whose `from` may be the name of an `EtcdSnapshot`.
    func choice(resolving source: RestoreSource, of restore: EtcdRestore?) -> RestoreChoiceResult {
        guard let name = source.snapshotName else { return self.choice(for: source, of: restore) }
        var resolved = source
        if let status = self.input.requests.namedSnapshots[name] {
            guard status.phase == .succeeded, let artifact = status.artifact else {
                let state = status.phase == .failed ? "has failed: \(status.message)" : "is not complete yet"
                return .missing("the EtcdSnapshot \(name) \(state)")
            }
            resolved.from = artifact.uri
        } else if let manifest = self.input.observed.snapshots?.snapshots.first(where: { $0.name == name }) {
            // A snapshot outlives its object.
            resolved.from = manifest.uri
        } else {
            // An operator's location policy admits some names unchecked, and those must never be read as relative paths.
            let kind = self.spec.runtime.kind
            guard kind == .processes || kind == .hosts && restore == nil else {
                return .missing(
                    "there is no EtcdSnapshot \(name) in the namespace \(self.cluster.metadata.namespace). Set from to the "
                        + "name of one, to a URI, or to a path such as ./\(name)")
            }
        }
        return self.choice(for: resolved, of: restore)
    }

    /// Whether a source names an `EtcdSnapshot` that is still being taken.
    func awaitsSnapshot(of source: RestoreSource) -> Bool {
        let phase = source.snapshotName.flatMap { self.input.requests.namedSnapshots[$0] }?.phase
        return phase == .pending || phase == .inProgress
    }
}
