package import Platform

/// What applying a manifest does to one object: the difference between the stored object and the result of the request.
package struct ObjectDiff: Sendable, Hashable {
    package enum Outcome: String, Sendable {
        case created, configured, unchanged
    }

    /// One changed value. A list counts as one value, and so does a mapping that is removed.
    package struct Field: Sendable, Hashable {
        /// Such as `spec.backup.schedule`, or `metadata.labels.team`.
        package var path: String
        /// Nil where the field is absent.
        package var old: Node?
        package var new: Node?
    }

    package let kind: String
    package let namespace: String
    package let name: String
    /// The cluster that it is, or that it is a request for; nil for a host.
    package let cluster: String?
    package let outcome: Outcome
    /// Of a new cluster only its requests: its plan says what is created.
    package let fields: [Field]
    /// The changes that can lose data or protection, as phrases, those that lose data first.
    package let risks: [String]

    /// `etcdcluster/orders`
    package var reference: String { "\(self.kind.lowercased())/\(self.name)" }
    package var isChange: Bool { self.outcome == .created || !self.fields.isEmpty }

    /// - Parameter old: Nil if the object is created.
    package init<Object: Resource & Documented>(from old: Object?, to new: Object) {
        let (before, after) = (old?.document, new.document)
        self.kind = Object.kind
        self.namespace = new.metadata.namespace
        self.name = new.metadata.name
        self.cluster = new is EtcdCluster ? new.metadata.name : after["spec"]?["clusterRef"]?.string
        let isSame = ["spec", "metadata"].allSatisfy { before?[$0] == after[$0] }
        self.outcome = old == nil ? .created : isSame ? .unchanged : .configured
        var fields = Self.fields("spec", before?["spec"], after["spec"])
        for key in ["annotations", "labels", "finalizers"] {
            let none: Node = key == "finalizers" ? [] : .mapping([:])
            fields += Self.fields("metadata.\(key)", before?["metadata"]?[key] ?? none, after["metadata"]?[key] ?? none)
        }
        fields.removeAll { $0.path == "metadata.annotations.\(SpecFileNote.annotation)" }
        if old == nil, new is EtcdCluster {
            fields.removeAll { field in !RequestAnnotation.all.contains { field.path == "metadata.annotations.\($0.key)" } }
        }
        self.fields = fields
        var risks = RequestAnnotation.risks(on: new, since: old)
        if let restore = new as? EtcdRestore, restore.spec.approved, (old as? EtcdRestore)?.spec.approved != true {
            risks.append("is approved, so it replaces the data of \(restore.spec.clusterRef), and later writes are lost")
        }
        if let cluster = new as? EtcdCluster {
            risks += cluster.spec.risks(since: (old as? EtcdCluster)?.spec) + fields.compactMap(\.risk)
            if cluster.spec.tls?.allowClearText == true, (old as? EtcdCluster)?.effective.spec.tls?.allowClearText == false {
                risks.append("spec.tls.allowClearText admits clients without a certificate")
            }
        }
        self.risks = risks
    }

    private static func fields(_ path: String, _ old: Node?, _ new: Node?) -> [Field] {
        guard old != new else { return [] }
        guard let after = new?.mapping, let before = old == nil ? Mapping() : old?.mapping, old != nil || !after.isEmpty else {
            return [Field(path: path, old: old, new: new)]
        }
        return (after.keys + before.keys.filter { after[$0] == nil }).flatMap {
            self.fields("\(path).\($0)", before[$0], after[$0])
        }
    }

    package var document: Node {
        let fields = self.fields.map { field -> Node in
            var mapping: Mapping = ["path": .string(field.path)]
            mapping["old"] = field.old
            mapping["new"] = field.new
            return .mapping(mapping)
        }
        return .mapping([
            "kind": .string(self.kind), "namespace": .string(self.namespace), "name": .string(self.name),
            "outcome": .string(self.outcome.rawValue), "fields": .sequence(fields),
            "risks": .sequence(self.risks.map { .string($0) }),
        ])
    }
}

