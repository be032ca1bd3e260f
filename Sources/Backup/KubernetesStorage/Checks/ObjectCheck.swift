/// An invariant that kube-apiserver's validation, its allocators or a controller maintain, and that a write to etcd bypasses.
///
/// ``all`` is the only list of them. Undeletes, reverts and restores by prefix use it. `docs/reference/kubernetes-objects.md` describes each.
package struct ObjectCheck: Sendable {
    /// Returns why the write must be held back, as a clause that follows "because".
    typealias Conflict = @Sendable (ProposedWrite, CurrentObjects) -> String?
    typealias Lookups = @Sendable (ProposedWrite) -> [ObjectLookup]

    /// As `--skip-check` takes it.
    package let name: String
    /// The built-in kinds that it applies to; empty for all objects.
    let kinds: [String]
    let isSkippable: Bool
    /// Whether ``conflict`` is safe for values that cannot be read. Otherwise such a value holds the write back.
    let handlesUnreadable: Bool
    let lookups: Lookups
    let conflict: Conflict

    init(
        _ name: String, for kinds: [String] = [], isSkippable: Bool = true, handlesUnreadable: Bool = false,
        reads lookups: @escaping Lookups = { _ in [] },
        _ conflict: @escaping Conflict
    ) {
        self.name = name
        self.kinds = kinds
        self.isSkippable = isSkippable
        self.handlesUnreadable = handlesUnreadable
        self.lookups = lookups
        self.conflict = conflict
    }

    /// In the order in which they are evaluated. The first conflict is reported.
    package static let all: [ObjectCheck] = [
        .container, .owner,
        .encryption, .format,
        .customResourceVersion, .storedVersions, .definitionNames, .conversionWebhook,
        .volumeReclaim, .encryptedVolume, .volumeBinding,
        .exclusive("volume-handle", .volumes, remedy: "Use that volume instead"),
        .volumeAttachment,
        .exclusive("service-allocation", .services, remedy: "Apply the output of `objects get --for-apply`"),
        .serviceCIDR, .podCIDR,
        .exclusive("provider-id", .nodes, remedy: "Use that Node, or delete it first"),
        .exclusive("device-allocation", .resourceClaims, remedy: "Apply the output of `objects get --for-apply`"),
        .exclusive("default-priority", .priorityClasses, remedy: "Unset globalDefault there first"),
        .backend, .immutableField, .scaleDown,
    ]

    /// The names that `--skip-check` accepts.
    package static var skippableNames: [String] { Self.all.filter(\.isSkippable).map(\.name) + [Self.unreadableName] }

    /// The name of the check that `--allow-unused-key` skips.
    package static var encryptionName: String { Self.encryption.name }

    /// No two objects of the resource have one of ``ObjectSummary/allocations`` in common.
    private static func exclusive(_ name: String, _ resource: APIResource, remedy: String) -> ObjectCheck {
        ObjectCheck(name, for: [resource.kind ?? ""]) { write in
            write.object.allocations.isEmpty ? [] : [.list(ObjectListing(resource, beside: write.object.key))]
        } _: { write, cluster in
            cluster.allocationConflict(of: write).map { "\($0). \(remedy)" }
        }
    }
}

/// The checks that one recovery applies.
package struct ObjectChecks: Sendable {
    private let skipped: [String]

    package init(skipping names: [String] = []) {
        self.skipped = ObjectCheck.skippableNames.filter(names.contains)
    }

    /// What must have been read for ``conflict(_:in:)`` and ``skippedConflicts(_:in:)``.
    package func lookups(for write: ProposedWrite) -> [ObjectLookup] {
        self.applying(to: write).flatMap { $0.lookups(write) }
    }

    /// Why the write would harm the cluster, or be of no use; nil if it has passed every check that is not skipped.
    package func conflict(_ write: ProposedWrite, in cluster: CurrentObjects) -> String? {
        for check in self.applying(to: write) where !self.skipped.contains(check.name) {
            if let reason = check.conflict(write, cluster) { return "\(reason) (check: \(check.name))" }
        }
        let name = ObjectCheck.unreadableName
        guard !self.skipped.contains(name) else { return nil }
        let isMissingClaim = write.kind == .create && write.object.key.resource == .claims
        let consequence = isMissingClaim ? ". Without the claim, a StatefulSet creates an empty volume" : ""
        return self.unreadable(write, in: cluster).map {
            "\($0)\(consequence). If you know that it has no conflict, add --skip-check \(name) (check: \(name))"
        }
    }

    /// A warning for each conflict that would hold the write back if its check were not skipped.
    package func skippedConflicts(_ write: ProposedWrite, in cluster: CurrentObjects) -> [String] {
        var conflicts = self.applying(to: write).filter { self.skipped.contains($0.name) }.compactMap { check in
            check.conflict(write, cluster).map { (name: check.name, reason: $0) }
        }
        if self.skipped.contains(ObjectCheck.unreadableName), let reason = self.unreadable(write, in: cluster) {
            conflicts.append((ObjectCheck.unreadableName, reason))
        }
        return conflicts.map { "\(write.object.key.argument) is written although \($0.reason) (skipped check: \($0.name))." }
    }

    /// Why a check that is not skipped cannot be made.
    private func unreadable(_ write: ProposedWrite, in cluster: CurrentObjects) -> String? {
        // Skipping `format` for a damaged value accepts that it cannot be read.
        if !write.object.isReadable, self.skipped.contains(ObjectCheck.format.name),
            ObjectCheck.format.conflict(write, cluster) != nil
        {
            return nil
        }
        for check in self.applying(to: write) where !self.skipped.contains(check.name) {
            guard let object = check.unreadableInput(of: write, in: cluster) else { continue }
            guard object == write.object else {
                return "the check \(check.name) needs the current \(object.key.argument), which \(object.unreadableCause)"
            }
            return "it \(object.unreadableCause), so it cannot be checked for conflicts"
        }
        return nil
    }

    private func applying(to write: ProposedWrite) -> [ObjectCheck] {
        ObjectCheck.all.filter { $0.kinds.isEmpty || $0.kinds.contains(write.object.key.resource.kind ?? "") }
    }
}
