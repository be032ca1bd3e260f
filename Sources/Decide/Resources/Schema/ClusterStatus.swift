internal import Platform

extension EtcdClusterStatus: DefaultFielded {
    package mutating func fields(_ list: inout Fields) {
        list.field(
            "observedGeneration", &self.observedGeneration, .integer,
            "The generation of the spec that this status describes.")
        list.field(
            "phase", &self.phase, .choice(unknown: .pending),
            "Pending, Creating, Running, Scaling, Degraded, NOSPACE, QuorumLost, Recovering, Paused, Hibernating, "
                + "Hibernated, Standby or Deleting.")
        list.field("clusterID", &self.clusterID, .text, "The etcd cluster ID, in hexadecimal.")
        list.field(
            "timelineID", &self.timelineID, .text, "For an external cluster, the ID that its new backups are stored under.")
        list.field(
            "rollbackID", &self.rollbackID, .text, "For an external cluster, the ID of a rollback that is yet to be accepted.")
        list.field(
            "replacedClusterID", &self.replacedClusterID, .text,
            "The value of spec.external.clusterID, if a restore replaced it.")
        list.field("token", &self.token, .text, "The current initial cluster token.")
        list.field("leader", &self.leader, .text, "The name of the leader.")
        list.field("readyReplicas", &self.readyReplicas, .integer, "The number of healthy voting members.")
        list.field(
            "selector", &self.selector, .text, "The label selector of the members' pods. Absent if members do not run in pods.")
        list.field("revision", &self.revision, .integer, "The highest revision observed.")
        list.field("members", &self.members, .list(of: .object), "Each member, as last observed.")
        list.field(
            "lastMemberNumber", &self.lastMemberNumber, .integer,
            "The highest ordinal in the name of a member in a pod. Ordinals are never reused.",
            isOmitted: self.lastMemberNumber == 0)
        list.field(
            "moveAttempts", &self.moveAttempts, .integer,
            "Attempts to move a member to another storage class, zone or node since one succeeded, or the spec changed.",
            isOmitted: self.moveAttempts == 0)
        list.field(
            "acceptedRequests", &self.acceptedRequests, .list(of: .text),
            "Fingerprints of the request annotations that were accepted, and are not reported as ignored afterwards.")
        list.field(
            "defaults", &self.defaults, .list(of: .choice),
            "The defaults for new clusters that apply to this one. A restored cluster keeps those of its ancestor.")
        list.field(
            "holdsKubernetesData", &self.holdsKubernetesData, .bool,
            "True once a Kubernetes cluster's objects have been seen in it, which a bucket gets only encrypted.",
            isOmitted: !self.holdsKubernetesData)
        list.field("backup", &self.backup, .object, "Snapshots and the WAL archive.")
        list.field("maintenance", &self.maintenance, .object, "The last compaction and defragmentation.")
        list.field("tls", &self.tls, .object, "Certificates and their expiry. Absent without TLS.")
        list.field("operation", &self.operation, .object, "The operation in progress.")
        list.field(
            "jobs", &self.jobs, .list(of: .object), "The background jobs that are running or about to start.",
            isOmitted: self.jobs.isEmpty)
        list.field(
            "alarms", &self.alarms, .list(of: .choice), "The alarms that etcd has raised: NOSPACE or CORRUPT.",
            isOmitted: self.alarms.isEmpty)
        list.field("restart", &self.restart, .object, "The progress of the last restart request.")
        list.field("rollout", &self.rollout, .object, "The member that is trying a changed spec, or did not come up with it.")
        list.field("lastRestore", &self.lastRestore, .object, "The last restore, if any.")
        list.field(
            "completedRestores", &self.completedRestores, .list(of: .text),
            "Fingerprints of the restore requests that have run, and are not run again.",
            isOmitted: self.completedRestores.isEmpty)
        list.field(
            "leftBehind", &self.leftBehind, .map(of: .text),
            "Old members whose data is not moved aside yet, each with the restore that replaced it.",
            isOmitted: self.leftBehind.isEmpty)
        list.field(
            "adoption", &self.adoption, .object, "The progress of an adoption, if any.")
        list.field("hibernation", &self.hibernation, .object, "The progress of a hibernation, if any.")
        list.field("standby", &self.standby, .object, "The source and the lag of a standby cluster.")
        list.field("site", &self.site, .object, "The role of this site, as it is recorded in its backup store.")
        list.field("blocked", &self.blocked, .list(of: .object), "Actions that are due but blocked, and why.")
        list.field("conditions", &self.conditions, .list(of: .object), "The conditions of the cluster.")
        if list.lacks("alarms") { self.deriveAlarms() }
    }
}

