package import Resources

/// The rules for certificates, CAs and authentication.
package typealias SecurityRules = RuleContext<SecurityState>

/// What ``SecurityRules`` may change.
package struct SecurityState: AreaState {
    package var tls: TLSStatus?
    package var defaults: [ClusterDefault]?
    package var holdsKubernetesData: Bool

    package init(_ all: PlanningState) {
        self.tls = all.status.tls
        self.defaults = all.status.defaults
        self.holdsKubernetesData = all.status.holdsKubernetesData
    }

    package func store(in all: PlanningState) {
        all.status.tls = self.tls
        all.status.defaults = self.defaults
        all.status.holdsKubernetesData = self.holdsKubernetesData
    }
}
