package import Resources

/// How much of a cluster the controller may change. `decide` has a rule list for each mode, and the executor checks each action
/// against it.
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

    /// Throws if the mode forbids the action. During an adoption, those are the changes that a withdrawal would not undo.
    package func check(_ action: Action) throws(ActionError) {
        switch (self, action.id.kind) {
        case (.adopting, .restore), (.adopting, .enableAuthentication), (.adopting, .changeRootPassword),
            (.adopting, .enableDowngrade), (.adopting, .cancelDowngrade):
            throw ActionError(
                action: action.description, reason: "NotAllowed", message: "not allowed while the cluster is being adopted")
        case (.external(let allowed), let kind) where !allowed.contains(kind):
            throw ActionError(action: action.description, reason: "NotAllowed", message: "not allowed on an external cluster")
        case (.managed, _), (.adopting, _), (.external, _): return
        }
    }
}

extension EtcdClusterStatus {
    /// The adoption that is under way; nil before it was approved and once it is over.
    package var activeAdoption: AdoptionStatus? {
        guard self.clusterID != nil, let adoption = self.adoption else { return nil }
        return adoption.completedAt == nil && adoption.withdrawnAt == nil ? adoption : nil
    }
}
