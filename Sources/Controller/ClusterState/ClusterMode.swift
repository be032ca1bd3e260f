package import Resources

/// How much of a cluster the controller may change. `decide` has a rule list for each mode, and the executor checks each action
/// against it.
package enum ClusterMode: Sendable, Hashable {
    /// The controller owns every member.
    case managed
    /// The cluster still has members that something else started, and its adoption can be withdrawn.
    case adopting

    package init(_ status: EtcdClusterStatus) {
        self = status.activeAdoption == nil ? .managed : .adopting
    }

    /// Throws if the mode forbids the action. During an adoption, those are the changes that a withdrawal would not undo.
    package func check(_ action: Action) throws(ActionError) {
        switch (self, action.id.kind) {
        case (.adopting, .restore), (.adopting, .enableAuthentication), (.adopting, .changeRootPassword),
            (.adopting, .enableDowngrade), (.adopting, .cancelDowngrade):
            throw ActionError(
                action: action.description, reason: "NotAllowed", message: "not allowed while the cluster is being adopted")
        case (.managed, _), (.adopting, _): return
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
