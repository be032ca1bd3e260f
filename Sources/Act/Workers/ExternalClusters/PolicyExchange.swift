package import Backups
internal import ClusterState
package import Codecs
internal import Platform
package import Resources

/// Decides what a host takes from the policy file of one store, and what it writes there. It does no I/O.
struct PolicyExchange: Sendable {
    struct Decision: Sendable {
        /// To be merged into the host's status in any case.
        var learned = BackupPolicy()
        /// To be merged once `file`, if any, is written. Nil if this host may not write.
        var agreed: BackupPolicy?
        var file: StoredPolicy?
        var problem: BackupPolicyStatus.Problem?
        /// The store that the file was made for, if it is authentic but belongs to another policy.
        var otherOrigin: String?
    }

    /// With the host's own spec, whose edits are recorded in the status.
    let cluster: EtcdCluster
    let identities: [AgeIdentity]
    let key: PolicyKey?
    let host: String
    let now: Timestamp

    func decide(_ file: StoredPolicy?) -> Decision {
        var status = self.cluster.status.backup.policy ?? BackupPolicyStatus()
        let isFromFile = self.cluster.hasRestrictedFieldsFromFile
        func permitted(_ policy: BackupPolicy) -> BackupPolicy { isFromFile ? policy : policy.withoutRestrictedFields }
        let inForce = self.cluster.effective.spec.policyValues
        var decision = Decision()
        var policy = status.shared
        if let file, let stored = BackupPolicy(text: file.text) {
            let differing = stored.values.filter { inForce[$0.key] != $0.value }.keys
            let store = ClusterPaths(self.cluster).backups.path
            let isRelated = policy.id.isEmpty || stored.id == policy.id || [policy.origin, store].contains(stored.origin)
            let authors = Set(self.activeKeys(status) + (isFromFile ? self.recipients(status) : []))
            let isAuthentic = file.isAuthentic(for: self.key) || file.isAuthentic(for: self.identities, authors: authors)
            if isRelated, isAuthentic {
                policy = policy.merging(stored)
                decision.learned = permitted(stored)
                status.merge(decision.learned)
                if !isFromFile, differing.contains(where: \.isRestricted) { decision.problem = .notFromSpecFile }
            } else if policy.merging(stored).settings != policy.settings || !self.mayWrite(status) {
                // It may be the work of a host with a newer key, so it is neither applied nor overwritten.
                let hasNoKey = self.identities.isEmpty && self.key == nil
                return Decision(
                    problem: differing.isEmpty && hasNoKey ? nil : .notAuthenticated,
                    otherOrigin: isAuthentic ? stored.origin : nil)
            }
        } else if file != nil, policy.id.isEmpty {
            // Only a host that knows the policy can repair a damaged file.
            return Decision(problem: .notAuthenticated)
        }
        guard self.mayWrite(status) else {
            if !self.identities.isEmpty { decision.problem = .notAuthenticated }
            return decision
        }
        self.addOwnValues(to: &policy, isMigrating: status.isMigrating, isFromFile: isFromFile)
        status.merge(policy)
        let text = policy.text
        var updated = file.flatMap { $0.text == text ? $0 : nil } ?? StoredPolicy(of: self.cluster.metadata.name, text: text)
        // A host that has only a retired key must learn that it is retired.
        let retired = status.retiredRecipients.compactMap { AgeRecipient($0) }
        updated.authenticate(as: self.identities, to: self.recipients(status) + retired)
        updated.authenticate(with: self.key)
        decision.file = updated == file ? nil : updated
        decision.agreed = permitted(policy)
        return decision
    }

    private func recipients(_ status: BackupPolicyStatus) -> [AgeRecipient] {
        status.applied(to: self.cluster.spec).ageRecipients
    }

    private func activeKeys(_ status: BackupPolicyStatus) -> [AgeRecipient] {
        self.identities.map(\.recipient).filter { !status.retiredRecipients.contains($0.description) }
    }

