internal import Backups
package import ClusterState
package import Resources

/// What an operator remembers about one namespace's access to another's backup store. Specs alone cannot tell a share that was
/// removed from one whose cluster is gone, or show what an administrator has requested.
package struct StorePermit: Sendable, Hashable {
    package enum Kind: String, Sendable {
        /// The store was read while its cluster listed the namespace in `sharedWith`. This outlasts that cluster.
        case shared
        /// The same cluster has removed the namespace since.
        case revoked
        /// An administrator has requested a standby or a restore through the operator's API.
        case standby, restore
    }

    var kind: Kind
    var namespace: String
    var path: String
    /// The namespace and uid of the cluster that shares the store; empty for an administrator's request.
    var ownerNamespace = ""
    var ownerUID = ""
    /// That cluster's timelines while it shared the store, oldest first.
    var timelines: [String] = []

    /// The same for a share before and after its revocation.
    package var id: String { "\((self.kind == .revoked ? .shared : self.kind).rawValue) \(self.namespace) \(self.path)" }

    /// The stored form: the fields, separated by spaces. The path is last, because it may contain spaces.
    package var text: String {
        let timelines = self.timelines.joined(separator: ",")
        return "\(self.kind.rawValue) \(self.namespace) \(self.ownerNamespace) \(self.ownerUID) \(timelines) \(self.path)"
    }
}

extension StorePermit {
    /// Nil if the text has another form.
    package init?(text: String) {
        let parts = text.split(separator: " ", maxSplits: 5, omittingEmptySubsequences: false).map(String.init)
        guard parts.count == 6, let kind = Kind(rawValue: parts[0]) else { return nil }
        self.init(
            kind: kind, namespace: parts[1], path: parts[5], ownerNamespace: parts[2], ownerUID: parts[3],
            timelines: parts[4].split(separator: ",").map(String.init))
    }
}

extension LocationPolicy {
    /// How many timelines a permit remembers.
    private static let maxTimelines = 32

    /// Decides whether a namespace may read a source now.
    /// - Parameter permits: Brought up to date with the clusters in `usage`.
    package func refusal(
        toRead from: String, as use: SourceUse, in namespace: String, for cluster: EtcdCluster?, _ usage: Usage,
        permits: inout [StorePermit]
    ) -> SourceRefusal? {
        guard let path = Self.sourcePath(from) else { return use == .search ? SourceRefusal("\(from) is malformed") : nil }
        // A search neither uses a permit nor changes one.
        if use == .search { return self.refusal(ofSource: from, in: namespace, for: cluster, usage).map { SourceRefusal($0) } }
        func covers(_ permit: StorePermit) -> Bool { permit.namespace == namespace && Self.isWithin(path, permit.path) }
        if let (owner, store) = self.sharer(of: path, with: namespace, usage) {
            let permit = StorePermit(
                kind: .shared, namespace: namespace, path: store, ownerNamespace: owner.metadata.namespace,
                ownerUID: owner.metadata.uid)
            if !permits.contains(where: { $0.id == permit.id }) { permits.append(permit) }
        }
        for owner in usage.clusters { permits = self.permits(permits, following: owner) }
        guard let message = self.refusal(ofSource: from, in: namespace, for: cluster, usage) else {
            // What a standby copies under a grant is not the owner's to delete.
            if use == .standby { permits.removeAll { covers($0) && $0.kind == .revoked } }
            return nil
        }
        // The operator derives the sources of some restores itself, so only another namespace's location is refused.
        if use == .restore, !self.belongsToOther(path, than: namespace, usage) { return nil }
        let own = permits.filter(covers)
        if own.contains(where: { $0.kind == .shared || $0.kind == (use == .standby ? .standby : .restore) }) { return nil }
        guard let revoked = own.first(where: { $0.kind == .revoked }) else { return SourceRefusal(message) }
        return SourceRefusal(
            "the owner of \(path) has removed \(namespace) from spec.backup.sharedWith, which also deletes a standby's replica "
                + "of it", revokedTimelines: revoked.timelines)
    }

    /// The permit for a source that an administrator has requested; nil if it has another form.
    package func permit(forRequestOf from: String, as use: SourceUse, in namespace: String) -> StorePermit? {
        Self.sourcePath(from).map { StorePermit(kind: use == .standby ? .standby : .restore, namespace: namespace, path: $0) }
    }

    /// Applies a cluster's `sharedWith` to the permits for its stores.
    ///
    /// Only the cluster that has shared a store can revoke that, by an edit of `sharedWith`. If it loses `spec.backup`, or another
    /// cluster uses the store without sharing it, the permit is dropped: the reader stops, and keeps what it has.
    package func permits(_ permits: [StorePermit], following owner: EtcdCluster) -> [StorePermit] {
        permits.compactMap { permit in
            guard permit.ownerNamespace == owner.metadata.namespace else { return permit }
            let isSame = permit.ownerUID == owner.metadata.uid
            guard isSame || self.storePaths(of: owner).contains(where: { Self.overlaps($0, permit.path) }) else {
                return permit
            }
            var permit = permit
            if owner.spec.backup?.sharedWith.contains(permit.namespace) == true {
                if !isSame { permit.timelines = [] }
                permit.kind = .shared
                permit.ownerUID = owner.metadata.uid
            } else if permit.kind == .revoked {
                return permit
            } else if isSame, owner.spec.backup != nil, owner.metadata.deletionTimestamp == nil {
                permit.kind = .revoked
            } else {
                return nil
            }
            if let timeline = owner.status.currentTimeline, !permit.timelines.contains(timeline) {
                permit.timelines = permit.timelines.suffix(Self.maxTimelines - 1) + [timeline]
            }
            return permit
        }
    }
}
