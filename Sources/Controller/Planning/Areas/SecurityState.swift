internal import Resources

/// The rules for certificates, CAs and authentication.
typealias SecurityRules = RuleContext<SecurityState>

struct SecurityState: AreaState {
    var tls: TLSStatus?

    init(_ all: PlanningState) {
        self.tls = all.status.tls
    }

    func store(in all: inout PlanningState) {
        all.status.tls = self.tls
    }
}