    private func mayWrite(_ status: BackupPolicyStatus) -> Bool {
        let recipients = self.recipients(status)
        return self.key != nil || self.activeKeys(status).contains { recipients.isEmpty || recipients.contains($0) }
    }

    /// Gives initial values to the fields that have none. Before the policy was shared, any host's spec could be in force, so a
    /// migrating host also widens the fields that nobody has edited: the order in which hosts are upgraded must lose nothing.
    private func addOwnValues(to policy: inout BackupPolicy, isMigrating: Bool, isFromFile: Bool) {
        if policy.id.isEmpty {
            policy.id = "\(self.now.seconds)-\(self.cluster.metadata.uid)"
            policy.origin = ClusterPaths(self.cluster).backups.path
        }
        var spec = self.cluster.spec
        if isMigrating, let own = spec.backup, let shared = spec.setting(policy.values).backup {
            spec.backup?.statedRetention = shared.statedRetention.union(own.statedRetention)
            spec.backup?.statedSchedule = shared.statedSchedule ?? own.statedSchedule
            spec.backup?.timeZone = shared.statedSchedule == nil ? own.timeZone : shared.timeZone
            spec.backup?.statedVerification = shared.statedVerification ?? own.statedVerification
            spec.backup?.disabled = shared.disabled.intersection(own.disabled)
            spec.backup?.suspend = shared.suspend && own.suspend
        }
        for (field, value) in spec.policyValues where isFromFile || !field.isRestricted {
            guard let setting = policy[field] else {
                policy.set(field, to: value, revision: -max(1, self.now.nanoseconds / 1_000_000), host: self.host)
                continue
            }
            guard isMigrating, setting.revision < 0, !field.isRestricted || value != "null" else { continue }
            let widened = field.value(setting.value, editedFrom: "null", to: value)
            if widened != setting.value { policy.set(field, to: widened, revision: setting.revision, host: self.host) }
        }
    }
}

extension EtcdClusterSpec {
    fileprivate var ageRecipients: [AgeRecipient] { self.backup?.encryption?.recipients.compactMap { AgeRecipient($0) } ?? [] }

    /// The files that the shared fields name, and that are not in the store: host files, and the credentials and CAs of copies.
    var policyFiles: [String] {
        let buckets = (self.backup?.copies ?? []).compactMap(\.store.s3)
        return (self.external?.hostFiles ?? []) + buckets.flatMap { [$0.credentialsFile, $0.caFile].compactMap(\.self) }
    }
}

extension StoredPolicy {
    /// What a new host finds in the store.
    package enum Inheritance: Sendable, Hashable {
        /// The store has no policy.
        case absent
        /// It has one that neither the identities nor the key authenticate. Nothing of it may be used.
        case notAuthenticated
        /// The spec with the store's retention, schedules, copies, host files and recipients, and the files that it needs on
        /// this host: host files, and the credentials and CAs of copies.
        case inherited(EtcdClusterSpec, requiredFiles: [String])
    }

    /// Merges the store's policy into a generated spec. Its author must have the key, or be one of the identities or a
    /// recipient in that spec, so the spec must have no recipients that were read from the store. Blocks, and changes nothing.
    package static func inherit(
        into cluster: EtcdCluster, from files: any BackupFiles, identities: [AgeIdentity], key: PolicyKey? = nil
    ) throws(BackupError) -> Inheritance {
        guard let file = try self.read(of: cluster.metadata.name, in: files).policy else { return .absent }
        let authors = Set(identities.map(\.recipient) + cluster.spec.ageRecipients)
        guard file.isAuthentic(for: key) || file.isAuthentic(for: identities, authors: authors),
            let policy = BackupPolicy(text: file.text)
        else { return .notAuthenticated }
        let spec = cluster.spec.setting(policy.values).withoutCopyInOwnStore(of: cluster.metadata)
        return .inherited(spec, requiredFiles: spec.policyFiles)
    }
}
