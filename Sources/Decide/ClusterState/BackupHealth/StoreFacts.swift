package import Backups
internal import Platform
internal import Resources

/// Everything in one backup store that can make a restore fail or refuse, and the findings that follow from it.
package struct StoreFacts {
    /// Has the catalog, with rollbacks, divergences, damage, storage classes and recipients.
    package let planner: RestorePlanner
    package var hostFiles: HostFilesRecord?
    /// The recipient IDs of the identities at hand; nil if there are none, because they may be kept offline.
    package var identityIDs: Set<String>?
    /// The name of the copy; nil for the first store.
    var copy: String?
    /// Whether the catalog has the end of the WAL archive, so that a gap in it is real.
    var isCurrent = false
    var pins: Set<String> = []
    /// See ``SnapshotListing/damaged``.
    var damagedFiles: [String: String] = [:]
    /// Set only where no writer reports on verification.
    private var verification: VerificationRecord?

    init(_ planner: RestorePlanner) {
        self.planner = planner
    }

    /// A store that is read without its controller.
    /// - Parameter listed: The damage that the listing shows.
    package init(_ contents: StoreContents, _ listed: VerificationResults, verification: VerificationRecord? = nil) {
        var known = VerificationStatus(verification) ?? VerificationStatus()
        // The writer may know the store by another path.
        for index in known.proofs.indices {
            known.proofs[index].damagedSegments = known.proofs[index].damagedSegments.map { recorded in
                var found = recorded
                let name = "/" + recorded.path.split(separator: "/").suffix(2).joined(separator: "/")
                found.path = contents.segments.first { $0.path.hasSuffix(name) }?.path ?? recorded.path
                return found
            }
        }
        var results = known.results(for: contents.segments)
        results.damagedSnapshots.merge(listed.damagedSnapshots) { $1 }
        self.init(RestorePlanner(BackupCatalog(contents, results), current: nil, divergences: contents.snapshots.divergences))
        self.isCurrent = true
        self.pins = contents.pinned
        self.verification = verification
    }

    private var catalog: BackupCatalog { self.planner.catalog }
    var lacksSnapshot: Bool { self.catalog.usableSnapshots.isEmpty }

    /// Those that are reported whatever the writer has found.
    var findings: [BackupFinding] {
        [self.encryptionKeys, self.recordedDamage, self.missingIdentity].compactMap(\.self) + self.unusablePins
    }

    var refusal: BackupFinding? {
        guard self.isCurrent, case .refused(let refusal, let closest) = self.planner.plan(to: .latest) else { return nil }
        let nothing = "nothing can be restored" + (self.catalog.coldStorageNotice.map { ": \($0)" } ?? "")
        let message = closest == nil ? nothing : "a restore of the latest point would be refused: \(refusal.message)"
        return BackupFinding(.restoreRefused, message, copy: self.copy)
    }

    var recordedDamage: BackupFinding? {
        self.verification?.damage.map {
            BackupFinding(.snapshotDamaged, "the last verification found damage: \($0)")
        }
    }

    var unusablePins: [BackupFinding] {
        self.pins.subtracting(self.catalog.usableSnapshots.map(\.name)).sorted().map { name in
            let cause =
                self.damagedFiles[name + SnapshotDirectory.manifestSuffix] ?? self.catalog.unusableReason(of: name)
                ?? self.damagedFiles[name + SnapshotDirectory.snapshotSuffix] ?? "it is missing or unreadable"
            let message = "The pinned snapshot \(name) cannot be restored: \(cause). Repair it, or unpin it."
            return BackupFinding(.pinnedSnapshotUnusable, message, copy: self.copy)
        }
    }

    var missingIdentity: BackupFinding? {
        guard let identities = self.identityIDs else { return nil }
        let snapshots = self.catalog.intactSnapshots
        let all = RequiredIdentities(snapshots: snapshots, segments: self.catalog.timelines.flatMap(\.segments))
        guard !all.missing(from: identities).isEmpty else { return nil }
        func finding(_ problem: Problem, _ subject: String, _ required: RequiredIdentities) -> BackupFinding? {
            let missing = required.missing(from: identities).joined(separator: ",")
            let source = self.planner.current == nil ? "that was given" : "in spec.backup.encryption"
            let message = "No identity \(source) opens \(subject). Add the identity for \(missing)."
            return missing.isEmpty ? nil : BackupFinding(problem, message, copy: self.copy)
        }
        let latest = [self.planner.plan(to: .latest).path].compactMap(\.self)
        let pinned = snapshots.filter { self.pins.contains($0.name) }.compactMap {
            finding(.identityMissing, "the pinned snapshot \($0.name)", RequiredIdentities(snapshots: [$0]))
        }
        // A listing may still have segments that retention has removed. No path leads through those.
        let segments = self.catalog.timelines.flatMap(\.pathsFromEachBase).flatMap(\.segments)
        return finding(.identityMissing, "the latest backup", RequiredIdentities(along: latest)) ?? pinned.first
            ?? finding(
                .olderIdentityMissing, "some older backups", RequiredIdentities(snapshots: snapshots, segments: segments))
    }

    var hostFilesFailure: BackupFinding? {
        if let cause = self.hostFiles?.failure {
            return BackupFinding(.hostFilesFailed, "The backups lack what a new host needs: \(cause).")
        }
        guard self.hostFiles?.isPending == true else { return nil }
        return BackupFinding(
            .hostFilesPending, "spec.external.hostFiles have not been stored yet.")
    }

    var encryptionKeys: BackupFinding? {
        self.hostFiles?.missingKeys.map { BackupFinding(.encryptionKeysNotBackedUp, $0) }
            ?? self.hostFiles?.kmsAdvice.map { BackupFinding(.encryptionKeysHeldByKMS, $0) }
    }
}
