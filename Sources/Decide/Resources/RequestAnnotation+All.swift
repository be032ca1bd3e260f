internal import Platform

extension RequestAnnotation {
    /// Every request annotation, in the order of the reference.
    package static let all: [RequestAnnotation] = [
        Self(
            RestartRequest.annotation, on: .managedCluster, "Restarts all members, or those named, once for each new value",
            value: "an ID, then optional member names", isValid: { RestartRequest($0) != nil }),
        Self(
            MaintenanceRequest.annotation, on: .managedCluster, "Compacts or defragments, once for each new value",
            value: "`ID defragment`, `ID compact` or `ID compact REVISIONS-TO-KEEP`", isValid: { MaintenanceRequest($0) != nil }
        ),
        Self(
            replaceMemberAnnotation, on: .managedCluster, "Replaces a member",
            value: "a member's hexadecimal ID, from `status.members`", risk: "takes a member and its data out of the cluster",
            isValid: { UInt64($0, radix: 16) != nil }),
        Self(
            Self.rotateAuthority, on: .managedCluster, "Replaces the CA",
            value: "the current CA's ID, from `status.tls.authorities`"),
        Self(
            ReleaseRequest.annotation, on: .cluster, "Stops managing the cluster, and leaves it running",
            value: "the cluster's `metadata.uid`", risk: "ends the cluster's repairs and backups"),
        Self(
            Self.abandonAdoption, on: .managedCluster,
            "Finishes a deletion although new members cannot leave the adopted cluster",
            value: "the cluster's `metadata.uid`", risk: "lets a deletion remove members that the adopted cluster may need"),
        Self(
            PinRequest.pinAnnotation, on: .clusterWithBackups, "Exempts snapshots from retention",
            value: "names or URIs of snapshots, separated by spaces or commas", isValid: { _ in true }),
        Self(
            PinRequest.unpinAnnotation, on: .clusterWithBackups, "Returns pinned snapshots to retention",
            value: "names or URIs of snapshots, separated by spaces or commas", risk: "lets retention remove pinned snapshots",
            isValid: { _ in true }),
        Self(
            BackupRemovalRequest.annotation, on: .clusterWithBackups, "Removes a snapshot, or the backups of predecessors",
            value: "the cluster's `metadata.uid`, then `NAME=SECONDS` for each snapshot, with its `takenAt` in Unix time",
            risk: "removes the backups that it names", isValid: { BackupRemovalRequest.isWellFormed($0) }),
        Self(
            PendingRemoval.approvalAnnotation, on: .clusterWithBackups, "Ends the grace period of a changed retention policy",
            value: "IDs from `status.backup.pendingRemovals`, separated by spaces or commas",
            risk: "removes backups without a grace period", isValid: { !$0.isEmpty }),
        Self(
            Self.acceptEmptyStore, on: .clusterWithBackups, "Continues in a backup store that has lost its files",
            value: "the file name of `status.backup.lastSnapshot`", risk: "continues without the earlier backups"),
        Self(
            RollbackAcceptance.annotation, on: .externalCluster, "Lets the backups from before a rollback expire",
            value: "the ID in `status.rollbackID`", risk: "lets retention remove the backups from before the rollback"),
        Self(
            Self.run, on: .unscheduledDrill, "Runs the drill once, on a copy or on the cluster itself",
            value: "`Copy` or `Live`", risk: "injects faults into the cluster itself",
            isValid: { $0 == "Copy" || $0 == "Live" }),
        Self(
            Self.runBefore, on: .unscheduledDrill, "Fails the drill if it has not started by then. Required with `Live`",
            value: "an RFC 3339 time", isValid: { Timestamp(rfc3339: $0) != nil }),
        Self(
            Self.toTimeAgo, on: .restoreWithTarget, "Lets `quorate restore` find its plan again. It does not set the target",
            value: "the relative time that was typed", isValid: { !$0.isEmpty }),
    ]

    // The keys of requests that other modules implement.
    package static let rotateAuthority = "requests.quorate.dev/rotate-authority"
    package static let abandonAdoption = "requests.quorate.dev/abandon-adoption"
    package static let acceptEmptyStore = "requests.quorate.dev/accept-empty-store"
    package static let run = "requests.quorate.dev/run"
    package static let runBefore = "requests.quorate.dev/run-before"
    package static let toTimeAgo = "requests.quorate.dev/to-time-ago"
}
