internal import Backups
internal import ClusterState
internal import Platform
internal import Resources
internal import Runtimes

// A manifest does not say how old it is: the one that is applied after a total loss looks like a new one. So a new object begins
// with every ``ClusterDefault``, and gives up those that the data it starts with did not have. That is final once its first member
// exists: a later restore changes nothing.

extension SecurityRules {
    /// - Returns: A wait if the spec in force changes, so that nothing is started with the one that this turn began with.
    mutating func chooseDefaults() -> RuleResult? {
        var defaults = self.status.defaults ?? self.initialDefaults
        if self.status.token == nil, self.status.clusterID == nil { defaults.removeAll { !self.inherits($0) } }
        if self.status.backup.lastSnapshot == nil, self.hasPlaintextBackups { defaults.removeAll { $0 == .encryption } }
        // Another host of an external cluster, or a later restore, can also continue older backups.
        defaults.removeAll { rule in
            rule == .walExpiry && self.lineage.own.contains { !$0.labels.defaults.contains(rule.rawValue) }
        }
        guard defaults != self.status.defaults else { return nil }
        self.state.defaults = defaults
        var next = self.cluster
        next.status.defaults = defaults
        guard next.hasDefaultTLS != self.cluster.hasDefaultTLS else { return nil }
        if self.cluster.status.defaults == nil, self.status.acceptedRequests != nil {
            let (why, until) = ("its status did not keep the choice of TLS", "the CRD of EtcdCluster is upgraded")
            self.block(.bootstrap, why, until: until, isTransient: true)
            return self.wait("\(self.name) is not created: \(why).", for: .seconds(1))
        }
        return self.wait(next.hasDefaultTLS ? "The cluster uses TLS." : "The cluster keeps plaintext.", for: .milliseconds(10))
    }

    /// Whether the data that the cluster starts with may still turn out to be that of a plaintext cluster. It gets no CA until
    /// then, because `quorate run --recover` would need the key of that unused CA.
    var mayKeepPlaintext: Bool {
        guard self.cluster.hasDefaultTLS, self.spec.runtime.kind != .hosts, self.status.token == nil,
            self.status.clusterID == nil
        else { return false }
        return self.status.standby == nil ? self.initialData != .local : self.ancestor == nil
    }

    /// For a status without the list: that of a new object, one that an earlier version wrote, or one under an outdated CRD.
    private var initialDefaults: [ClusterDefault] {
        let status = self.status
        let isNew = status.token == nil && status.clusterID == nil && status.standby == nil && status.site == nil
        if isNew, self.spec.external == nil || status.acceptedRequests == nil { return ClusterDefault.allCases }
        return status.tls != nil && self.cluster.hasDefaultTLS ? [.tls] : []
    }

    /// Whether a default suits the data that the cluster is about to start with.
    private func inherits(_ rule: ClusterDefault) -> Bool {
        let recorded = self.ancestor.map { $0.labels.defaults.contains(rule.rawValue) }
        let retained = self.retainedMembers.compactMap(\.process).filter { $0.data == .present }
        switch rule {
        case .tls:
            if self.spec.bootstrap?.adopt != nil { return false }
            guard !retained.isEmpty, self.spec.listensOnNetwork else { return recorded ?? true }
            let hadTLS = retained.contains { ($0.security?.clients ?? .clearText) != .clearText }
            return recorded == true || hadTLS && self.spec.openPorts.isEmpty
        case .keepRemoved, .networkPolicy:
            // Retained data without a snapshot does not tell its age.
            return self.spec.bootstrap?.adopt == nil && recorded ?? retained.isEmpty
        case .encryption:
            let wasInBucket = self.ancestor.map { $0.isPlaintext && !$0.uri.hasPrefix("file:") } ?? false
            return !wasInBucket && recorded ?? true
        case .walExpiry: return recorded ?? true
        }
    }

    /// Whether one of its stores shows that an ancestor or another controller already backs the data up in plaintext.
    private var hasPlaintextBackups: Bool {
        let listings = [self.input.observed.snapshots] + self.input.observed.copies.map(\.snapshots)
        return listings.compactMap(\.self).contains { listing in
            let last = listing.snapshots.last ?? listing.others.last { $0.labels.cluster == self.name }
            return last?.isPlaintext == true && last?.labels.originUID != self.cluster.metadata.uid
        }
    }

    mutating func recordKubernetesData() {
        let observed = self.input.observed
        let isExternal = observed.external.map { $0.isCompactedByKubernetes || $0.identity?.kubeSystemUID != nil } ?? false
        if isExternal || observed.holdsKubernetesData == true { self.state.holdsKubernetesData = true }
    }

    /// The newest snapshot of the cluster that this one continues; nil if it starts empty, or as a clone under another name.
    private var ancestor: SnapshotManifest? {
        let askers = [""] + self.input.requests.restores.filter(\.spec.approved).map(\.metadata.name)
        let restores = askers.compactMap { asker -> ResolvedTarget? in
            guard case .restorable(let resolved)? = self.memory.resolved[asker]?.resolution else { return nil }
            return resolved
        }
        let isStandby = self.spec.standby != nil
        if isStandby, let source = self.sourceHead?.snapshots.last { return source }
        guard !restores.isEmpty || !self.retainedMembers.isEmpty else { return nil }
        // Whichever point is restored, the clients are those of the last cluster that had this store.
        let stored = self.input.observed.snapshots.map { $0.snapshots + $0.others } ?? []
        if let last = stored.filter({ $0.labels.cluster == self.name }).max(by: { $0.labels.takenAt < $1.labels.takenAt }) {
            return last
        }
        return restores.compactMap(\.snapshot).first { isStandby ? !$0.labels.cluster.isEmpty : $0.labels.cluster == self.name }
    }
}

extension RuleContext {
    /// Why no backups are written yet; nil if they may be, and while the store may still show that they already run.
    var encryptionNotice: BackupFinding? {
        guard self.input.observed.snapshots != nil else { return nil }
        return self.spec.encryptionRefusal(self.status).map {
            BackupFinding(.encryptionRequired, "No backups are written, because \($0).")
        }
    }

    var withholdsBackups: Bool { self.spec.encryptionRefusal(self.status) != nil || self.isRestoreUnrecorded }
}

extension SnapshotManifest {
    fileprivate var isPlaintext: Bool { self.stored?.recipientIDs.isEmpty ?? true }
}
