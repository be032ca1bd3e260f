internal import Platform

extension EtcdClusterStatus: Fielded {
    package static var blank: EtcdClusterStatus { EtcdClusterStatus() }

    package mutating func fields(_ list: inout Fields) {
        list.field(
            "observedGeneration", &self.observedGeneration, .integer,
            "When it equals metadata.generation, every field below describes that spec.")
        list.field(
            "phase", &self.phase, .choice(unknown: .pending),
            "Pending, Creating, Running, Scaling, Degraded, NOSPACE, QuorumLost, Recovering, Paused or Deleting.")
        list.field("clusterID", &self.clusterID, .text, "The id that etcd gave the cluster, hexadecimal.")
        list.field("token", &self.token, .text, "The initial cluster token of this incarnation.")
        list.field("leader", &self.leader, .text, "The name of the member that leads.")
        list.field("readyReplicas", &self.readyReplicas, .integer, "How many members vote and serve.")
        list.field("selector", &self.selector, .text, "Which pods are members; left out where they are not in pods.")
        list.field("revision", &self.revision, .integer, "The highest revision of the store that was seen.")
        list.field("members", &self.members, .list(of: .object), "Each member, as it was last seen.")
        list.field(
            "lastMemberNumber", &self.lastMemberNumber, .integer,
            "The highest number in the name of a member in a pod; no number is used twice.",
            isOmitted: self.lastMemberNumber == 0)
        list.field("backup", &self.backup, .object, "Snapshots and the archive of the log.")
        list.field("maintenance", &self.maintenance, .object, "What was compacted and defragmented.")
        list.field("tls", &self.tls, .object, "Certificates and when they expire; left out where there are none.")
        list.field("operation", &self.operation, .object, "The one change in flight.")
        list.field(
            "jobs", &self.jobs, .list(of: .object), "The background jobs that are running or about to start.",
            isOmitted: self.jobs.isEmpty)
        list.field(
            "alarms", &self.alarms, .list(of: .choice), "The alarms that etcd has raised: NOSPACE or CORRUPT.",
            isOmitted: self.alarms.isEmpty)
        list.field("restart", &self.restart, .object, "How far the last order to restart members has come.")
        list.field("lastRestore", &self.lastRestore, .object, "The last restore; left out where there was none.")
        list.field(
            "adoption", &self.adoption, .object, "How a running cluster was taken over; left out where none was.")
        list.field("blocked", &self.blocked, .list(of: .object), "What is not done although it is due, and why.")
        list.field("conditions", &self.conditions, .list(of: .object), "The verdict on each aspect of the cluster.")
    }
}

extension MemberStatus: Fielded {
    package static var blank: MemberStatus { MemberStatus(name: "") }

    package mutating func fields(_ list: inout Fields) {
        list.field("name", &self.name, .text, "The member's name in etcd: the cluster's, and a number.", .required)
        list.field("id", &self.id, .text, "The member's id in etcd, hexadecimal; empty until known.")
        list.field("role", &self.role, .text, "Leader, Follower, Learner, or empty when unknown.")
        list.field("state", &self.state, .choice(unknown: .unhealthy), "Starting, Ready, Learner, Unhealthy or Removing.")
        list.field("endpoint", &self.endpoint, .text, "The URL at which clients reach the member.")
        list.field("peerURL", &self.peerURL, .text, "The URL at which other members reach it.")
        list.field("host", &self.host, .text, "The machine or node that the member is on.", isOmitted: self.host.isEmpty)
        list.field("pid", &self.pid, .integer, "The number of its process; none while it does not run.")
        list.field("dataDirectory", &self.dataDirectory, .text, "The directory that has the member's data.")
        list.field(
            "engine", &self.engine, .text, "Native or Etcd, by its process; none until known.", isOmitted: self.engine.isEmpty)
        list.field("version", &self.version, .text, "The release of etcd that it reports.")
        list.field(
            "runsOldProgram", &self.runsOldProgram, .bool, "Whether its program was replaced since it started.",
            isOmitted: !self.runsOldProgram)
        list.field("dbSize", &self.dbSize, .integer, "The size of the database file, in bytes.")
        list.field("dbSizeInUse", &self.dbSizeInUse, .integer, "Bytes of it that hold data; defragmentation frees the others.")
        list.field("raftTerm", &self.raftTerm, .integer, "The term of raft that it is in.")
        list.field("raftIndex", &self.raftIndex, .integer, "The newest entry of its log.")
        list.field(
            "unreachable", &self.isUnreachable, .bool, "Whether its host or pod does not respond.",
            isOmitted: !self.isUnreachable)
        list.field(
            "dataDiffers", &self.hasDifferentData, .bool, "Whether its data differs from that of a majority of the members.",
            isOmitted: !self.hasDifferentData)
        list.field("unhealthySince", &self.unhealthySince, .timestamp, "Since when it has not been healthy.")
        list.field("errors", &self.errors, .list(of: .text), "What the member says is wrong.")
    }
}

extension BackupStatus: Fielded {
    package static var blank: BackupStatus { BackupStatus() }

