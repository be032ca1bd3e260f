internal import Backups
internal import ClusterState
internal import Platform
internal import Resources

extension BackupRules {
    /// Each is a write to the state store, so a store that has lost all of its snapshots takes several turns.
    private static let requestUpdatesPerTurn = 20

    /// Tells the requests that have succeeded when their snapshot is lost, and when it is back.
    mutating func followStoredSnapshots() {
        let (observed, requests) = (self.input.observed, self.input.requests.storedSnapshots)
        // A store that cannot be read, or is not mounted, shows nothing about its files.
        guard !requests.isEmpty, !self.input.isPlan, let listing = observed.snapshots, observed.storeTrouble == nil else {
            return
        }
        switch listing.conflict {
        case .missing?, .unknown?: return
        case .laterTerm?, .superseded?, .otherCluster?, .original?, nil: break
        }
        let (whole, folder) = (
            Set((listing.snapshots + listing.others).map(\.name)), "\(ClusterPaths(self.cluster).backups.path)/"
        )
        var count = 0
        for var request in requests where count < Self.requestUpdatesPerTurn {
            let name = request.metadata.name
            let wasMissing = request.status.reason == EtcdSnapshotStatus.snapshotMissing
            // The spec may have named another store since.
            guard wasMissing ? whole.contains(name) : !whole.contains(name) && listing.hasLost(name),
                let uri = request.status.artifact?.uri, let path = try? SnapshotLocation.parse(uri).path,
                FileName(path).folder == folder
            else { continue }
            request.status.reason = wasMissing ? "" : EtcdSnapshotStatus.snapshotMissing
            request.status.message =
                wasMissing ? "" : "\(uri) is missing or incomplete. Put it back, or request another snapshot under a new name."
            self.write(request)
            count += 1
        }
    }
}

extension SnapshotListing {
    /// Whether the file of a snapshot that is not listed as whole is gone or has the wrong size. It is not if only its manifest is
    /// missing or damaged, because it can be restored without that.
    fileprivate func hasLost(_ name: String) -> Bool {
        let manifest = name + SnapshotDirectory.manifestSuffix
        guard self.damaged[manifest] != nil else { return self.damaged[name + SnapshotDirectory.snapshotSuffix] == nil }
        return self.faultySnapshots[manifest] != nil && !self.unreadable.contains(manifest)
    }
}
