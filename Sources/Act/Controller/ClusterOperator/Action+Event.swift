internal import ClusterState
internal import Resources
internal import Runtimes

extension Action {
    /// The event that records its success; nil if it has none.
    var successEvent: PendingEvent? {
        switch self {
        case .addLearner(let member, _, _): PendingEvent(.normal, "MemberAdded", "\(member) joined as a learner.")
        case .takeOver(let processes):
            PendingEvent(
                .normal, "MembersTakenOver",
                processes.sorted { $0.key < $1.key }.map { "\($0.value.name) is now named \($0.key)" }
                    .joined(separator: ", ") + ". Their processes and data stay in place.")
        case .moveLeader(let to, _, _): PendingEvent(.normal, "LeaderMoved", "\(to) is now the leader.")
        case .enableDowngrade(let level, _):
            PendingEvent(.normal, "DowngradeEnabled", "The cluster is being downgraded to etcd \(level). Its members follow.")
        case .cancelDowngrade: PendingEvent(.normal, "DowngradeCancelled", "The downgrade was cancelled.")
        case .compact(let revision, _):
            PendingEvent(.normal, "CompactionSucceeded", "The history before revision \(revision) was compacted.")
        case .defragment(let member, _): PendingEvent(.normal, "DefragmentationSucceeded", "\(member) was defragmented.")
        case .removeSnapshots(let old): PendingEvent(.normal, "SnapshotsRemoved", "Removed: \(Action.names(of: old)).")
        case .clearRemoved(let data):
            PendingEvent(.normal, "RemovedDataCleared", "Deleted after spec.recovery.keepRemoved: \(data.message).")
        case .changeAuthority(let id):
            PendingEvent(.normal, "AuthorityChanged", "New certificates are now issued by the CA \(id).")
        case .issueCertificates(let members, _):
            PendingEvent(.normal, "CertificatesIssued", "New certificates were issued for \(members.joined(separator: ", ")).")
        case .enableAuthentication:
            PendingEvent(.normal, "AuthenticationEnabled", "Clients must now authenticate.")
        case .changeRootPassword:
            PendingEvent(.normal, "RootPasswordChanged", "The root password was changed to the one in spec.auth.")
        default: nil
        }
    }
}
