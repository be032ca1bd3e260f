package import Platform

/// The settings that the controllers of an external cluster share through its backup store.
///
/// Each field has its own revision, and a merge keeps the higher one. Merges give the same result in any order, so concurrent
/// edits need no lock, and an older policy that is put back into the store changes nothing.
package struct BackupPolicy: Sendable, Hashable {
    /// The value of one ``PolicyField``.
    package struct Setting: Sendable, Hashable {
        package var field: String
        package var value: String
        /// For an edit, its time in Unix milliseconds, or one more than the revision that it replaces. For an initial value,
        /// the negated time: it loses against every edit, and against every earlier initial value.
        package var revision: Int64
        /// The host that set it.
        package var host: String

        package init(field: String, value: String, revision: Int64, host: String) {
            self.field = field
            self.value = value
            self.revision = revision
            self.host = host
        }
    }

    /// Tells the policies of clusters with the same name and key apart. Empty until the policy has been in a store.
    package var id = ""
    /// The backup store in which it was created.
    package var origin = ""
    /// Sorted by field. Fields of later versions are kept.
    package var settings: [Setting] = []

    package init() {}

    /// Nil if the text is not a policy.
    package init?(text: String) {
        guard let node = PolicyField.node(text), let policy = try? Self.read(stored: node, file: ""), !policy.id.isEmpty
        else { return nil }
        self = policy
    }

    package var text: String { String(decoding: self.written.json(), as: UTF8.self) }

    package subscript(field: PolicyField) -> Setting? { self.settings.first { $0.field == field.rawValue } }

    package var values: [PolicyField: String] { PolicyField.allCases.reduce(into: [:]) { $0[$1] = self[$1]?.value } }

    package var withoutRestrictedFields: BackupPolicy {
        var policy = self
        policy.settings.removeAll { PolicyField(rawValue: $0.field)?.isRestricted != false }
        return policy
    }

    fileprivate var recipients: [String] {
        self[.recipients].flatMap { PolicyField.node($0.value) }?.sequence?.compactMap(\.string) ?? []
    }

    package func merging(_ other: BackupPolicy) -> BackupPolicy {
        var merged = self
        if self.id.isEmpty || !other.id.isEmpty && (other.id, other.origin) < (self.id, self.origin) {
            merged.id = other.id
            merged.origin = other.origin
        }
        let all = (self.settings + other.settings).sorted {
            ($0.field, $1.revision, $0.value, $0.host) < ($1.field, $0.revision, $1.value, $1.host)
        }
        merged.settings = []
        for setting in all where setting.field != merged.settings.last?.field { merged.settings.append(setting) }
        return merged
    }

    /// - Parameter revision: Raised if the field already has that revision or a higher one.
    package mutating func set(_ field: PolicyField, to value: String, revision: Int64, host: String) {
        let revision = max(revision, self[field].map { min($0.revision, .max - 1) + 1 } ?? .min)
        self.settings.removeAll { $0.field == field.rawValue }
        self.settings.append(Setting(field: field.rawValue, value: value, revision: revision, host: host))
        self.settings.sort { $0.field < $1.field }
    }
}

/// `status.backup.policy`: what one controller knows of the ``BackupPolicy``. It applies while the store cannot be read, also
/// after a restart.
package struct BackupPolicyStatus: Sendable, Hashable {
    /// Why this host and the store do not agree.
    package enum Problem: String, Sendable, Hashable, CaseIterable {
        case notAuthenticated = "NotAuthenticated"
        case notStored = "NotStored"
        case notFromSpecFile = "NotFromSpecFile"
    }

    package var shared = BackupPolicy()
    /// This host's own values as they were last seen, by field. Only a change of them is an edit.
    package var declared: [String: String] = [:]
    /// Whether this host took part in the backups before it knew a shared policy, and has yet to add its settings to that.
    package var isMigrating = false
    /// Former recipients, whose identities may no longer change the policy.
    package var retiredRecipients: [String] = []
    /// The files that the policy names, and that this host's spec does not name and the host does not have.
    package var missingFiles: [String] = []
    package var problem: Problem?
    package var message = ""

    package init() {}

    /// The values that result from the edits since ``declared``.
    fileprivate func edits(in own: [PolicyField: String]) -> [PolicyField: String] {
        own.reduce(into: [:]) { edits, entry in
            guard let old = self.declared[entry.key.rawValue], old != entry.value else { return }
            edits[entry.key] = entry.key.value(self.shared[entry.key]?.value ?? old, editedFrom: old, to: entry.value)
        }
    }

    /// Makes the changes of this host's spec part of the policy.
    /// - Parameter isFromFile: See ``EtcdCluster/hasRestrictedFieldsFromFile``.
    package mutating func recordEdits(of spec: EtcdClusterSpec, isFromFile: Bool, host: String, at now: Timestamp) {
        let own = spec.policyValues.filter { isFromFile || !$0.key.isRestricted }
        var edited = self.shared
        for (field, value) in self.edits(in: own) where value != self.shared[field]?.value {
            edited.set(field, to: value, revision: max(1, now.nanoseconds / 1_000_000), host: host)
        }
        for (field, value) in own { self.declared[field.rawValue] = value }
        self.merge(edited)
    }

    package mutating func merge(_ policy: BackupPolicy) {
        let known = Set(self.retiredRecipients + self.shared.recipients)
        self.shared = self.shared.merging(policy)
        // With encryption turned off, the last keys must still be able to turn it on again.
        if !self.shared.recipients.isEmpty { self.retiredRecipients = known.subtracting(self.shared.recipients).sorted() }
    }

    /// A host's spec under this policy, and under its own edits that are not recorded yet, as in a plan.
    package func applied(to own: EtcdClusterSpec) -> EtcdClusterSpec {
        own.setting(self.shared.values.merging(self.edits(in: own.policyValues)) { $1 })
    }
}