extension MemberStatus: Fielded {
    package static var blank: MemberStatus { MemberStatus(name: "") }

    package mutating func fields(_ list: inout Fields) {
        list.field("name", &self.name, .text, "The member's name in etcd: the cluster's name and an ordinal.", .required)
        list.field("id", &self.id, .text, "The member's etcd ID, in hexadecimal. Empty until it is known.")
        list.field("role", &self.role, .text, "Leader, Follower or Learner. Empty if unknown.")
        list.field(
            "state", &self.state, .choice(unknown: .unhealthy),
            "Starting, Ready, Learner, Unhealthy, Removing, Stopped or Unknown.")
        list.field("endpoint", &self.endpoint, .text, "The member's client URL.")
        list.field("peerURL", &self.peerURL, .text, "The member's peer URL.")
        list.field("host", &self.host, .text, "The host or node that the member runs on.", isOmitted: self.host.isEmpty)
        list.field("zone", &self.zone, .text, "The zone of that host or node.")
        list.field("pid", &self.pid, .integer, "The member's process ID. Absent while it is not running.")
        list.field("dataDirectory", &self.dataDirectory, .text, "The member's data directory.")
        list.field(
            "engine", &self.engine, .text, "Native or Etcd. Absent until it is known.", isOmitted: self.engine.isEmpty)
        list.field("version", &self.version, .text, "The etcd version that it reports.")
        list.field(
            "runsOldProgram", &self.runsOldProgram, .bool, "Whether its binary was replaced after it started.",
            isOmitted: !self.runsOldProgram)
        list.field("dbSize", &self.dbSize, .integer, "The size of the database file, in bytes.")
        list.field("dbSizeInUse", &self.dbSizeInUse, .integer, "The bytes in use. Defragmentation frees the rest.")
        list.field("raftTerm", &self.raftTerm, .integer, "The member's Raft term.")
        list.field("raftIndex", &self.raftIndex, .integer, "The index of its last Raft entry.")
        list.field(
            "unreachable", &self.isUnreachable, .bool, "Whether its host or pod is unreachable.",
            isOmitted: !self.isUnreachable)
        list.field(
            "dataDiffers", &self.hasDifferentData, .bool, "Whether its data differs from that of a majority of the members.",
            isOmitted: !self.hasDifferentData)
        list.field("unhealthySince", &self.unhealthySince, .timestamp, "When it became unhealthy.")
        list.field(
            "disruption", &self.disruption, .choice(unknown: .restarting),
            "Restarting or Defragmenting, while the controller has taken it out of service on purpose.")
        list.field("errors", &self.errors, .list(of: .text), "The errors that the member reports.")
        if list.lacks("unreachable") { self.deriveReachability() }
        if list.lacks("dataDiffers") { self.deriveDifference() }
    }
}

