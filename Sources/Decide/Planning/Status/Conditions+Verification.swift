internal import Backups
internal import ClusterState
internal import Resources

extension Conditions {
    /// Present once the backup store has been found to lack conditional writes or version listings.
    func backupStoreLimited() -> Condition? {
        guard let listing = self.builder.input.observed.snapshots else { return nil }
        // Only a managed cluster is ever created from its store.
        let versions = (self.builder.spec.external == nil ? listing.versionListingFailure : nil).map {
            "Backups that are deleted from the bucket cannot be restored, because earlier versions cannot be listed: \($0)."
        }
        let messages = [listing.limitation, versions].compactMap(\.self)
        guard !messages.isEmpty else { return nil }
        let reason: ConditionReason = listing.limitation == nil ? "NoVersionListing" : "NoConditionalWrites"
        return self.make(.backupStoreLimited, .true, reason, messages.joined(separator: " "))
    }

    /// Present if the spec has copies. It names the first one that is not ready.
    func backupCopiesReady() -> Condition? {
        if let finding = self.displayFinding(as: .backupCopiesReady) { return finding }
        let copies = self.status.backup.copies
        let message = copies.first { !$0.message.isEmpty }.map { "\($0.name): \($0.message)" } ?? "Every copy is up to date."
        return copies.isEmpty ? nil : self.make(.backupCopiesReady, .true, "UpToDate", message)
    }

    /// Present while the backup store has snapshots that retention leaves alone, because they are an earlier cluster's.
    func predecessorBackups() -> Condition? {
        self.builder.predecessorNotice.map { self.make(.predecessorBackups, .true, "NotSuperseded", $0) }
    }

    /// Whether the last snapshot that was put to the proof is good; nil where the spec asks for no proofs.
    func backupVerified() -> Condition? {
        if let finding = self.displayFinding(as: .backupVerified) { return finding }
        guard let known = self.status.backup.verification, let last = known.proofs.last else { return nil }
        let damaged = known.proofs.filter { $0.result == .damaged }.map(\.snapshot).sorted()
        var rest = damaged.isEmpty ? "" : " Older ones are damaged: \(damaged.joined(separator: ", "))."
        if self.builder.catalog.timelines.contains(where: { $0.gaps.contains { $0.cause == .damagedArchive } }) {
            rest += " Older parts of the WAL archive are damaged: \(self.builder.cluster.howTo(.readBackups, "see "))."
        }
        return self.make(
            .backupVerified, .true, ConditionReason("Snapshot\(last.result.rawValue)"),
            "\(last.snapshot), at \(last.time): \(last.words).\(rest)")
    }
}
