/// An invariant that kube-apiserver's validation, its allocators or a controller maintain, and that a write to etcd bypasses.
///
/// ``all`` is the only list of them. Undeletes, reverts and restores by prefix use it. `docs/guides/kubernetes-objects.md` describes each.
package struct ObjectCheck: Sendable {
    /// Returns why the write must be held back, as a clause that follows "because".
    typealias Conflict = @Sendable (ProposedWrite, CurrentObjects) -> String?
    typealias Lookups = @Sendable (ProposedWrite) -> [ObjectLookup]

    /// As `--skip-check` takes it.
    package let name: String
    /// The built-in kinds that it applies to; empty for all objects.
    let kinds: [String]
    package let isSkippable: Bool
    let lookups: Lookups
    let conflict: Conflict

    init(
        _ name: String, for kinds: [String] = [], isSkippable: Bool = true, reads lookups: @escaping Lookups = { _ in [] },
        _ conflict: @escaping Conflict
    ) {
        self.name = name
        self.kinds = kinds
        self.isSkippable = isSkippable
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
        .backend, .immutableField,
    ]

    /// The names that `--skip-check` accepts.
    package static var skippableNames: [String] { Self.all.filter(\.isSkippable).map(\.name) }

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

    /// Why the write would harm the cluster, or be of no use; nil if nothing is known against it.
    package func conflict(_ write: ProposedWrite, in cluster: CurrentObjects) -> String? {
        for check in self.applying(to: write) where !self.skipped.contains(check.name) {
            if let reason = check.conflict(write, cluster) { return "\(reason) (check: \(check.name))" }
        }
        return nil
    }

    /// A warning for each conflict that would hold the write back if its check were not skipped.
    package func skippedConflicts(_ write: ProposedWrite, in cluster: CurrentObjects) -> [String] {
        self.applying(to: write).filter { self.skipped.contains($0.name) }.compactMap { check in
            check.conflict(write, cluster).map {
                "\(write.object.key.argument) is written although \($0) (skipped check: \(check.name))."
            }
        }
    }

    private func applying(to write: ProposedWrite) -> [ObjectCheck] {
        ObjectCheck.all.filter { $0.kinds.isEmpty || $0.kinds.contains(write.object.key.resource.kind ?? "") }
    }
}