extension BackupStatus: DefaultFielded {
    package mutating func fields(_ list: inout Fields) {
        list.field("lastSnapshot", &self.lastSnapshot, .object, "The newest complete snapshot.")
        list.field("oldestSnapshot", &self.oldestSnapshot, .timestamp, "When the oldest complete snapshot was taken.")
        list.field("lastVerified", &self.lastVerified, .timestamp, "When a snapshot was last verified successfully.")
        list.field(
            "lastScheduledTime", &self.lastScheduledTime, .timestamp,
            "The latest scheduled time for which a snapshot was taken or abandoned.")
        list.field("nextScheduledTime", &self.nextScheduledTime, .timestamp, "When the next snapshot is due.")
        list.field("missedRuns", &self.missedRuns, .integer, "The number of scheduled snapshots that were missed.")
        list.field("lastFailure", &self.lastFailure, .text, "The error of the last failed snapshot.")
        list.field("failedSnapshots", &self.failedSnapshots, .integer, "Snapshots that could not be taken.")
        list.field(
            "recoveryWindow", &self.recoveryWindow, .object,
            "The newest period in which every point in time can be restored from the backup store.")
        list.field("archiveLag", &self.archiveLag, .object, "How far the WAL archive is behind.")
        list.field("verification", &self.verification, .object, "Which snapshots were verified, and how.")
        list.field("lastAgreement", &self.lastAgreement, .object, "When all members were last seen to have the same data.")
        list.field(
            "divergences", &self.divergences, .list(of: .object),
            "Members whose data differed, until a snapshot records which backups came from them.",
            isOmitted: self.divergences.isEmpty)
        list.field("storeID", &self.storeID, .text, "The ID of the store that has the last snapshot.")
        list.field(
            "foundSnapshots", &self.foundSnapshots, .list(of: .text),
            "Until the cluster is created, the newest snapshot of its name that was found in each store.",
            isOmitted: self.foundSnapshots.isEmpty)
        list.field("writer", &self.writer, .object, "For an external cluster, which of its controllers writes the backups.")
        list.field("policy", &self.policy, .object, "For an external cluster, the backup policy that its controllers share.")
        list.field(
            "findings", &self.findings, .list(of: .object), "The problems of the backups, the most severe first.",
            isOmitted: self.findings.isEmpty)
        list.field("replica", &self.replica, .object, "The state of the warm replica.")
        list.field("copies", &self.copies, .list(of: .object), "Each copy of the backups.", isOmitted: self.copies.isEmpty)
        list.field(
            "pendingRemovals", &self.pendingRemovals, .list(of: .object),
            "For each store, what a changed retention policy will remove after its grace period.",
            isOmitted: self.pendingRemovals.isEmpty)
        list.field(
            "restoreSnapshots", &self.restoreSnapshots, .list(of: .text),
            "The snapshots that retention spares because a restore needs them.", isOmitted: self.restoreSnapshots.isEmpty)
        list.field(
            "completedUnpins", &self.completedUnpins, .list(of: .text),
            "The requested unpins that were carried out, and are not repeated.", isOmitted: self.completedUnpins.isEmpty)
    }
}

extension RecoveryWindow: Fielded {
    package static var blank: RecoveryWindow {
        RecoveryWindow(earliest: Timestamp(nanoseconds: 0), latest: Timestamp(nanoseconds: 0))
    }

    package mutating func fields(_ list: inout Fields) {
        list.field("earliest", &self.earliest, .timestamp, "The earliest point in time that can be restored.", .required)
        list.field("latest", &self.latest, .timestamp, "The latest point in time that can be restored.", .required)
        list.field(
            "byRevision", &self.byRevision, .object,
            "How far back every revision can be restored, if that is before an outage or a jump of the controller's clock.")
    }
}

extension RevisionWindow: Fielded {
    package static var blank: RevisionWindow { RevisionWindow(revision: 0, time: Timestamp(nanoseconds: 0)) }

    package mutating func fields(_ list: inout Fields) {
        list.field("revision", &self.revision, .integer, "The earliest of those revisions.", .required)
        list.field("time", &self.time, .timestamp, "When it had been written.", .required)
    }
}

extension ArchiveLag: Fielded {
    package static var blank: ArchiveLag { ArchiveLag(revisions: 0, seconds: 0) }

    package mutating func fields(_ list: inout Fields) {
        list.field("revisions", &self.revisions, .integer, "The number of WAL entries that are not archived yet.", .required)
        list.field("seconds", &self.seconds, .integer, "How long ago the WAL archive was last up to date.", .required)
    }
}