extension EtcdCluster {
    /// Whether its policy is kept in the backup store. On Kubernetes, the one object already is the policy of all replicas.
    package var sharesPolicy: Bool {
        self.spec.external != nil && self.spec.backup != nil && self.spec.runtime.kubernetes == nil
    }

    /// The cluster with the spec that is in force. Nothing else substitutes the shared policy, or the default of `tls`.
    /// Store only ``declared``.
    package var effective: EtcdCluster {
        if self.declaredSpec == nil, self.hasDefaultTLS {
            var cluster = self
            cluster.declaredSpec = self.spec
            cluster.spec.tls = TLSSpec()
            return cluster
        }
        guard self.declaredSpec == nil, self.sharesPolicy, let policy = self.status.backup.policy else { return self }
        var cluster = self
        cluster.declaredSpec = self.spec
        cluster.spec = policy.applied(to: self.spec).withoutCopyInOwnStore(of: self.metadata)
        // A path that only other hosts have must not stop the backup of this host's keys.
        let own = self.spec.external?.hostFiles ?? []
        cluster.spec.external?.hostFiles.removeAll { policy.missingFiles.contains($0) && !own.contains($0) }
        return cluster
    }

    /// The cluster with this host's own spec: the inverse of ``effective``.
    package var declared: EtcdCluster {
        var cluster = self
        if let spec = cluster.declaredSpec.take() { cluster.spec = spec }
        return cluster
    }

    /// Whether a spec file states this host's restricted fields, and the store and the identity that a policy comes from.
    package var hasRestrictedFieldsFromFile: Bool {
        guard let stated = self.specInFile else { return false }
        let own = self.declared.spec
        return stated.external?.hostFiles == own.external?.hostFiles && stated.backup?.encryption == own.backup?.encryption
            && stated.backup?.copies == own.backup?.copies && stated.backup?.store == own.backup?.store
    }

    /// A phrase for each field in which this host's spec is not the shared policy.
    package var policyDifferences: [String] {
        guard self.sharesPolicy, let policy = self.status.backup.policy else { return [] }
        let (own, inForce) = (self.declared.spec.policyValues, self.effective.spec.policyValues)
        func shown(_ value: String) -> String { value == "null" ? "not set" : value }
        return PolicyField.allCases.compactMap { field in
            guard let here = own[field], let value = inForce[field], here != value else { return nil }
            let author = policy.shared[field].map { " (from \($0.host))" } ?? ""
            return "spec.\(field.rawValue) is \(shown(value))\(author), but \(shown(here)) in this host's spec"
        }
    }
}

extension EtcdClusterSpec {
    /// After the loss of the first store, one of its copies may have taken its place.
    package func withoutCopyInOwnStore(of metadata: ObjectMeta) -> EtcdClusterSpec {
        func address(_ store: BackupStoreSpec?) -> [String?] {
            guard let bucket = store?.s3 else { return [store?.directory?.path] }
            return [bucket.endpoint, bucket.bucket, bucket.prefix ?? "\(metadata.namespace)/\(metadata.name)"]
        }
        var spec = self
        spec.backup?.copies.removeAll { address($0.store) == address(self.backup?.store) }
        return spec
    }
}
