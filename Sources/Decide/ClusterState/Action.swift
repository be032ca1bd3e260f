package import Backups
package import Platform
package import Resources
package import Runtimes

/// One thing done to a cluster. Every one may be carried out twice, or be found done already.
package indirect enum Action: Sendable, Hashable {
    /// Gives members a place.
    /// - Parameters:
    ///   - hosts: The machine of each, by the member's name; empty where all are on the controller's.
    ///   - security: How they will be started first.
    case provision(members: [String], hosts: [String: String], security: MemberSecurity?)
    /// Makes members of processes that run and are in nobody's care, by the names that the members get. They run on.
    case takeOver(processes: [String: FoundProcess])
    /// Starts members' processes.
    case start(members: [MemberStart])
    /// Ends members' processes in an orderly way, then by force.
    case stop(members: [String], grace: Duration)
    /// Ends a running member's process and starts it again on its data, once there is a program for its engine.
    /// - Parameter changes: What is different then: `as Native 3.5`, `with new options`.
    case restart(member: MemberStart, changes: String, grace: Duration)
    /// Moves a stopped member's data and place aside.
    case retire(member: String, label: String)
    case addLearner(member: String, peerURL: String, via: [String])
    case promote(member: String, id: UInt64, via: [String])
    case removeMember(member: String, id: UInt64, via: [String])
    /// Sent to the leader.
    case moveLeader(to: String, id: UInt64, leader: String)
    case compact(revision: Int64, via: [String])
    case defragment(member: String, endpoint: String)
    /// Disarms the NOSPACE alarms of members, by their ids: etcd has no call that disarms all.
    case disarmNoSpace(members: [UInt64], via: [String])
    case takeSnapshot(name: String, labels: SnapshotLabels, endpoint: String)
    /// Removes snapshots, oldest first.
    case removeSnapshots([SnapshotManifest])
    /// Deletes data that was moved aside.
    case clearRemoved([RemovedData])
    /// Verifies a snapshot, and the part of the WAL archive that is replayed onto it.
    case proveSnapshot(SnapshotManifest, VerificationSpec.Level, order: VerificationStatus.Order)
    /// Restores a target on a copy, to find out what it yields. Changes neither the cluster nor its backups.
    case resolveTarget(TargetQuery)
    /// Removes the copy that was kept for a restore.
    case discardStagedData
    /// Writes the restored data into a member's data directory, as the only member of a new cluster.
    case restore(Restoration)
    /// Makes a certificate authority for the cluster.
    /// - Parameter signs: Whether certificates are by it from now on. Else members first learn to trust it.
    case makeAuthority(ends: Timestamp, signs: Bool)
    /// Has certificates be by another authority from now on.
    case changeAuthority(to: String)
    /// Gives up an authority: what it issued is no longer accepted once members were restarted.
    case removeAuthority(id: String)
    /// Gives members fresh certificates. They use them without a restart.
    case issueCertificates(members: [String], ends: Timestamp)
    /// Changes where the other members reach one.
    case updatePeerURL(member: String, id: UInt64, peerURL: String, via: [String])
    /// Makes etcd's user root, with the password that the spec names, and has etcd ask everybody for a user.
    case enableAuthentication(via: [String])
    /// Gives root the password that the spec names.
    case changeRootPassword(via: [String])
    /// Has the cluster go back to the minor release before its own, so that members can.
    case enableDowngrade(to: EtcdLevel, via: [String])
    case cancelDowngrade(via: [String])
    case deleteData
    /// Removes the cluster's object: nothing else is left to do.
    case forget

    /// The kind's name, for logs, events and failures.
    package var name: String { self.id.kind.rawValue }

    /// What `status.blocked` calls the action: the same for each attempt. For people only; see ``retryID``.
    package var retryKey: String {
        switch self {
        case .takeSnapshot(let name, let labels, _):
            "\(self.name) \(labels.destinationCopy.map { "to the copy \($0)" } ?? name)"
        default: self.traits.subjectsVary ? self.name : self.description
        }
    }

    /// The action and its object, for people: `AddLearner orders-4`.
    package var description: String {
        switch self {
        case .provision(let members, let hosts, _):
            "Provision "
                + members.map { member in hosts[member].map { "\(member) on \($0)" } ?? member }.joined(separator: ", ")
        case .restart(let member, let changes, _): "Restart \(member.name) \(changes)"
        case .retire(let member, _): "MoveAside \(member)"
        case .moveLeader(let to, _, _): "MoveLeader to \(to)"
        case .compact(let revision, _): "Compact at revision \(revision)"
        case .disarmNoSpace: "Disarm NOSPACE"
        case .takeSnapshot(let name, let labels, _):
            "TakeSnapshot \(name) from \(labels.member)\(labels.destinationCopy.map { " to the copy \($0)" } ?? "")"
        case .removeSnapshots(let manifests): "RemoveSnapshot \(Self.names(of: manifests))"
        case .clearRemoved(let data): "ClearRemoved \(data.message)"
        case .proveSnapshot(let manifest, _, let order):
            "ProveSnapshot \(manifest.name)\(order.copy.map { " in the copy \($0)" } ?? "")"
        case .resolveTarget(let question): "ResolveTarget \(question.key)"
        case .restore(let restoration):
            "Restore \(restoration.member) from "
                + (restoration.staged == nil ? restoration.snapshot?.uri ?? Restoration.leftovers : "the prepared database")
        case .makeAuthority(_, let signs): signs ? "MakeAuthority" : "MakeAuthority to replace the current CA"
        case .changeAuthority(let id): "ChangeAuthority to \(id)"
        case .issueCertificates(let members, _): "IssueCertificates for \(members.joined(separator: ", "))"
        case .updatePeerURL(let member, _, let url, _): "UpdatePeerURL of \(member) to \(url)"
        case .enableDowngrade(let level, _): "EnableDowngrade to \(level)"
        default: self.id.subjects.isEmpty ? self.name : "\(self.name) \(self.id.subjects.joined(separator: ", "))"
        }
    }

    /// The snapshots that will be gone.
    package var removedSnapshots: [SnapshotManifest] {
        if case .removeSnapshots(let manifests) = self { manifests } else { [] }
    }

    /// All names where they are few; else the first, the last, and how many.
    package static func names(of snapshots: [SnapshotManifest]) -> String {
        guard snapshots.count > 5, let first = snapshots.first, let last = snapshots.last else {
            return snapshots.map(\.name).joined(separator: ", ")
        }
        return "\(first.name) to \(last.name), \(snapshots.count) in all"
    }
}

/// What a member is started with.
package struct MemberStart: Sendable, Hashable {
    package var name: String
    package var options: StartOptions
    package var engine: EngineChoice

    package init(name: String, options: StartOptions, engine: EngineChoice) {
        self.name = name
        self.options = options
        self.engine = engine
    }
}

/// The result of an action.
package enum Outcome: Sendable, Hashable {
    case done
    case movedAside(path: String?)
    case snapshot(SnapshotManifest)
    case resolved(TargetResolution)
    case verified(SnapshotVerification)
}

extension [RemovedData] {
    /// All paths where they are few; else how many; and how much there is.
    package var message: String {
        let bytes = self.reduce(0) { $0 + $1.bytes }
        let names = self.count > 5 ? "\(self.count) directories in removed/" : self.map(\.path).joined(separator: ", ")
        return "\(names) (\(bytes >> 20) MiB)"
    }
}