extension SnapshotArtifact: Fielded {
    package static var blank: SnapshotArtifact {
        SnapshotArtifact(
            uri: "", sizeBytes: 0, sha256: "", revision: 0, raftIndex: 0, raftTerm: 0, clusterID: "",
            takenAt: Timestamp(nanoseconds: 0), member: "")
    }

    package mutating func fields(_ list: inout Fields) {
        list.field("revision", &self.revision, .integer, "The revision that it holds.")
        list.field("uri", &self.uri, .text, "The URI of the snapshot's file.", .required)
        list.field("sizeBytes", &self.sizeBytes, .integer, "The size of its file, in bytes.")
        list.field("sha256", &self.sha256, .text, "The SHA-256 of the database image, in hexadecimal.")
        list.field("takenAt", &self.takenAt, .timestamp, "When the snapshot was taken.", .required)
        list.field("raftIndex", &self.raftIndex, .integer, "The index of the last Raft entry that it holds.")
        list.field("raftTerm", &self.raftTerm, .integer, "The Raft term of that entry.")
        list.field("clusterID", &self.clusterID, .text, "The ID of the cluster that it belongs to, in hexadecimal.")
        list.field("member", &self.member, .text, "The member it was read from.")
    }
}

extension MaintenanceStatus: DefaultFielded {
    package mutating func fields(_ list: inout Fields) {
        list.field("lastCompactedRevision", &self.lastCompactedRevision, .integer, "The revision of the last compaction.")
        list.field("lastCompactionTime", &self.lastCompactionTime, .timestamp, "When the last compaction ran.")
        list.field(
            "defragmentationCycle", &self.defragmentationCycle, .timestamp, "When the last round of defragmentation started.")
        list.field(
            "lastDefragmentation", &self.lastDefragmentation, .map(of: .timestamp), "When each member was last defragmented.")
        list.field("request", &self.request, .object, "The last request of quorate compact or quorate defragment.")
        list.field(
            "quotaRaised", &self.isQuotaRaised, .bool, "Whether members have a higher quota until a restored database fits.",
            isOmitted: !self.isQuotaRaised)
        self.compaction.fields(&list, "compaction", .compaction, of: "spec.maintenance.compaction")
        self.keepRemoved.fields(&list, "keepRemoved", .days(.seconds(1)...longest), of: "spec.recovery.keepRemoved")
    }
}

extension OperationStatus: Fielded {
    package static var blank: OperationStatus {
        OperationStatus(type: .bootstrap, step: "", startedAt: Timestamp(nanoseconds: 0), intent: "")
    }

    package mutating func fields(_ list: inout Fields) {
        // A type that this program does not know is an error: a change in flight must not be taken for another.
        list.field("type", &self.type, .choice, "The type of the operation.", .required)
        list.field("step", &self.step, .text, "The operation's current step.", .required)
        list.field("startedAt", &self.startedAt, .timestamp, "When the operation started.", .required)
        list.field("intent", &self.intent, .text, "What the operation does, and why.")
        list.field("member", &self.member, .text, "The member that is being changed, if any.")
        list.field("details", &self.details, .map(of: .text), "Parameters that the steps need.")
    }
}

extension BlockedAction: Fielded {
    package static var blank: BlockedAction {
        BlockedAction(action: "", reason: "", since: Timestamp(nanoseconds: 0), unblockedWhen: "")
    }

    package mutating func fields(_ list: inout Fields) {
        list.field("action", &self.action, .text, "The action that is blocked.", .required)
        list.field("reason", &self.reason, .text, "Why it is blocked.")
        list.field("since", &self.since, .timestamp, "When it became blocked.", .required)
        list.field("unblockedWhen", &self.unblockedWhen, .text, "What would unblock it.")
        list.field("transient", &self.goesOnByItself, .bool, "Whether it is expected to be unblocked without intervention.")
        if list.lacks("transient") { self.deriveTransience() }
    }
}
