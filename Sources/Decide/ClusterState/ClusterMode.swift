package import Resources

/// How much of a cluster the controller may change. The mode supplies the cluster's conditions, and the requests and actions
/// that it allows. `decide` has a rule list for each mode. Other code asks for the capability that it depends on.
package enum ClusterMode: Sendable, Hashable {
    /// The controller owns every member.
    case managed
    /// The cluster still has members that something else started, and its adoption can be withdrawn.
    case adopting
    /// Something else runs the members. Only these actions are allowed.
    case external(allowed: Set<ActionID.Kind>)

    package init(_ spec: EtcdClusterSpec, _ status: EtcdClusterStatus) {
        guard let external = spec.external else {
            self = status.activeAdoption == nil ? .managed : .adopting
            return
        }
        var allowed: Set<ActionID.Kind> = [.takeSnapshot, .proveSnapshot, .removeSnapshots, .forget]
        if spec.maintenance.compaction != nil { allowed.insert(.compact) }
        if spec.maintenance.defragmentation != nil { allowed.formUnion([.moveLeader, .defragment]) }
        if external.clearNoSpace { allowed.formUnion([.compact, .moveLeader, .defragment, .disarmNoSpace]) }
        self = .external(allowed: allowed)
    }

    /// Whether the controller runs the members, and so has their processes, data directories, log output and certificates.
    /// Otherwise it knows only what a client can see.
    package var runsMembers: Bool {
        switch self {
        case .managed, .adopting: true
        case .external: false
        }
    }

    /// Whether the WAL archive is built from a watch, and not copied from a member's WAL. Such an archive is numbered by
    /// revision, cannot reach back before its start or a compaction, and has timeline IDs that the controller chooses.
    package var archivesFromWatch: Bool { !self.runsMembers }

    /// The conditions that the cluster can have, in the order of its status.
    package var conditions: [ConditionKind] { self.runsMembers ? Self.managedConditions : Self.externalConditions }

    private static let managedConditions = ConditionKind.evaluated.filter {
        !Self.externalOnly.contains($0)
    }
    private static let externalOnly: Set<ConditionKind> = [
        .rollbackDetected, .restoreIncomplete, .secondCluster, .standby, .encryptionKeysAtRisk, .retentionDiffers,
        .policyDiffers,
    ]
    private static let externalConditions = ConditionKind.evaluated.filter { !Self.managedOnly.contains($0) }
    private static let managedOnly: Set<ConditionKind> = [
        .dataLost, .allMembersUpdated, .recovering, .hibernated, .standbyReady, .removedDataKept, .membersShareNode,
        .storageAdvised, .adopting, .quorumAtRisk, .restartAdvised, .restarting, .diskFilling, .logGrowing,
    ]

    package func allows(_ request: MemberRequest) -> Bool { self.runsMembers }

    /// Why a request is refused, and what to do instead, without a full stop; nil if it is allowed.
    package func refusal(of request: MemberRequest, cluster name: String) -> String? {
        guard !self.allows(request) else { return nil }
        let cause = "\(name) is an external cluster"
        return switch request {
        case .restore: "\(cause), so Quorate cannot replace its members. To bring back deleted keys, add --prefix"
        case .restart: "\(cause): restart its members with the tool that runs them"
        case .maintenance: "\(cause): Quorate compacts and defragments it only as spec.maintenance says"
        case .scale, .replace: "\(cause): change its members with the tool that runs them"
        case .release: "\(cause): to stop its backups, run quorate delete ec \(name)"
        case .clientCertificate: "\(cause): its own CA issues its certificates"
        case .logs: "\(cause): its logs are on its own hosts"
        }
    }

    /// Throws if the mode forbids the action. During an adoption, those are the changes that a withdrawal would not undo.
    package func check(_ action: Action) throws(ActionError) {
        switch (self, action.id.kind) {
        case (.adopting, let kind) where !kind.traits.isAllowedWhileAdopting:
            throw ActionError(
                action: action.description, reason: .notAllowed, message: "not allowed while the cluster is being adopted")
        case (.external(let allowed), let kind) where !allowed.contains(kind):
            throw ActionError(action: action.description, reason: .notAllowed, message: "not allowed on an external cluster")
        case (.managed, _), (.adopting, _), (.external, _): return
        }
    }
}

extension EtcdCluster {
    package var mode: ClusterMode { ClusterMode(self.spec, self.status) }
}

extension EtcdClusterStatus {
    /// The adoption that is under way; nil before it was approved and once it is over.
    package var activeAdoption: AdoptionStatus? {
        guard self.clusterID != nil, let adoption = self.adoption else { return nil }
        return adoption.completedAt == nil && adoption.withdrawnAt == nil ? adoption : nil
    }
}
