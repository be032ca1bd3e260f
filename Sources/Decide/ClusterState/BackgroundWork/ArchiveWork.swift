internal import Backups
internal import EtcdWire
package import Platform
package import Resources

/// A member's WAL, and how much of it is known to be committed.
package struct MemberWAL: Sendable, Hashable {
    /// Says that no entry after `index` was committed at `time`.
    package struct Commit: Sendable, Hashable {
        package var index: UInt64
        package var time: Timestamp
        /// The ID of the member that reported it; nil if that is not known.
        package var member: UInt64?

        package init(index: UInt64, at time: Timestamp, by member: UInt64? = nil) {
            self.index = index
            self.time = time
            self.member = member
        }
    }

    package var directory: String
    package var clientURL: String
    /// The client URLs of the members whose watch streams are compared with it.
    package var endpoints: [String] = []
    package var commit: Commit?

    package init(dataDirectory: String, clientURL: String) {
        self.directory = "\(dataDirectory)/member/wal"
        self.clientURL = clientURL
    }
}

/// What a cluster's WAL archiver is to do.
package enum ArchiveWork: Sendable, Hashable {
    case stop
    /// There is nothing to read now. An archiver that runs keeps its last source, and uploads what it has.
    case keep
    /// - Parameter isUrgent: Whether a restore needs the entries that would otherwise wait for a leader after an outage.
    case readWAL(MemberWAL, isUrgent: Bool)
    /// Reads the revisions of an external cluster.
    case watch(endpoints: [String], clusterID: UInt64, timelineID: UInt64)

    package init(
        _ spec: EtcdClusterSpec, _ status: EtcdClusterStatus, _ observed: ObservedCluster, isRestoreRequested: Bool = false
    ) {
        // While the store is missing, the spool keeps the writes for when it is back.
        guard Self.isWanted(spec, status), [nil, .missing].contains(observed.snapshots?.conflict) else {
            self = .stop
            return
        }
        guard observed.holdsKubernetesData != nil, observed.external?.isRestoreUnrecorded != true else {
            self = .keep
            return
        }
        let read = observed.memberWAL.map { Self.readWAL($0, isUrgent: isRestoreRequested && $0.commit == nil) }
        self = spec.external == nil ? read ?? .keep : Self.watching(status, observed)
    }

    package static func isWanted(_ spec: EtcdClusterSpec, _ status: EtcdClusterStatus) -> Bool {
        // Once the archive is complete, the members' hosts may be shut down.
        let isComplete = status.isDormant && ![.stopping, .archiving].contains(status.hibernation?.step)
        return spec.backup?.archive != nil && !status.isPassive && !isComplete && spec.encryptionRefusal(status) == nil
    }

    /// Whether the archiver's state says anything about the cluster as it is now.
    package var hasSource: Bool { self != .stop && self != .keep }

    /// Reads from the voters, except those whose data differs from the majority's.
    private static func watching(_ status: EtcdClusterStatus, _ observed: ObservedCluster) -> ArchiveWork {
        guard let clusterID = status.clusterID.flatMap({ UInt64($0, radix: 16) }),
            let timelineID = status.timelineID.flatMap({ UInt64($0, radix: 16) })
        else { return .keep }
        let differing = Set(status.members.filter(\.hasDifferentData).map(\.name))
        let voters = observed.members.filter { $0.status?.isLearner != true && !differing.contains($0.name) }
        let healthy = voters.filter { $0.status?.leader ?? 0 != 0 }
        return .watch(
            endpoints: (healthy.isEmpty ? voters : healthy).map(\.endpoint), clusterID: clusterID, timelineID: timelineID)
    }
}