    package mutating func fields(_ list: inout Fields) {
        list.field("lastSnapshot", &self.lastSnapshot, .object, "The newest whole snapshot.")
        list.field("oldestSnapshot", &self.oldestSnapshot, .timestamp, "When the oldest whole snapshot was taken.")
        list.field("lastVerified", &self.lastVerified, .timestamp, "When a snapshot was last read whole and found good.")
        list.field(
            "lastScheduledTime", &self.lastScheduledTime, .timestamp,
            "The latest scheduled time for which a snapshot was taken or given up.")
        list.field("nextScheduledTime", &self.nextScheduledTime, .timestamp, "When the next snapshot is due.")
        list.field("missedRuns", &self.missedRuns, .integer, "Scheduled times that passed with no snapshot.")
        list.field("lastFailure", &self.lastFailure, .text, "Why the last failed snapshot failed.")
        list.field("failedSnapshots", &self.failedSnapshots, .integer, "Snapshots that could not be taken.")
        list.field("recoveryWindow", &self.recoveryWindow, .object, "Any point in it can be restored.")
        list.field("archiveLag", &self.archiveLag, .object, "What the archive of the log lacks.")
        list.field("verification", &self.verification, .object, "Which snapshots were proven, and how.")
    }
}

extension RecoveryWindow: Fielded {
    package static var blank: RecoveryWindow {
        RecoveryWindow(earliest: Timestamp(nanoseconds: 0), latest: Timestamp(nanoseconds: 0))
    }

    package mutating func fields(_ list: inout Fields) {
        list.field("earliest", &self.earliest, .timestamp, "The first moment that can be restored.", .required)
        list.field("latest", &self.latest, .timestamp, "The last moment that can be restored.", .required)
    }
}

extension ArchiveLag: Fielded {
    package static var blank: ArchiveLag { ArchiveLag(revisions: 0, seconds: 0) }

    package mutating func fields(_ list: inout Fields) {
        list.field("revisions", &self.revisions, .integer, "Entries of the log that are not archived yet.", .required)
        list.field("seconds", &self.seconds, .integer, "How long ago the archive was last complete.", .required)
    }
}

extension SnapshotArtifact: Fielded {
    package static var blank: SnapshotArtifact {
        SnapshotArtifact(
            uri: "", sizeBytes: 0, sha256: "", revision: 0, raftIndex: 0, raftTerm: 0, clusterID: "",
            takenAt: Timestamp(nanoseconds: 0), member: "")
    }

    package mutating func fields(_ list: inout Fields) {
        list.field("revision", &self.revision, .integer, "The store revision it holds.")
        list.field("uri", &self.uri, .text, "The URI of the snapshot's file.", .required)
        list.field("sizeBytes", &self.sizeBytes, .integer, "The size of its file, in bytes.")
        list.field("sha256", &self.sha256, .text, "The SHA-256 of the database image, hexadecimal.")
        list.field("takenAt", &self.takenAt, .timestamp, "When the snapshot was taken.", .required)
        list.field("raftIndex", &self.raftIndex, .integer, "The last entry of the log that it holds.")
        list.field("raftTerm", &self.raftTerm, .integer, "The raft term of that entry.")
        list.field("clusterID", &self.clusterID, .text, "The id of the cluster that it belongs to, hexadecimal.")
        list.field("member", &self.member, .text, "The member it was read from.")
    }
}

extension MaintenanceStatus: Fielded {
    package static var blank: MaintenanceStatus { MaintenanceStatus() }

    package mutating func fields(_ list: inout Fields) {
        list.field("lastCompactedRevision", &self.lastCompactedRevision, .integer, "Revisions before this one are gone.")
        list.field("lastCompactionTime", &self.lastCompactionTime, .timestamp, "When revisions were last given up.")
        list.field(
            "defragmentationCycle", &self.defragmentationCycle, .timestamp, "When the last round of defragmentation began.")
        list.field(
            "lastDefragmentation", &self.lastDefragmentation, .map(of: .timestamp), "When each member was last defragmented.")
    }
}

extension OperationStatus: Fielded {
    package static var blank: OperationStatus {
        OperationStatus(type: .bootstrap, step: "", startedAt: Timestamp(nanoseconds: 0), intent: "")
    }

    package mutating func fields(_ list: inout Fields) {
        // A type that this program does not know is an error: a change in flight must not be taken for another.
        list.field("type", &self.type, .choice, "What kind of change it is.", .required)
        list.field("step", &self.step, .text, "How far the change has come.", .required)
        list.field("startedAt", &self.startedAt, .timestamp, "When the change began.", .required)
        list.field("intent", &self.intent, .text, "What is done and why, in a sentence.")
        list.field("member", &self.member, .text, "The member that is changed, if it is one.")
        list.field("details", &self.details, .map(of: .text), "What the steps need to know.")
    }
}

extension BlockedAction: Fielded {
    package static var blank: BlockedAction {
        BlockedAction(action: "", reason: "", since: Timestamp(nanoseconds: 0), unblockedWhen: "")
    }

    package mutating func fields(_ list: inout Fields) {
        list.field("action", &self.action, .text, "What would be done if it could.", .required)
        list.field("reason", &self.reason, .text, "Why it is not done.")
        list.field("since", &self.since, .timestamp, "Since when the action waits.", .required)
        list.field("unblockedWhen", &self.unblockedWhen, .text, "What the action waits for.")
        list.field("transient", &self.isTransient, .bool, "Whether the wait is expected to end without a person.")
    }
}
