internal import Platform

// Binds the plan of a restore to the spec that it was computed from.

extension RestoreSource {
    /// The fields that are set, by their names in the spec. ``specHash`` is stored, so these encodings must not change.
    private var values: [String: String] {
        let target: String? =
            switch self.target {
            case .latest: self.isEndOfArchive ? "endOfArchive" : nil
            case .revision(let revision): "revision:\(revision)"
            case .time(let time): "time:\(time.nanoseconds)"
            case .beforeDelete(let key): "beforeDelete:\(key)"
            }
        let all: [String: String?] = [
            "from": self.from, "target": target, "requestID": self.requestID,
            "undo": self.isUndo ? "true" : nil, "fenced": self.isFenced ? "true" : nil,
            "promote": self.isPromotion ? "true" : nil,
        ]
        return all.compactMapValues { $0 }.merging(self.options.fields) { own, _ in own }
    }

    /// Holds a ``snapshotName`` that the operator's location policy forbids reading as a path. Only the state store has it.
    package static let refusedPathAnnotation = "\(controllerPrefix)refused-path"

    /// ``from``, if it has the form of an `EtcdSnapshot`'s name and not that of a file or URI.
    package var snapshotName: String? {
        self.from.flatMap { isLabel($0, isLowercase: true) ? $0 : nil }
    }

    /// The value of `status.basis.specHash` in a plan for this source.
    package var specHash: String {
        let fields = self.values.map { "\($0.key)=\($0.value)" }.sorted()
        return String(FNV1a.checksum(fields.joined(separator: "\0").utf8), radix: 16)
    }

    /// Identifies a request in a restore history by its cluster, its name and what it asks for, and not by any object's uid.
    /// - Parameter name: The name of the `EtcdRestore`; empty for `spec.bootstrap.restore`.
    package func fingerprint(named name: String, for cluster: EtcdCluster) -> String {
        let parts = [
            cluster.metadata.namespace, cluster.metadata.name, name, self.from ?? "", self.target.detail,
            self.isUndo ? "undo" : self.isEndOfArchive ? "end" : "", self.requestID ?? "",
        ]
        // Without a timeline, the fingerprints of earlier versions still match.
        let timeline = self.options.timeline.map { [$0] } ?? []
        return String(FNV1a.checksum((parts + timeline).joined(separator: "\0").utf8), radix: 16)
    }

    /// The names of the spec fields in which two sources differ, sorted.
    package func changedFields(since old: RestoreSource) -> [String] {
        let (before, after) = (old.values, self.values)
        return Set(before.keys).union(after.keys).filter { before[$0] != after[$0] }.sorted()
    }
}

extension RestoreTarget {
    package var detail: String {
        switch self {
        case .latest: "latest"
        case .revision(let revision): "revision:\(revision)"
        case .time(let time): "time:\(time.rfc3339)"
        case .beforeDelete(let key): "beforeDelete:\(key)"
        }
    }
}

extension EtcdRestore {
    /// Whether the plan in the status was computed from another source or target than the spec has now.
    package var hasStalePlan: Bool {
        guard let basis = self.status.basis else { return false }
        if let hash = basis.specHash { return hash != self.spec.requestedSource.specHash }
        // Earlier versions recorded only the target. Creating a request and approving it account for two generations.
        if self.spec.approved, self.metadata.generation > 2 { return true }
        guard let report = self.status.report else { return false }
        let replaysArchive = self.spec.source.isEndOfArchive && basis.isQuorate
        return report.target != (replaysArchive ? .revision(max(1, report.revision)) : self.spec.source.target)
    }

    /// The value of `--plan` that approves the current plan: the request's name, or `NAME@GENERATION` after an edit. A command
    /// that was printed before the edit therefore does not approve the new plan.
    ///
    /// Generated names have a time in them. Any other may be deleted and used again, so its ID also has a hash of the spec.
    package var planID: String {
        let generation = self.status.basis.map { $0.generation ?? 1 } ?? self.metadata.generation
        guard self.metadata.name.split(separator: "-").contains(where: { $0.count == 16 && $0.hasSuffix("z") }) else {
            let hash = self.status.basis?.specHash ?? self.spec.requestedSource.specHash
            return "\(self.metadata.name)@\(generation)-\(hash.suffix(8))"
        }
        return generation > 1 ? "\(self.metadata.name)@\(generation)" : self.metadata.name
    }

    /// The name of the request that a ``planID`` belongs to.
    package static func name(ofPlan id: String) -> String { String(id.prefix { $0 != "@" }) }
}