extension EtcdClusterSpec {
    /// The risks that a field's text alone does not show, as phrases.
    /// - Parameter old: Nil for a new cluster.
    fileprivate func risks(since old: EtcdClusterSpec?) -> [String] {
        var risks: [String] = []
        if let uid = self.backup?.supersedes, uid != old?.backup?.supersedes {
            risks.append("spec.backup.supersedes lets the cluster continue without the data of \(uid), and take over its store")
        }
        guard let old else { return risks }
        if self.recovery.quorumLossMode == .automatic, old.recovery.quorumLossMode != .automatic {
            risks.append("spec.recovery.quorumLoss.mode allows a restore without approval, which can lose writes")
        }
        if let kept = self.recovery.keepRemoved, old.recovery.keepRemoved.map({ kept < $0 }) ?? true {
            risks.append("spec.recovery.keepRemoved is lowered, so the data of former members is deleted sooner")
        }
        if let before = old.backup, let after = self.backup {
            risks += BackupPart.allCases.filter(after.disabled.subtracting(before.disabled).contains).compactMap { part in
                part.riskOfDisabling.map { "spec.backup.disable turns \(part.rawValue) off: \($0)" }
            }
        }
        if let before = old.backup?.retention, let after = self.backup?.retention {
            if after.window ?? .zero < before.window ?? .zero {
                risks.append("spec.backup.retention.window is lowered, so backups are removed sooner")
            }
            if after.walOnlyInWindow, !before.walOnlyInWindow {
                risks.append("spec.backup.retention.walOnlyInWindow removes the WAL from before the window")
            }
        }
        if let before = old.backup?.archive?.maxLag, let after = self.backup?.archive?.maxLag, after > before {
            risks.append("spec.backup.archive.maxLag is raised, so more writes can be lost")
        }
        if old.engine.version.hasPrefix("3.4"), !self.engine.version.hasPrefix("3.4") {
            risks.append("spec.engine.version leaves 3.4, to which etcd cannot be downgraded")
        }
        if self.replicas < old.replicas { risks.append("spec.replicas is lowered, so fewer members have the data") }
        return risks
    }
}

extension BackupPart {
    /// Nil if there is none, or if the change of the value in force reports it.
    fileprivate var riskOfDisabling: String? {
        switch self {
        case .schedule: "no snapshots are scheduled any more"
        case .archive: "new writes have no point-in-time recovery, and a revert may leave a gap"
        case .verification: "damaged backups are found only by a restore"
        case .compression, .window, .encryption: nil
        }
    }
}

extension ObjectDiff.Field {
    /// The fields whose removal brings a safe default back.
    private static let defaulted = ["schedule", "archive", "compression", "verification", "disable"].map { "spec.backup.\($0)" }
    /// The fields of a cluster whose parts protect its data, so that none may go unnoticed.
    private static let protections = ["spec.backup", "spec.standby", "spec.tls", "spec.auth", "spec.external.hostFiles"]
    /// The consequences of a removal that its path does not tell.
    private static let removals = [
        "spec.backup": "no backups are taken any more",
        "spec.backup.encryption": "new backups are stored in plaintext, and a revert does not encrypt them",
        "spec.auth":
            "authentication stays enabled, and the controller keeps its access as root, until you run etcdctl auth disable",
    ]

    /// How this change of a cluster can lose data or protection; nil if it cannot.
    fileprivate var risk: String? {
        if Self.protections.contains(where: self.isWithin), !Self.defaulted.contains(self.path) {
            if self.new == nil, !self.isWithin("spec.backup.retention") {
                return "\(self.path) is removed\(Self.removals[self.path].map { ": \($0)" } ?? "")"
            }
            if let kept = self.new?.sequence, self.old?.sequence?.contains(where: { !kept.contains($0) }) == true {
                return "an entry of \(self.path) is removed or changed"
            }
        }
        if self.isWithin("spec.backup.retention"), let old = self.old?.int, self.new?.int ?? 0 < old {
            return "\(self.path) is lowered, so backups are removed sooner"
        }
        if self.isWithin("spec.backup.store"), self.old != nil, ["path", "bucket", "prefix", "endpoint"].contains(self.name) {
            return "\(self.path) is changed, and the backups in the old store are not moved"
        }
        switch self.path {
        case "spec.backup.suspend" where self.new?.bool == true: return "spec.backup.suspend stops the scheduled snapshots"
        case "spec.paused" where self.new?.bool == true: return "spec.paused stops repairs and snapshots"
        case "spec.hibernated" where self.new?.bool == true: return "spec.hibernated stops all members"
        case "spec.deletionPolicy" where self.new?.string != DeletionPolicy.retain.rawValue && self.new != nil:
            return "spec.deletionPolicy lets a deletion of the cluster remove its data"
        default: return nil
        }
    }

    private var name: Substring { self.path.split(separator: ".").last ?? "" }

    private func isWithin(_ parent: String) -> Bool { self.path == parent || self.path.hasPrefix("\(parent).") }
}
